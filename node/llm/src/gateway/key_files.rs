//! Reads key files again while calls are made, so that a replaced Secret or a renewed token needs no restart.
//! An idle node reads nothing.

use super::GatewayState;
use crate::key_reference::{KeyFile, Reloaded, SecretResolver, SecretString};
use crate::tasks;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Shortest time between two reads, unless a provider refuses a key.
const INTERVAL_MS: u64 = 1_000;
/// Longest that a call waits for the disk.
const PATIENCE: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct KeyFiles {
    /// Each with the name of its provider.
    pub(super) files: Vec<(String, Arc<KeyFile>)>,
    pub(super) reader: OnceLock<Box<dyn SecretResolver + Send + Sync>>,
    /// Held during a read, so that a hanging disk takes one thread.
    reading: Arc<tokio::sync::Mutex<()>>,
    due_ms: AtomicU64,
    changes: AtomicU64,
}

impl KeyFiles {
    /// Counts the keys that were replaced.
    pub(super) fn changes(&self) -> u64 {
        self.changes.load(Ordering::Acquire)
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = SecretString> {
        self.files.iter().map(|(_, file)| file.key())
    }
}

pub(super) async fn reload_when_due(gateway: &Arc<GatewayState>) {
    let now_ms = gateway.clock.now_ms();
    let next = |due_ms| (due_ms <= now_ms).then_some(now_ms + INTERVAL_MS);
    if gateway
        .key_files
        .due_ms
        .fetch_update(Ordering::Relaxed, Ordering::Relaxed, next)
        .is_ok()
    {
        reload(gateway).await;
    }
}

pub(super) async fn reload(gateway: &Arc<GatewayState>) {
    if gateway.key_files.files.is_empty() {
        return;
    }
    let read = async {
        let reading = Arc::clone(&gateway.key_files.reading).lock_owned().await;
        let gateway = Arc::clone(gateway);
        tasks::read_key_files(move || {
            read_all(&gateway);
            drop(reading);
        })
        .await;
    };
    if tokio::time::timeout(PATIENCE, read).await.is_err() {
        tracing::warn!("reading a provider's API key file timed out; calls use the last key");
    }
}

fn read_all(gateway: &GatewayState) {
    let Some(reader) = gateway.key_files.reader.get() else {
        return;
    };
    for (provider, file) in &gateway.key_files.files {
        match file.reload(&**reader) {
            Reloaded::Unchanged => {}
            Reloaded::BecameUnusable(why) => tracing::warn!(
                provider,
                why,
                "could not reload a provider's API key file; calls use the last key until the node restarts"
            ),
            Reloaded::NewKey => {
                gateway.change_scanner(|_| {});
                gateway.key_files.changes.fetch_add(1, Ordering::Release);
                let targets = gateway.targets.values();
                targets
                    .filter(|it| it.provider.name() == provider)
                    .for_each(|it| it.resume());
                tracing::info!(provider, "loaded a new provider API key from its file");
            }
        }
    }
}
