//! The jobs that have a forge's token and run no project code: fetching a task's repository, and publishing a tree.

use crate::worker::WorkerRun;
use aiex_contract::ErrorCode;
use aiex_contract::background::{Publication, RemoteSource, WorkerNews};
use aiex_executor::{Error, PROJECT_FILE};
use aiex_forge::{BranchPlan, ForgeFailure, ForgeRepository, PullRequest, TreeCommit};

const PROJECT_FILE_BYTES_MAX: u64 = 64 << 10;

impl WorkerRun {
    pub(crate) async fn fetch(&mut self) -> Result<(), Error> {
        let (repository, remote) = self.repository()?;
        self.link.doing("fetching the repository").await?;
        let fetched = repository
            .check_out(
                &self.launch.directory.join("git"),
                &remote.commit,
                &self.trees.root,
            )
            .map_err(refusal)?;
        let path = self.trees.root.join(PROJECT_FILE);
        if let Ok(found) = path.symlink_metadata() {
            let text = (found.is_file() && found.len() <= PROJECT_FILE_BYTES_MAX)
                .then(|| std::fs::read_to_string(&path).ok())
                .flatten();
            self.work.request.project_file = text.ok_or_else(|| {
                Error::settings(
                    format!("{PROJECT_FILE} is not a small UTF-8 file"),
                    "fix the file, then run the task again",
                )
            })?;
        }
        let (mut store, closed) = (self.store()?, &self.status.restrictions.unreadable);
        // Git tracks them, whatever .gitignore says
        let tracked = crate::archive::list(&self.trees.root, "".as_ref())
            .into_iter()
            .collect();
        let tree = store.tree_to_send(&tracked, &|path| {
            closed
                .iter()
                .any(|rule| rule.covers(&path.to_string_lossy()))
        })?;
        self.link.upload(&store, None, tree).await?;
        let news = WorkerNews::Fetched {
            tree: tree.into(),
            commit: fetched.commit,
            branch: fetched.branch,
            project_file: self.work.request.project_file.clone(),
            workspace_id: self.sync().await?,
        };
        self.link.tell(news).await.map(drop)
    }

    /// Every step gives the same result when it is repeated.
    pub(crate) async fn publish(&self) -> Result<(), Error> {
        let ((repository, remote), terms) = (self.repository()?, self.work.request.publish);
        let (session, title, git) = (
            &self.link.session_id,
            &self.status.title,
            self.launch.directory.join("git"),
        );
        let mut store = self.store()?;
        let [sent, done] = self.link.download(&mut store, &self.status).await?;
        let exported = |tree, name: &str, subject: &str| {
            let directory = self.launch.directory.join(name);
            store.export(tree, &directory)?;
            Ok::<_, Error>(TreeCommit {
                directory,
                left_out: store.left_out(tree)?,
                message: format!("{subject}\n\nAiex-Session: {session}"),
            })
        };
        let request = &self.work.request;
        // a task of the HTTP API was fetched, so it has no uncommitted work
        let fetched = (!request.body_digest.is_empty()).then(Default::default);
        let plan = BranchPlan {
            base_commit: remote.commit,
            subdirectory: remote.subdirectory,
            checkout: request.checkout.clone().or(fetched),
            sent: exported(sent, "sent", "Uncommitted work before the task")?,
            done: exported(done, "done", title)?,
            author: self.status.driver.clone(),
            at_unix_s: self.work.sent_unix_ms / 1_000,
            allows_ci_changes: terms.is_some_and(|it| it.allows_ci_changes),
        };
        let mut publication = None;
        let committed = repository.commit(&git, &plan).map_err(refusal)?;
        if !committed.ignored.is_empty() {
            let names = aiex_checkpoints::named(&committed.ignored);
            self.link
                .doing(&format!("not published, as Git ignores them: {names}"))
                .await?;
        }
        if let Some(commit) = committed.head {
            let (branch, mut pull_request) = (format!("aiex/{session}"), None);
            self.link
                .tell(WorkerNews::Committed {
                    commit: commit.clone(),
                })
                .await?;
            repository
                .push(&git, &commit, &branch, &self.work.commits)
                .map_err(refusal)?;
            if terms.is_some_and(|it| it.pull_request) {
                pull_request = Some(self.open_pull_request(&branch).await?);
            }
            publication = Some(Publication {
                branch,
                commit,
                pull_request,
            });
        }
        self.link
            .tell(WorkerNews::Published { publication })
            .await
            .map(drop)
    }

    async fn open_pull_request(&self, branch: &str) -> Result<String, Error> {
        let ((repository, remote), session) = (self.repository()?, &self.link.session_id);
        self.link.doing("opening the pull request").await?;
        let warning = if self.work.unverified.is_some() {
            "\n\n**Its last change did not pass verification.**"
        } else {
            ""
        };
        let body = format!("Made by Aiex. See how with `aiex show session {session}`.{warning}");
        let wanted = PullRequest {
            branch: branch.to_owned(),
            target: remote.branch,
            title: self.status.title.clone(),
            body,
        };
        repository.open_pull_request(&wanted).await.map_err(refusal)
    }

    fn repository(&self) -> Result<(ForgeRepository, RemoteSource), Error> {
        let (forge, remote) = self
            .launch
            .forge
            .clone()
            .zip(self.work.request.remote.clone())
            .ok_or_else(|| Error::internal("the node gave this worker no Git repository to use"))?;
        let kind =
            serde_json::from_value(forge.kind).map_err(|it| Error::internal(it.to_string()))?;
        Ok((
            ForgeRepository {
                kind,
                url: forge.url,
                api_url: forge.api_url,
                token: forge.token.into(),
            },
            remote,
        ))
    }
}

fn refusal(error: aiex_forge::Error) -> Error {
    let code = match error.kind {
        ForgeFailure::Unreachable => ErrorCode::Unavailable,
        ForgeFailure::Refused | ForgeFailure::NeedsApproval => ErrorCode::Conflict,
    };
    Error::refused(code, error.message, &error.hint)
}
