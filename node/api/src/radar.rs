//! The footprints that this node holds for the conflict radar, and when they end.

pub(crate) mod copies;
pub(crate) mod intake;
pub(crate) mod report;

use crate::services::Services;
use aiex_agent::PolicyEnforcer as _;
use aiex_contract::PathRule;
use aiex_governance::Refusal;
use aiex_policy::{AccessKind, PolicyDecision};
use aiex_radar::FootprintBoard;
use aiex_session::{EventStore as _, SessionId, SessionSummary, StoreError};
use futures_util::stream::{self, StreamExt as _};
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::watch;

const RADAR_LEVEL: u32 = 4;
const SWEEP_EVERY: Duration = Duration::from_secs(60);
const SWEPT_AT_ONCE: usize = 32;
/// Changed footprints of one person between two sweeps. Invented edits could otherwise search a colleague's files.
const CHANGES_MAX: u32 = 600;

/// What a node remembers for the conflict radar. None of it is written to disk.
#[derive(Default)]
pub struct RadarMemory {
    pub(crate) board: watch::Sender<FootprintBoard>,
    changes_by_user: Mutex<HashMap<String, u32>>,
}

impl RadarMemory {
    /// Empties the footprint of a session's worker, whose changes were taken, merged or given up.
    pub(crate) fn clear_worker(&self, session: SessionId, now_unix_ms: i64) {
        self.board.send_modify(|board| {
            board.clear(|it| it.key.executor_id == session.to_string(), now_unix_ms);
        });
    }

    fn admits_change(&self, user: &str) -> bool {
        let mut counts = self
            .changes_by_user
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let count = counts.entry(user.to_owned()).or_default();
        *count = count.saturating_add(1);
        *count <= CHANGES_MAX
    }
}

/// The files of a project that are closed to a person, or why the radar is off for them.
pub(crate) fn closed_files(
    services: &Services,
    user: &str,
    project: &str,
) -> Result<Vec<PathRule>, String> {
    if !is_supported(services) {
        return Err(format!(
            "conflict detection needs feature level {RADAR_LEVEL}, which an operator enables after upgrading all nodes"
        ));
    }
    let ruling = services.security.policy.decide(
        user,
        project,
        vec![(AccessKind::Radar, project.to_owned())].into(),
    );
    match ruling.decision {
        PolicyDecision::Deny { explanation } => Err(explanation),
        PolicyDecision::Allow | PolicyDecision::Approve(_) => Ok(ruling.restrictions.unreadable),
    }
}

fn is_supported(services: &Services) -> bool {
    services.coordinator.table().feature_level >= RADAR_LEVEL
}

/// `None` for a session that was erased or archived, whose footprint is then forgotten.
async fn live_summary(
    services: &Services,
    session: SessionId,
) -> Result<Option<SessionSummary>, Refusal> {
    match services.journal.summary(session).await {
        Ok(mut summary) if summary.state() != "archived" => {
            summary.access.expire(services.now_unix_ms());
            Ok(Some(summary))
        }
        Ok(_) | Err(StoreError::NotFound) => {
            services
                .radar
                .board
                .send_modify(|board| board.forget(|it| it.session == Some(session)));
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}

pub(crate) async fn sweep_regularly(services: Arc<Services>) {
    let services = &*services;
    let radar = &services.radar;
    loop {
        tokio::time::sleep(SWEEP_EVERY).await;
        radar
            .changes_by_user
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clear();
        radar
            .board
            .send_modify(|board| board.expire(services.now_unix_ms()));
        let sessions = radar.board.borrow().sessions();
        forget_ended(services, sessions).await;
    }
}

/// Forgets the trees of those sessions that were erased or archived.
async fn forget_ended(services: &Services, sessions: BTreeSet<SessionId>) {
    let looks = sessions.into_iter().map(|it| live_summary(services, it));
    // a shard that does not answer is asked again next time
    stream::iter(looks)
        .buffer_unordered(SWEPT_AT_ONCE)
        .count()
        .await;
}
