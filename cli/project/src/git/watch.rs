//! Asks Git, before and after a command, what it has put into the work tree. Such changes are nobody's work.

use std::{collections::BTreeSet, path::PathBuf};

use aiex_checkpoints::{GitAction, GitEvent, GitPatch, GitReport};

use super::{
    ScriptRunner,
    events::{Commits, GitState, between},
};
use crate::{ProjectError, ScratchDirectory};

/// At most this many parts of stashes are compared with the tree, the newest first.
const APPLIED_MAX: usize = 20;

/// A repository whose state has been noted.
pub struct GitWatch<R> {
    git: R,
    /// The state when the watch began.
    pub before: GitState,
}

impl<R: ScriptRunner> GitWatch<R> {
    /// Notes Git's present state. If the work began at an earlier time, the commits that were made since count as new.
    pub fn begin(git: R, began_unix_s: Option<i64>) -> Result<Self, R::Error> {
        Ok(Self {
            before: read_state(&git, began_unix_s)?,
            git,
        })
    }

    /// Says what Git has done since the watch began, or returns `None` if it has brought nothing in.
    ///
    /// Applying a stash leaves no trace, so that is only looked for if the command `may_apply_stash`.
    pub fn finish(&self, may_apply_stash: bool) -> Result<Option<GitReport>, R::Error> {
        let after = read_state(&self.git, None)?;
        self.report(&self.before, &after, may_apply_stash)
    }

    /// Does the same as [`Self::finish`] for any two states.
    pub fn report(
        &self,
        before: &GitState,
        after: &GitState,
        may_apply_stash: bool,
    ) -> Result<Option<GitReport>, R::Error> {
        let changes = between(before, after, &self.commits(before, after)?);

        let mut events = changes.events;
        let mut room = 0..if may_apply_stash { APPLIED_MAX } else { 0 };
        events.retain(|event| event.action != GitAction::MaybeApplied || room.next().is_some());
        if events
            .iter()
            .all(|event| event.action == GitAction::Recorded)
        {
            return Ok(changes.is_doubtful.then(GitReport::doubtful));
        }

        // The script numbers its patches in the order of these pairs.
        let pairs = events
            .iter()
            .flat_map(|event| [&event.patch].into_iter().chain(&event.other_side));
        let results = self.git.run_script(
            include_str!("scripts/patches.sh"),
            pairs.flatten().cloned().collect(),
        )?;
        let mut patches = (0..).map(|number| patch(&results, number));
        let events = events.iter().map(|event| GitEvent {
            action: event.action,
            patch: patches.next().unwrap_or_default(),
            other_side: event.other_side.as_ref().and_then(|_| patches.next()),
        });

        let paths = |list| BTreeSet::from_iter(results.names(list).into_iter().map(PathBuf::from));
        let filters = results.names("filters");
        let (answers, _) = filters.as_chunks();
        let filtered = answers.iter().filter(|[_path, _attribute, filter]| {
            !["unspecified", "unset"].contains(&filter.as_str())
        });

        Ok(Some(GitReport {
            events: events.collect(),
            opaque: filtered
                .map(|[path, ..]| path.into())
                .chain(paths("unmerged"))
                .collect(),
            dirty: paths("dirty"),
            is_doubtful: changes.is_doubtful,
        }))
    }

    fn commits(&self, before: &GitState, after: &GitState) -> Result<Commits, R::Error> {
        let Some(words) = after.commits_to_describe(before) else {
            return Ok(Commits::default());
        };

        let results = self
            .git
            .run_script(include_str!("scripts/commits.sh"), words)?;
        let lines = results.text("commits").ok_or_else(|| ProjectError::Git {
            said: "its list of commits could not be read".to_owned(),
        })?;
        Ok(Commits::read(&lines, before.began_unix_s))
    }
}

fn read_state<R: ScriptRunner>(git: &R, began_unix_s: Option<i64>) -> Result<GitState, R::Error> {
    let words = began_unix_s.iter().map(i64::to_string).collect();
    let results = git.run_script(include_str!("scripts/state.sh"), words)?;

    Ok(GitState::read(&results.text("state").unwrap_or_default()))
}

/// Reads both versions of each file in one of the patches that `patches.sh` has written.
fn patch(results: &ScratchDirectory, number: usize) -> GitPatch {
    let prefix = results.text("prefix").unwrap_or_default();
    let prefix = prefix.trim_end_matches('\n');

    let versions = |path: String| {
        let blobs =
            ["from", "to"].map(|side| results.blob(&format!("{number}.{side}/{prefix}{path}")));
        (path.into(), blobs)
    };
    results
        .names(&number.to_string())
        .into_iter()
        .map(versions)
        .collect()
}
