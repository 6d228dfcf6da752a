//! Stored bytes never change: every event type has its bytes in `tests/golden`.
//!
//! A file is added when an event gains a form, and never edited: old logs hold those bytes.

use crate::samples::{self, text};
use aiex_session::{ApprovalTerms, EVENT_TYPES, Event, ExternalTool, SessionRole, decode, encode};
use std::collections::BTreeSet;
use std::path::PathBuf;

fn golden() -> Vec<(&'static str, Event)> {
    let (turn, call_id) = (1, text("c1"));
    let terms = ApprovalTerms {
        reason: text("a migration"),
        people: 2,
        from: vec![text("role:lead")],
        expires_unix_ms: 5,
    };
    let tool = ExternalTool {
        name: text("mcp__app__logs"),
        description: text("Reads logs."),
        input_schema: serde_json::json!({"type": "object"}),
    };
    const PLAN: &str = r#"{"made_by":"e1","kind":"command","argv":["mix","test"],"env":{}}"#;
    let of_teams = [
        Event::SessionShared {
            with: text("user:bob"),
            role: Some(SessionRole::Approve),
        },
        Event::SessionUnarchived,
        Event::ConversationCompacted(aiex_session::Compaction {
            strategy: aiex_session::CompactionStrategy::Summary,
            kept_messages: 4,
            summary_tokens_max: 900,
            tokens_before: 5000,
            tokens_after: 1200,
        }),
        Event::ToolsOffered { tools: vec![tool] },
        Event::TurnSteered {
            turn,
            request_id: text("s1"),
            text: text("in cents"),
        },
        Event::ApprovalRequested {
            turn,
            call_id: call_id.clone(),
            terms,
        },
        Event::CallPlanned {
            turn,
            call_id: call_id.clone(),
            digest: text("9f2c"),
            plan: aiex_session::Content::Inline(text(PLAN)),
        },
        Event::ApprovalGiven {
            plan: None,
            turn,
            call_id,
            by: text("user:ana"),
            was_asked: false,
            reason: text("needed"),
        },
        Event::Background(aiex_contract::background::BackgroundEvent::TreeSaved {
            tree: text("af13"),
        }),
    ];
    let mut all = samples::golden();
    all.extend(of_teams.map(|event| (event.event_type(), event)));
    all
}

fn folder() -> PathBuf {
    PathBuf::from("tests/golden")
}

#[test]
fn events_are_written_and_read_as_their_golden_bytes() {
    for (name, event) in golden() {
        let path = folder().join(format!("{name}.json"));
        let bytes = encode(&event).unwrap();
        let Ok(stored) = std::fs::read(&path) else {
            panic!(
                "add tests/golden/{name}.json with: {}",
                String::from_utf8_lossy(&bytes)
            );
        };
        let stored = stored.strip_suffix(b"\n").unwrap_or(&stored);
        assert_eq!(
            String::from_utf8_lossy(&bytes),
            String::from_utf8_lossy(stored),
            "{name}"
        );
        let read = decode(event.event_type(), event.schema_version(), stored);
        assert_eq!(read, Ok(event), "{name}");
    }
}

#[test]
fn every_type_and_every_file_is_covered() {
    let sampled: BTreeSet<_> = golden()
        .iter()
        .map(|(_, event)| event.event_type())
        .collect();
    let types: BTreeSet<_> = EVENT_TYPES.iter().map(|(name, _)| *name).collect();
    assert_eq!(sampled, types);
    let samples: BTreeSet<_> = golden()
        .iter()
        .map(|(name, _)| format!("{name}.json"))
        .collect();
    let files = std::fs::read_dir(folder()).unwrap();
    let files = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    assert_eq!(files.collect::<BTreeSet<_>>(), samples);
}
