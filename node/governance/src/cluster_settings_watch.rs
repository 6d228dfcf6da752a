//! What the cluster sets for all its nodes: tokens, policy, keys and templates.
//!
//! Each node follows the register and takes a change in as soon as it has heard of it. Nothing is decided here.

use crate::NodeParts;
use crate::Refusal;
use crate::templates;
use crate::{master_key, node_keys};
use aiex_journal::Rotation;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Pause before a rotation is tried again that waits for other nodes, or could not go on.
const ROTATION_PAUSE: Duration = Duration::from_secs(1);
/// The pause grows up to this, because each try reads every session's key, and a node may be down for days.
const ROTATION_PAUSE_MAX: Duration = Duration::from_secs(15);

/// Takes every change in. Ends with the node.
pub(crate) async fn follow(services: Arc<NodeParts>) {
    let changed = Notify::new();
    // apart, so that no revocation waits for a disk or a key service
    let hearing = async {
        let mut seen = 0;
        while let Ok(change) = services.coordinator.registry_changed(seen).await {
            seen = change;
            services.tokens.hear(change);
            changed.notify_one();
        }
    };
    let learning = async {
        loop {
            changed.notified().await;
            learn(&services).await;
        }
    };
    tokio::select! {
        () = hearing => {}
        _ = learning => {}
    }
}

/// Reads this node's copy of the register; false when it does not know the policy afterwards.
pub(crate) async fn learn(services: &NodeParts) -> bool {
    // an older look must not overwrite a newer one
    let mut lacks_keys = services.security.freshness.lacks_keys.lock().await;
    let policy = services
        .tokens
        .learn_people()
        .await
        .and(services.security.policy.learn().await);
    if let Err(refusal) = &policy {
        tracing::error!(
            error = refusal.message,
            "the cluster's policy cannot be read"
        );
    }
    *lacks_keys = false;
    if let Err(refusal) = learn_keys(services).await {
        *lacks_keys = true;
        tracing::error!(
            error = refusal.message,
            "the cluster's encryption or provider keys cannot be read"
        );
    }
    if let Err(error) = learn_templates(services).await {
        tracing::error!(%error, "the cluster's prompt templates cannot be used");
    }
    policy.is_ok()
}

async fn learn_keys(services: &NodeParts) -> Result<(), Refusal> {
    let ring = master_key::local_ring(services).await?;
    let mut keys = BTreeMap::new();
    for kept in ring.secrets() {
        if let Some(secret) = ring.secret(&kept.name).map_err(aiex_journal::Error::from)? {
            keys.insert(kept.name, secret);
        }
    }
    services.gateway.learn_keys(keys);
    services
        .gateway
        .set_placeholder_key(ring.master().derive("aiex 2026 placeholders v1"));
    if ring.data_keys().is_some() {
        node_keys::seal_project_files(services);
    }
    master_key::promote(services, &ring).await
}

async fn learn_templates(services: &NodeParts) -> Result<(), String> {
    let entries = services
        .coordinator
        .registry_list_local(templates::NAMESPACE);
    let entries = entries.await.map_err(|error| error.to_string())?;
    let sources = templates::in_force(&templates::all(&entries));
    services.agent.templates().replace(sources);
    Ok(())
}

/// Does this node's part of every rotation. Never ends by itself.
pub(crate) async fn rotate(services: Arc<NodeParts>) {
    let journal = &services.journal;
    let mut keys = journal.cluster_keys().watch();
    let mut waiting_since = Instant::now();
    loop {
        // Marked as seen before the work: a change during it begins it again.
        let data = keys.borrow_and_update().1.data_keys();
        let followed = match data.is_some_and(|keys| keys.is_rotating()) {
            true => followed_by_all(&services).await,
            false => 0,
        };
        let advanced = journal.advance_rotation(followed).await;
        if let Err(error) = &advanced {
            tracing::debug!(%error, "could not complete the next step of the encryption key rotation");
        }

        let pause = (waiting_since.elapsed() / 10).clamp(ROTATION_PAUSE, ROTATION_PAUSE_MAX);
        // The store holds the other end.
        let have_keys_changed = match advanced {
            Ok(Rotation::Over) => keys.changed().await.is_ok(),
            _ => tokio::time::timeout(pause, keys.changed()).await.is_ok(),
        };
        if have_keys_changed {
            waiting_since = Instant::now();
        }
    }
}

/// The oldest data key among the nodes that answer. Who does not holds nothing up: its files are copies, and it drops them.
async fn followed_by_all(services: &NodeParts) -> u32 {
    let nodes = node_keys::of_all_nodes(services).await;
    let answering = nodes.iter().filter(|node| node.answers);
    answering.map(|node| node.data_key).min().unwrap_or(0)
}
