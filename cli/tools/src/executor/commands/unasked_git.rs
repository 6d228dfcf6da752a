//! Records what an unasked call changes in Git, and objects to the changes that need the user's yes.
//!
//! Undo can revert every recorded change, but only until the user goes on working. So a call needs a yes if it drops a
//! stash, leaves commits unreachable, or commits changes that are not the session's.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
};

use aiex_checkpoints::Overlay;
use aiex_project::git::GitTips;

use super::{
    super::{session_record::SessionRecord, unasked_run::Objection},
    git_inspector::GitInspector,
    own_files::FileOwners,
    read_git::ProjectGit,
};
use crate::{
    error::{Error, Result},
    git_steps::GitStep,
};

const LOSSES: &str = include_str!("git_losses.sh");

/// Lives from before a call's first change to Git's directory until after its last.
pub(super) struct UnaskedGit {
    git: GitInspector,
    step: GitStep,
    /// The files that had uncommitted changes before the call.
    dirty_files: BTreeSet<String>,
    session: Option<SessionRecord>,
}

impl ProjectGit<'_> {
    /// `common` is Git's directory with the objects and references.
    pub(super) fn begin_unasked(&self, call_id: &str, common: &Path) -> Result<UnaskedGit> {
        let git = self.inspector()?;
        let (tips, dirty_files) = GitTips::with_dirty_files(&git)?;
        let step = GitStep::begin(&self.tools.config.state_dir, call_id, common, tips);

        Ok(UnaskedGit {
            step: step.map_err(unrecorded)?,
            git,
            dirty_files,
            session: self.tools.session_record(),
        })
    }
}

impl UnaskedGit {
    /// Copies files of Git's directory that may be about to change.
    pub(super) fn keep(&mut self, paths: impl IntoIterator<Item = PathBuf>) -> Result<()> {
        let mut paths = paths.into_iter();
        paths
            .try_for_each(|path| self.step.keep(&path))
            .map_err(unrecorded)
    }

    /// Stores the step for undo.
    pub(super) fn finish(&mut self) -> Result<()> {
        // The files are recorded even if Git no longer answers, because that is when they must go back.
        let tips = GitTips::read(&self.git);
        let known = tips
            .as_ref()
            .map_or_else(|_| GitTips::default(), Clone::clone);
        self.step.finish(known).map_err(unrecorded)?;
        tips.map(drop)
    }

    /// Adds the reasons why the step needs a yes to `objections`. Reverts the step if there is any, and else stores it.
    /// `without_work` is as [`FileOwners::of`] needs it.
    pub(super) fn finish_or_revert(
        mut self,
        objections: &mut Vec<Objection>,
        without_work: impl FnOnce() -> Overlay,
    ) -> Result<()> {
        match self.finish().and_then(|()| self.objections(without_work)) {
            Ok(found) => objections.extend(found),
            Err(error) => objections.push(Objection::UnknownGitChange {
                cause: error.to_string(),
            }),
        }

        if !objections.is_empty() {
            self.step
                .revert()
                .map_err(|error| Error::io("restoring Git's state", error))?;
        } else if let Some(session) = &self.session {
            let is_new = |stash: &&(String, String)| !self.step.before.stashes.contains(stash);
            let made = self.step.after.stashes.iter().filter(is_new);
            session.note_stashes(made.map(|(commit, _)| commit.clone()));
        }
        Ok(())
    }

    fn objections(&self, without_work: impl FnOnce() -> Overlay) -> Result<Vec<Objection>> {
        let (before, after) = (&self.step.before, &self.step.after);
        let changed = before.changed_references(after);
        let is_kept = |commit: &String| after.stashes.iter().any(|(kept, _)| kept == commit);
        let mut dropped =
            Vec::from_iter(before.stashes.iter().filter(|(commit, _)| !is_kept(commit)));
        if changed.is_empty() && dropped.is_empty() {
            return Ok(Vec::new());
        }

        // The session may pop a stash that it has made itself, or it could not put the user's changes back.
        let own_stashes = self
            .session
            .as_ref()
            .map(SessionRecord::stashes)
            .unwrap_or_default();
        let may_be_popped = dropped.iter().map(|(commit, _)| commit.clone());
        let old = changed
            .iter()
            .filter_map(|name| before.references.get(*name));
        let inputs = [
            ("old".to_owned(), lines(old.cloned())),
            ("new".to_owned(), new_commits(before, after)),
        ];
        let answer = self.git.run(
            LOSSES,
            inputs,
            may_be_popped.filter(|commit| own_stashes.contains(commit)),
        )?;

        let mut objections = Vec::new();
        let applied = answer.text("applied").unwrap_or_default();
        dropped.retain(|(commit, _)| !applied.contains(commit));
        if !dropped.is_empty() {
            let descriptions = dropped.iter().map(|(_, description)| description.clone());
            objections.push(Objection::DropsStashes(descriptions.collect()));
        }

        let abandoned = answer.text("abandoned").unwrap_or_default();
        if !abandoned.is_empty() {
            objections.push(Objection::AbandonsCommits(
                abandoned.lines().map(str::to_owned).collect(),
            ));
        }

        let committed = BTreeSet::from_iter(answer.names("committed"));
        let doubtful = Vec::from_iter(committed.intersection(&self.dirty_files).cloned());
        if !doubtful.is_empty() {
            let head = before.references.get("HEAD").map(String::as_str);
            let files = FileOwners::of(doubtful, &without_work(), head, &self.git)?.not_own();
            if !files.is_empty() {
                objections.push(Objection::CommitsOthersChanges(files));
            }
        }
        Ok(objections)
    }
}

/// Returns the input with which `git rev-list --stdin` lists the commits that were made between two moments.
pub(super) fn new_commits(before: &GitTips, after: &GitTips) -> Vec<u8> {
    let changed = before.changed_references(after).into_iter();
    let new = changed
        .filter_map(|name| after.references.get(name))
        .cloned();
    let known = before.references.values().chain(&before.remote_commits);
    lines(new.chain(known.map(|id| format!("^{id}"))))
}

fn lines(words: impl Iterator<Item = String>) -> Vec<u8> {
    String::from_iter(words.map(|word| word + "\n")).into()
}

fn unrecorded(error: io::Error) -> Error {
    Error::io("recording Git's state for undo", error)
}
