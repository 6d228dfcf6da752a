//! The secrets that this node shares with the others, followed in their files while `cluster.previous_secret` is set.

use crate::config::ClusterConfig;
use crate::secrets;
use aiex_audit::AuditRecord;
use aiex_audit_trail::AuditTrail;
use aiex_coordinator::ClusterClock;
use aiex_coordinator::{GossipKeys, NodeCertificates, PeerTls};
use aiex_llm::SecretRef;
use aiex_security::ClusterSecrets;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// A change counts when two looks agree: a file may be half written.
const LOOK_EVERY: Duration = Duration::from_millis(500);

pub(crate) struct ClusterSecretWatch {
    current: SecretRef,
    previous: Option<SecretRef>,
    held: watch::Sender<ClusterSecrets>,
    certificates: NodeCertificates,
}

impl ClusterSecretWatch {
    /// `None` for a node that is alone.
    pub(crate) fn open(config: &ClusterConfig) -> Result<Option<Self>, String> {
        let reference = |setting: &Option<String>| setting.as_deref().map(str::parse).transpose();
        let Some(current) = reference(&config.secret)? else {
            return Ok(None);
        };
        let previous = reference(&config.previous_secret)?;
        let (held, minting) = watch::channel(read(&current, previous.as_ref())?);
        let certificates = NodeCertificates::new(move |node| {
            let minted = minting.borrow().peer_certificates(&node.to_string());
            let minted = minted.map_err(|error| error.to_string())?;
            Ok(PeerTls {
                authority: minted.authority_pem,
                certificate: minted.certificate_pem,
                key: minted.key_pem,
                server_name: minted.server_name,
            })
        });
        Ok(Some(Self {
            current,
            previous,
            held,
            certificates,
        }))
    }

    pub(crate) fn held(&self) -> watch::Receiver<ClusterSecrets> {
        self.held.subscribe()
    }

    pub(crate) fn certificates(&self) -> NodeCertificates {
        self.certificates.clone()
    }

    pub(crate) fn gossip_keys(&self) -> GossipKeys {
        let held = self.held();
        GossipKeys(Arc::new(move || held.borrow().gossip_keys()))
    }

    /// Ends at once without `cluster.previous_secret`: a secret that changes alone would cut the node off.
    pub(crate) async fn follow(self, trail: Arc<AuditTrail>, clock: ClusterClock) {
        let (mut last, mut told) = (None, None);
        while self.previous.is_some() {
            tokio::time::sleep(LOOK_EVERY).await;
            let (current, previous) = (self.current.clone(), self.previous.clone());
            let look = tokio::task::spawn_blocking(move || read(&current, previous.as_ref()));
            let Ok(found) = look.await else { return };
            let names = found
                .as_ref()
                .map(|found| found.fingerprints().map(str::to_owned));
            let names = Some(names.map_err(String::clone));
            if std::mem::replace(&mut last, names) != last {
                continue;
            }
            match found {
                Ok(found) => self.hold(found, &trail, &clock),
                Err(reason) if told != last => {
                    tracing::warn!(
                        reason,
                        "could not reload the cluster secret; keeping the current one"
                    );
                }
                Err(_) => {}
            }
            told.clone_from(&last);
        }
    }

    fn hold(&self, found: ClusterSecrets, trail: &AuditTrail, clock: &ClusterClock) {
        let [secret, previous] = found.fingerprints();
        if self.held.borrow().fingerprints() == [secret, previous] {
            return;
        }
        tracing::info!(secret, previous, "the cluster's secrets have changed");
        let mut record = AuditRecord::new("cluster_secret.changed", clock.now_unix_ms());
        secret.clone_into(&mut record.resource);
        record.add(json!({"previous": previous}));
        trail.note(record);
        self.held.send_replace(found);
        self.certificates.change_authorities();
    }
}

/// In the order opposite to that in which they are written, so that the new one is never seen alone too early.
fn read(current: &SecretRef, previous: Option<&SecretRef>) -> Result<ClusterSecrets, String> {
    let current = secrets::cluster_secret(current)?;
    let previous = previous.map_or(Ok(None), secrets::previous_cluster_secret)?;
    let previous = previous.filter(|previous| previous.fingerprint() != current.fingerprint());
    Ok(ClusterSecrets { current, previous })
}
