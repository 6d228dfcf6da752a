//! Where a repository's branches, tags, stashes and `HEAD` point at one moment, and what its index holds.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::ScriptRunner;

const SCRIPT: &str = include_str!("scripts/tips.sh");
/// People are shown this many digits of a commit's id.
const SHORT_ID_DIGITS: usize = 7;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct GitTips {
    /// The object of each local reference, by its full name. `HEAD` is among them once it has a commit.
    pub references: BTreeMap<String, String>,
    /// The commits of the remote-tracking branches. An editor may fetch at any time, so nothing compares them.
    pub remote_commits: BTreeSet<String>,
    /// The full name of the branch that is checked out; empty when `HEAD` is detached.
    pub branch: String,
    /// The commit and the description of each stash, the newest first.
    pub stashes: Vec<(String, String)>,
    /// A hash of the paths and contents that are staged. It stays the same when Git only refreshes the index.
    pub staged: String,
}

impl GitTips {
    /// Asks Git for the present tips.
    pub fn read<R: ScriptRunner>(git: &R) -> Result<Self, R::Error> {
        let results = git.run_script(SCRIPT, Vec::new())?;
        Ok(Self::parse(&results.text("tips").unwrap_or_default()))
    }

    /// Also returns the files with uncommitted changes, by their paths from the repository's top.
    pub fn with_dirty_files<R: ScriptRunner>(
        git: &R,
    ) -> Result<(Self, BTreeSet<String>), R::Error> {
        let results = git.run_script(SCRIPT, vec!["dirty".to_owned()])?;
        let tips = Self::parse(&results.text("tips").unwrap_or_default());

        // Each entry begins with two letters for its status and a blank.
        let entries = results.names("dirty");
        let files = entries.iter().filter_map(|entry| entry.get(3..));
        Ok((tips, files.map(str::to_owned).collect()))
    }

    /// Reads the lines that `tips.sh` writes. Each has a kind, a value and perhaps a name.
    fn parse(text: &str) -> Self {
        let mut tips = Self::default();

        for line in text.lines() {
            let mut fields = line.splitn(3, ' ').map(str::to_owned);
            let mut next = || fields.next().unwrap_or_default();
            let (kind, value, name) = (next(), next(), next());
            match kind.as_str() {
                "reference" if name.starts_with("refs/remotes/") => {
                    tips.remote_commits.insert(value);
                }
                "reference" if name != "refs/stash" => {
                    tips.references.insert(name, value);
                }
                "branch" => tips.branch = value,
                "stash" => tips.stashes.push((value, name)),
                "staged" => tips.staged = value,
                _ => {}
            }
        }
        tips
    }

    /// Says whether the same commit and branch are checked out, with the same content staged.
    pub fn has_checkout_of(&self, other: &Self) -> bool {
        self.references.get("HEAD") == other.references.get("HEAD")
            && self.branch == other.branch
            && self.staged == other.staged
    }

    /// Returns the names of the references that point elsewhere in `other`, or that only one of the two has.
    pub fn changed_references<'t>(&'t self, other: &'t Self) -> BTreeSet<&'t String> {
        let names = self.references.keys().chain(other.references.keys());
        names
            .filter(|name| self.references.get(*name) != other.references.get(*name))
            .collect()
    }

    /// Describes for a person what changes when the repository goes from these tips back to `earlier` ones.
    pub fn describe_way_back(&self, earlier: &Self) -> Vec<String> {
        let mut lines = Vec::new();

        for name in self.changed_references(earlier) {
            let [now, then] =
                [self, earlier].map(|tips| tips.references.get(name).map(|id| short(id)));
            let subject = match (
                name.strip_prefix("refs/heads/"),
                name.strip_prefix("refs/tags/"),
            ) {
                (Some(branch), _) => format!("the branch {branch}"),
                (_, Some(tag)) => format!("the tag {tag}"),
                _ if name == "HEAD" && !earlier.branch.is_empty() => continue,
                _ => name.clone(),
            };
            lines.extend(match (now, then) {
                (Some(now), Some(then)) => {
                    Some(format!("{subject} goes from {now} back to {then}"))
                }
                (Some(now), None) => Some(format!("{subject} is deleted; it was at {now}")),
                (None, Some(then)) => Some(format!("{subject} comes back, at {then}")),
                (None, None) => None,
            });
        }

        if self.branch != earlier.branch
            && let Some(branch) = earlier.branch.strip_prefix("refs/heads/")
        {
            lines.push(format!("{branch} is checked out again"));
        }
        if self.stashes != earlier.stashes {
            lines.push("the stash is as it was before".to_owned());
        }
        if self.staged != earlier.staged {
            lines.push("the index is as it was before".to_owned());
        }
        lines
    }
}

fn short(id: &str) -> &str {
    id.get(..SHORT_ID_DIGITS).unwrap_or(id)
}
