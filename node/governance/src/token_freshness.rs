//! Bounds how long a node that is cut off believes its own copy of tokens and policy.

use crate::NodeParts;
use crate::Refusal;
use crate::call_audit as audit;
use crate::cluster_settings_watch;
use aiex_proto::code::ErrorCode;
use aiex_security::{Action, Principal};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout};

const CONFIRM_EVERY: Duration = Duration::from_secs(20);
const RETRY_AFTER: Duration = Duration::from_millis(100);
/// What a call waits at a node that has just started.
const PATIENCE: Duration = Duration::from_secs(5);

/// When this node last knew all that the cluster had committed.
pub struct TokenFreshness {
    /// Locked while the register is read; true when that has to be tried again.
    pub(crate) lacks_keys: Mutex<bool>,
    limit: Duration,
    confirmed: watch::Sender<Option<Instant>>,
}

impl TokenFreshness {
    /// Nothing is confirmed at first: a restart must not buy time.
    pub fn new(limit: Duration) -> Self {
        Self {
            lacks_keys: Mutex::new(false),
            limit,
            confirmed: watch::Sender::new(None),
        }
    }

    /// Waits until this node knows what the cluster has committed.
    ///
    /// # Errors
    /// When no quorum has confirmed that in time.
    pub async fn check(&self) -> Result<(), Refusal> {
        let is_fresh =
            |confirmed: &Option<Instant>| confirmed.is_some_and(|at| at.elapsed() < self.limit);
        if is_fresh(&self.confirmed.borrow())
            || timeout(PATIENCE, self.confirmed.subscribe().wait_for(is_fresh))
                .await
                .is_ok()
        {
            return Ok(());
        }
        Err(Refusal::new(
            ErrorCode::Unavailable,
            "this node cannot reach a quorum, so it cannot check whether the token was revoked",
            "use another node; see: aiex show cluster",
        ))
    }
}

impl NodeParts {
    /// Tells who presents a token for `action`, and tells the call's audit record.
    pub async fn authenticate(&self, token: &str, action: Action) -> Result<Principal, Refusal> {
        if action != Action::ClusterRead {
            self.coordinator.check_member()?;
        }
        // Operators must see what is wrong. What they change is checked again, by a quorum.
        if self.journal.is_audited()
            && !matches!(
                action,
                Action::ClusterRead | Action::ClusterOperate | Action::ProfileRead
            )
        {
            self.security.freshness.check().await?;
        }
        let principal = self.tokens.authenticate(token).await?;
        audit::identify(&principal, action);
        Ok(principal)
    }
}

/// Never ends by itself.
pub(crate) async fn keep_fresh(services: Arc<NodeParts>) {
    let freshness = &services.security.freshness;
    let mut learnt = None;
    loop {
        let asked = Instant::now();
        let Ok(revision) = services.coordinator.registry_confirmed().await else {
            sleep(RETRY_AFTER).await;
            continue;
        };
        let is_due = learnt != Some(revision) || *freshness.lacks_keys.lock().await;
        if is_due && cluster_settings_watch::learn(&services).await {
            learnt = Some(revision);
        }
        if learnt == Some(revision) {
            freshness.confirmed.send_replace(Some(asked));
        }
        sleep(CONFIRM_EVERY.min(freshness.limit / 4)).await;
    }
}
