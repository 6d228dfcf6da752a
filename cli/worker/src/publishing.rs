//! Publishes the tree that was checked. If others have pushed or the target has moved, it takes their commits in, and the check comes again first.

use crate::forge_jobs::{OpenForge, StepError, refused};
use crate::pull_text;
use crate::target_branch::NextFooting;
use crate::worker::WorkerRun;
use aiex_checkpoints::{ObjectId, named};
use aiex_contract::background::{Publication, WorkerNews};
use aiex_forge::{BranchPlan, BranchSite, Combined, Footing, ForgeFailure, PullState};
use std::path::{Path, PathBuf};

/// Checks of one turn, while others keep pushing.
const FOLLOWS_MAX: u32 = 6;
/// The same while the target keeps moving. After that, the result is about an earlier commit of it.
const TARGET_FOLLOWS_MAX: u32 = 3;
const RESOLVE: &str =
    "the files are kept; continue with: aiex ask --background --continue \"Resolve the conflicts\"";

impl WorkerRun {
    pub(crate) async fn publish(&self, forge: &OpenForge) -> Result<(), StepError> {
        let published = self.try_to_publish(forge).await;
        let is_refused = match &published {
            Ok(()) => false,
            Err(StepError::Forge(error)) => {
                matches!(
                    error.kind,
                    ForgeFailure::Refused | ForgeFailure::NeedsApproval
                ) && !error.is_not_found()
            }
            Err(StepError::Refused(_)) => true,
            Err(StepError::Other(_)) => false,
        };
        if is_refused {
            // the refusal says more than a failure of this would
            let _answered = self.answer(forge, None).await;
        }
        published
    }

    async fn try_to_publish(&self, forge: &OpenForge) -> Result<(), StepError> {
        let (repository, site, from) = (
            &forge.repository,
            self.locate(forge).await?,
            self.footing(forge)?,
        );
        let (plan, tree) = self.plan(forge, &from).await?;
        self.check_markers(tree)?;
        let committed = repository.commit_on(&forge.git, &plan.base_commit, &plan)?;
        if !committed.ignored.is_empty() {
            let ignored = named(&committed.ignored);
            let note = format!("not published, as Git ignores them: {ignored}");
            self.link.doing(&note).await?;
        }
        let is_unchanged = committed.head.is_none()
            && self.work.branch.anchor.as_ref().map_or(
                site.pull.is_none() || committed.own != plan.base_commit,
                |it| !site.exists && it.tree == self.work.base(),
            );
        // the sender's uncommitted work and the target's commits are no reason for a pull request
        let has_only_followed = self.work.moved_base.is_some()
            && !site.exists
            && !self.work.stories.iter().any(|it| it.has_changes);
        if self.work.commits.is_empty() && (is_unchanged || has_only_followed) {
            self.answer(forge, None).await?;
            let nothing = WorkerNews::Published { publication: None };
            return Ok(self.link.tell(nothing).await.map(drop)?);
        }
        let (next, combined) = self.combine(forge, (&site, &plan), &from, &committed.own)?;
        if let Some(commit) = combined.commit.as_ref().filter(|_| site.ended.is_none()) {
            self.link
                .tell(WorkerNews::Committed {
                    commit: commit.clone(),
                })
                .await?;
            let publication = Publication {
                branch: site.name.clone(),
                commit: commit.clone(),
                doubt: self.doubt(forge, commit, tree)?,
                base: self.published_base(forge, (&site, commit), next.not_merged)?,
                ..Publication::default()
            };
            return self.push(forge, &site, publication).await;
        }
        self.check_may_follow(&site, &combined)?;
        let followed = self
            .take_in(
                forge,
                (&site, [&from, &next.footing]),
                (tree, &committed.own),
                combined,
            )
            .await?
            .into();
        self.send_history(forge, &next.footing.commit).await?;
        self.link
            .tell(WorkerNews::Followed {
                followed,
                workspace_id: self.sync().await?,
                feedback: String::new(),
            })
            .await?;
        Ok(())
    }

    /// With the target's tip, unless only a model or more checks than are left could make that pass.
    fn combine(
        &self,
        forge: &OpenForge,
        (site, plan): (&BranchSite, &BranchPlan),
        from: &Footing,
        own: &str,
    ) -> Result<(NextFooting, Combined), StepError> {
        let on = |next: NextFooting| {
            let combined =
                forge
                    .repository
                    .combine(&forge.git, (site, plan), [from, &next.footing], own)?;
            Ok::<_, StepError>((next, combined))
        };
        let (next, combined) = on(self.newest_footing(forge, site)?)?;
        let has_moved =
            next.footing.base.as_ref() == Some(&site.target_tip) && next.footing.base != from.base;
        let why = if !has_moved || combined.commit.is_some() {
            return Ok((next, combined));
        } else if !combined.conflicts.is_empty() {
            format!("they conflict in {}", named(&combined.conflicts))
        } else if self.work.follows >= TARGET_FOLLOWS_MAX {
            "more came during every check".to_owned()
        } else {
            return Ok((next, combined));
        };
        on(self.stay_behind(forge, site, why)?)
    }

