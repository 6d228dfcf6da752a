//! A quorum restore loses only what the surviving replica lacked, and says since when. Erased sessions stay erased and
//! counted, the audit log verifies, and the next backup restores to what the cluster has.

use super::Findings;
use crate::history::History;
use crate::history::restores::{Acknowledged, Contents, RestoreRound, SessionContent};

pub(super) fn check(history: &History) -> Findings {
    let mut findings = Findings::default();
    for (number, round) in (1..).zip(&history.restores) {
        let broken = [sessions(round), backup(round), audit(round), command(round)].concat();
        for what in broken {
            findings.violated(format!("restore {number}: {what}"));
        }

        if !has_lost_a_note(round) {
            findings.left_open(format!("restore {number} lost no note"));
        }
        if !round.is_backup_incremental {
            findings.left_open(format!(
                "the backup after restore {number} was no increment"
            ));
        }
    }
    findings
}

/// Names the first session that is wrong on a node; usually a whole shard is wrong in the same way.
fn sessions(round: &RestoreRound) -> Vec<String> {
    let mut broken = Vec::new();
    for (node, contents) in round.nodes.iter().enumerate() {
        let wrong = contents.iter().find_map(|(id, content)| {
            let what = what_is_wrong(id, content, &round.acknowledged)?;
            Some(format!("session {id} {what} on node {node}"))
        });
        // Every node says the same of a fault in the data.
        if broken.is_empty() {
            broken.extend(wrong);
        }
        broken.extend(
            difference(&round.nodes[0], contents)
                .map(|what| format!("node 0 and node {node} differ: {what}")),
        );
    }
    broken
}

fn what_is_wrong(
    id: &str,
    content: &SessionContent,
    acknowledged: &Acknowledged,
) -> Option<String> {
    let safe = acknowledged
        .safe_notes
        .get(id)
        .map_or(&[][..], Vec::as_slice);
    match (content, acknowledged.erased.contains(id)) {
        (SessionContent::NotFound, true) => None,
        (SessionContent::Notes(_), true) => Some("was erased and is back".to_owned()),
        (SessionContent::Unreadable(why), _) => Some(format!("cannot be read ({why})")),
        (SessionContent::NotFound, false) => (!safe.is_empty()).then(|| "is lost".to_owned()),
        (SessionContent::Notes(notes), false) => {
            let mut stored = notes.iter();
            let missing = safe.iter().find(|note| !stored.any(|found| found == *note));
            missing.map(|note| format!("lacks the note {note:?}"))
        }
    }
}

fn backup(round: &RestoreRound) -> Vec<String> {
    let what = match (&round.backup, round.nodes.first()) {
        (Err(why), _) => Some(format!("the backup cannot be restored: {why}")),
        (Ok(restored), Some(cluster)) => difference(cluster, restored)
            .map(|what| format!("the cluster and its backup differ: {what}")),
        (Ok(_), None) => Some("no node was read".to_owned()),
    };
    Vec::from_iter(what)
}

fn difference(one: &Contents, other: &Contents) -> Option<String> {
    let (id, content) = one
        .iter()
        .find(|(id, content)| other.get(*id) != Some(content))?;
    Some(format!(
        "session {id} is {content:?} and {:?}",
        other.get(id)
    ))
}

fn audit(round: &RestoreRound) -> Vec<String> {
    let mut broken = Vec::new();
    match &round.reported_erasures {
        Err(why) => broken.push(format!("there is no compliance report: {why}")),
        Ok(reported) => {
            let mut reported = Vec::from_iter(reported);
            reported.sort();
            let erased = Vec::from_iter(&round.acknowledged.erased);
            if reported != erased {
                broken.push(format!(
                    "the compliance report has {} erasures, which are not the {} acknowledged ones",
                    reported.len(),
                    erased.len()
                ));
            }
        }
    }
    broken.extend(
        round
            .audit_conflict
            .iter()
            .map(|why| format!("the audit log does not explain its loss: {why}")),
    );
    broken
}

