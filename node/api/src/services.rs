//! What the services stand on, wired once at start.

use crate::client_tls::ClientTls;
use crate::cluster_view::Vitals;
use crate::owner_routing::OwnerSearch;
use crate::relay::Caller;
use crate::tasks;
use aiex_governance::NodeParts;
use aiex_session::SessionId;
use std::sync::Arc;
use std::time::Instant;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// The parts of a node that the edge speaks to.
pub struct Services {
    pub parts: Arc<NodeParts>,
    pub metrics: aiex_telemetry::MetricsText,
    pub recent: aiex_recent_metrics::RecentMetrics,
    pub radar: crate::RadarMemory,
    pub workers: crate::WorkerParts,
    pub console: aiex_console::Config,
    pub readiness: Readiness,
    pub load: crate::NodeLoad,
    /// Cancelled when the node stops: streams end with a hint to attach again.
    pub stopping: CancellationToken,
    /// Cancelled when a stopping node can wait no longer: answers of the gateway end with a word to ask again.
    pub last_call: CancellationToken,
    pub tracker: TaskTracker,
    pub started: Instant,
    /// Address clients reach this node at; empty when nobody knows.
    pub client_address: String,
    /// `None`: the client port speaks in the clear.
    pub client_tls: Option<ClientTls>,
}

impl std::ops::Deref for Services {
    type Target = NodeParts;

    fn deref(&self) -> &NodeParts {
        &self.parts
    }
}

/// What a node says of itself to probes.
#[derive(Clone, Default)]
pub struct Readiness {
    state: Arc<std::sync::atomic::AtomicU8>,
}

/// Where a node is in its life.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Life {
    Starting,
    Ready,
    Draining,
}

impl Readiness {
    /// Says where the node is; it never goes back.
    pub fn set(&self, life: Life) {
        self.state
            .fetch_max(life as u8, std::sync::atomic::Ordering::Release);
    }

    /// Where the node is.
    pub fn get(&self) -> Life {
        match self.state.load(std::sync::atomic::Ordering::Acquire) {
            0 => Life::Starting,
            1 => Life::Ready,
            _ => Life::Draining,
        }
    }
}

/// Memory the process holds now, from the kernel's own account; 0 where there is none.
fn resident_bytes() -> u64 {
    const PAGE_BYTES: u64 = 4096;
    let pages = std::fs::read_to_string("/proc/self/statm")
        .ok()
        .and_then(|text| {
            let resident = text.split_whitespace().nth(1)?;
            resident.parse::<u64>().ok()
        });
    pages.unwrap_or(0).saturating_mul(PAGE_BYTES)
}

impl Services {
    /// For a node that is starting, without TLS and without a known address.
    pub fn new(parts: NodeParts, metrics: aiex_telemetry::MetricsText) -> Self {
        Self {
            parts: Arc::new(parts),
            metrics,
            recent: Default::default(),
            radar: Default::default(),
            workers: Default::default(),
            console: Default::default(),
            readiness: Readiness::default(),
            load: Default::default(),
            stopping: CancellationToken::new(),
            last_call: CancellationToken::new(),
            tracker: TaskTracker::new(),
            started: Instant::now(),
            client_address: String::new(),
            client_tls: None,
        }
    }

    /// Starts work that ends at the latest when the node stops; [`tasks`] lists it.
    pub(crate) fn spawn(&self, work: impl Future + Send + 'static) -> JoinHandle<()> {
        tasks::spawn_until(&self.tracker, self.stopping(), Box::pin(work))
    }

    pub(crate) fn node_id(&self) -> String {
        self.coordinator.node_id().to_string()
    }

    pub(crate) fn shard_of(&self, session: SessionId) -> u32 {
        u32::from(self.coordinator.shard_of(session.as_bytes()).0)
    }

    /// The session that a request makes, or has made.
    pub(crate) async fn new_session_id(
        &self,
        user: &str,
        request_id: &str,
    ) -> Result<SessionId, aiex_governance::Refusal> {
        let derived = crate::grpc::caller::derived_session_id(user, request_id)?;
        let session = self
            .journal
            .id_for_request(derived, self.now_unix_ms())
            .await?;
        self.peers.check_quorum(self.journal.shard_of(session))?;
        Ok(session)
    }

    /// Begins to look for the node that works on a session.
    pub(crate) fn owner_search(&self, session: SessionId, caller: Caller) -> OwnerSearch<'_> {
        let shard = self.coordinator.shard_of(session.as_bytes());
        OwnerSearch::begin(self.peers.as_ref(), &self.load.retries, shard, caller)
    }

    pub(crate) fn stopping(&self) -> CancellationToken {
        self.stopping.clone()
    }

    /// What only this node knows of itself.
    pub(crate) fn vitals(&self) -> Vitals {
        Vitals {
            uptime_ms: u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX),
            rss_bytes: resident_bytes(),
            starting: self.readiness.get() == Life::Starting,
            problems: self.problems.described(),
            runbooks: self.problems.runbooks(),
        }
    }
}
