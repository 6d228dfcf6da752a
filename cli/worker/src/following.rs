//! Brings what has happened at the forge into a task: others' commits, the target's, a merge or a closing.

use crate::forge_jobs::{OpenForge, StepError};
use crate::worker::WorkerRun;
use aiex_checkpoints::{ObjectId, named};
use aiex_contract::background::{
    BranchAnchor, FollowedBranch, SenderCheckout, SentWork, TaskBranch, WorkerJob, WorkerNews,
};
use aiex_executor::ExcludedFiles;
use aiex_forge::{
    BranchPlan, BranchQuery, BranchSite, Combined, Footing, IncomingWork, PullState, TreeCommit,
};
use std::path::Path;

const PATHS_KEPT_MAX: usize = 200;

impl WorkerRun {
    fn start_commit<'a>(&'a self, forge: &'a OpenForge) -> &'a str {
        self.work
            .branch
            .anchor
            .as_ref()
            .map_or(&forge.remote.commit, |it| &it.commit)
    }

    pub(crate) async fn locate(&self, forge: &OpenForge) -> Result<BranchSite, StepError> {
        let (work, mut known) = (&self.work, self.work.branch.clone());
        if known.name.is_empty() {
            known.number = work.request.terms.pull_request;
            // below feature level 5 only this is recorded
            known
                .name
                .extend(work.publication.as_ref().map(|it| &*it.branch));
        }
        known.target = [
            &work.branch.target,
            &work.request.terms.base,
            &forge.remote.branch,
        ]
        .into_iter()
        .find(|it| !it.is_empty())
        .cloned()
        .unwrap_or_default();
        let query = BranchQuery {
            known,
            prefix: forge.access.branch_prefix.as_deref().unwrap_or("aiex/"),
            session: &self.link.session_id,
            start: self.start_commit(forge),
            intended: &work.commits,
            wants_pull_request: work.request.publish.is_some_and(|it| it.pull_request),
            may_succeed_closed: self.launch.job == WorkerJob::Fetch || work.is_publish_asked,
        };
        Ok(forge.repository.locate(&forge.git, &query).await?)
    }

    /// The plan for what is not published yet, and the present tree.
    pub(crate) async fn plan(
        &self,
        forge: &OpenForge,
        from: &Footing,
    ) -> Result<(BranchPlan, ObjectId), StepError> {
        let (work, mut store) = (&self.work, self.store()?);
        let (request, anchor) = (&work.request, work.branch.anchor.as_ref());
        let [mut sent, done] = self
            .link
            .download_trees(
                &mut store,
                &self.status,
                [anchor.map_or(&request.tree, |it| &it.tree), &work.tree],
            )
            .await?;
        if anchor.is_some() {
            // the task's files that Git has ignored so far are still new
            let [first, _] = self
                .link
                .download_trees(&mut store, &self.status, [&request.tree, &work.tree])
                .await?;
            let committed =
                forge
                    .repository
                    .files_of(&forge.git, &from.files, &forge.remote.subdirectory)?;
            let left_out = &(&store.files(sent)? - &store.files(first)?) - &committed;
            sent = store.with_contents(
                sent,
                &Vec::from_iter(left_out.into_iter().map(|it| (it, None))),
            )?;
        }
        let exported = |tree, name: &str, message: &str| {
            let directory = self.launch.directory.join(name);
            store.export(tree, &directory)?;
            Ok::<_, StepError>(TreeCommit {
                directory,
                left_out: store.left_out(tree)?,
                message: format!("{message}\n\nAiex-Session: {}", self.link.session_id),
            })
        };
        let plan = BranchPlan {
            base_commit: from.files.clone(),
            subdirectory: forge.remote.subdirectory.clone(),
            checkout: checkout_of(work),
            sent: exported(sent, "sent", "Uncommitted work before the task")?,
            done: exported(
                done,
                "done",
                &crate::pull_text::commit_message(&self.status, from.merged_tree.is_some()),
            )?,
            author: if request.terms.author.is_empty() {
                &self.status.driver
            } else {
                &request.terms.author
            }
            .clone(),
            committer: forge.access.committer.clone().unwrap_or_default(),
            at_unix_s: aiex_executor::now_unix_ms() / 1_000,
            allows_ci_changes: self.launch.job == WorkerJob::Fetch
                || request.publish.is_some_and(|it| it.allows_ci_changes),
        };
        Ok((plan, done))
    }

