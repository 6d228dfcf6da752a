//! What a node keeps by itself and must carry through a rotation: projects' files, and the key of its cosignatures.

use crate::NodeParts;
use crate::Refusal;
use aiex_audit::{AuditRecord, Signer};
use aiex_context::{ContentHash, FileSealer};
use aiex_coordinator::NodeId;
use aiex_proto::peer::v1::{Nothing, node_keys_client::NodeKeysClient};
use aiex_proto::v1::NodeKeysInfo;
use aiex_security::{ClusterSecrets, DataKeys, KeyRing, data_key_of, load_versioned_key_file};
use futures_util::future::join_all;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;

const PURPOSE: &str = "workspace";
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// The keys of this node alone.
pub struct OwnKeys {
    node: NodeId,
    cosigner_file: PathBuf,
    /// With the version of the cluster's audit key that it was made for.
    cosigner: watch::Sender<(u32, Arc<Signer>)>,
    /// The version of the data key that all files are under.
    followed: AtomicU32,
    cluster_secrets: Option<watch::Receiver<ClusterSecrets>>,
}

impl OwnKeys {
    /// Loads the key of the cosignatures, or makes one. Blocks.
    ///
    /// # Errors
    /// Why its file cannot be read or written.
    pub fn open(
        node: NodeId,
        cosigner_file: PathBuf,
        cluster_secrets: Option<watch::Receiver<ClusterSecrets>>,
    ) -> Result<Self, aiex_security::Error> {
        Ok(Self {
            cosigner: watch::Sender::new(load_cosigner(node, &cosigner_file, 1)?),
            node,
            cosigner_file,
            followed: AtomicU32::new(0),
            cluster_secrets,
        })
    }

    /// What cosigns audit checkpoints now.
    pub fn cosigner(&self) -> Arc<Signer> {
        Arc::clone(&self.cosigner.borrow().1)
    }

    pub fn describe(&self) -> NodeKeysInfo {
        let names = |held: &watch::Receiver<ClusterSecrets>| {
            held.borrow().fingerprints().map(str::to_owned)
        };
        let [cluster_secret, previous_secret] =
            self.cluster_secrets.as_ref().map(names).unwrap_or_default();
        NodeKeysInfo {
            node_id: self.node.0,
            answers: true,
            data_key: self.followed.load(Ordering::Acquire),
            audit_key: self.cosigner.borrow().0,
            cluster_secret,
            previous_secret,
        }
    }
}

fn load_cosigner(
    node: NodeId,
    file: &Path,
    version_min: u32,
) -> Result<(u32, Arc<Signer>), aiex_security::Error> {
    let (version, key) = load_versioned_key_file(file, version_min)?;
    let signer = Signer::of_node(&format!("aiex-node/{node}"), key.expose());
    Ok((
        version,
        Arc::new(signer.map_err(|_| aiex_security::Error::KeyDerivation)?),
    ))
}

/// Asks every node, this one too; in the order of their ids.
pub async fn of_all_nodes(services: &NodeParts) -> Vec<NodeKeysInfo> {
    let ask = |node: NodeId| async move {
        let asked = async {
            let mut client = NodeKeysClient::new(services.peers.client_channel(node).ok()?);
            timeout(ANSWER_WITHIN, client.describe_keys(Nothing {}))
                .await
                .ok()?
                .ok()
        };
        let silent = || NodeKeysInfo {
            node_id: node.0,
            ..NodeKeysInfo::default()
        };
        asked.await.map_or_else(silent, tonic::Response::into_inner)
    };
    let mut all = join_all(services.peers.others().into_iter().map(ask)).await;
    all.push(services.security.own_keys.describe());
    all.sort_by_key(|node| node.node_id);
    all
}

/// Seals what is written from now on, under whichever data key is the newest then. Needs a ring that has one.
pub fn seal_project_files(services: &NodeParts) {
    services.workspaces.seal_with(&file_sealer(services));
}

/// Seals files outside of Raft under the cluster's data keys.
pub fn file_sealer(services: &NodeParts) -> Arc<dyn FileSealer> {
    Arc::new(ProjectFiles(services.journal.cluster_keys().watch()))
}

/// Follows every new data key and audit key. Never ends by itself.
pub(super) async fn follow(services: Arc<NodeParts>) {
    let mut rings = services.journal.cluster_keys().watch();
    loop {
        let keys = rings.borrow_and_update().1.data_keys();
        let followed = services.security.own_keys.followed.load(Ordering::Acquire);
        if let Some(keys) = keys.filter(|keys| keys.newest().version > followed) {
            let node = Arc::clone(&services);
            let done = tokio::task::spawn_blocking(move || catch_up(&node, &keys)).await;
            if let Err(refusal) = done.map_err(Refusal::internal).and_then(|done| done) {
                tracing::error!(
                    reason = refusal.message,
                    "could not re-encrypt local files after a key rotation"
                );
                tokio::time::sleep(RETRY_AFTER).await;
                continue;
            }
        }
        // The store holds the other end.
        let _changed = rings.changed().await;
    }
}

/// Blocks.
fn catch_up(services: &NodeParts, keys: &DataKeys) -> Result<(), Refusal> {
    let (own, version) = (&services.security.own_keys, keys.signer().version);
    if own.cosigner.borrow().0 < version {
        let new = load_cosigner(own.node, &own.cosigner_file, version);
        own.cosigner.send_replace(new.map_err(Refusal::internal)?);
        services.security.trail.note(AuditRecord {
            resource: own.cosigner().verifier_key(),
            ..AuditRecord::new("audit_key.cosigner_replaced", services.now_unix_ms())
        });
    }
    seal_project_files(services);
    services.workspaces.reseal().map_err(Refusal::internal)?;
    own.followed.store(keys.newest().version, Ordering::Release);
    Ok(())
}

struct ProjectFiles(watch::Receiver<(u64, Arc<KeyRing>)>);

impl ProjectFiles {
    fn keys(&self) -> Option<Arc<DataKeys>> {
        self.0.borrow().1.data_keys()
    }
}

impl FileSealer for ProjectFiles {
    fn seal(&self, name: &ContentHash, plain: &[u8]) -> std::io::Result<Vec<u8>> {
        let keys = self.keys().ok_or(std::io::ErrorKind::NotFound)?;
        keys.seal(PURPOSE, name, plain)
            .map_err(std::io::Error::other)
    }

    fn open(&self, name: &ContentHash, sealed: &[u8]) -> Option<Vec<u8>> {
        self.keys()?.open(PURPOSE, name, sealed).ok()
    }

    fn is_outdated(&self, start: &[u8]) -> bool {
        self.keys()
            .is_some_and(|keys| data_key_of(start) < keys.newest().version)
    }
}
