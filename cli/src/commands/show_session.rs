//! `aiex show session [ID]`

use super::json_replies;
use crate::args::ShowSession;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{pairs, time};
use crate::present::transcript::{event_list, transcript};
use crate::session_history;
use aiex_client::event_of;
use aiex_contract::Recorded;
use aiex_proto::v1::{SessionEvent, SessionSummary};
use aiex_session::{FileChanges, Projection, TokenUsage, Transcript};
use serde_json::{Value, json};

pub(super) fn run(invocation: &Invocation, args: &ShowSession) -> Result<Exit, Error> {
    let session_id = invocation.session_id(args.session.id.as_deref())?;
    print(invocation, &session_id, args.at, args.events)?;
    Ok(Exit::Done)
}

/// Prints a session up to the event `at` (0: all of it): its heading and conversation, or its events.
pub(super) fn print(
    invocation: &Invocation,
    session_id: &str,
    at: u64,
    lists_events: bool,
) -> Result<(), Error> {
    let (mut summary, events) =
        invocation.call(async |client| session_history::whole(&client, session_id, at).await)?;
    if at > 0 {
        summary = as_it_was(summary, &events);
    }
    let document = if invocation.output.json {
        document(&summary, &events, lists_events)
    } else {
        Value::Null
    };
    invocation.output.either(&document, |theme| {
        let zone = time_zone();
        let summary = summary.clone();
        let mut members: Vec<_> = summary
            .members
            .iter()
            .map(|(who, role)| format!("{who} ({role})"))
            .collect();
        members.sort();
        let rows = [
            ("session", summary.session_id),
            ("title", summary.title),
            ("project", summary.project),
            ("owner", summary.owner),
            ("shared with", members.join(", ")),
            ("state", summary.state),
            ("changed", time(summary.updated_unix_ms, &zone)),
            ("events", summary.head_seq.to_string()),
            ("forked from", summary.parent_session_id),
        ];
        let rows: Vec<_> = rows
            .into_iter()
            .filter(|(_, value)| !value.is_empty())
            .collect();
        let body = if lists_events {
            event_list(&events, &zone, theme)
        } else {
            transcript(&events, theme)
        };
        format!("{}\n\n{body}", pairs(&rows, theme))
    })
}

fn document(summary: &SessionSummary, events: &[SessionEvent], lists_events: bool) -> Value {
    let (mut transcript, mut usage) = (Transcript::default(), TokenUsage::default());
    let mut file_changes = FileChanges::default();
    for recorded in recorded(events) {
        transcript.apply(&recorded);
        usage.apply(&recorded);
        file_changes.apply_without_texts(&recorded);
    }
    let mut document = json!({
        "session": json_replies::derived(summary),
        "transcript": transcript,
        "usage": usage,
        "file_changes": file_changes,
    });
    if lists_events {
        document["events"] = events.iter().map(json_replies::event).collect();
    }
    document
}

fn as_it_was(now: SessionSummary, events: &[SessionEvent]) -> SessionSummary {
    let mut then = aiex_session::SessionSummary::default();
    recorded(events).for_each(|recorded| then.apply(&recorded));
    let members = then.access.members.iter();
    SessionSummary {
        state: then.state().to_owned(),
        members: members
            .map(|(subject, role)| (subject.clone(), role.as_str().to_owned()))
            .collect(),
        head_seq: events.last().map_or(0, |last| last.seq),
        turns: then.turns,
        updated_unix_ms: then.updated_unix_ms,
        title: then.title,
        ..now
    }
}

fn recorded(events: &[SessionEvent]) -> impl Iterator<Item = Recorded> {
    events.iter().filter_map(|it| {
        Some(Recorded {
            event: event_of(it)?,
            seq: it.seq,
            at_unix_ms: it.at_unix_ms,
            actor: it.actor.clone(),
        })
    })
}
