//! What the audit log says of a session's events: who, which tool, which files, and a digest. Never texts or contents.

use aiex_audit::{AuditRecord, digest};
use aiex_session::{
    Append, Content, Event, FileAccess, FileChange, Seq, SessionSummary, TurnEnd, UNCLAIMED,
};
use serde_json::{Value, json};

/// What the lists of files of one record may take; the event has the rest.
const FILES_BYTES_MAX: usize = 64 << 10;
const NAME_CHARS_MAX: usize = 256;

/// The records of an append behind event `after`. `payloads` are its encoded events.
pub(crate) fn records(
    append: &Append,
    payloads: &[Vec<u8>],
    after: Seq,
    summary: Option<&SessionSummary>,
    now_unix_ms: i64,
) -> Vec<AuditRecord> {
    // what the node does, it does for who drives
    let user = append
        .actor
        .strip_prefix("user:")
        .or(summary.map(|it| it.access.driver(&it.owner)))
        .unwrap_or(&append.actor);
    let record = |action: &str, seq: Seq, payloads: &[Vec<u8>]| {
        let mut record = AuditRecord::new(action, append.at_unix_ms);
        (record.user, record.session) = (user.to_owned(), append.session.to_string());
        record.add(
            json!({"seq": seq, "events": payloads.len(), "sha256": digest(&payloads.concat())}),
        );
        record
    };
    if append.owner_epoch == UNCLAIMED {
        // Perhaps of a fork or an import, whose events, times and authors did not happen here and now, if ever.
        let action = if after == 0 {
            "event.session_created"
        } else {
            "event.copied"
        };
        let (user, resource) = summary
            .map(|it| (it.owner.clone(), format!("{:.NAME_CHARS_MAX$}", it.project)))
            .unwrap_or_default();
        return vec![AuditRecord {
            at_unix_ms: now_unix_ms,
            user,
            resource,
            ..record(action, after + 1, payloads)
        }];
    }
    if append.events.iter().all(Event::is_note) {
        return vec![record("event.note_added", after + 1, payloads)];
    }
    let events = append
        .events
        .iter()
        .zip(payloads.chunks(1))
        .zip(after + 1..);
    let described = events.map(|((event, payload), seq)| {
        let mut record = record(&format!("event.{}", event.event_type()), seq, payload);
        let (outcome, resource, details) = describe(event);
        (record.outcome, record.resource) =
            (outcome.to_owned(), format!("{resource:.NAME_CHARS_MAX$}"));
        record.add(details);
        record
    });
    described.collect()
}

/// Outcome, resource and details.
fn describe(event: &Event) -> (&str, &str, Value) {
    match event {
        Event::SessionCreated { project, .. } => ("ok", project, Value::Null),
        Event::SessionShared { with, role } => ("ok", with, json!({"role": role})),
        Event::Background(event) => ("ok", event.step(), Value::Null),
        Event::TurnStarted { model, .. } => ("ok", model, Value::Null),
        Event::ModelCallIntended {
            call_id,
            model,
            shown,
            ..
        } => {
            let files = shown.iter().filter(|it| !it.version.is_empty());
            ("intended", model, listed(call_id, files.map(|it| json!({"operation": "prompt", "path": it.source, "decision": "allowed"}))))
        }
        Event::ModelReplied {
            call_id,
            provider,
            usage,
            ..
        } => ("ok", provider, json!({"call_id": call_id, "usage": usage})),
        Event::ModelCallFailed { call_id, code, .. } => {
            (code.as_str(), "", json!({"call_id": call_id}))
        }
        Event::ToolCallIntended { call_id, name, .. } => {
            ("intended", name, json!({"call_id": call_id}))
        }
        Event::ToolCallFinished {
            call_id,
            status,
            accesses,
            changes,
            ..
        } => {
            let (resource, details) = files_of_call(call_id, accesses, changes.iter().map(digests));
            (status, resource, details)
        }
        Event::ApprovalRequested { call_id, terms, .. } => (
            "ok",
            "",
            json!({"call_id": call_id, "people": terms.people}),
        ),
        Event::CallPlanned {
            call_id, digest, ..
        } => ("ok", "", json!({"call_id": call_id, "plan": digest})),
        Event::ApprovalGiven {
            call_id, by, plan, ..
        } => ("ok", "", answered(call_id, by, plan.as_deref())),
        Event::ApprovalDecided {
            call_id,
            granted,
            by,
            plan,
            ..
        } => (
            if *granted { "ok" } else { "denied" },
            "",
            answered(call_id, by, plan.as_deref()),
        ),
        Event::SessionRetitled { .. }
        | Event::SessionArchived
        | Event::SessionUnarchived
        | Event::ConversationCompacted(_)
        | Event::ToolsOffered { .. }
        | Event::NoteAdded { .. }
        | Event::TurnSteered { .. } => ("ok", "", Value::Null),
        Event::TurnFinished { end, .. } => (outcome_of(end), "", Value::Null),
    }
}

