//! Tells each conflict once while it lasts: the person once in a working tree, the model once in a session.

use crate::project_state::ProjectState;
use aiex_proto::v1::{ConflictReport, TreeConflict};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const FILE: &str = "conflicts.json";
const NAMED_MAX: usize = 5;
const SESSIONS_MAX: usize = 8;
const FOR_MODEL: &str = "Your change was made. This working tree conflicts with other uncommitted work; say so in your answer, and undo nothing for it:";

/// Ids of conflicts that were told.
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

    /// The lines about new conflicts, and those about new overlaps.
    pub(crate) fn for_person(&mut self, report: ConflictReport) -> [Vec<String>; 2] {
        let ids = BTreeSet::from_iter(
            report
                .conflicts
                .iter()
                .chain(&report.overlaps)
                .map(|it| it.id.clone()),
        );
        let known = self.update(|it| std::mem::replace(&mut it.person, ids));
        let told = [
            ("conflict", &report.conflicts),
            ("overlap", &report.overlaps),
        ]
        .map(|(word, list)| {
            lines(list, &known, |it| {
                let who = it
                    .other
                    .as_ref()
                    .map(|other| format!(" ({}: {})", other.user, other.title));
                format!("{word} in {}{}", it.sentence(), who.unwrap_or_default())
            })
        });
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
