//! Appends happen exactly once: nothing acknowledged is lost, nothing refused is there, nothing stands twice, the
//! numbers have no gap, and every node tells the same log.

use super::Findings;
use crate::history::{History, Note, NoteOutcome, StoredLog};
use std::collections::BTreeMap;

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    let mut logs: BTreeMap<&str, &StoredLog> = BTreeMap::new();
    for log in &history.logs {
        match logs.get(log.session.as_str()) {
            None => {
                contiguous(log, &mut findings);
                logs.insert(&log.session, log);
            }
            Some(first) if first.events != log.events => findings.violated(format!(
                "session {} differs between node {} ({} events) and node {} ({} events){}",
                log.session,
                first.node,
                first.events.len(),
                log.node,
                log.events.len(),
                first_difference(first, log)
            )),
            Some(_) => {}
        }
    }
    for unread in &history.unread {
        findings.violated(format!(
            "session {} cannot be read from node {}: {}",
            unread.session, unread.node, unread.why
        ));
    }
    let places: BTreeMap<&str, Places> = logs
        .iter()
        .map(|(session, log)| (*session, places(log)))
        .collect();
    for note in &history.notes {
        match places.get(note.session.as_str()) {
            Some(places) => judge(note, places, &mut findings),
            None => findings.left_open(format!("session {} was never read back", note.session)),
        }
    }
    findings
}

/// Request id → where its note stands.
type Places<'a> = BTreeMap<&'a str, Vec<u64>>;

fn places(log: &StoredLog) -> Places<'_> {
    let mut places = Places::new();
    for event in &log.events {
        if let Some(request) = &event.request {
            places.entry(request).or_default().push(event.seq);
        }
    }
    places
}

fn contiguous(log: &StoredLog, findings: &mut Findings) {
    let gap = (1..).zip(&log.events).find(|(at, event)| event.seq != *at);
    if let Some((at, event)) = gap {
        findings.violated(format!(
            "session {}: event {} stands where {at} belongs",
            log.session, event.seq
        ));
    }
}

fn first_difference(one: &StoredLog, other: &StoredLog) -> String {
    let pairs = one.events.iter().zip(&other.events);
    let differing = pairs.map(|(a, b)| (a.seq, a != b)).find(|pair| pair.1);
    differing.map_or_else(String::new, |(seq, _)| format!(", first at event {seq}"))
}

fn judge(note: &Note, places: &Places, findings: &mut Findings) {
    let stands = places
        .get(note.request.as_str())
        .map_or(&[][..], Vec::as_slice);
    let name = format!("note {} of session {}", note.request, note.session);
    if stands.len() > 1 {
        findings.violated(format!("{name} stands {} times: {stands:?}", stands.len()));
        return;
    }
    match (&note.outcome, stands.first()) {
        (NoteOutcome::Added { seq }, None) => {
            findings.violated(format!(
                "{name} was acknowledged as event {seq} and is lost"
            ));
        }
        (NoteOutcome::Added { seq }, Some(at)) if seq != at => findings.violated(format!(
            "{name} was acknowledged as event {seq} and stands at {at}"
        )),
        (NoteOutcome::Conflict, Some(at)) => {
            findings.violated(format!("{name} was refused and stands at {at}"));
        }
        _ => {}
    }
    if let (Some(expected), Some(at)) = (note.expected_seq, stands.first())
        && expected + 1 != *at
    {
        findings.violated(format!(
            "{name} asked for the place after {expected} and got {at}"
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::super::history_builder::{added, history, log, note, unknown};
    use super::*;
    use crate::history::Unread;

    fn violations(history: &History) -> String {
        check(history).violations.join("\n")
    }

    #[test]
    fn a_good_history_is_clean_whatever_became_of_the_unknown() {
        for stored in [&["-", "a", "b"][..], &["-", "a", "b", "c"]] {
            let notes = [
                note("a", Some(1), added(2)),
                note("b", None, added(3)),
                note("c", Some(3), unknown()),
                note("d", Some(2), NoteOutcome::Conflict),
            ];
            let good = history(notes, [log(1, stored), log(2, stored)]);
            assert_eq!(check(&good), Findings::default());
        }
    }

    #[test]
    fn every_kind_of_bad_history_is_found() {
        let two = ["-", "a"];
        let cases = [
            (note("b", None, added(3)), vec![log(1, &two)], "is lost"),
            (
                note("a", None, unknown()),
                vec![log(1, &["-", "a", "a"])],
                "stands 2 times",
            ),
            (note("a", None, added(3)), vec![log(1, &two)], "stands at 2"),
            (
                note("a", Some(4), NoteOutcome::Conflict),
                vec![log(1, &two)],
                "was refused",
            ),
            (
                note("a", Some(4), unknown()),
                vec![log(1, &two)],
                "asked for the place after 4",
            ),
            (
                note("a", None, added(2)),
                vec![log(1, &two), log(2, &["-", "b"])],
                "first at event 2",
            ),
            (
                note("a", None, added(2)),
                vec![log(1, &two), log(2, &["-", "a", "b"])],
                "differs",
            ),
        ];
        for (note, logs, expected) in cases {
            let told = violations(&history([note], logs));
            assert!(told.contains(expected), "{expected:?} not in {told:?}");
        }
    }

    #[test]
    fn a_gap_in_the_numbers_is_found() {
        let mut gap = log(1, &["-", "a", "b"]);
        gap.events.remove(1);
        let told = violations(&history([], [gap]));
        assert!(told.contains("event 3 stands where 2 belongs"), "{told}");
    }

    #[test]
    fn a_session_that_one_node_cannot_give_is_found() {
        let mut run = history([], [log(1, &["-"])]);
        run.unread.push(Unread {
            node: 2,
            session: "s".to_owned(),
            why: "a blob is missing".to_owned(),
        });
        assert_eq!(check(&run).violations.len(), 1);
    }

    #[test]
    fn a_session_that_nobody_read_back_leaves_a_question() {
        let findings = check(&history([note("a", None, added(2))], []));
        assert_eq!((findings.violations.len(), findings.open.len()), (0, 1));
    }
}
