//! The registry's list of sessions that have asked for a worker.

use crate::services::Services;
use aiex_governance::Refusal;
use aiex_launcher::WorkerRow;
use aiex_proto::code::ErrorCode;
use aiex_security::Principal;
use aiex_session::SessionId;

pub(super) const NAMESPACE: &str = "workers";
const ROWS_MAX: usize = 1_000;
const ROWS_PER_USER_MAX: usize = 100;
const ANNOUNCE_ATTEMPTS_MAX: usize = 8;

#[derive(Clone)]
pub(super) struct StoredRow {
    pub(super) session: SessionId,
    pub(super) row: WorkerRow,
    version: u64,
}

pub(super) async fn list(services: &Services) -> Result<Vec<StoredRow>, Refusal> {
    let entries = services
        .coordinator
        .registry_list(NAMESPACE)
        .await?
        .into_iter();
    Ok(entries
        .filter_map(|it| {
            Some(StoredRow {
                session: str::from_utf8(&it.key).ok()?.parse().ok()?,
                row: serde_json::from_slice(&it.value).ok()?,
                version: it.version,
            })
        })
        .collect())
}

pub(super) async fn exists(services: &Services, session: SessionId) -> Result<bool, Refusal> {
    let key = session.to_string();
    let row = services
        .coordinator
        .registry_get(NAMESPACE, key.as_bytes())
        .await?;
    Ok(row.is_some())
}

/// Never empty: somebody in no team is a team of their own.
pub(super) fn teams_of(services: &Services, user: &str) -> Vec<String> {
    let mut teams = Vec::from_iter(services.security.policy.teams_of(user));
    if teams.is_empty() {
        teams.push(format!("user:{user}"));
    }
    teams
}

/// The one team in whose queue and namespace a person's workers run.
fn team_of(services: &Services, user: &str) -> String {
    teams_of(services, user).swap_remove(0)
}

/// Writes the session's row before the event that asks for work. One who `may_lose` a race for the task replaces nobody yet.
pub(super) async fn announce(
    services: &Services,
    session: SessionId,
    sender: &Principal,
    may_lose: bool,
) -> Result<(), Refusal> {
    // the supervisor writes the same row several times as a worker starts or ends
    for _ in 0..ANNOUNCE_ATTEMPTS_MAX {
        if try_announce(services, session, sender, may_lose).await? {
            return Ok(());
        }
    }
    Err(changed_meanwhile())
}

/// Only a session with a row gets its webhook called. This one starts no worker.
pub(super) async fn keep_for_webhook(
    services: &Services,
    session: SessionId,
    user: &str,
) -> Result<(), Refusal> {
    let known = list(services)
        .await?
        .into_iter()
        .find(|it| it.session == session);
    let stored = known.unwrap_or_else(|| StoredRow {
        session,
        row: WorkerRow {
            user: user.to_owned(),
            team: team_of(services, user),
            ..WorkerRow::default()
        },
        version: 0,
    });
    let row = WorkerRow {
        asked_unix_ms: services.now_unix_ms(),
        ..stored.row.clone()
    };
    stored.replace(services, Some(row)).await
}

async fn try_announce(
    services: &Services,
    session: SessionId,
    sender: &Principal,
    may_lose: bool,
) -> Result<bool, Refusal> {
    let all = list(services).await?;
    let known = all.iter().find(|it| it.session == session).cloned();
    if known.is_none()
        && (all.len() >= ROWS_MAX
            || all.iter().filter(|it| it.row.user == sender.user).count() >= ROWS_PER_USER_MAX)
    {
        let message = format!(
            "too many sessions are queued or running on background workers; the limits are {ROWS_PER_USER_MAX} for a user and {ROWS_MAX} for the cluster"
        );
        return Err(Refusal::new(
            ErrorCode::LimitReached,
            message,
            "wait until some background sessions have ended, or cancel them",
        ));
    }
    if let Some(stored) = known.as_ref().filter(|_| may_lose) {
        return stored
            .try_replace(
                services,
                Some(WorkerRow {
                    asked_unix_ms: services.now_unix_ms(),
                    ..stored.row.clone()
                }),
            )
            .await;
    }
    let stored = known.unwrap_or(StoredRow {
        session,
        row: WorkerRow::default(),
        version: 0,
    });
    let row = WorkerRow {
        user: sender.user.clone(),
        team: team_of(services, &sender.user),
        sender_token_id: services.tokens.origin_of(&sender.token_id).await?,
        asked_unix_ms: services.now_unix_ms(),
        stage: stored.row.stage.clone(),
        ..WorkerRow::default()
    };
    stored.try_replace(services, Some(row)).await
}

fn changed_meanwhile() -> Refusal {
    Refusal::new(
        ErrorCode::Unavailable,
        "another request is updating the session's background worker",
        "try again",
    )
}

impl StoredRow {
    /// Fails, in a way that may be retried, if the row has changed since it was read.
    pub(super) async fn replace(
        &self,
        services: &Services,
        row: Option<WorkerRow>,
    ) -> Result<(), Refusal> {
        let is_written = self.try_replace(services, row).await?;
        is_written.then_some(()).ok_or_else(changed_meanwhile)
    }

    /// False if the row has changed since it was read.
    async fn try_replace(
        &self,
        services: &Services,
        row: Option<WorkerRow>,
    ) -> Result<bool, Refusal> {
        let (key, id, registry) = (
            self.session.to_string(),
            uuid::Uuid::now_v7().to_string(),
            &services.coordinator,
        );
        let written = match row {
            Some(row) => {
                registry
                    .registry_put(
                        NAMESPACE,
                        key.as_bytes(),
                        Some(self.version),
                        &serde_json::to_vec(&row).map_err(Refusal::internal)?,
                        &id,
                    )
                    .await
            }
            None => {
                registry
                    .registry_delete(NAMESPACE, key.as_bytes(), Some(self.version), &id)
                    .await
            }
        };
        match written {
            Err(aiex_coordinator::Error::VersionMismatch { .. }) => Ok(false),
            other => Ok(other.map(|_| true)?),
        }
    }
}
