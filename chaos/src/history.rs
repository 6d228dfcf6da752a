//! What a run saw, one JSON object a line: the calls of the workloads, what the tails delivered, what was stored in
//! the end and which faults really happened. The checkers read nothing else, so a run can be judged again later.

mod clocks;
pub(crate) mod restores;

pub(crate) use clocks::{ClockJump, NextDay};

use crate::faults::Class;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{BufRead, Write};

/// Contents above this are stored apart from their event.
pub(crate) const INLINE_BYTES_MAX: usize = 8 << 10;

/// The name of a content that is stored apart: the event that names it.
pub(crate) fn blob_name(session: &str, seq: u64) -> String {
    format!("{session}/{seq}")
}

/// Microseconds since the run began, by the clock of the one process that makes all calls.
pub(crate) type Micros = u64;

/// One line of the history.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "record", rename_all = "snake_case")]
pub(crate) enum Record {
    Note(Note),
    HeadRead(HeadRead),
    Listed(Listed),
    Delivery(Delivery),
    StoredLog(StoredLog),
    Unread(Unread),
    BlobWritten(BlobWritten),
    BlobRead(BlobRead),
    Claim(Claim),
    Turn(Turn),
    BackgroundTask(BackgroundTask),
    Published(PublishedTask),
    Charged(Charged),
    ClockJump(ClockJump),
    NextDay(NextDay),
    Governance(Governance),
    Restore(restores::RestoreRound),
    Ended(Ended),
    Settled(Settled),
    Bite(Bite),
}

/// A note that a client wanted in a session, with all its retries under one request id.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Note {
    pub(crate) session: String,
    pub(crate) request: String,
    pub(crate) expected_seq: Option<u64>,
    pub(crate) began_us: Micros,
    pub(crate) ended_us: Micros,
    pub(crate) outcome: NoteOutcome,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub(crate) enum NoteOutcome {
    /// Committed at this place.
    Added { seq: u64 },
    /// Refused: the session's head was another than expected.
    Conflict,
    /// Nobody said what became of it; it may have happened, or happen yet.
    Unknown { code: String, reason: String },
}

/// A client asked how far a session is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HeadRead {
    pub(crate) session: String,
    pub(crate) began_us: Micros,
    pub(crate) ended_us: Micros,
    pub(crate) head: u64,
}

/// A node refuses a list after 12 s, and may be paused meanwhile.
pub(crate) const LIST_LIMIT: std::time::Duration = std::time::Duration::from_secs(15);

/// One node was asked for all sessions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Listed {
    pub(crate) node: usize,
    pub(crate) began_us: Micros,
    pub(crate) allows_incomplete: bool,
    pub(crate) is_after_faults: bool,
    pub(crate) outcome: ListOutcome,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ListOutcome {
    Answered {
        sessions: BTreeMap<String, ListedSession>,
        missing: Vec<String>,
    },
    /// By the node, or because it is dead.
    Refused(String),
    /// Within [`LIST_LIMIT`].
    NoAnswer,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ListedSession {
    pub(crate) shard: u32,
    pub(crate) head: u64,
}

/// One event that an attached client was shown, in the order of showing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Delivery {
    pub(crate) tail: u32,
    pub(crate) session: String,
    pub(crate) seq: u64,
    pub(crate) digest: u64,
}

/// A session as one node exports it after all faults are healed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredLog {
    pub(crate) node: usize,
    pub(crate) session: String,
    pub(crate) events: Vec<StoredEvent>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredEvent {
    pub(crate) seq: u64,
    pub(crate) digest: u64,
    /// Request id of the note, when it is one.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub(crate) request: Option<String>,
}

/// A session that a node could not give after all faults were healed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unread {
    pub(crate) node: usize,
    pub(crate) session: String,
    pub(crate) why: String,
}

/// A content above the inline limit whose event was acknowledged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BlobWritten {
    pub(crate) name: String,
    pub(crate) digest: u64,
}

/// The same content, given by one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BlobRead {
    pub(crate) name: String,
    pub(crate) node: usize,
    pub(crate) digest: u64,
}

