//! Undoes what the unasked calls of a turn did to Git's branches, stashes and index, unless somebody has built on it.

use std::collections::BTreeMap;

use super::{read_git::ProjectGit, unasked_git::new_commits};
use crate::{
    error::{Error, Result},
    git_steps::{GitStep, is_incidental},
};
use aiex_project::git::GitTips;

/// Counts the new commits, first all of them and then those that no remote has.
const COUNT_COMMITS: &str = r#"set -eu
git rev-list --count --stdin --ignore-missing <"$1/new" >"$1/all"
git rev-list --count --stdin --ignore-missing --not --remotes <"$1/new" >"$1/local""#;

/// The recorded changes of some calls, the oldest first. There is at least one.
#[derive(Debug)]
pub struct GitUndo {
    steps: Vec<GitStep>,
    /// The ids of the calls that made the changes.
    pub call_ids: Vec<String>,
    /// Why the changes have to stay; `None` if they can be undone.
    pub obstacle: Option<String>,
}

impl ProjectGit<'_> {
    /// Plans to undo what these calls did in Git. Returns `None` if none of them has left a record.
    pub fn plan_undo(&self, call_ids: &[String]) -> Option<GitUndo> {
        let state = &self.tools.config.state_dir;
        let recorded = |id: &String| Some((id.clone(), GitStep::of_call(state, id)?));
        let (call_ids, steps): (Vec<_>, Vec<_>) = call_ids.iter().filter_map(recorded).unzip();
        if steps.is_empty() {
            return None;
        }

        let obstacle = match self.obstacle_to_undoing(&steps) {
            Ok(obstacle) => obstacle.map(str::to_owned),
            Err(error) => Some(error.to_string()),
        };
        Some(GitUndo {
            steps,
            call_ids,
            obstacle,
        })
    }

    fn obstacle_to_undoing(&self, steps: &[GitStep]) -> Result<Option<&'static str>> {
        const CHANGED: &str = "a branch, a stash or the index has changed since";
        let git = self.inspector()?;

        // Going back through the steps, each must have left things as the next one found them.
        let mut tips = &GitTips::read(&git)?;
        let mut versions = BTreeMap::new();
        for step in steps.iter().rev() {
            if !step.after.has_checkout_of(tips) {
                return Ok(Some(CHANGED));
            }
            tips = &step.before;

            for (path, recorded) in step.files.iter().filter(|(path, _)| !is_incidental(path)) {
                let later = match versions.insert(path, recorded.before.clone()) {
                    Some(version) => version,
                    None => step
                        .present_version(path)
                        .map_err(|error| Error::io("reading Git's state", error))?,
                };
                if later != recorded.after {
                    return Ok(Some(CHANGED));
                }
            }
        }

        for step in steps
            .iter()
            .filter(|step| step.before.references != step.after.references)
        {
            let range = new_commits(&step.before, &step.after);
            let counts = git.run(COUNT_COMMITS, [("new".to_owned(), range)], [])?;
            if counts.text("all") != counts.text("local") {
                return Ok(Some("its commits have been pushed"));
            }
        }
        Ok(None)
    }
}

impl GitUndo {
    /// Describes for a person what [`Self::carry_out`] changes, in one line for each change.
    pub fn changes(&self) -> Vec<String> {
        let (Some(first), Some(last)) = (self.steps.first(), self.steps.last()) else {
            return Vec::new();
        };

        // Somebody else may have moved another branch between two steps, and that move stays.
        let mut earlier = first.before.clone();
        earlier.references = last.after.references.clone();
        for step in self.steps.iter().rev() {
            for name in step.before.changed_references(&step.after) {
                match step.before.references.get(name) {
                    Some(id) => earlier.references.insert(name.clone(), id.clone()),
                    None => earlier.references.remove(name),
                };
            }
        }

        let mut changes = last.after.describe_way_back(&earlier);
        if changes.is_empty() {
            changes.push("Git's state is as it was before".to_owned());
        }
        changes
    }

    /// Puts Git's files back. The working tree is the caller's business.
    ///
    /// # Errors
    /// When a file cannot be written, or another Git holds its lock. The steps that are left can be undone later.
    pub fn carry_out(&self) -> Result<()> {
        let mut newest_first = self.steps.iter().rev();
        newest_first
            .try_for_each(GitStep::revert)
            .map_err(|error| Error::io("restoring Git's state", error))
    }
}
