//! How the list of rules differs between the person's machine, a session that is being sent, and its worker.

use aiex_contract::{PathRule, RuleFile, RuleFiles};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A worker has only the files that were sent to it, so the other rules travel as texts of the list.
#[derive(Debug, Clone, Default)]
pub enum RulesFor {
    #[default]
    ThisMachine,
    Sending {
        sent: BTreeSet<PathBuf>,
        unreadable: Vec<PathRule>,
    },
    Worker {
        /// The list of the workspace that this one replaces.
        earlier: Vec<RuleFile>,
    },
}

impl RulesFor {
    /// True for a file of the project that the model may read, and that a worker will not have.
    pub(crate) fn stays_behind(&self, name: &str) -> bool {
        matches!(self, Self::Sending { sent, unreadable }
            if !sent.contains(Path::new(name)) && !unreadable.iter().any(|rule| rule.covers(name)))
    }

    pub(crate) fn adapt(&self, list: &mut RuleFiles) {
        match self {
            Self::ThisMachine => {}
            Self::Sending { .. } => list
                .skills
                .retain(|skill| Path::new(&skill.path).is_relative()),
            Self::Worker { earlier } => {
                let is_inside = |file: &RuleFile| matches!(file, RuleFile::Inside(_));
                let first_inside = earlier.iter().position(is_inside);
                let (general, specific) = earlier.split_at(first_inside.unwrap_or(earlier.len()));
                let found = std::mem::take(&mut list.files);
                let is_missing = |file: &&RuleFile| {
                    !is_inside(file) && found.iter().all(|own| own.name() != file.name())
                };
                let general = general.iter().filter(is_missing);
                let specific = specific.iter().filter(is_missing);
                list.files = general.chain(&found).chain(specific).cloned().collect();
            }
        }
    }
}
