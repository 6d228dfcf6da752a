//! What makes this node a member of a cluster: the secret that all share, and the keys that a new one is given.

use crate::config::ClusterConfig;
use crate::data_dir::DataDir;
use crate::secrets;
use aiex_coordinator::{ClusterKeys, PeerSecurity, PeerSettings, PeerTls};
use aiex_security::{load_or_create_key_file, read_secret_file, write_secret_file};
use anyhow::Context as _;
use std::path::PathBuf;
use std::sync::Arc;

/// How the node meets the others; `None` when it has no secret to share with them.
///
/// # Errors
/// A secret that cannot be read or is too short, and addresses that are none.
pub(crate) fn peer_settings(
    config: &ClusterConfig,
    layout: &DataDir,
) -> anyhow::Result<Option<PeerSettings>> {
    let Some(reference) = &config.secret else {
        return Ok(None);
    };
    let reference = reference.parse().map_err(anyhow::Error::msg)?;
    let secret = secrets::cluster_secret(&reference).map_err(anyhow::Error::msg)?;
    let certificates = secret.peer_certificates()?;
    let gossip_advertise = config.gossip_advertise.as_deref().map(str::parse);
    Ok(Some(PeerSettings {
        listen: config.peer_address.parse()?,
        advertise: config.peer_advertise.clone(),
        gossip_listen: config.gossip_address.parse()?,
        gossip_advertise: gossip_advertise
            .transpose()
            .context("cluster.gossip_advertise is not an address")?,
        security: PeerSecurity::Tls(PeerTls {
            authority: certificates.authority_pem,
            certificate: certificates.certificate_pem,
            key: certificates.key_pem,
            server_name: certificates.server_name,
        }),
        join: config.join.clone(),
        founder: config.founder.clone(),
        keys: Arc::new(MasterKeyFile(layout.master_key.clone())),
    }))
}

/// The master key of the sessions: made by the founder of a cluster, handed to every node that joins.
#[derive(Debug)]
struct MasterKeyFile(PathBuf);

impl ClusterKeys for MasterKeyFile {
    fn hand_out(&self) -> Result<Vec<u8>, String> {
        let told = |error: aiex_security::Error| error.to_string();
        load_or_create_key_file(&self.0).map_err(told)?;
        let bytes = read_secret_file(&self.0).map_err(told)?;
        Ok(bytes.map(|bytes| bytes.to_vec()).unwrap_or_default())
    }

    fn take_in(&self, key: &[u8]) -> Result<(), String> {
        let told = |error: aiex_security::Error| error.to_string();
        match read_secret_file(&self.0).map_err(told)? {
            // Asked again after a crash between the key and the membership.
            Some(known) if known.as_slice() == key => Ok(()),
            Some(_) => Err(format!(
                "{} holds the key of another cluster; give the node an empty data directory",
                self.0.display()
            )),
            None => write_secret_file(&self.0, key).map_err(told),
        }
    }
}
