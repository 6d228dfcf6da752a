//! What the cluster sets for all its nodes: tokens, keys of providers, templates, and the key that everything is sealed with.
//!
//! Each node follows the register and takes a change in as soon as it has heard of it. Nothing is decided here.

use crate::services::Services;
use crate::templates;
use aiex_journal::{Rotation, SessionStore};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Pause before a rotation is tried again that waits for other nodes, or could not go on.
const ROTATION_PAUSE: Duration = Duration::from_secs(1);

/// Takes every change in. Ends with the node.
pub(crate) async fn follow(services: Arc<Services>) {
    let mut seen = 0;
    while let Ok(change) = services.coordinator.registry_changed(seen).await {
        seen = change;
        services.tokens.hear(change);
        if let Err(error) = learn_keys(&services).await {
            tracing::error!(%error, "the cluster's keys cannot be read");
        }
        if let Err(error) = learn_templates(&services).await {
            tracing::error!(%error, "the cluster's templates cannot be used");
        }
    }
}

async fn learn_keys(services: &Services) -> Result<(), aiex_journal::Error> {
    let ring = services.journal.cluster_keys().refresh_here().await?;
    let mut keys = BTreeMap::new();
    for kept in ring.secrets() {
        if let Some(secret) = ring.secret(&kept.name)? {
            keys.insert(kept.name, secret);
        }
    }
    services.gateway.learn_keys(keys);
    Ok(())
}

async fn learn_templates(services: &Services) -> Result<(), String> {
    let entries = services
        .coordinator
        .registry_list_local(templates::NAMESPACE);
    let entries = entries.await.map_err(|error| error.to_string())?;
    let sources = templates::in_force(&templates::all(&entries));
    let replaced = services.agent.templates().replace(&sources);
    replaced.map_err(|error| error.message)
}

/// Does this node's part of every rotation. Never ends by itself.
pub(crate) async fn rotate(journal: Arc<SessionStore>) {
    let mut keys = journal.cluster_keys().watch();
    loop {
        // Marked as seen before the work: a change during it begins it again.
        keys.borrow_and_update();
        let advanced = journal.advance_rotation().await;
        if let Err(error) = &advanced {
            tracing::debug!(%error, "a rotation waits");
        }
        // The store holds the other end.
        let _changed = match advanced {
            Ok(Rotation::Over) => keys.changed().await.is_ok(),
            _ => tokio::time::timeout(ROTATION_PAUSE, keys.changed())
                .await
                .is_ok(),
        };
    }
}
