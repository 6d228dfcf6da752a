//! Bounds a group's log by its bytes, on leaders and followers alike; openraft only counts entries.
//!
//! A log that is never cut is also what a new replica would be sent: at full speed, and synced by the writer that all
//! groups of a node wait for. A snapshot is paced and goes past that writer.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use openraft::{Raft, async_runtime::WatchReceiver as _, errors::Fatal};
use tokio::sync::Notify;

use crate::{
    settings::SNAPSHOT_BYTES, state_machine_adapter::GroupStateMachine, types::TypeConfig,
};

/// Bytes applied since the last flush. Clones are the same count.
#[derive(Clone, Default)]
pub(crate) struct UnflushedBytes(Arc<(AtomicU64, Notify)>);

impl UnflushedBytes {
    pub(crate) fn add(&self, bytes: u64) {
        let (count, is_due) = &*self.0;
        if count.fetch_add(bytes, Ordering::Relaxed) + bytes >= SNAPSHOT_BYTES {
            self.reset();
            is_due.notify_one();
        }
    }

    pub(crate) fn reset(&self) {
        self.0.0.store(0, Ordering::Relaxed);
    }
}

/// Flushes whenever enough was applied, and purges what the flush before had covered. Ends when the group has stopped.
pub(crate) async fn run(
    raft: &Raft<TypeConfig, GroupStateMachine>,
    unflushed: &UnflushedBytes,
) -> Result<(), Fatal<TypeConfig>> {
    loop {
        unflushed.0.1.notified().await;
        if let Some(upto) = needless_upto(raft) {
            raft.trigger().purge_log(upto).await?;
        }
        raft.trigger().snapshot().await?;
    }
}

/// The last entry that is flushed here and, on a leader, held by every other replica. One that stays away is given up
/// by the count of entries.
fn needless_upto(raft: &Raft<TypeConfig, GroupStateMachine>) -> Option<u64> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let held = metrics.replication.iter().flatten().map(|(_, held)| *held);
    Some(held.chain([metrics.snapshot]).min()??.index)
}
