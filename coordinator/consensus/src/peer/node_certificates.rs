//! This node's certificate for its peers: named after it, and minted anew, with a fresh key, every day.

use std::{
    fmt,
    sync::{Arc, Mutex},
    time::Duration,
};

use aiex_placement::NodeId;
use tokio::time::Instant;

use super::{PeerTls, lock};
use crate::Error;

const RENEW_AFTER: Duration = Duration::from_secs(24 * 3600);

/// Mints certificates that carry `NODE.SERVER_NAME` beside the name of all nodes.
#[derive(Clone)]
pub struct NodeCertificates {
    mint: Arc<dyn Fn(NodeId) -> Result<PeerTls, String> + Send + Sync>,
    node: NodeId,
    are_names_required: Arc<dyn Fn() -> bool + Send + Sync>,
    current: Arc<Mutex<Option<(Instant, PeerTls)>>>,
}

impl NodeCertificates {
    /// For a node that has no id yet.
    pub fn new(mint: impl Fn(NodeId) -> Result<PeerTls, String> + Send + Sync + 'static) -> Self {
        Self {
            mint: Arc::new(mint),
            node: NodeId(0),
            are_names_required: Arc::new(|| false),
            current: Arc::default(),
        }
    }

    /// For a member. It demands the name of each node that it dials once `are_names_required`: older releases show none.
    #[must_use]
    pub fn of_node(
        &self,
        node: NodeId,
        are_names_required: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Self {
        Self {
            mint: Arc::clone(&self.mint),
            node,
            are_names_required: Arc::new(are_names_required),
            current: Arc::default(),
        }
    }

    pub(super) fn are_names_required(&self) -> bool {
        (self.are_names_required)()
    }

    pub(super) fn current(&self) -> Result<PeerTls, Error> {
        let mut current = lock(&self.current);
        if let Some((_, tls)) = current
            .as_ref()
            .filter(|(since, _)| since.elapsed() < RENEW_AFTER)
        {
            return Ok(tls.clone());
        }
        let tls = (self.mint)(self.node).map_err(|reason| Error::PeerLink { reason })?;
        *current = Some((Instant::now(), tls.clone()));
        Ok(tls)
    }
}

impl fmt::Debug for NodeCertificates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeCertificates({})", self.node)
    }
}
