//! Finds out whether every replica of every shard has caught up.
//!
//! A write is acknowledged by a majority, but a quorum restore may continue a shard from any one replica. Whoever is about
//! to destroy something that an earlier state of a shard needs, such as an old key, asks here first.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use aiex_placement::{NodeId, PlacementTable, ShardId};
use futures_util::future::BoxFuture;
use tokio::time::Instant;

use crate::{Error, Handle, NodeReport};

/// How long replicas get to apply what their leaders had applied when the question was asked.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(10);
const ASK_EVERY: Duration = Duration::from_millis(100);

impl Handle {
    /// Returns the nodes with a replica that lacks a write which was acknowledged before the call, or that do not say.
    ///
    /// # Errors
    /// As [`Handle::read`], and [`Error::Unavailable`] if a node is removed meanwhile.
    pub fn nodes_behind(&self) -> BoxFuture<'_, Result<BTreeSet<NodeId>, Error>> {
        Box::pin(async move {
            let local = self.local()?;
            let removed_before = local.committed_table().await?.removed_count();

            let mut goals = BTreeMap::new();
            for shard in (0..local.table().shard_count()).map(ShardId) {
                let position = self.read(shard, |state| state.changed_keys(None));
                goals.insert(shard, position.await??.applied);
            }

            let deadline = Instant::now() + local.stretched(CATCH_UP_LIMIT);
            loop {
                let reports = local.reports().await;
                let table = local.committed_table().await?;
                if table.removed_count() != removed_before {
                    // The goals may be positions in a log that has gone back since.
                    let reason = "a node was removed from the cluster just now".to_owned();
                    return Err(Error::Unavailable { reason });
                }

                let behind = behind(&table, &goals, &reports);
                let is_hopeless = behind.iter().any(|node| local.is_silent(*node));
                if behind.is_empty() || is_hopeless || Instant::now() >= deadline {
                    return Ok(behind);
                }
                tokio::time::sleep(ASK_EVERY).await;
            }
        })
    }
}

/// Returns the members that have or are getting a replica, and do not report that it has applied its shard's goal.
fn behind(
    table: &PlacementTable,
    goals: &BTreeMap<ShardId, u64>,
    reports: &[NodeReport],
) -> BTreeSet<NodeId> {
    let applied_on = |node: NodeId, shard: ShardId| {
        let report = reports.iter().find(|report| report.node == node)?;
        let (_, replica) = report.shards.iter().find(|(id, _)| *id == shard)?;
        Some(replica.applied_index)
    };

    let mut behind = BTreeSet::new();
    for (shard, entry) in table.shards() {
        for &node in entry.holders.iter().chain(&entry.replicas) {
            if !table.is_removed(node) && applied_on(node, shard) < goals.get(&shard).copied() {
                behind.insert(node);
            }
        }
    }
    behind
}
