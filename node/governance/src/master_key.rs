//! Replaces the master key while the cluster serves: staged on every node, then one change of the ring, then each
//! node puts it in the place of its `master.key`.

use crate::NodeParts;
use crate::Refusal;
use crate::node_problems::NodeProblem;
use aiex_audit::AuditRecord;
use aiex_proto::code::ErrorCode;
use aiex_proto::peer::v1::node_keys_client::NodeKeysClient;
use aiex_proto::peer::v1::{MasterKeyBytes, Nothing};
use aiex_security::{Error, KeyRing, MasterKey, MasterKeyStore};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// How often a key service is asked whether its key has changed.
const STATUS_EVERY: Duration = Duration::from_secs(10);

pub fn from_wire(bytes: &[u8]) -> Result<Arc<MasterKey>, Refusal> {
    let bytes = bytes.try_into().map_err(|_| {
        Refusal::invalid(
            "a master key must be 32 bytes",
            "generate a master key with: openssl rand -hex 32",
        )
    })?;
    MasterKey::from_bytes(bytes)
        .map(Arc::new)
        .map_err(Refusal::internal)
}

/// A repeat changes nothing.
pub async fn replace(services: &NodeParts, key: Arc<MasterKey>) -> Result<Arc<KeyRing>, Refusal> {
    super::need_level(services)?;
    let keys = services.journal.cluster_keys();
    let is_new = |ring: &KeyRing| ring.master().id() != key.id();
    if !is_new(&*keys.refresh().await?) {
        return Ok(keys.ring());
    }
    stage(services, Arc::clone(&key)).await?;
    for node in services.peers.others() {
        let mut client = NodeKeysClient::new(services.peers.client_channel(node)?);
        let staged = timeout(
            ANSWER_WITHIN,
            client.stage_master_key(MasterKeyBytes {
                key: key.expose().to_vec().into(),
            }),
        )
        .await;
        let reason = match &staged {
            Ok(Ok(_)) => continue,
            Ok(Err(status)) => status.message(),
            Err(_) => "it does not answer",
        };
        let message = format!(
            "the master key was not changed, because node {node} did not accept the new one: {reason}"
        );
        return Err(Refusal::new(
            ErrorCode::Conflict,
            message,
            "every node must be up and accept the key; see that node's log and: aiex list nodes",
        ));
    }
    Ok(keys
        .change(|ring| {
            is_new(ring)
                .then(|| ring.under_master(Arc::clone(&key), services.now_unix_ms()))
                .transpose()
        })
        .await?)
}

pub async fn stage(services: &NodeParts, key: Arc<MasterKey>) -> Result<(), Refusal> {
    let staged = Arc::clone(&key);
    let is_kept = on_disk(services, move |files| {
        if files.was_retired(&staged) {
            Ok(false)
        } else {
            files.stage(&staged).map(|()| true)
        }
    });
    if !is_kept.await? {
        return Err(Refusal::invalid(
            "this master key was already retired",
            "generate a new master key: openssl rand -hex 32",
        ));
    }
    services.journal.cluster_keys().accept_master(key);
    Ok(())
}

/// Gives the ring as this node has heard of it.
pub async fn local_ring(services: &NodeParts) -> Result<Arc<KeyRing>, Refusal> {
    let keys = services.journal.cluster_keys();
    if let Err(aiex_journal::Error::Keys(Error::OtherMasterKey { wrapped_by, .. })) =
        keys.refresh_here().await
    {
        fetch(services, &wrapped_by).await?;
    }
    Ok(keys.refresh_here().await?)
}

/// Sees to it that `master.key` opens the ring.
pub async fn promote(services: &NodeParts, ring: &KeyRing) -> Result<(), Refusal> {
    let master = Arc::clone(ring.master());
    if on_disk(services, move |files| files.promote(&master)).await? {
        services.security.trail.note(AuditRecord {
            resource: ring.master().id(),
            ..AuditRecord::new("master_key.installed", services.now_unix_ms())
        });
    }
    Ok(())
}

/// A node that joined during a replacement was given the old key.
async fn fetch(services: &NodeParts, id: &str) -> Result<(), Refusal> {
    for node in services.peers.others() {
        let mut client = NodeKeysClient::new(services.peers.client_channel(node)?);
        if let Ok(Ok(reply)) = timeout(ANSWER_WITHIN, client.read_master_key(Nothing {})).await
            && let key = from_wire(&reply.get_ref().key)?
            && key.id() == id
        {
            return stage(services, key).await;
        }
    }
    Ok(())
}

/// Keeps `master.key` under the newest key of the key service, if there is one. Nothing else needs the service now.
pub(super) async fn follow_key_service(services: Arc<NodeParts>) {
    let mut was_failing = false;
    // an earlier release cannot read a wrapped key, and may come back until the level is raised
    let mut tables = services.coordinator.watch_table();
    while !services.journal.is_audited() && tables.changed().await.is_ok() {}
    while services.journal.is_audited() && services.security.master_keys.has_service() {
        let followed = on_disk(&services, MasterKeyStore::follow_service).await;
        match &followed {
            Ok(true) => services.security.trail.note(AuditRecord::new(
                "master_key.wrapped",
                services.now_unix_ms(),
            )),
            Err(refusal) if !was_failing => tracing::warn!(
                reason = refusal.message,
                "the key management service (KMS) failed; still serving, but a restart would fail"
            ),
            _ => {}
        }
        was_failing = followed.is_err();
        services.problems.set(NodeProblem::KeyService, was_failing);
        tokio::time::sleep(STATUS_EVERY).await;
    }
}

async fn on_disk<T: Send + 'static>(
    services: &NodeParts,
    work: impl FnOnce(&MasterKeyStore) -> Result<T, Error> + Send + 'static,
) -> Result<T, Refusal> {
    let files = Arc::clone(&services.security.master_keys);
    let done = tokio::task::spawn_blocking(move || work(&files))
        .await
        .map_err(Refusal::internal)?;
    done.map_err(|error| Refusal::new(ErrorCode::Internal, error.to_string(), error.hint()))
}
