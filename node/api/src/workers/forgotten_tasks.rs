//! Ends a task that would wait for a worker for ever.
//!
//! A quorum restore can take a task's end back, while the registry has already forgotten the task's row. No worker can be
//! started for it then, because only the row named the sender's token.

use super::rows;
use crate::services::Services;
use aiex_contract::Obstacle;
use aiex_contract::background::{BackgroundChange, WorkerNews};
use aiex_governance::Refusal;
use aiex_session::SessionId;

/// Runs on the session's owner, when somebody asks how the task stands.
pub(super) async fn fail_if_forgotten(
    services: &Services,
    session: SessionId,
) -> Result<(), Refusal> {
    if services.coordinator.table().removed_count() == 0 || rows::exists(services, session).await? {
        return Ok(());
    }
    let status = services
        .agent
        .background(None, session, BackgroundChange::Look)
        .await?;

    // A row is written before its event, so a task that was sent just now has its row at the second look.
    if status.needs.is_none() || rows::exists(services, session).await? {
        return Ok(());
    }

    let failure = Obstacle {
        cause: "the end of the task was lost when an operator restored the cluster's quorum".to_owned(),
        remedy: "check whether its pull request exists; continue with aiex ask --background --continue TEXT, or get the files with aiex take session".to_owned(),
    };
    let news = BackgroundChange::News {
        epoch: status.state.epoch,
        news: WorkerNews::GaveUp { failure },
    };
    services.agent.background(None, session, news).await?;
    Ok(())
}
