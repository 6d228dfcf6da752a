//! What an attached client is shown has no gap, no repeat and no other content than what is stored, over all nodes
//! that it was attached to; and it gets to the end.

use super::Findings;
use crate::history::{Delivery, History, StoredLog};
use std::collections::BTreeMap;

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    let logs: BTreeMap<&str, &StoredLog> = history
        .logs
        .iter()
        .map(|log| (log.session.as_str(), log))
        .collect();
    let mut tails: BTreeMap<u32, Vec<&Delivery>> = BTreeMap::new();
    for delivery in &history.deliveries {
        tails.entry(delivery.tail).or_default().push(delivery);
    }
    for (tail, shown) in tails {
        let Some(log) = shown
            .first()
            .and_then(|first| logs.get(first.session.as_str()))
        else {
            findings.left_open(format!("tail {tail}: its session was never read back"));
            continue;
        };
        if let Some(wrong) = compare(&shown, log) {
            findings.violated(format!("tail {tail} of session {}: {wrong}", log.session));
        }
    }
    findings
}

fn compare(shown: &[&Delivery], log: &StoredLog) -> Option<String> {
    for (before, after) in shown.iter().zip(&shown[1..]) {
        if after.seq != before.seq + 1 {
            return Some(format!("event {} came after {}", after.seq, before.seq));
        }
    }
    let stored: BTreeMap<u64, u64> = log
        .events
        .iter()
        .map(|event| (event.seq, event.digest))
        .collect();
    for event in shown {
        match stored.get(&event.seq) {
            None => return Some(format!("event {} was shown and is lost", event.seq)),
            Some(digest) if *digest != event.digest => {
                return Some(format!("event {} was shown as another", event.seq));
            }
            Some(_) => {}
        }
    }
    let (last, end) = (shown.last()?.seq, log.events.last()?.seq);
    (last != end).then(|| format!("it stopped at event {last} of {end}"))
}

#[cfg(test)]
mod tests {
    use super::super::history_builder::{SESSION, digest, history, log};
    use super::*;

    fn told(shown: &[(u64, &str)]) -> String {
        let mut run = history([], [log(1, &["-", "a", "b", "c"])]);
        run.deliveries = shown
            .iter()
            .map(|(seq, content)| Delivery {
                tail: 1,
                session: SESSION.to_owned(),
                seq: *seq,
                digest: digest(content),
            })
            .collect();
        check(&run).violations.join("\n")
    }

    #[test]
    fn a_tail_that_saw_everything_from_its_start_is_clean() {
        assert_eq!(told(&[(1, "-"), (2, "a"), (3, "b"), (4, "c")]), "");
        assert_eq!(told(&[(3, "b"), (4, "c")]), "");
    }

    #[test]
    fn every_kind_of_bad_tail_is_found() {
        let cases: [(&[(u64, &str)], &str); 5] = [
            (&[(1, "-"), (3, "b"), (4, "c")], "event 3 came after 1"),
            (&[(3, "b"), (3, "b"), (4, "c")], "event 3 came after 3"),
            (&[(3, "x"), (4, "c")], "event 3 was shown as another"),
            (&[(4, "c"), (5, "d")], "event 5 was shown and is lost"),
            (&[(1, "-"), (2, "a")], "it stopped at event 2 of 4"),
        ];
        for (shown, expected) in cases {
            assert!(
                told(shown).contains(expected),
                "{expected}: {}",
                told(shown)
            );
        }
    }
}
