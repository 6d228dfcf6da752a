//! Tells each conflict once while it lasts: the person once in a working tree, the model once in a session.

use crate::project_state::ProjectState;
use aiex_proto::v1::{ConflictReport, TreeConflict};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const FILE: &str = "conflicts.json";
const NAMED_MAX: usize = 5;
const SESSIONS_MAX: usize = 8;
const FOR_MODEL: &str = "Your change was made. This working tree conflicts with other unmerged work; say so in your answer, and undo nothing for it:";

/// What was told: ids of conflicts, and for the person also skipped paths and the limits that were met.
#[derive(Default, Clone, PartialEq, Serialize, Deserialize)]
struct Remembered {
    person: BTreeSet<String>,
    /// By session, the latest last.
    models: Vec<(String, BTreeSet<String>)>,
}

pub(crate) struct ToldConflicts {
    state: ProjectState,
    session_id: String,
    present: Vec<TreeConflict>,
    /// By call: an outcome that is sent again must be the same.
    appended: BTreeMap<String, String>,
    pub(crate) has_told_failure: bool,
}

impl ToldConflicts {
    pub(super) const fn new(state: ProjectState, session_id: String) -> Self {
        Self {
            state,
            session_id,
            present: Vec::new(),
            appended: BTreeMap::new(),
            has_told_failure: false,
        }
    }

    /// The lines about new conflicts, and those about new overlaps and what a limit left out.
    pub(crate) fn for_person(&mut self, report: ConflictReport) -> [Vec<String>; 2] {
        let skipped = if report.compared_trees > 0 {
            &report.skipped_paths[..]
        } else {
            &[]
        };
        let limits = limits_met(&report);
        let ids = BTreeSet::from_iter(
            report
                .conflicts
                .iter()
                .chain(&report.overlaps)
                .map(|it| it.id.clone())
                .chain(skipped.iter().chain(&limits).cloned()),
        );
        let known = self.update(|it| std::mem::replace(&mut it.person, ids));
        let mut told = [
            ("conflict", &report.conflicts),
            ("overlap", &report.overlaps),
        ]
        .map(|(word, list)| {
            lines(list, &known, |it| {
                let who = it
                    .other
                    .as_ref()
                    .map(|other| format!(" ({}: {})", other.user, other.title));
                format!(
                    "{word} in {}{}{}",
                    it.sentence(),
                    who.unwrap_or_default(),
                    it.provenance()
                )
            })
        });
        let new = Vec::from_iter(skipped.iter().filter(|it| !known.contains(*it)));
        if !new.is_empty() {
            told[1].push(format!(
                "not checked for conflicts, because of their size or type: {}",
                aiex_checkpoints::named(&new)
            ));
        }
        told[1].extend(limits.into_iter().filter(|line| !known.contains(line)));
        self.present = report.conflicts;
        told
    }

    /// What is added to the output of a call that changed files. It is stored with the session, so it names nobody.
    pub(crate) fn for_model(&mut self, call_id: &str) -> &str {
        if !self.appended.contains_key(call_id) {
            let ids = BTreeSet::from_iter(self.present.iter().map(|it| it.id.clone()));
            let known = self.update(|it| {
                let own = it
                    .models
                    .extract_if(.., |(session, _)| *session == self.session_id)
                    .last();
                it.models
                    .extend((!ids.is_empty()).then(|| (self.session_id.clone(), ids)));
                it.models
                    .drain(..it.models.len().saturating_sub(SESSIONS_MAX));
                own.unwrap_or_default().1
            });
            let new = lines(&self.present, &known, TreeConflict::sentence).join("\n");
            let text = if new.is_empty() {
                new
            } else {
                format!("\n{FOR_MODEL}\n{new}\n")
            };
            self.appended.insert(call_id.to_owned(), text);
        }
        &self.appended[call_id]
    }

    fn update<T>(&self, change: impl FnOnce(&mut Remembered) -> T) -> T {
        let before: Remembered = self.state.read(FILE).unwrap_or_default();
        let mut after = before.clone();
        let result = change(&mut after);
        if after != before {
            let _at_worst_told_again = self.state.write(FILE, &after);
        }
        result
    }
}

/// A line for each limit that makes a report incomplete.
fn limits_met(report: &ConflictReport) -> Vec<String> {
    let dropped = report
        .dropped()
        .map(|trees| format!("not checked for conflicts: {trees}"));
    let left_out = (report.left_out > 0).then(|| {
        "more conflicts and overlaps were found than a report holds; the rest are not shown"
            .to_owned()
    });
    let partial = crate::footprint::partial_histories(report);
    dropped.into_iter().chain(left_out).chain(partial).collect()
}

fn lines(
    list: &[TreeConflict],
    known: &BTreeSet<String>,
    words: impl Fn(&TreeConflict) -> String,
) -> Vec<String> {
    let mut lines = Vec::from_iter(list.iter().filter(|it| !known.contains(&it.id)).map(words));
    lines.dedup();
    if lines.len() > NAMED_MAX {
        let more = lines.split_off(NAMED_MAX).len();
        lines.push(format!("and at least {more} more"));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_skipped_file_is_named_once_when_there_is_other_work() {
        let directory = tempfile::tempdir().unwrap();
        let mut told =
            ToldConflicts::new(ProjectState::open(directory.path()).unwrap(), String::new());
        let remarks = [0, 1, 1].map(|compared_trees| {
            told.for_person(ConflictReport {
                compared_trees,
                skipped_paths: vec!["logo.png".into()],
                ..Default::default()
            })[1]
                .concat()
        });
        assert_eq!(
            remarks.map(|it| it.ends_with("logo.png")),
            [false, true, false]
        );
    }

    #[test]
    fn a_limit_of_the_node_is_told_once_while_it_lasts() {
        let directory = tempfile::tempdir().unwrap();
        let mut told =
            ToldConflicts::new(ProjectState::open(directory.path()).unwrap(), String::new());
        for (dropped_trees, left_out, expected) in [
            (
                2,
                0,
                Some("2 other working trees, whose changes the node dropped"),
            ),
            (2, 0, None),
            (0, 7, Some("than a report holds")),
            (0, 8, None),
            (2, 0, Some("2 other working trees")),
        ] {
            let [_, remarks] = told.for_person(ConflictReport {
                dropped_trees,
                left_out,
                ..Default::default()
            });
            assert_eq!(
                remarks.len(),
                usize::from(expected.is_some()),
                "{remarks:?}"
            );
            assert!(
                expected.is_none_or(|words| remarks[0].contains(words)),
                "{remarks:?}"
            );
        }
    }
}