fn command(round: &RestoreRound) -> Vec<String> {
    let mut broken = Vec::new();
    let (earliest, latest) = round.last_write_between_unix_ms;
    let told = round.told_last_write_unix_ms;
    if told.is_none_or(|told| !(earliest..=latest).contains(&told)) {
        broken.push(format!("the survivor's last write was between {earliest} and {latest}, and the command said {told:?}"));
    }
    if let Some(id) = round.readable_at_once.first() {
        broken.push(format!(
            "the erased session {id} could be read when the command had returned"
        ));
    }
    if round.keys_left != 1 {
        broken.push(format!(
            "the rotation did not end: {} keys are left",
            round.keys_left
        ));
    }
    broken
}

fn has_lost_a_note(round: &RestoreRound) -> bool {
    let is_stored = |note: &String| {
        let mut contents = round.nodes.iter().flat_map(Contents::values);
        contents
            .any(|content| matches!(content, SessionContent::Notes(notes) if notes.contains(note)))
    };
    !round.acknowledged.exposed_notes.iter().all(is_stored)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn notes(texts: &[&str]) -> SessionContent {
        SessionContent::Notes(texts.iter().map(|text| (*text).to_owned()).collect())
    }

    fn good_round() -> RestoreRound {
        let contents = Contents::from([
            ("kept".to_owned(), notes(&["before", "after"])),
            ("erased".to_owned(), SessionContent::NotFound),
        ]);
        RestoreRound {
            acknowledged: Acknowledged {
                safe_notes: [(
                    "kept".to_owned(),
                    vec!["before".to_owned(), "after".to_owned()],
                )]
                .into(),
                exposed_notes: ["lost".to_owned()].into(),
                erased: ["erased".to_owned()].into(),
            },
            last_write_between_unix_ms: (10, 20),
            told_last_write_unix_ms: Some(15),
            readable_at_once: Vec::new(),
            nodes: vec![contents.clone(); 2],
            backup: Ok(contents),
            is_backup_incremental: true,
            reported_erasures: Ok(vec!["erased".to_owned()]),
            audit_conflict: None,
            keys_left: 1,
        }
    }

    fn set_everywhere(round: &mut RestoreRound, id: &str, content: &SessionContent) {
        for contents in round.nodes.iter_mut().chain(&mut round.backup) {
            contents.insert(id.to_owned(), content.clone());
        }
    }

    fn judged(plant: fn(&mut RestoreRound)) -> Findings {
        let mut round = good_round();
        plant(&mut round);
        check(&History {
            restores: vec![round],
            ..History::default()
        })
    }

    #[test]
    fn each_planted_fault_is_caught() {
        assert!(judged(|_| {}).clean());

        let faults: [fn(&mut RestoreRound); 14] = [
            |round| set_everywhere(round, "kept", &notes(&["after"])),
            |round| set_everywhere(round, "kept", &SessionContent::NotFound),
            |round| {
                set_everywhere(
                    round,
                    "kept",
                    &SessionContent::Unreadable("no key".to_owned()),
                );
            },
            |round| set_everywhere(round, "erased", &notes(&[])),
            |round| round.nodes[1].clear(),
            |round| {
                round.backup =
                    Ok([("kept".to_owned(), notes(&["before", "lost", "after"]))].into());
            },
            |round| round.backup = Err("damaged".to_owned()),
            |round| round.reported_erasures = Ok(Vec::new()),
            |round| round.reported_erasures = Ok(vec!["erased".to_owned(); 2]),
            |round| round.audit_conflict = Some("two histories".to_owned()),
            |round| round.told_last_write_unix_ms = None,
            |round| round.told_last_write_unix_ms = Some(21),
            |round| round.readable_at_once = vec!["erased".to_owned()],
            |round| round.keys_left = 2,
        ];
        for (number, plant) in faults.into_iter().enumerate() {
            assert_eq!(judged(plant).violations.len(), 1, "{number}");
        }
    }

    #[test]
    fn a_restore_that_lost_nothing_proves_nothing() {
        assert_eq!(
            judged(|round| round.acknowledged.exposed_notes.clear())
                .open
                .len(),
            1
        );
    }
}
