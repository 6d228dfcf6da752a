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

    /// A worker follows the repository only in the project's folder. `list` is the JSON that is sent.
    pub(crate) fn warning_about(&self, list: &[u8]) -> Option<String> {
        let Self::Sending { .. } = self else {
            return None;
        };
        let list: RuleFiles = serde_json::from_slice(list).ok()?;
        let names = list.files.iter().map(RuleFile::name);
        let above = Vec::from_iter(names.filter(|name| name.starts_with("../")));
        (!above.is_empty()).then(|| {
            format!(
                "a worker has only the project's folder, so it keeps these rules as they are now, also if later commits change or delete them: {}",
                above.join(", ")
            )
        })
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sending_warns_of_rules_above_the_project() {
        let outside = |name: &str| RuleFile::Outside {
            name: name.to_owned(),
            text: String::new(),
            is_in_project: false,
        };
        let list = RuleFiles {
            files: vec![outside("personal AGENTS.md"), outside("../CLAUDE.md")],
            ..RuleFiles::default()
        };
        let list = serde_json::to_vec(&list).unwrap();
        let sending = RulesFor::Sending {
            sent: BTreeSet::new(),
            unreadable: Vec::new(),
        };
        let warning = sending.warning_about(&list).unwrap();
        assert!(warning.ends_with("them: ../CLAUDE.md"), "{warning}");
        assert_eq!(RulesFor::ThisMachine.warning_about(&list), None);
    }
}