    pub(crate) async fn follow_before_turn(&self, forge: &OpenForge) -> Result<(), StepError> {
        self.link
            .doing("reading the branch at the Git host")
            .await?;
        let (repository, site) = (&forge.repository, self.locate(forge).await?);
        repository.check_push(&forge.git, &site.onto, &site.name)?;
        let (mut followed, mut workspace_id) =
            (self.at_site(&site), self.work.request.workspace_id.clone());
        let (from, next) = (self.footing(forge)?, self.newest_footing(forge, &site)?);
        if next.footing.files != from.files || site.ended.is_some() {
            let (plan, tree) = self.plan(forge, &from).await?;
            if let Ok(own) = repository
                .commit_on(&forge.git, &plan.base_commit, &plan)
                .map(|it| it.own)
            {
                let footings = [&from, &next.footing];
                let combined = repository.combine(&forge.git, (&site, &plan), footings, &own)?;
                followed = self
                    .take_in(forge, (&site, footings), (tree, &own), combined)
                    .await?;
                workspace_id = self.sync().await?;
            } else {
                // this turn may remove what cannot be published
                followed = FollowedBranch { branch: self.work.branch.clone(), news: "the Git host has newer commits, which come in once the task's own changes can be published".to_owned(), ..followed };
            }
        }
        self.send_history(
            forge,
            followed
                .branch
                .anchor
                .as_ref()
                .map_or(&forge.remote.commit, |it| &it.commit),
        )
        .await?;
        followed.branch.unread.clear();
        let mut lines = merge_lines(&followed, next.not_merged);
        if let Some(pull) = site.pull.as_ref().or(site
            .ended
            .as_ref()
            .filter(|it| it.state == PullState::Closed))
        {
            lines.extend(
                self.feedback_lines(forge, (pull.number, &site.onto), &mut followed.branch)
                    .await?,
            );
        }
        let feedback = if lines.is_empty() {
            String::new()
        } else {
            format!(
                "[From Aiex, about the task's pull request]\n{}",
                lines.join("\n")
            )
        };
        self.link
            .tell(WorkerNews::Followed {
                followed: followed.into(),
                workspace_id,
                feedback,
            })
            .await?;
        Ok(())
    }

    /// By the policy, or by a checkout's `exclude`.
    pub(crate) fn kept_from_worker(&self) -> Result<impl Fn(&Path) -> bool, StepError> {
        let excluded = ExcludedFiles::of_globs(&self.trees.root, None, &self.limits()?.exclude)?;
        Ok(move |path: &Path| {
            self.is_unreadable(path)
                || self.work.request.body_digest.is_empty() && excluded.covers(path)
        })
    }

    fn at_site(&self, site: &BranchSite) -> FollowedBranch {
        let branch = TaskBranch {
            name: site.name.clone(),
            target: site.target.clone(),
            number: site.pull.as_ref().map(|it| it.number),
            ..self.work.branch.clone()
        };
        FollowedBranch {
            branch,
            tree: self.work.tree.clone(),
            ..FollowedBranch::default()
        }
    }

