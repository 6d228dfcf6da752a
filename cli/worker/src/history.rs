//! Git's recent history on its way to a worker, through the seed cache. A task runs also without it.

use crate::forge_jobs::OpenForge;
use crate::{link::WorkerLink, seeds::seed_name, worker::WorkerRun};
use aiex_contract::{ErrorCode, ToolOutcome};
use aiex_executor::Error;
use aiex_forge::history;
use std::path::Path;

/// Uploads that of a checkout, unless the cluster has it.
pub async fn send(
    link: &WorkerLink,
    root: &Path,
    commit: &str,
    has_contents: bool,
) -> Result<(), Error> {
    upload(link, name_of(commit, has_contents), |into| {
        history::of_checkout(root, commit, has_contents, into)
    })
    .await
}

async fn upload(
    link: &WorkerLink,
    name: String,
    pack: impl Fn(&Path) -> Result<(), aiex_forge::Error>,
) -> Result<(), Error> {
    if link.has_seed(&name).await? {
        return Ok(());
    }
    let scratch = tempfile::tempdir()
        .map_err(|error| Error::file("write in", &std::env::temp_dir(), error))?;
    pack(scratch.path()).map_err(|it| Error::refused(ErrorCode::Conflict, it.message, ""))?;
    link.put_seed(&[name], scratch.path(), &history::FILES.map(Into::into))
        .await
}

/// Git credits the oldest commit that it has with everything before it.
pub(crate) fn note_cut(outcome: &mut ToolOutcome) {
    let is_history = |line: &str| {
        ["git blame", "git log", "git show"]
            .iter()
            .any(|it| line.starts_with(it))
    };
    let is_oldest = |line: &str| line.starts_with('^') || line.contains("(grafted");
    if outcome.accesses.iter().any(|it| is_history(&it.path))
        && outcome.output.lines().any(is_oldest)
    {
        outcome.output += "\n[A worker has only recent history. What is credited to a commit marked ^ or grafted may be older, and by another author.]\n";
    }
}

fn name_of(commit: &str, has_contents: bool) -> String {
    seed_name(&serde_json::json!(["history", commit, has_contents]))
}

impl WorkerRun {
    /// A sender before 0.4.0 does not say whether it hides files.
    fn history_has_contents(&self) -> bool {
        let request = &self.work.request;
        let is_known = !(request.body_digest.is_empty() && request.terms.checkout_id.is_empty());
        is_known && !request.terms.hides_files && self.status.restrictions.unreadable.is_empty()
    }

    pub(crate) async fn send_history(&self, forge: &OpenForge, commit: &str) -> Result<(), Error> {
        let has_contents = self.history_has_contents();
        match upload(&self.link, name_of(commit, has_contents), |into| {
            history::of_forge(&forge.repository, &forge.git, commit, has_contents, into)
        })
        .await
        {
            Err(error) => self
                .link
                .doing(&format!("Git's history was not fetched: {error}"))
                .await
                .map(drop),
            done => done,
        }
    }

    pub(crate) async fn receive_history(&self) -> Result<(), Error> {
        let (request, unpacked) = (&self.work.request, self.launch.directory.join("git"));
        let commits = [
            self.work.branch.anchor.as_ref().map(|it| &it.commit),
            request.remote.as_ref().map(|it| &it.commit),
            Some(&request.terms.head),
        ];
        let mut is_missing = false;
        for commit in commits.into_iter().flatten().filter(|it| !it.is_empty()) {
            if self
                .link
                .get_seed(
                    &name_of(commit, self.history_has_contents()),
                    Some(&unpacked),
                )
                .await?
            {
                if let Err(error) = history::install(&unpacked, commit, &self.trees.root) {
                    self.link
                        .doing(&format!("the worker has no Git history: {error}"))
                        .await?;
                }
                return Ok(());
            }
            is_missing = true;
        }
        if is_missing {
            self.link
                .doing("the worker has no Git history: it was evicted from the seed cache, or was not sent")
                .await?;
        }
        Ok(())
    }
}
