//! Disk maintenance: publishes whether this node's disk is full, and scrubs every blob and every state once a week, so that
//! damage is found while another copy exists. Ends when the node stops.

use std::{
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use aiex_consensus::Group;
use aiex_storage::BlobStore;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use crate::{Blobs, local_node::LocalNode};

/// Time between two checks of the free space.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Time between two checks whether the next part is due.
const SCRUB_CHECK_INTERVAL: Duration = Duration::from_secs(60);
const WEEK: Duration = Duration::from_secs(7 * 24 * 3600);
/// The blobs are read in this many parts, by the first byte of their address.
const SCRUB_PARTS: u64 = 256;

/// Returns which of `parts` equal parts of the week it is. Work that goes by it needs no memory of when it was done last.
pub fn turn_of_week(now: SystemTime, parts: u64) -> u64 {
    // A clock before 1970 is in its first week.
    let since = now.duration_since(UNIX_EPOCH).unwrap_or_default();
    since.as_secs() % WEEK.as_secs() * parts / WEEK.as_secs()
}

/// Runs until it is dropped.
pub(crate) async fn publish_disk_space(local: Arc<LocalNode>) {
    let Some(peers) = &local.peers else { return };
    let mut told = false;
    let mut ticks = tokio::time::interval(SPACE_CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let is_full = match local.on_disk(BlobStore::has_room).await {
            Ok(has_room) => !has_room,
            Err(error) => {
                tracing::warn!(%error, "could not read the free space of the disk");
                continue;
            }
        };
        if is_full != told && peers.gossip.set_disk_full(is_full).await.is_ok() {
            told = is_full;
            match is_full {
                true => tracing::warn!("the disk is full: this node accepts no more shards"),
                false => tracing::info!("the disk has free space again"),
            }
        }
    }
}

/// Runs until it is dropped.
pub(crate) async fn scrub(local: Arc<LocalNode>) {
    let blobs = Blobs {
        local: Arc::clone(&local),
    };
    let mut done = None;
    // A node that has just started has better things to do.
    let mut ticks = interval_at(Instant::now() + SCRUB_CHECK_INTERVAL, SCRUB_CHECK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let turn = turn_of_week(SystemTime::now(), SCRUB_PARTS) as u8;
        if done == Some(turn) {
            continue;
        }
        for (shard, group) in local.shards() {
            if let Err(error) = blobs.scrub(shard, turn).await {
                tracing::warn!(%shard, %error, "could not check a shard's stored files for corruption");
            }
            if shard.0 % SCRUB_PARTS as u16 == u16::from(turn) {
                scrub_group(&group).await;
            }
        }
        if turn == 0 {
            scrub_group(&local.metadata).await;
        }
        done = Some(turn);
    }
}

/// Damage stops the node: its store reports it.
async fn scrub_group(group: &Group) {
    if let Err(error) = group.scrub().await {
        tracing::warn!(%error, "could not check a Raft group's stored state for corruption");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_of_a_week_has_its_turn() {
        let at = |seconds| turn_of_week(UNIX_EPOCH + Duration::from_secs(seconds), SCRUB_PARTS);
        let week = WEEK.as_secs();
        let parts: std::collections::BTreeSet<_> = (0..week).step_by(60).map(at).collect();
        assert_eq!(parts, (0..SCRUB_PARTS).collect());
        assert_eq!(
            (at(week - 1), at(week), at(9 * week)),
            (SCRUB_PARTS - 1, 0, 0)
        );
    }
}
