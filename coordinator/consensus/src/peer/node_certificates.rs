//! This node's certificate for its peers: named after it, and minted anew, with a fresh key, every day and when
//! the cluster's secret changes.

use std::{
    fmt,
    sync::{Arc, Mutex},
    time::Duration,
};

use aiex_placement::NodeId;
use tokio::{sync::watch, time::Instant};

use super::{PeerTls, lock};
use crate::Error;

const RENEW_AFTER: Duration = Duration::from_secs(24 * 3600);

/// Mints certificates that carry `NODE.SERVER_NAME` beside the name of all nodes.
#[derive(Clone)]
pub struct NodeCertificates {
    mint: Arc<dyn Fn(NodeId) -> Result<PeerTls, String> + Send + Sync>,
    node: NodeId,
    are_names_required: Arc<dyn Fn() -> bool + Send + Sync>,
    /// Counts the changes of the authorities; shared with the certificates that these were made of.
    generation: watch::Sender<u64>,
    current: Arc<Mutex<Option<Minted>>>,
}

struct Minted {
    at: Instant,
    generation: u64,
    tls: PeerTls,
}

impl NodeCertificates {
    /// For a node that has no id yet.
    pub fn new(mint: impl Fn(NodeId) -> Result<PeerTls, String> + Send + Sync + 'static) -> Self {
        Self {
            mint: Arc::new(mint),
            node: NodeId(0),
            are_names_required: Arc::new(|| false),
            generation: watch::Sender::new(0),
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
            generation: self.generation.clone(),
            current: Arc::default(),
        }
    }

    /// Says that minting gives other authorities now. Connections to peers are opened anew, and those from peers end
    /// if no authority vouches for them any more.
    pub fn change_authorities(&self) {
        self.generation.send_modify(|generation| *generation += 1);
    }

    pub(super) const fn generation(&self) -> &watch::Sender<u64> {
        &self.generation
    }

    pub(super) fn are_names_required(&self) -> bool {
        (self.are_names_required)()
    }

    pub(super) fn current(&self) -> Result<PeerTls, Error> {
        let (mut current, generation) = (lock(&self.current), *self.generation.borrow());
        let is_fresh = |it: &&Minted| it.generation == generation && it.at.elapsed() < RENEW_AFTER;
        if let Some(minted) = current.as_ref().filter(is_fresh) {
            return Ok(minted.tls.clone());
        }
        let tls = (self.mint)(self.node).map_err(|reason| Error::PeerLink { reason })?;
        *current = Some(Minted {
            at: Instant::now(),
            generation,
            tls: tls.clone(),
        });
        Ok(tls)
    }
}

impl fmt::Debug for NodeCertificates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeCertificates({})", self.node)
    }
}
