//! What makes this node a member of a cluster: the secret that all share, and the keys that a new one is given.

use crate::cluster_secret_watch::ClusterSecretWatch;
use crate::config::ClusterConfig;
use aiex_coordinator::{ClusterKeys, PeerSecurity, PeerSettings};
use aiex_security::{MasterKey, MasterKeyStore};
use anyhow::Context as _;
use std::sync::Arc;

/// How the node meets the others.
///
/// # Errors
/// Addresses that are none.
pub(crate) fn peer_settings(
    config: &ClusterConfig,
    secrets: &ClusterSecretWatch,
    master_keys: &Arc<MasterKeyStore>,
) -> anyhow::Result<PeerSettings> {
    let gossip_advertise = config.gossip_advertise.as_deref().map(str::parse);
    Ok(PeerSettings {
        listen: config.peer_address.parse()?,
        advertise: config.peer_advertise.clone(),
        gossip_listen: config.gossip_address.parse()?,
        gossip_advertise: gossip_advertise
            .transpose()
            .context("cluster.gossip_advertise is not an address")?,
        gossip_keys: Some(secrets.gossip_keys()),
        security: PeerSecurity::Minted(secrets.certificates()),
        join: config.join.clone(),
        founder: config.founder.clone(),
        keys: Arc::new(MasterKeyFile {
            store: Arc::clone(master_keys),
            is_given: config.master_key.is_some(),
        }),
    })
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
                    "cluster.master_key is not the cluster's current key and cannot decrypt new backups; using the cluster's key"
                );
                self.store
                    .stage(&key)
                    .and_then(|()| self.store.promote(&key))
                    .map(drop)
                    .map_err(told)
            }
            Some(_) => Err(format!(
                "{} contains the key of another cluster; give the node an empty data directory",
                self.store.path().display()
            )),
            None => self.store.install(&key).map_err(told),
        }
    }
}

fn told(error: impl ToString) -> String {
    error.to_string()
}