    /// Stores two trees: the branch's files, and those with the task's unpublished changes. The second stays on disk.
    pub(crate) async fn take_in(
        &self,
        forge: &OpenForge,
        (site, [from, to]): (&BranchSite, [&Footing; 2]),
        (present, own): (ObjectId, &str),
        combined: Combined,
    ) -> Result<FollowedBranch, StepError> {
        let (root, mut followed) = (&self.trees.root, self.at_site(site));
        let files = IncomingWork {
            directory: root,
            subdirectory: &forge.remote.subdirectory,
            is_smudged: self.work.request.body_digest.is_empty(),
        };
        followed.starts_anew = self.starts_anew(site, from, own);
        if !followed.starts_anew {
            followed.moved_base = self
                .moved_base(forge, [from, to], &files)
                .await?
                .map(Into::into);
            if root.exists() {
                std::fs::remove_dir_all(root)
                    .map_err(|it| aiex_executor::Error::file("remove", root, it))?;
            }
        }
        let mut store = self.store()?;
        store.export(present, root)?;
        let stays = self.kept_from_worker()?;
        let mut trees = vec![present];
        for (at, sides) in [[own, &to.files], [&to.files, &combined.tree]]
            .into_iter()
            .enumerate()
        {
            let [made, kept] = forge.repository.carry(&forge.git, sides, &files)?;
            let (tree, lost) = store.follow_disk(trees[at], &made, &stays)?;
            self.link.upload(&store, Some(trees[at]), tree).await?;
            followed
                .branch
                .outdated
                .extend(kept.iter().chain(&lost).map(|it| it.display().to_string()));
            trees.push(tree);
        }
        followed.branch.conflicts.extend(combined.conflicts);
        for paths in [
            &mut followed.branch.outdated,
            &mut followed.branch.conflicts,
        ] {
            paths.sort();
            paths.dedup();
            paths.truncate(PATHS_KEPT_MAX);
        }
        let changed = Vec::from_iter(
            store
                .changes(present, trees[2])?
                .into_iter()
                .filter(|it| !it.is_of_directory())
                .map(|it| it.path),
        );
        followed.news = news(
            site,
            followed.moved_base.as_ref().and(to.base.as_deref()),
            &changed,
        );
        followed.branch.anchor = Some(BranchAnchor {
            commit: to.commit.clone(),
            tree: trees[1].into(),
            base: to.base.clone(),
            merged_tree: to.merged_tree.clone(),
        });
        Ok(FollowedBranch {
            tree: trees[2].into(),
            ..followed
        })
    }

    /// After a merge, and for a task that has done nothing yet on a pull request that is ahead of it.
    fn starts_anew(&self, site: &BranchSite, from: &Footing, own: &str) -> bool {
        let has_nothing = self.work.tree == self.work.base()
            && own == from.files
            && self.work.publication.is_none();
        has_nothing && site.pull.is_some() && site.onto != from.commit
            || site
                .ended
                .as_ref()
                .is_some_and(|it| it.state == PullState::Merged)
    }
}

/// What the model must know of the commits that came in.
fn merge_lines(followed: &FollowedBranch, not_merged: Option<String>) -> Vec<String> {
    let (branch, target) = (&followed.branch, &followed.branch.target);
    let mut lines = Vec::from_iter(Some(followed.news.clone()).filter(|it| !it.is_empty()));
    lines.extend(
        not_merged.map(|why| format!("The newer commits of {target} were not merged: {why}")),
    );
    if branch
        .anchor
        .as_ref()
        .is_some_and(|it| it.merged_tree.is_some())
    {
        lines.push(format!("Aiex has merged {target} into the files, and commits that with your changes. Until then, Git shows its changes as uncommitted."));
    }
    if !branch.conflicts.is_empty() {
        lines.push(format!("Resolve the merge conflicts in these files first, unless you already have, and keep what the others meant. Where there are no markers, their version has replaced yours: {}", branch.conflicts.join(", ")));
    }
    lines
}

fn news(site: &BranchSite, merged: Option<&str>, changed: &[std::path::PathBuf]) -> String {
    let ended = site.ended.iter().map(|it| {
        format!(
            "{} was {}, so the work goes on in {}",
            it.url,
            if site.missed_merge {
                "merged without the last commit"
            } else if it.state == PullState::Merged {
                "merged"
            } else {
                "closed"
            },
            site.name
        )
    });
    let merged = merged.map(|it| format!("merged {} at {it:.12}", site.target));
    Vec::from_iter(ended.chain(merged).chain(
        (!changed.is_empty()).then(|| format!("commits of others changed {}", named(changed))),
    ))
    .join("; ")
}

/// A task that was fetched has no uncommitted work, and an anchor has it all.
fn checkout_of(work: &SentWork) -> Option<SenderCheckout> {
    match work.request.checkout.clone() {
        sent if work.branch.anchor.is_none() && work.request.body_digest.is_empty() => sent,
        sent => Some(SenderCheckout {
            changes: Default::default(),
            ..sent.unwrap_or_default()
        }),
    }
}
