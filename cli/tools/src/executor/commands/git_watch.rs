//! Asks Git, before and after a command, what it has put into the working tree.

use std::{collections::BTreeSet, path::PathBuf};

use aiex_checkpoints::{GitAction, GitEvent, GitPatch, GitReport};
use aiex_project::ProjectError;
use aiex_sandbox::Job;

use super::{
    exchange::Exchange,
    read_git::{ProjectGit, output_of},
};
use crate::{
    error::{Error, Result},
    git_events::{Commits, GitState, between},
};

const STATE: &str = include_str!("git_state.sh");
const COMMITS: &str = include_str!("git_commits.sh");
const PATCHES: &str = include_str!("git_patches.sh");
/// Parts of stashes that are compared with the tree, the newest first.
const APPLIED_MAX: usize = 20;

pub(in crate::executor) struct GitWatch<'w> {
    git: ProjectGit<'w>,
    job: Job,
    pub(super) before: GitState,
}

impl<'w> ProjectGit<'w> {
    /// Notes Git's present state. Returns `None` without a repository.
    pub(in crate::executor) fn watch(self) -> Result<Option<GitWatch<'w>>> {
        self.watch_since(None)
    }

    /// The same for work that began at an earlier time. The commits that were made since then count as new.
    pub(super) fn watch_since(self, began_unix_s: Option<i64>) -> Result<Option<GitWatch<'w>>> {
        let job = match self.personal_git() {
            Err(Error::Project(ProjectError::NoRepository)) => return Ok(None),
            git => git?.job,
        };
        Ok(Some(GitWatch {
            before: self.state(&job, began_unix_s)?,
            git: self,
            job,
        }))
    }

    fn state(&self, job: &Job, began_unix_s: Option<i64>) -> Result<GitState> {
        let (finished, exchange) = self.run_git_script(
            job.clone(),
            STATE,
            began_unix_s.iter().map(i64::to_string).collect(),
        )?;
        output_of(finished).map(|_| GitState::read(&exchange.text("state").unwrap_or_default()))
    }
}

impl GitWatch<'_> {
    /// `None` when Git has done nothing. Applying a stash leaves no trace, so it is looked for only on request.
    pub(in crate::executor) fn finish(&self, may_apply_stash: bool) -> Result<Option<GitReport>> {
        let after = self.git.state(&self.job, None)?;
        self.report(&self.before, &after, may_apply_stash)
    }

    /// Says what Git has done between two states, or returns `None` when it has brought nothing in.
    pub(super) fn report(
        &self,
        before: &GitState,
        after: &GitState,
        may_apply_stash: bool,
    ) -> Result<Option<GitReport>> {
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
        let pairs = events
            .iter()
            .flat_map(|event| [&event.patch].into_iter().chain(&event.other_side));
        let (finished, exchange) = self.git.run_git_script(
            self.job.clone(),
            PATCHES,
            pairs.flatten().cloned().collect(),
        )?;
        output_of(finished)?;
        let mut patches = (0..).map(|number| patch(&exchange, number));
        let events = events.iter().map(|event| GitEvent {
            action: event.action,
            patch: patches.next().unwrap_or_default(),
            other_side: event.other_side.as_ref().and_then(|_| patches.next()),
        });
        let paths = |name| BTreeSet::from_iter(exchange.names(name).into_iter().map(PathBuf::from));
        let filters = exchange.names("filters");
        let filtered = filters
            .as_chunks()
            .0
            .iter()
            .filter(|[_, _, filter]| !["unspecified", "unset"].contains(&filter.as_str()));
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

    fn commits(&self, before: &GitState, after: &GitState) -> Result<Commits> {
        let Some(words) = after.commits_to_describe(before) else {
            return Ok(Commits::default());
        };
        let (finished, exchange) = self.git.run_git_script(self.job.clone(), COMMITS, words)?;
        output_of(finished)?;

        let lines = exchange.text("commits").ok_or_else(|| ProjectError::Git {
            said: "its list of commits could not be read".to_owned(),
        })?;
        Ok(Commits::read(&lines, before.began_unix_s))
    }
}

fn patch(exchange: &Exchange, number: usize) -> GitPatch {
    let prefix = exchange.text("prefix").unwrap_or_default();
    let versions = |path: String| {
        let blobs = ["from", "to"].map(|side| {
            exchange.blob(&format!(
                "{number}.{side}/{}{path}",
                prefix.trim_end_matches('\n')
            ))
        });
        (path.into(), blobs)
    };
    exchange
        .names(&number.to_string())
        .into_iter()
        .map(versions)
        .collect()
}
