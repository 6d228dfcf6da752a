//! What jobs see of the repository around the project: its own files, read-only, and nothing that is private.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use aiex_contract::{Need, PathRule};
use aiex_project::{SiblingEntry, SurroundingTree, Survey, file_copy::relative_link};
use aiex_sandbox::{Access, Mount};

use super::super::{Executor, may_hold_secrets};
use crate::error::Result;

/// The surroundings, with the rules that close some of their files.
pub(in crate::executor) struct LentSurroundings {
    pub(super) tree: SurroundingTree,
    home: Option<PathBuf>,
    /// Aiex's own directories.
    own: Vec<PathBuf>,
    /// The rules of the policy and of the deny lists.
    unreadable: Vec<PathRule>,
    kept: KeptSurvey,
}

/// Lets the jobs of one attempt at a verdict share a survey, which takes a while in a large repository.
#[derive(Clone, Default)]
pub(in crate::executor) struct KeptSurvey(Arc<Mutex<KeptState>>);

#[derive(Default)]
struct KeptState {
    is_in_attempt: bool,
    /// The attempt's last survey, with the rules under which it was made.
    last: Option<(Vec<PathRule>, Arc<Survey>)>,
}

impl KeptSurvey {
    /// Forgets the last survey. Outside of an attempt, none is kept.
    pub(super) fn reset(&self, is_in_attempt: bool) {
        *self.state() = KeptState {
            is_in_attempt,
            last: None,
        };
    }

    fn state(&self) -> MutexGuard<'_, KeptState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Executor {
    /// Returns `None` unless the project is a subfolder of a repository that may be lent.
    pub(in crate::executor) fn surroundings(&self) -> Option<LentSurroundings> {
        let policy = &self.config.policy;

        // A worker gets only the project, so a repository around it is somebody else's.
        if policy.worker.is_some() {
            return None;
        }

        let home = self.config.variables.get("HOME");
        let home = home.and_then(|home| Path::new(home).canonicalize().ok());
        let tree = SurroundingTree::find(&self.config.project_root, home.as_deref())?;

        let rules = [
            &self.rules.restrictions.unreadable[..],
            &policy.deny_list.unreadable,
            &policy.ask_list.unreadable,
        ];
        Some(LentSurroundings {
            tree,
            home,
            own: policy.hidden.iter().flat_map(fs::canonicalize).collect(),
            unreadable: rules.concat(),
            kept: self.kept_survey.clone(),
        })
    }

    /// Returns a number that changes with any visible file in the surroundings.
    pub(in crate::executor) fn surroundings_stamp(&self) -> Option<u64> {
        Some(self.surroundings()?.survey().stamp)
    }

    /// Returns the mounts that show the surroundings. They must come first, so that other mounts can open more.
    pub(super) fn surroundings_mounts(&self) -> Result<Vec<Mount>> {
        let Some(surroundings) = self.surroundings() else {
            return Ok(Vec::new());
        };

        // Each job decides by itself whether it sees the project or a copy.
        let mut mounts = vec![
            Mount::same(surroundings.tree.top(), Access::Read),
            Mount::same(&self.config.project_root, Access::Hidden),
        ];

        let empty = self.empty_file()?;
        for place in surroundings.recent_survey().hidden.iter().cloned() {
            mounts.push(if self.sandbox().can_move_mounts() && !place.is_dir() {
                Mount {
                    from: empty.clone(),
                    to: place,
                    access: Access::Read,
                }
            } else {
                Mount::same(place, Access::Hidden)
            });
        }

        // The person may have agreed that this command reads a folder which Git ignores.
        for need in self.approved().needs {
            if let Need::Folder(folder) = need
                && surroundings.tree.contains(Path::new(&folder))
            {
                mounts.push(Mount::same(folder, Access::Read));
            }
        }
        Ok(mounts)
    }
}

impl LentSurroundings {
    /// Looks at the surroundings as they are now.
    pub(super) fn survey(&self) -> Arc<Survey> {
        let survey = Arc::new(self.tree.survey(&|entry| self.is_private(entry)));

        let mut kept = self.kept.state();
        if kept.is_in_attempt {
            kept.last = Some((self.unreadable.clone(), Arc::clone(&survey)));
        }
        survey
    }

    /// Returns the last survey of the present attempt at a verdict, or else a new one.
    pub(super) fn recent_survey(&self) -> Arc<Survey> {
        let last = self.kept.state().last.clone();

        match last {
            Some((rules, survey)) if rules == self.unreadable => survey,
            _ => self.survey(),
        }
    }

    /// Returns true if a rule closes this place, or if it is one of Aiex's own.
    pub(super) fn is_closed(&self, place: &Path) -> bool {
        if self.own.iter().any(|own| place.starts_with(own)) {
            return true;
        }
        if self.unreadable.is_empty() {
            return false;
        }

        // A deny list keeps an entry about a place outside of the project in one of these spellings.
        let spelling = |start: &Path, prefix: &str| {
            let rest = place.strip_prefix(start).ok()?;
            Some(format!("{prefix}{}", rest.display()))
        };
        let spellings = [
            spelling(self.tree.top(), ""),
            spelling(Path::new("/"), ""),
            self.home.as_ref().and_then(|home| spelling(home, "~/")),
        ];

        let is_covered = |path: &String| self.unreadable.iter().any(|rule| rule.covers(path));
        spellings.iter().flatten().any(is_covered)
    }

    /// Makes `..` lead to the real siblings from a copy of the project, whose stand-in for the top is `copied_top`.
    pub(super) fn link_siblings(&self, copied_top: &Path) -> std::io::Result<()> {
        let (mut real, mut copied) = (self.tree.top().to_owned(), copied_top.to_owned());

        for next in self.tree.project_folder() {
            for entry in fs::read_dir(&real)?.flatten() {
                let link = copied.join(entry.file_name());
                if entry.file_name() != next && entry.file_name() != ".git" {
                    symlink(relative_link(&link, &entry.path()), link)?;
                }
            }

            real.push(next);
            copied.push(next);
        }
        Ok(())
    }

    fn is_private(&self, entry: &SiblingEntry<'_>) -> bool {
        // Somebody may have forgotten to ignore such a file.
        let name = entry.path.file_name().and_then(|name| name.to_str());
        let is_loose_secret =
            name.is_some_and(may_hold_secrets) && entry.path.is_file() && !entry.is_tracked();

        is_loose_secret || self.is_closed(entry.path)
    }
}
