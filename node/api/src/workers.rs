//! What a node needs to run workers, and the way of a change to the session's owner.

mod forgotten_tasks;
mod pull_requests;
mod requests;
mod rows;
mod seed_cleanup;
pub(crate) mod seeds;
mod stop_notice;
pub(crate) mod supervisor;
pub(crate) mod tunnel;

use crate::owner_routing::Way;
use crate::relay::Caller;
use crate::services::Services;
use aiex_contract::background::{BackgroundChange, BackgroundStatus};
use aiex_governance::Refusal;
use aiex_launcher::{Config, Launcher, SeedCache};
use aiex_proto::v1::{ShowWorkerRequest, UpdateWorkerRequest};
use aiex_security::{Marker, Permit};
use aiex_session::SessionId;
use secrecy::SecretString;
use tokio::sync::Notify;

pub(crate) use requests::{check_request, project_of};

/// Wired once at start; by default there are no workers.
pub struct WorkerParts {
    pub config: Config,
    pub launcher: Option<Box<dyn Launcher>>,
    pub seeds: SeedCache,
    /// Where workers reach the cluster.
    pub endpoint: String,
    /// Resolves `env:NAME` or `file:PATH`, anew for each use.
    pub secret: fn(&str) -> Result<SecretString, String>,
    pub wake: Notify,
}

impl WorkerParts {
    /// Off the async workers, as it may read a file.
    pub(crate) async fn read_secret(&self, reference: &str) -> Result<SecretString, String> {
        let (read, reference) = (self.secret, reference.to_owned());
        let secret = tokio::task::spawn_blocking(move || read(&reference)).await;
        secret.map_err(|error| error.to_string())?
    }
}

impl Default for WorkerParts {
    fn default() -> Self {
        Self {
            config: Config::default(),
            launcher: None,
            seeds: SeedCache::default(),
            endpoint: String::new(),
            secret: |_| Err("no secrets are configured".to_owned()),
            wake: Notify::new(),
        }
    }
}

/// Makes a change on the node that owns the session, to which the caller's access has been checked.
pub(crate) async fn change<A: Marker>(
    services: &Services,
    permit: &Permit<A>,
    caller: Caller,
    session: SessionId,
    change: BackgroundChange,
) -> Result<BackgroundStatus, Refusal> {
    let mut search = services.owner_search(session, caller);
    loop {
        let tried = match search.way().await? {
            Way::Here => {
                requests::change_here(
                    services,
                    permit.principal(),
                    aiex_agent::participant(permit),
                    session,
                    change.clone(),
                )
                .await
            }
            Way::There(relay) => {
                let (session_id, mut owner) = (session.to_string(), relay.workers());
                let answer = if A::ACTION == aiex_security::Action::SessionRead {
                    owner
                        .show_worker(relay.request(ShowWorkerRequest { session_id }))
                        .await
                } else {
                    owner
                        .update_worker(relay.request(UpdateWorkerRequest {
                            session_id,
                            change_json: serde_json::json!(change).to_string(),
                        }))
                        .await
                };
                relay
                    .heard(answer)
                    .and_then(|it| serde_json::from_str(&it.status_json).map_err(Refusal::internal))
            }
        };
        if let Some(changed) = search.settled(tried).await {
            return changed;
        }
    }
}
