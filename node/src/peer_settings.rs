//! What makes this node a member of a cluster: the secret that all share, and the keys that a new one is given.

use crate::config::ClusterConfig;
use crate::secrets;
use aiex_coordinator::{
    ClusterKeys, GossipKey, NodeCertificates, PeerSecurity, PeerSettings, PeerTls,
};
use aiex_security::{MasterKey, MasterKeyStore};
use anyhow::Context as _;
use std::sync::Arc;

/// How the node meets the others; `None` when it has no secret to share with them.
///
/// # Errors
/// A secret that cannot be read or is too short, and addresses that are none.
pub(crate) fn peer_settings(
    config: &ClusterConfig,
    master_keys: &Arc<MasterKeyStore>,
) -> anyhow::Result<Option<PeerSettings>> {
    let Some(reference) = &config.secret else {
        return Ok(None);
    };
    let reference = reference.parse().map_err(anyhow::Error::msg)?;
    let secret = secrets::cluster_secret(&reference).map_err(anyhow::Error::msg)?;
    let gossip_key = Some(GossipKey(secret.gossip_key()));
    let certificates = NodeCertificates::new(move |node| {
        let minted = secret.peer_certificates(&node.to_string()).map_err(told)?;
        Ok(PeerTls {
            authority: minted.authority_pem,
            certificate: minted.certificate_pem,
            key: minted.key_pem,
            server_name: minted.server_name,
        })
    });
    let gossip_advertise = config.gossip_advertise.as_deref().map(str::parse);
    Ok(Some(PeerSettings {
        listen: config.peer_address.parse()?,
        advertise: config.peer_advertise.clone(),
        gossip_listen: config.gossip_address.parse()?,
        gossip_advertise: gossip_advertise
            .transpose()
            .context("cluster.gossip_advertise is not an address")?,
        gossip_key,
        security: PeerSecurity::Minted(certificates),
        join: config.join.clone(),
        founder: config.founder.clone(),
        keys: Arc::new(MasterKeyFile {
            store: Arc::clone(master_keys),
            is_given: config.master_key.is_some(),
        }),
    }))
}

/// The master key of the sessions: made by the founder of a cluster, handed to every node that joins.
#[derive(Debug)]
struct MasterKeyFile {
    store: Arc<MasterKeyStore>,
    /// True when the file is only a copy of `cluster.master_key`.
    is_given: bool,
}

impl ClusterKeys for MasterKeyFile {
    fn hand_out(&self) -> Result<Vec<u8>, String> {
        Ok(self.store.load_or_create().map_err(told)?.expose().to_vec())
    }

    fn take_in(&self, key: &[u8]) -> Result<(), String> {
        let key = MasterKey::from_bytes(key.try_into().map_err(told)?).map_err(told)?;
        match self.store.load().map_err(told)? {
            // Asked again after a crash between the key and the membership.
            Some(known) if known.id() == key.id() => Ok(()),
            // A lost disk must not need an operator who has replaced the key and not yet the setting.
            Some(_) if self.is_given => {
                tracing::warn!(
                    "cluster.master_key is not the cluster's key, and opens none of its new backups; the cluster's is taken"
                );
                self.store
                    .stage(&key)
                    .and_then(|()| self.store.promote(&key))
                    .map(drop)
                    .map_err(told)
            }
            Some(_) => Err(format!(
                "{} holds the key of another cluster; give the node an empty data directory",
                self.store.path().display()
            )),
            None => self.store.install(&key).map_err(told),
        }
    }
}

fn told(error: impl ToString) -> String {
    error.to_string()
}