    fn check_may_follow(&self, site: &BranchSite, combined: &Combined) -> Result<(), StepError> {
        if !self.work.request.terms.has_result {
            return Err(refused("the pull request has ended or has commits of others, and the task was sent below feature level 5".to_owned(), "get the changes with: aiex take session"));
        }
        if !combined.conflicts.is_empty() {
            return Err(refused(
                format!(
                    "nothing was published: commits that others pushed meanwhile conflict with this turn in {}",
                    named(&combined.conflicts)
                ),
                RESOLVE,
            ));
        }
        if self.work.follows >= FOLLOWS_MAX {
            return Err(refused(
                format!(
                    "nothing was published: {} got new commits during every check",
                    site.name
                ),
                "try again with: aiex publish session",
            ));
        }
        Ok(())
    }

    fn check_markers(&self, tree: ObjectId) -> Result<(), StepError> {
        let store = self.store()?;
        for path in &self.work.branch.conflicts {
            let bytes = store
                .file(tree, path.as_ref())?
                .map(|it| store.content(it))
                .transpose()?
                .unwrap_or_default();
            if bytes.split(|it| *it == b'\n').any(|it| {
                it.starts_with(b"<<<<<<< task")
                    || it.starts_with(b">>>>>>> pushed")
                    || it.starts_with(b">>>>>>> target")
            }) {
                return Err(refused(
                    format!("nothing was published: {path} still has conflict markers"),
                    RESOLVE,
                ));
            }
        }
        Ok(())
    }

    async fn push(
        &self,
        forge: &OpenForge,
        site: &BranchSite,
        mut publication: Publication,
    ) -> Result<(), StepError> {
        let repository = &forge.repository;
        let wanted = pull_text::of(
            &self.status,
            &self.link.session_id,
            &forge.access,
            &publication,
            &site.target,
        );
        let wants_pull = self.work.request.publish.is_some_and(|it| it.pull_request);
        // nobody may merge the commit before it is marked
        if let Some(pull) = site
            .pull
            .as_ref()
            .filter(|it| wants_pull && !it.is_draft && wanted.is_draft == Some(true))
        {
            repository
                .update_pull_request(
                    pull,
                    &aiex_forge::PullRequest {
                        sections: Vec::new(),
                        ..wanted.clone()
                    },
                )
                .await?;
        }
        repository.push(&forge.git, &publication.commit, &site.name)?;
        let pull = match &site.pull {
            Some(known) => match repository
                .find_pull_request(&site.name, Some(known.number))
                .await?
                .filter(|it| it.state == PullState::Open)
            {
                Some(pull) if wants_pull => {
                    Some(repository.update_pull_request(&pull, &wanted).await?)
                }
                // it has just ended, perhaps without this commit: the next step finds out
                None => return Ok(()),
                untouched => untouched,
            },
            None if wants_pull => {
                self.link.doing("opening the pull request").await?;
                Some(repository.open_pull_request(&wanted).await?)
            }
            None => None,
        };
        if let Some(pull) = pull {
            (
                publication.pull_request,
                publication.number,
                publication.is_draft,
            ) = (Some(pull.url), Some(pull.number), pull.is_draft);
            publication.unanswered = self.answer(forge, Some(&publication)).await?;
        }
        self.link
            .tell(WorkerNews::Published {
                publication: Some(publication),
            })
            .await?;
        Ok(())
    }

    /// Compares the paths of the commit with those that were checked.
    fn doubt(
        &self,
        forge: &OpenForge,
        commit: &str,
        tree: ObjectId,
    ) -> Result<Option<String>, StepError> {
        let (pushed, checked) = (
            forge
                .repository
                .files_of(&forge.git, commit, &forge.remote.subdirectory)?,
            self.store()?.files(tree)?,
        );
        let listed = &self.work.request.terms.ignored;
        let is_folder = |path: &PathBuf| {
            !checked.contains(path)
                && checked
                    .range(path.clone()..)
                    .next()
                    .is_some_and(|it| it.starts_with(path))
        };
        // the files of a submodule are below its entry
        let unpublished = checked.iter().filter(|it| {
            is_code(it)
                && !it.ancestors().any(|above| pushed.contains(above))
                && !listed.iter().any(|own| it.starts_with(own))
        });
        let unseen = pushed
            .difference(&checked)
            .filter(|it| is_code(it) && !is_folder(it));
        let outdated = self
            .work
            .branch
            .outdated
            .iter()
            .map(PathBuf::from)
            .filter(|it| {
                is_code(it) || is_folder(it) || it == Path::new(aiex_executor::PROJECT_FILE)
            });
        let hidden = self
            .work
            .request
            .checkout
            .iter()
            .flat_map(|it| &it.hidden_edits)
            .map(PathBuf::from);
        let lists: [(Vec<PathBuf>, _); 4] = [
            (
                hidden.filter(|it| is_code(it)).collect(),
                "the checks used local edits that Git does not report",
            ),
            (
                unpublished.cloned().collect(),
                "the checks used untracked or ignored files that the branch lacks",
            ),
            (
                unseen.cloned().collect(),
                "the branch has files that the worker did not get",
            ),
            (
                outdated.collect(),
                "others changed files that a worker cannot update",
            ),
        ];
        Ok(lists
            .into_iter()
            .find(|it| !it.0.is_empty())
            .map(|(paths, why)| format!("{why}: {}", named(&paths))))
    }
}

/// What Mix compiles or runs, and what tests are likely to read.
fn is_code(path: &Path) -> bool {
    path.ends_with("mix.exs")
        || path.ends_with("mix.lock")
        || path.parent().into_iter().flatten().any(|it| {
            ["lib", "src", "test", "config", "priv"]
                .iter()
                .any(|name| it == *name)
        })
}
