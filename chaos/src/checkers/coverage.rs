//! A run proves nothing about a fault that did not really happen often enough, or when there was nothing to lose.

use super::{Findings, Terms};
use crate::faults::Class;
use crate::history::{History, NoteOutcome};
use std::collections::BTreeSet;

/// How often a kind of fault must have been felt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Demand {
    pub(crate) class: Class,
    pub(crate) times: usize,
}

pub(super) fn check(history: &History, terms: &Terms) -> Findings {
    let mut findings = Findings::default();
    for Demand { class, times } in &terms.demands {
        let felt = history.bites.iter().filter(|bite| bite.class == *class);
        let felt = felt.count();
        if felt < *times {
            findings.left_open(format!("{class} was felt {felt} times, {times} are needed"));
        }
    }
    let added = |outcome: &NoteOutcome| matches!(outcome, NoteOutcome::Added { .. });
    let notes = history.notes.iter().filter(|note| added(&note.outcome));
    let notes = notes.count();
    if notes < terms.notes {
        findings.left_open(format!(
            "{notes} notes were acknowledged, {} are needed",
            terms.notes
        ));
    }
    let shown: BTreeSet<u32> = history.deliveries.iter().map(|it| it.tail).collect();
    if shown.len() < terms.followers {
        findings.left_open(format!(
            "{} followers were shown something, {} are needed",
            shown.len(),
            terms.followers
        ));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::super::history_builder::{added, history, note, terms, unknown};
    use super::*;
    use crate::history::Bite;

    #[test]
    fn a_fault_that_did_not_bite_often_enough_leaves_the_run_open() {
        let bite = Bite {
            class: Class::Kill,
            at_us: 1,
            on: vec![1],
            evidence: String::new(),
        };
        let mut run = history([], []);
        run.bites = vec![bite.clone(), bite];
        let open = |class, times| {
            let mut terms = terms();
            terms.demands = vec![Demand { class, times }];
            check(&run, &terms).open.len()
        };
        assert_eq!(open(Class::Kill, 2), 0);
        assert_eq!(open(Class::Kill, 3), 1);
        assert_eq!(open(Class::Pause, 1), 1);
    }

    #[test]
    fn a_follower_that_saw_nothing_leaves_the_run_open() {
        let mut terms = terms();
        terms.followers = 1;
        assert_eq!(check(&history([], []), &terms).open.len(), 1);
    }

    #[test]
    fn only_acknowledged_notes_count() {
        let run = history([note("a", None, added(2)), note("b", None, unknown())], []);
        let mut terms = terms();
        for (notes, open) in [(1, 0), (2, 1)] {
            terms.notes = notes;
            assert_eq!(check(&run, &terms).open.len(), open);
        }
    }
}