/// A node took a session over, in an epoch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claim {
    pub(crate) session: String,
    pub(crate) epoch: u64,
    pub(crate) node: usize,
}

/// An agent's turn whose owner was killed in the middle.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Turn {
    pub(crate) session: String,
    /// Time from the kill to the next committed event that the client was shown; `None`: there was none.
    pub(crate) silent_us: Option<Micros>,
    /// How the terminal program ended; 0 is right.
    pub(crate) exit_code: Option<i32>,
    /// How often each tool call had its effect on the files, in the order of the calls.
    pub(crate) effects: Vec<usize>,
}

/// A task that ran on workers during the faults.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BackgroundTask {
    pub(crate) session: String,
    /// Of `aiex take session`.
    pub(crate) exit_code: Option<i32>,
    /// For each step: how often its line is in the file, and how often its call arrived.
    pub(crate) effects: Vec<usize>,
    pub(crate) outside_calls: Vec<usize>,
    pub(crate) workers: u64,
}

/// What a task says of itself, then what the forge has of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PublishedTask {
    pub(crate) session: String,
    pub(crate) state: String,
    pub(crate) commit: String,
    pub(crate) pull_request: String,
    pub(crate) commits: Vec<String>,
    pub(crate) pull_requests: Vec<String>,
    /// How often its line is in the file on its branch.
    pub(crate) effects: usize,
}

/// The calls of a model under the team's limits, as its provider counted them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Charged {
    pub(crate) asked_unix_ms: Vec<i64>,
    /// Calls that come back in a minute, and that may be made at once.
    pub(crate) per_minute: u64,
    pub(crate) per_day: u64,
    /// Calls that may be under way at the same time.
    pub(crate) callers: u64,
    /// Calls in the cluster's own books.
    pub(crate) known: u64,
    /// Those among them of which the cluster does not know whether they reached the provider.
    pub(crate) uncertain: u64,
}

/// What an administrator was acknowledged during the faults, and what the healed cluster has.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Governance {
    /// Versions with their sources.
    pub(crate) policies_set: Vec<(u32, String)>,
    pub(crate) policies_read: Vec<(u32, String)>,
    pub(crate) policies_audited: Vec<u32>,
    /// Versions of the cluster's key.
    pub(crate) keys_begun: Vec<u32>,
    pub(crate) keys_left: Vec<u32>,
    pub(crate) audit_failure: Option<String>,
    pub(crate) compactions: usize,
    /// The events of each tool call, with the digest of the plan that they name.
    pub(crate) calls: BTreeMap<String, Vec<(String, String)>>,
}

/// A node's process ended by itself, or said that it panicked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ended {
    pub(crate) node: usize,
    pub(crate) how: String,
    /// The fault that was under way, if any.
    pub(crate) during: Option<Class>,
}

/// A shard after all faults are healed, seen from one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Settled {
    pub(crate) node: usize,
    pub(crate) shard: u32,
    /// `None`: the node does not answer.
    pub(crate) seen: Option<Seen>,
    /// Longest that a fresh write and its read took; `None` when none succeeded.
    pub(crate) served_us: Option<Micros>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Seen {
    pub(crate) leader: Option<String>,
    pub(crate) voters: Vec<String>,
    /// A change of members that did not end.
    pub(crate) moving: bool,
}

/// A fault that was seen to have an effect: a fault that nobody felt does not count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Bite {
    pub(crate) class: Class,
    pub(crate) at_us: Micros,
    pub(crate) on: Vec<usize>,
    pub(crate) evidence: String,
}

