//! Decides which commit of a pull request's target the task's files are to have.

use crate::forge_jobs::{OpenForge, StepError, refused};
use crate::worker::WorkerRun;
use aiex_checkpoints::{ObjectId, named};
use aiex_contract::background::PublishedBase;
use aiex_forge::{BranchSite, Footing, IncomingWork};

const TAKE: &str = "get the changes with `aiex take session`, and merge them yourself";

/// Where the task's changes are to stand.
pub(crate) struct NextFooting {
    pub(crate) footing: Footing,
    /// Why that is not on the target's tip.
    pub(crate) not_merged: Option<String>,
}

impl WorkerRun {
    /// A branch without a pull request may be meant for any other, such as an old release's.
    fn follows_target(&self, site: &BranchSite) -> bool {
        let wants_pull = self.work.request.publish.is_some_and(|it| it.pull_request);
        self.status.follows_base
            && self.work.request.terms.has_result
            && (wants_pull || site.pull.is_some())
    }

    /// Where they stand now.
    pub(crate) fn footing(&self, forge: &OpenForge) -> Result<Footing, StepError> {
        let Some(anchor) = &self.work.branch.anchor else {
            return Ok(Footing::at(&forge.remote.commit, None));
        };
        let Some(base) = anchor
            .base
            .as_ref()
            .filter(|_| anchor.merged_tree.is_some())
        else {
            return Ok(Footing::at(&anchor.commit, anchor.base.as_deref()));
        };
        let merged = forge
            .repository
            .merge_target(&forge.git, &anchor.commit, base)?;
        merged.filter(|it| it.merged_tree == anchor.merged_tree).ok_or_else(|| {
            refused(format!("this worker's Git merges commit {base:.12} in another way than the last one did"), TAKE)
        })
    }

    /// The branch's tip with the target's, if the worker can have that.
    pub(crate) fn newest_footing(
        &self,
        forge: &OpenForge,
        site: &BranchSite,
    ) -> Result<NextFooting, StepError> {
        if !self.follows_target(site) {
            return Ok(NextFooting {
                footing: self.footing_on_known_base(forge, site)?,
                not_merged: None,
            });
        }
        match self.merged(forge, site, &site.target_tip)? {
            Ok(footing) => Ok(NextFooting {
                footing,
                not_merged: None,
            }),
            Err(why) => self.stay_behind(forge, site, why),
        }
    }

    pub(crate) fn stay_behind(
        &self,
        forge: &OpenForge,
        site: &BranchSite,
        why: String,
    ) -> Result<NextFooting, StepError> {
        Ok(NextFooting {
            footing: self.footing_on_known_base(forge, site)?,
            not_merged: Some(why),
        })
    }

    /// Without the base that the files have already, the next commit would take its changes back.
    fn footing_on_known_base(
        &self,
        forge: &OpenForge,
        site: &BranchSite,
    ) -> Result<Footing, StepError> {
        match self
            .work
            .branch
            .anchor
            .as_ref()
            .and_then(|it| it.base.as_ref())
        {
            None => Ok(Footing::at(&site.onto, None)),
            Some(base) => self.merged(forge, site, base)?.map_err(|why| {
                refused(
                    format!("{} cannot be merged with its base: {why}", site.name),
                    TAKE,
                )
            }),
        }
    }

    fn merged(
        &self,
        forge: &OpenForge,
        site: &BranchSite,
        base: &str,
    ) -> Result<Result<Footing, String>, StepError> {
        let Some(footing) = forge
            .repository
            .merge_target(&forge.git, &site.onto, base)?
        else {
            return Ok(Err(
                "they have no commit in common with the branch".to_owned()
            ));
        };
        let stays = self.kept_from_worker()?;
        let out_of_reach = Vec::from_iter(
            footing
                .conflicts
                .iter()
                .filter(|it| {
                    footing.opaque_conflicts.contains(it)
                        || it
                            .strip_prefix(&forge.remote.subdirectory)
                            .map_or(true, &stays)
                })
                .cloned(),
        );
        Ok(if out_of_reach.is_empty() {
            Ok(footing)
        } else {
            Err(format!(
                "they conflict in files that a worker cannot change: {}",
                named(&out_of_reach)
            ))
        })
    }

    /// Git says which of the target's commits `commit` has.
    pub(crate) fn published_base(
        &self,
        forge: &OpenForge,
        (site, commit): (&BranchSite, &str),
        not_merged: Option<String>,
    ) -> Result<Option<PublishedBase>, StepError> {
        if !self.follows_target(site) {
            return Ok(None);
        }
        let common = forge
            .repository
            .common_commit(&forge.git, &site.target_tip, &[commit])?;
        Ok(common.map(|commit| PublishedBase {
            branch: site.target.clone(),
            not_merged: not_merged.filter(|_| commit != site.target_tip),
            commit,
        }))
    }

    /// The files from which the task's changes count, with those that the target has changed between two footings. So
    /// neither the result nor a take has the target's work. Leaves that tree on the disk.
    pub(crate) async fn moved_base(
        &self,
        forge: &OpenForge,
        [from, to]: [&Footing; 2],
        files: &IncomingWork<'_>,
    ) -> Result<Option<ObjectId>, StepError> {
        let Some(base) = &to.base else {
            return Ok(None);
        };
        let had = forge
            .repository
            .common_commit(&forge.git, base, &[&from.files])?;
        let Some(had) = had.filter(|it| it != base) else {
            return Ok(None);
        };
        let mut store = self.store()?;
        let [earlier, _] = self.link.download(&mut store, &self.status).await?;
        store.export(earlier, files.directory)?;
        let [made, _] = forge.repository.carry(&forge.git, [&had, base], files)?;
        let (tree, _) = store.follow_disk(earlier, &made, &self.kept_from_worker()?)?;
        self.link.upload(&store, Some(earlier), tree).await?;
        Ok(Some(tree))
    }
}
