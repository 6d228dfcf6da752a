//! The jobs that have a forge's token and run no project code. Each step can be repeated, and starts from the session's state.

use crate::worker::WorkerRun;
use aiex_contract::ErrorCode;
use aiex_contract::background::{ForgeAccess, RemoteSource, WorkerJob, WorkerNews};
use aiex_executor::Error;
use aiex_forge::{ForgeFailure, ForgeRepository};
use std::path::{Path, PathBuf};
use std::time::Duration;

const STEPS_MAX: usize = 200;
/// GitHub's limits are by the hour.
const RATE_LIMIT_WAIT_MAX: Duration = Duration::from_secs(2 * 3_600);
const UNREACHABLE_TRIES: u32 = 4;
const NOT_FOUND_TRIES: u32 = 2;

/// A repository with a token that is valid now.
pub(crate) struct OpenForge {
    pub(crate) repository: ForgeRepository,
    pub(crate) access: ForgeAccess,
    pub(crate) remote: RemoteSource,
    pub(crate) git: PathBuf,
}

pub(crate) enum StepError {
    Forge(aiex_forge::Error),
    /// The task's own state is in the way.
    Refused(Error),
    Other(Error),
}

impl From<aiex_forge::Error> for StepError {
    fn from(error: aiex_forge::Error) -> Self {
        Self::Forge(error)
    }
}

impl From<Error> for StepError {
    fn from(error: Error) -> Self {
        Self::Other(error)
    }
}

impl From<aiex_checkpoints::Error> for StepError {
    fn from(error: aiex_checkpoints::Error) -> Self {
        Self::Other(error.into())
    }
}

fn retries(error: &aiex_forge::Error) -> u32 {
    match error.kind {
        ForgeFailure::Unreachable => UNREACHABLE_TRIES,
        // Gitea's API learns of a repository's first push a moment later
        ForgeFailure::Refused if error.is_not_found() => NOT_FOUND_TRIES,
        _ => 0,
    }
}

pub(crate) fn refused(message: String, hint: &str) -> StepError {
    StepError::Refused(Error::refused(ErrorCode::Conflict, message, hint))
}

pub(crate) async fn sign_in(
    access: &ForgeAccess,
    url: String,
) -> Result<ForgeRepository, StepError> {
    let kind = serde_json::from_value(access.kind.clone())
        .map_err(|it| Error::internal(it.to_string()))?;
    let repository = ForgeRepository {
        kind,
        url,
        api_url: access.api_url.clone(),
        token: access.token.clone().into(),
    };
    Ok(repository.signed_in(access.app_id.as_deref()).await?)
}

impl WorkerRun {
    pub(crate) async fn serve_forge(&mut self) -> Result<(), Error> {
        let (mut waited, mut failures) = (Duration::ZERO, 0);
        for _ in 0..STEPS_MAX {
            match self.forge_step().await {
                Ok(()) => {}
                Err(StepError::Refused(error) | StepError::Other(error)) => return Err(error),
                Err(StepError::Forge(error)) => match error.kind {
                    ForgeFailure::Moved => {}
                    ForgeFailure::RateLimited(wait)
                        if waited.saturating_add(wait) <= RATE_LIMIT_WAIT_MAX =>
                    {
                        self.link
                            .doing(&format!(
                                "waiting {} s for the Git host's rate limit",
                                wait.as_secs()
                            ))
                            .await?;
                        tokio::time::sleep(wait).await;
                        waited += wait;
                    }
                    _ if failures < retries(&error) => {
                        self.link.doing(&format!("trying again: {error}")).await?;
                        tokio::time::sleep(Duration::from_secs(3_u64.pow(failures))).await;
                        failures += 1;
                    }
                    _ => return Err(self.refusal(error)),
                },
            }
            self.status = self.link.tell(WorkerNews::Alive).await?;
            self.work = self.status.work().cloned().unwrap_or_default();
            if self.status.needs != Some(self.launch.job) {
                return Ok(());
            }
        }
        Err(Error::refused(
            ErrorCode::Conflict,
            format!("the Git host was asked {STEPS_MAX} times without an end"),
            "try again later",
        ))
    }

    async fn forge_step(&mut self) -> Result<(), StepError> {
        let (access, remote) = self
            .launch
            .forge
            .clone()
            .zip(self.work.request.remote.clone())
            .ok_or_else(|| Error::internal("the node gave this worker no Git repository to use"))?;
        for path in ["tree", "sent", "done"]
            .map(|it| self.launch.directory.join(it))
            .iter()
            .filter(|it| it.exists())
        {
            std::fs::remove_dir_all(path).map_err(|error| Error::file("remove", path, error))?;
        }
        let forge = OpenForge {
            repository: sign_in(&access, access.url.clone()).await?,
            access,
            remote,
            git: self.launch.directory.join("git"),
        };
        match self.launch.job {
            WorkerJob::Fetch if self.work.tree.is_empty() => self.fetch(&forge).await,
            WorkerJob::Fetch => self.follow_before_turn(&forge).await,
            WorkerJob::Tools | WorkerJob::Publish => self.publish(&forge).await,
        }
    }

    /// Before a turn there is nothing to publish again.
    fn refusal(&self, error: aiex_forge::Error) -> Error {
        let hint = match error.hint.split_once(", then retry with") {
            Some((remedy, _)) if self.work.tree.is_empty() => {
                format!("{remedy}, then create the task again")
            }
            Some((remedy, _)) if self.launch.job == WorkerJob::Fetch => format!(
                "no model was called; {remedy}, then run: aiex ask --background --continue TEXT"
            ),
            _ => error.hint,
        };
        Error::refused(ErrorCode::Conflict, error.message, &hint)
    }

    pub(crate) fn is_unreadable(&self, path: &Path) -> bool {
        self.status
            .restrictions
            .unreadable
            .iter()
            .any(|rule| rule.covers(&path.to_string_lossy()))
    }
}