fn answered(call_id: &str, by: &str, plan: Option<&str>) -> Value {
    let mut details = json!({"call_id": call_id, "by": by});
    if let Some(plan) = plan {
        details["plan"] = plan.into();
    }
    details
}

/// The resource and the details of a finished tool call's record. The changes have digests in the place of texts.
pub fn files_of_call<'a>(
    call_id: &str,
    accesses: &'a [FileAccess],
    changes: impl IntoIterator<Item = FileChange<String>>,
) -> (&'a str, Value) {
    let changed = changes.into_iter().map(|change| {
        json!({"operation": "change", "path": change.path, "decision": "allowed", "before": change.before, "after": change.after})
    });
    let files = changed.chain(accesses.iter().map(accessed));
    (accesses.first().map_or("", target), listed(call_id, files))
}

const fn outcome_of(end: &TurnEnd) -> &'static str {
    match end {
        TurnEnd::Completed => "ok",
        TurnEnd::Failed { code, .. } => code.as_str(),
        TurnEnd::Cancelled { .. } => "cancelled",
        TurnEnd::LimitReached { .. } => "limit_reached",
    }
}

fn accessed(access: &FileAccess) -> Value {
    let reason = match (&*access.operation, &*access.decision) {
        // it quotes the command
        ("execute", "denied") => "see the session's event",
        // clients before 0.5.0 quote the file in the later lines about a failed edit
        _ => access.reason.lines().next().unwrap_or_default(),
    };
    json!({"operation": access.operation, "path": target(access), "decision": access.decision, "reason": reason, "bytes": access.size_bytes})
}

/// Of a command only the program: its arguments may hold secrets, and the policy's decision has them without.
fn target(access: &FileAccess) -> &str {
    match access.operation == "execute" {
        true => access
            .path
            .split([' ', '\t', '\n', '='])
            .next()
            .unwrap_or_default(),
        false => &access.path,
    }
}

/// Not by BLAKE3: who knows that hash of a file can declare it in a workspace, and read it.
fn digests(change: &FileChange) -> FileChange<String> {
    let hash = |content: &Option<Content>| Some(digest(content.as_ref()?.text()?.as_bytes()));
    FileChange {
        path: change.path.clone(),
        before: hash(&change.before),
        after: hash(&change.after),
    }
}

fn listed(call_id: &str, files: impl Iterator<Item = Value>) -> Value {
    let (mut files, mut bytes) = (files.collect::<Vec<_>>(), 0);
    files.sort_by_key(|file| file["decision"] != "denied");
    let (files, left_out): (Vec<_>, Vec<_>) = files.into_iter().partition(|file| {
        bytes += file.to_string().len();
        bytes <= FILES_BYTES_MAX
    });
    json!({"call_id": call_id, "files": files, "files_left_out": left_out.len()})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_edit_brings_no_line_of_its_file() {
        let access = FileAccess {
            operation: "write".into(),
            path: "a.ex".into(),
            decision: "allowed".into(),
            reason: "the edit was not found.\n  file: price = 4711".into(),
            size_bytes: 0,
        };
        assert_eq!(accessed(&access)["reason"], "the edit was not found.");
    }

    #[test]
    fn an_imported_document_chooses_neither_author_nor_time() {
        let append = Append {
            session: aiex_session::SessionId::from_bytes([1; 16]),
            owner_epoch: UNCLAIMED,
            expected: aiex_session::ExpectedSeq::Any,
            request_id: String::new(),
            actor: "user:bo".into(),
            at_unix_ms: i64::MAX,
            events: vec![Event::SessionArchived],
            origins: Vec::new(),
            decisions: Vec::new(),
        };
        let mut summary = SessionSummary::default();
        summary.owner = "ana".into();
        for after in [0, 1] {
            let record = &records(&append, &[Vec::new()], after, Some(&summary), 7)[0];
            assert!(
                record.user == "ana"
                    && record.at_unix_ms == 7
                    && !record.action.contains("archived"),
                "{record:?}"
            );
        }
    }
}
