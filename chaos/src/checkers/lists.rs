//! Every node's list is right, names the shards that it lacks, or is refused in time. After the faults it is right.

use super::Findings;
use crate::history::{History, LIST_LIMIT, ListOutcome, Listed, NoteOutcome};
use std::collections::BTreeMap;

pub(super) fn check(history: &History) -> Findings {
    let mut shards = BTreeMap::new();
    for list in &history.lists {
        if let ListOutcome::Answered { sessions, .. } = &list.outcome {
            shards.extend(
                sessions
                    .iter()
                    .map(|(id, session)| (id.as_str(), session.shard)),
            );
        }
    }
    let mut findings = Findings::default();
    for list in &history.lists {
        if let Some(wrong) = what_is_wrong(list, history, &shards) {
            findings.violated(format!(
                "node {} at {} ms: {wrong}",
                list.node,
                list.began_us / 1_000
            ));
        }
    }
    findings
}

fn what_is_wrong(list: &Listed, history: &History, shards: &BTreeMap<&str, u32>) -> Option<String> {
    let (sessions, missing) = match &list.outcome {
        ListOutcome::NoAnswer => return Some(format!("no answer within {LIST_LIMIT:?}")),
        ListOutcome::Refused(reason) => {
            return list
                .is_after_faults
                .then(|| format!("refused after the faults: {reason}"));
        }
        ListOutcome::Answered { sessions, missing } => (sessions, missing),
    };
    if !missing.is_empty() && (list.is_after_faults || !list.allows_incomplete) {
        return Some(format!("a whole list was due: {missing:?}"));
    }
    let is_named = |shard: &u32| {
        missing
            .iter()
            .any(|line| line.contains(&format!("shard {shard} ")))
    };
    let mut earlier = history
        .notes
        .iter()
        .filter(|note| note.ended_us < list.began_us);
    earlier.find_map(|note| {
        let NoteOutcome::Added { seq } = note.outcome else {
            return None;
        };
        let id = note.session.as_str();
        match sessions.get(id) {
            Some(listed) => {
                (listed.head < seq).then(|| format!("{id} is listed without its event {seq}"))
            }
            None => (!shards.get(id).is_some_and(is_named))
                .then(|| format!("{id} is left out in silence")),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::history_builder::{SESSION, added, history, note};
    use crate::history::ListedSession;

    fn page(head: Option<u64>, missing: Option<&str>) -> ListOutcome {
        let session = head.map(|head| (SESSION.to_owned(), ListedSession { shard: 1, head }));
        ListOutcome::Answered {
            sessions: session.into_iter().collect(),
            missing: Vec::from_iter(missing.map(str::to_owned)),
        }
    }

    #[test]
    fn a_list_is_right_or_says_what_it_lacks() {
        // passes: where it may be incomplete, for a released client, after the faults
        for (outcome, passes) in [
            (page(Some(2), None), [true; 3]),
            (page(Some(1), None), [false; 3]),
            (page(None, None), [false; 3]),
            (
                page(None, Some("shard 1 has no quorum")),
                [true, false, false],
            ),
            (page(None, Some("shard 12 has no quorum")), [false; 3]),
            (ListOutcome::Refused(String::new()), [true, true, false]),
            (ListOutcome::NoAnswer, [false; 3]),
        ] {
            let judged = [(true, false), (false, false), (true, true)].map(
                |(allows_incomplete, is_after_faults)| {
                    let list = |outcome| Listed {
                        node: 0,
                        began_us: 5,
                        allows_incomplete,
                        is_after_faults,
                        outcome,
                    };
                    let mut history = history([note("a", None, added(2))], []);
                    history.lists = vec![list(page(Some(2), None)), list(outcome.clone())];
                    check(&history).clean()
                },
            );
            assert_eq!(judged, passes, "{outcome:?}");
        }
    }
}
