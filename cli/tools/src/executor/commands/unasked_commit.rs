//! Plans a commit for auto mode. Nobody reads its list of files, so it takes only what the session itself has changed.

use std::path::{Path, PathBuf};

use aiex_checkpoints::named;
use aiex_contract::PlannedCommit;
use aiex_project::listing::names;
use aiex_tool_calls::Commit;

use super::{
    super::unasked_run::Objection, commit::PersonalGit, own_files::FileOwners,
    read_git::ProjectGit, unasked_git::UnaskedGit,
};
use crate::error::Result;

/// A commit as it will be made.
pub(in crate::executor) struct CommitChoice {
    /// The call's arguments, with the paths that are really taken.
    pub(super) arguments: Commit,
    pub(in crate::executor) plan: PlannedCommit,
    /// Names the changed files that are not taken, if there are any.
    pub(super) left_out: Option<String>,
    /// Set if the commit cannot do without changes of somebody else.
    pub(in crate::executor) objection: Option<Objection>,
}

impl ProjectGit<'_> {
    /// Plans a commit. With `only_own_files`, it leaves out the files that the session has not changed.
    pub(super) fn choose_commit(
        &self,
        wanted: &Commit,
        git: &PersonalGit,
        only_own_files: bool,
    ) -> Result<CommitChoice> {
        let (plan, files) = self.plan_commit_with(wanted, git)?;
        let mut choice = CommitChoice {
            arguments: wanted.clone(),
            plan,
            left_out: None,
            objection: None,
        };
        if !only_own_files || files.is_empty() {
            return Ok(choice);
        }

        let (work, inspector) = (self.tools.known_work(), self.inspector()?);
        let head = Some(choice.plan.parent.clone()).filter(|parent| !parent.is_empty());
        let planned = FileOwners::of(files, &work, head.as_deref(), &inspector)?;
        if planned.not_own().is_empty() {
            return Ok(choice);
        }

        // Without paths, the plan may hold only what the user has staged, and none of the session's files.
        let mut owners = planned;
        let objection = Objection::CommitsOthersChanges(owners.not_own());
        if wanted.paths.is_empty() {
            let (_, all) = self.plan_commit_with(&with_paths(wanted, vec![".".to_owned()]), git)?;
            owners = FileOwners::of(all, &work, head.as_deref(), &inspector)?;
        }

        let is_named = |file: &String| {
            wanted
                .paths
                .iter()
                .any(|path| Path::new(path).ends_with(file))
        };
        let has_no_work = owners.own.is_empty() && owners.mixed.is_empty();
        if has_no_work || owners.others.iter().any(is_named) {
            choice.objection = Some(objection);
            return Ok(choice);
        }

        // Leaving out a file that both have changed would commit half of the session's work, so the user is asked.
        if !owners.mixed.is_empty() {
            choice.objection = Some(Objection::CommitsOthersChanges(owners.mixed.clone()));
        }

        choice.arguments = with_paths(wanted, [owners.own, owners.mixed].concat());
        (choice.plan, _) = self.plan_commit_with(&choice.arguments, git)?;
        if !owners.others.is_empty() {
            let files = named(&owners.others);
            choice.left_out = Some(format!(
                "The commit leaves out what this session did not change: {files}."
            ));
            choice.plan.access.notes.extend(choice.left_out.clone());
        }
        Ok(choice)
    }

    /// Copies the files of Git's directory that a commit may change, if nobody was asked about the commit.
    pub(super) fn record_if_unasked(&self, plan: &PlannedCommit) -> Result<Option<UnaskedGit>> {
        let call_id = self
            .tools
            .prepared
            .as_ref()
            .and_then(|prepared| prepared.unasked_call_id());
        let mut directories = self.tools.git_directories();
        directories.retain(|directory| directory.is_dir());
        let (Some(call_id), Some(common), Some(own)) =
            (call_id, directories.first(), directories.last())
        else {
            return Ok(None);
        };

        // In a linked worktree, `HEAD` and the index lie in a directory of their own.
        let own = own.strip_prefix(common).unwrap_or(Path::new(""));
        let mut files = Vec::from(["HEAD", "logs/HEAD", "index"].map(|name| own.join(name)));
        if !plan.branch.is_empty() {
            files.extend(
                ["refs/heads", "logs/refs/heads"].map(|place| Path::new(place).join(&plan.branch)),
            );
        }
        // A repository in the newer format keeps all references in tables.
        for tables in [PathBuf::from("reftable"), own.join("reftable")] {
            files.extend(
                names(&common.join(&tables))
                    .iter()
                    .map(|name| tables.join(name)),
            );
        }

        let mut unasked = self.begin_unasked(call_id, common)?;
        unasked.keep(files)?;
        Ok(Some(unasked))
    }
}

fn with_paths(wanted: &Commit, paths: Vec<String>) -> Commit {
    Commit {
        paths,
        ..wanted.clone()
    }
}
