//! The peer port before the node's groups run.

use std::{
    path::Path,
    sync::{Arc, OnceLock},
    time::Duration,
};

use aiex_consensus::{PeerConfig, PeerLink, PeerListener, PeerSecurity};
use aiex_placement::{NodeFacts, NodeId};
use aiex_storage::DataDir;

use super::{FOUNDER, Tables, is_secured};
use crate::{Error, PeerSettings, join, peer_protocol::JoinResponse};

/// Longest wait for the connections of a node that had no cluster.
const LINGER: Duration = Duration::from_secs(1);
/// Members dial a silent node at least once a second.
const MEMBERS_DIAL_WITHIN: Duration = Duration::from_secs(2);

/// The peer port, bound before anything else: a taken port fails at once, and a new node must know its own address.
pub(crate) struct PeerPort {
    pub(super) settings: PeerSettings,
    listener: PeerListener,
    pub(super) address: String,
}

impl PeerPort {
    pub(crate) async fn open(settings: PeerSettings) -> Result<Self, Error> {
        let failed = |e: &std::io::Error| Error::Port {
            address: settings.listen.to_string(),
            reason: e.to_string(),
        };
        let listener = settings.security.listen(settings.listen).await;
        let listener = listener.map_err(|e| failed(&e))?;
        let bound = listener.local_addr().map_err(|e| failed(&e))?;
        let address = match &settings.advertise {
            Some(named) => named
                .strip_suffix(":0")
                .map_or_else(|| named.clone(), |host| format!("{host}:{}", bound.port())),
            None => bound.to_string(),
        };
        Ok(Self {
            settings,
            listener,
            address,
        })
    }

    /// Asks to be admitted, and meanwhile tells whoever asks that there is no cluster here.
    pub(super) async fn join_or_found(
        &self,
        directory: &Path,
        facts: &NodeFacts,
    ) -> Result<Option<JoinResponse>, Error> {
        let asking = join::ask(&self.settings, directory, facts);
        self.without_cluster(self.settings.security.clone(), Arc::default(), asking)
            .await?
    }

    /// Fails when the members of a cluster still look for their founder at this address.
    pub(super) async fn listen_for_members(&self) -> Result<(), Error> {
        // Only a shared secret proves who dials.
        let PeerSecurity::Minted(minted) = &self.settings.security else {
            return Ok(());
        };
        // Nobody knows a random port, and a named founder has asked all others.
        if self.settings.listen.port() == 0 || self.settings.founder.is_some() {
            return Ok(());
        }
        // Members hang up before they identify themselves, unless the certificate names the node that they dial.
        let security = PeerSecurity::Minted(minted.of_node(FOUNDER, || false));
        let handler = Arc::new(join::NoCluster::default());
        let waiting = tokio::time::sleep(MEMBERS_DIAL_WITHIN);
        self.without_cluster(security, Arc::clone(&handler), waiting)
            .await?;
        handler.dialled_by.get().map_or(Ok(()), |member| {
            let sign = format!(
                "node {member} of a running cluster expects a member at {}",
                self.address
            );
            Err(Error::ClusterExists { sign })
        })
    }

    async fn without_cluster<T>(
        &self,
        security: PeerSecurity,
        handler: Arc<join::NoCluster>,
        meanwhile: impl Future<Output = T>,
    ) -> Result<T, Error> {
        let listener = self.listener.try_clone().map_err(|e| Error::Port {
            address: self.address.clone(),
            reason: e.to_string(),
        })?;
        // Of no cluster and no node, so that every member's own connections are refused.
        let nobody = PeerConfig {
            cluster: [0; 16],
            node: NodeId(0),
            security,
        };
        let link = PeerLink::start(nobody, listener)?;
        link.set_request_handler(handler);
        let done = meanwhile.await;
        // It accepts nothing from now on; a connection that lingers holds nobody up.
        let _ = tokio::time::timeout(LINGER, link.shutdown()).await;
        Ok(done)
    }

    /// Lets the groups of this node and those of others reach each other.
    pub(super) fn link(
        mut self,
        data: &DataDir,
        tables: Arc<OnceLock<Tables>>,
    ) -> Result<(PeerLink, PeerSettings), Error> {
        if let PeerSecurity::Minted(minted) = &mut self.settings.security {
            *minted = minted.of_node(NodeId(data.marker.node_id), move || {
                tables.get().is_some_and(is_secured)
            });
        }
        let config = PeerConfig {
            cluster: data.marker.cluster_uuid,
            node: NodeId(data.marker.node_id),
            security: self.settings.security.clone(),
        };
        Ok((PeerLink::start(config, self.listener)?, self.settings))
    }
}
