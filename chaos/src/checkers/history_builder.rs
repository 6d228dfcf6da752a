//! Short words for writing histories down in the tests of the checkers. All about one session, "s".

use super::Terms;
use crate::history::{
    HeadRead, History, Micros, Note, NoteOutcome, Record, StoredEvent, StoredLog,
};

/// Terms that every healed run meets.
pub(super) fn terms() -> Terms {
    Terms {
        demands: Vec::new(),
        notes: 0,
        followers: 0,
        replicas: 3,
        served_us_max: 10_000_000,
    }
}

pub(super) const SESSION: &str = "s";

pub(super) fn added(seq: u64) -> NoteOutcome {
    NoteOutcome::Added { seq }
}

pub(super) fn unknown() -> NoteOutcome {
    NoteOutcome::Unknown {
        code: "unavailable".to_owned(),
        reason: "no answer".to_owned(),
    }
}

pub(super) fn note(request: &str, expected_seq: Option<u64>, outcome: NoteOutcome) -> Note {
    Note {
        session: SESSION.to_owned(),
        request: request.to_owned(),
        expected_seq,
        began_us: 0,
        ended_us: 1,
        outcome,
    }
}

/// The same call in another time.
pub(super) fn during(began_us: Micros, ended_us: Micros, note: Note) -> Note {
    Note {
        began_us,
        ended_us,
        ..note
    }
}

pub(super) fn read(began_us: Micros, ended_us: Micros, head: u64) -> HeadRead {
    HeadRead {
        session: SESSION.to_owned(),
        began_us,
        ended_us,
        head,
    }
}

/// The log as `node` tells it: one request id an event, "-" for an event that is no note.
pub(super) fn log(node: usize, requests: &[&str]) -> StoredLog {
    let events = (1..).zip(requests).map(|(seq, request)| StoredEvent {
        seq,
        digest: digest(request),
        request: (*request != "-").then(|| (*request).to_owned()),
    });
    StoredLog {
        node,
        session: SESSION.to_owned(),
        events: events.collect(),
    }
}

/// A content's stand-in.
pub(super) fn digest(content: &str) -> u64 {
    content
        .bytes()
        .fold(7, |sum, byte| sum * 31 + u64::from(byte))
}

pub(super) fn history(
    notes: impl IntoIterator<Item = Note>,
    logs: impl IntoIterator<Item = StoredLog>,
) -> History {
    let mut history = History::default();
    for note in notes {
        history.push(Record::Note(note));
    }
    for log in logs {
        history.push(Record::StoredLog(log));
    }
    history
}
