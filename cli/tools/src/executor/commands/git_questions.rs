//! Asks the questions of [`aiex_project::git`] in this executor's sandbox.

use std::{fs, path::Path};

use aiex_checkpoints::Overlay;
use aiex_project::{
    ProjectError, ScratchDirectory,
    git::{self, BaseCommit, ChangeScope, CommitBase, GitWatch, ScriptRunner, UnmergedCommits},
    is_outside_name,
};
use aiex_sandbox::{Access, Job, Mount};

use super::{
    earlier_siblings::CHANGED_SIBLINGS_MAX,
    read_git::{ProjectGit, output_of},
};
use crate::{
    BaseTree, FileChange,
    error::{Error, Result},
};

/// Runs Git's scripts in one kind of job, under the restrictions of the present call.
pub(in crate::executor) struct SandboxedGit<'g> {
    git: ProjectGit<'g>,
    job: Job,
}

impl ScriptRunner for SandboxedGit<'_> {
    type Error = Error;

    fn run_script(&self, script: &str, arguments: Vec<String>) -> Result<ScratchDirectory> {
        let (finished, exchange) = self
            .git
            .run_git_script(self.job.clone(), script, arguments)?;
        output_of(finished)?;
        Ok(exchange.into_directory())
    }
}

/// All of these fail without a repository or a sandbox, and with what Git says about an unknown revision.
impl<'g> ProjectGit<'g> {
    /// Returns the tree of the commit at which `HEAD` parted from `base`, with the files around the project.
    pub fn base_since(&self, base: &str) -> Result<BaseTree> {
        Ok(self.commit_base_since(base)?.tree)
    }

    /// Returns the same as [`Self::base_since`], with what is known about its gaps.
    pub fn commit_base_since(&self, base: &str) -> Result<CommitBase> {
        let surroundings = self.tools.surroundings();
        let top = surroundings.as_ref().map(|around| around.tree.top());
        let directory = top.unwrap_or(&self.tools.config.project_root);

        let mut base = self.base_in(directory, None, BaseCommit::PartedFrom(base))?;
        let can_rebuild = base
            .tree
            .trees()
            .all(|tree| self.can_rebuild_siblings(tree));
        base.tree.is_whole &= can_rebuild;
        Ok(base)
    }

    /// See [`git::changed_texts`].
    pub fn changes_since(
        &self,
        base: &str,
        is_wanted: impl FnMut(&str) -> bool,
    ) -> Result<(Vec<FileChange>, Vec<String>)> {
        git::changed_texts(
            &self.with_settings()?,
            self.tools.workspace.project(),
            base,
            is_wanted,
        )
    }

    /// See [`git::partly_staged`].
    pub fn partly_staged(&self) -> Result<Vec<String>> {
        git::partly_staged(&self.with_settings()?)
    }

    pub fn unmerged_commits(&self) -> Result<UnmergedCommits> {
        UnmergedCommits::read(&self.in_job(self.git_job()?))
    }

    /// Notes Git's present state, as [`GitWatch::begin`] does. Returns `None` without a repository.
    pub(in crate::executor) fn watch(
        &self,
        began_unix_s: Option<i64>,
    ) -> Result<Option<GitWatch<SandboxedGit<'g>>>> {
        match self.with_settings() {
            Err(Error::Project(ProjectError::NoRepository)) => Ok(None),
            git => GitWatch::begin(git?, began_unix_s).map(Some),
        }
    }

    /// Returns the files around the project that differ from a commit.
    pub(super) fn siblings_at(&self, commit: &str) -> Result<BaseTree> {
        let Some(surroundings) = self.tools.surroundings() else {
            return Ok(BaseTree::whole(Overlay::new()));
        };

        let (top, project) = (surroundings.tree.top(), &self.tools.config.project_root);
        Ok(self
            .base_in(top, Some(project), BaseCommit::Exactly(commit))?
            .tree)
    }

    /// Returns false if a run in this tree would see the present version of a changed file around the project.
    pub(super) fn can_rebuild_siblings(&self, tree: &Overlay) -> bool {
        let count = tree.keys().filter(|name| is_outside_name(name)).count();
        count == 0 || count <= CHANGED_SIBLINGS_MAX && self.tools.sandbox().can_move_mounts()
    }

    fn base_in(
        &self,
        directory: &Path,
        left_out: Option<&Path>,
        commit: BaseCommit<'_>,
    ) -> Result<CommitBase> {
        let config = &self.tools.config;
        let own = config.policy.hidden.iter().flat_map(fs::canonicalize);
        let scope = ChangeScope::new(directory, own.chain(left_out.map(Path::to_owned)));

        // Only our own script runs in this job, and it reports nothing about ignored files.
        let mut git = self.with_settings()?;
        git.job
            .mounts
            .insert(0, Mount::same(directory, Access::Read));

        git::base_of_commit(&git, &config.project_root, &scope, commit)
    }

    /// Returns a runner with those of the person's Git settings that start no program.
    fn with_settings(&self) -> Result<SandboxedGit<'g>> {
        Ok(self.in_job(self.personal_git()?.job))
    }

    const fn in_job(&self, job: Job) -> SandboxedGit<'g> {
        SandboxedGit {
            git: ProjectGit { tools: self.tools },
            job,
        }
    }
}
