//! The head of a session is one register: an append moves it by one, a refusal and a look tell its value. All
//! answers of all nodes must have one order that respects real time.

use super::Findings;
use super::linearizability::{Action, Answer, Timed, explain};
use crate::history::{History, Note, NoteOutcome};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

#[derive(Debug, Clone, PartialEq, Eq)]
enum Head {
    /// Event `seq` was appended.
    Append {
        seq: u64,
    },
    /// An append was refused because the head was not the one expected.
    Refused {
        expected: u64,
    },
    Read {
        head: u64,
    },
}

impl Action for Head {
    fn step(&self, value: u64) -> Option<u64> {
        match self {
            Self::Append { seq } => (value + 1 == *seq).then_some(*seq),
            Self::Refused { expected } => (*expected != value).then_some(value),
            Self::Read { head } => (*head == value).then_some(value),
        }
    }

    fn only_looks(&self) -> bool {
        !matches!(self, Self::Append { .. })
    }
}

impl fmt::Display for Timed<Head> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            began_us, ended_us, ..
        } = self;
        match self.action {
            Head::Append { seq } => write!(f, "append {seq}")?,
            Head::Refused { expected } => write!(f, "refuse to follow {expected}")?,
            Head::Read { head } => write!(f, "read {head}")?,
        }
        match ended_us {
            Some(ended_us) => write!(f, " [{began_us}..{ended_us} µs]"),
            None => write!(f, " [{began_us} µs..]"),
        }
    }
}

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    for (session, calls) in calls(history) {
        match explain(calls) {
            Answer::Yes => {}
            Answer::No(calls) => {
                let calls: Vec<String> = calls.iter().map(ToString::to_string).collect();
                findings.violated(format!(
                    "session {session}: no order explains {}",
                    calls.join(", ")
                ));
            }
            Answer::Undecided => findings.left_open(format!("session {session}: too many calls")),
        }
    }
    findings
}

fn calls(history: &History) -> BTreeMap<&str, Vec<Timed<Head>>> {
    let mut calls: BTreeMap<&str, Vec<Timed<Head>>> = BTreeMap::new();
    let stored = stored_places(history);
    let mut asked = BTreeSet::new();
    for note in &history.notes {
        let name = (note.session.as_str(), note.request.as_str());
        // a repeat of an answered request appends nothing
        if asked.insert(name)
            && let Some(call) = call(note, stored.get(&(name.0, Some(name.1))))
        {
            calls.entry(&note.session).or_default().push(call);
        }
    }
    for ((session, request), places) in stored {
        if request.is_none_or(|request| !asked.contains(&(session, request))) {
            // somebody else's event, at a time of its own
            let others = places.into_iter().map(|seq| Timed {
                began_us: 0,
                ended_us: None,
                action: Head::Append { seq },
            });
            calls.entry(session).or_default().extend(others);
        }
    }
    for read in &history.head_reads {
        calls.entry(&read.session).or_default().push(Timed {
            began_us: read.began_us,
            ended_us: Some(read.ended_us),
            action: Head::Read { head: read.head },
        });
    }
    calls
}

/// What nobody acknowledged is known by the place at which it stands, if any.
fn call(note: &Note, places: Option<&Vec<u64>>) -> Option<Timed<Head>> {
    let (action, ended_us) = match &note.outcome {
        NoteOutcome::Added { seq } => (Head::Append { seq: *seq }, Some(note.ended_us)),
        NoteOutcome::Conflict => {
            let expected = note.expected_seq?;
            (Head::Refused { expected }, Some(note.ended_us))
        }
        NoteOutcome::Unknown { .. } => {
            let seq = *places?.first()?;
            (Head::Append { seq }, None)
        }
    };
    Some(Timed {
        began_us: note.began_us,
        ended_us,
        action,
    })
}

/// Session and request (`None`: no note) → where it stands.
type StoredPlaces<'a> = BTreeMap<(&'a str, Option<&'a str>), Vec<u64>>;

fn stored_places(history: &History) -> StoredPlaces<'_> {
    let mut places = StoredPlaces::new();
    let mut read = BTreeSet::new();
    for log in history.logs.iter().filter(|log| read.insert(&log.session)) {
        for event in &log.events {
            let key = (log.session.as_str(), event.request.as_deref());
            places.entry(key).or_default().push(event.seq);
        }
    }
    places
}

#[cfg(test)]
mod tests {
    use super::super::history_builder::{added, during, history, log, note, read, unknown};
    use super::*;

    #[test]
    fn a_good_history_has_an_order() {
        let notes = [
            during(10, 20, note("a", Some(1), added(2))),
            during(10, 30, note("b", Some(1), NoteOutcome::Conflict)),
            during(31, 32, note("c", None, unknown())),
            during(50, 60, note("d", None, added(4))),
        ];
        let mut good = history(notes, [log(1, &["-", "a", "c", "d"])]);
        good.head_reads = vec![read(5, 9, 1), read(12, 15, 2), read(40, 41, 2)];
        assert!(check(&good).clean(), "{:?}", check(&good));
    }

    #[test]
    fn a_stale_read_is_told_with_the_two_calls_that_show_it() {
        let notes = [
            during(10, 20, note("a", None, added(2))),
            during(21, 30, note("b", None, added(3))),
            during(41, 50, note("c", None, added(4))),
        ];
        let mut bad = history(notes, [log(1, &["-", "a", "b", "c"])]);
        bad.head_reads = vec![read(5, 6, 1), read(31, 32, 2), read(60, 61, 4)];
        let told = check(&bad).violations.join("\n");
        assert_eq!(
            told,
            "session s: no order explains append 3 [21..30 µs], read 2 [31..32 µs]"
        );
    }

    #[test]
    fn a_refusal_of_the_true_head_and_two_winners_are_found() {
        let stored = [log(1, &["-", "a"])];
        let refused = during(10, 20, note("b", Some(2), NoteOutcome::Conflict));
        let mut of_the_true_head = history([refused], stored.clone());
        assert!(check(&of_the_true_head).clean(), "the head came later");
        of_the_true_head.head_reads = vec![read(1, 2, 2)];
        assert!(!check(&of_the_true_head).clean());
        let winners = ["a", "b"].map(|name| during(10, 20, note(name, Some(1), added(2))));
        assert!(!check(&history(winners, stored)).clean());
    }
}