/// All records of a run by kind, each in the order of writing.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct History {
    pub(crate) notes: Vec<Note>,
    pub(crate) head_reads: Vec<HeadRead>,
    pub(crate) lists: Vec<Listed>,
    pub(crate) deliveries: Vec<Delivery>,
    pub(crate) logs: Vec<StoredLog>,
    pub(crate) unread: Vec<Unread>,
    pub(crate) blobs_written: Vec<BlobWritten>,
    pub(crate) blob_reads: Vec<BlobRead>,
    pub(crate) claims: Vec<Claim>,
    pub(crate) turns: Vec<Turn>,
    pub(crate) background_tasks: Vec<BackgroundTask>,
    pub(crate) published: Vec<PublishedTask>,
    pub(crate) charged: Vec<Charged>,
    pub(crate) clock_jumps: Vec<ClockJump>,
    pub(crate) next_days: Vec<NextDay>,
    pub(crate) governance: Vec<Governance>,
    pub(crate) restores: Vec<restores::RestoreRound>,
    pub(crate) ended: Vec<Ended>,
    pub(crate) settled: Vec<Settled>,
    pub(crate) bites: Vec<Bite>,
}

impl History {
    pub(crate) fn push(&mut self, record: Record) {
        match record {
            Record::Note(item) => self.notes.push(item),
            Record::HeadRead(item) => self.head_reads.push(item),
            Record::Listed(item) => self.lists.push(item),
            Record::Delivery(item) => self.deliveries.push(item),
            Record::StoredLog(item) => self.logs.push(item),
            Record::Unread(item) => self.unread.push(item),
            Record::BlobWritten(item) => self.blobs_written.push(item),
            Record::BlobRead(item) => self.blob_reads.push(item),
            Record::Claim(item) => self.claims.push(item),
            Record::Turn(item) => self.turns.push(item),
            Record::BackgroundTask(item) => self.background_tasks.push(item),
            Record::Published(item) => self.published.push(item),
            Record::Charged(item) => self.charged.push(item),
            Record::ClockJump(item) => self.clock_jumps.push(item),
            Record::NextDay(item) => self.next_days.push(item),
            Record::Governance(item) => self.governance.push(item),
            Record::Restore(item) => self.restores.push(item),
            Record::Ended(item) => self.ended.push(item),
            Record::Settled(item) => self.settled.push(item),
            Record::Bite(item) => self.bites.push(item),
        }
    }

    /// Reads what [`write_line`] wrote.
    pub(crate) fn read(lines: impl BufRead) -> anyhow::Result<Self> {
        let mut history = Self::default();
        for line in lines.lines() {
            history.push(serde_json::from_str(&line?)?);
        }
        Ok(history)
    }
}

/// A short stand-in for an event's content, whatever the order of its fields.
pub(crate) fn digest(payload_json: &str) -> u64 {
    let sorted: Option<BTreeMap<String, serde_json::Value>> =
        serde_json::from_str(payload_json).ok();
    let text = sorted.and_then(|fields| serde_json::to_string(&fields).ok());
    let text = text.as_deref().unwrap_or(payload_json);
    text.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

/// Writes one record as one line.
pub(crate) fn write_line(mut to: impl Write, record: &Record) -> anyhow::Result<()> {
    serde_json::to_writer(&mut to, record)?;
    to.write_all(b"\n")?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_tells_contents_apart_and_not_the_order_of_fields() {
        assert_eq!(digest(r#"{"a":1,"b":2}"#), digest(r#"{"b": 2, "a": 1}"#));
        assert_ne!(digest(r#"{"a":1,"b":2}"#), digest(r#"{"a":1,"b":3}"#));
    }

    #[test]
    fn a_history_reads_as_it_was_written() {
        let note = Note {
            session: "s".to_owned(),
            request: "r".to_owned(),
            expected_seq: Some(1),
            began_us: 5,
            ended_us: 9,
            outcome: NoteOutcome::Added { seq: 2 },
        };
        let bite = Bite {
            class: Class::Kill,
            at_us: 7,
            on: vec![1],
            evidence: "signal 9".to_owned(),
        };
        let records = [Record::Note(note), Record::Bite(bite)];
        let mut text = Vec::new();
        let mut expected = History::default();
        for record in records {
            write_line(&mut text, &record).unwrap();
            expected.push(record);
        }
        assert_eq!(History::read(text.as_slice()).unwrap(), expected);
    }
}
