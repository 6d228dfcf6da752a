//! Reconciles this node's replicas with the placement table: starts those that are missing, and removes those that have left
//! their shard for good. Level-triggered, so that it does not matter what an earlier run did. Ends when the node stops.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use aiex_placement::{PlacementTable, ShardId};
use aiex_storage::{BlobStore, GroupId};
use tokio::time::{Instant, MissedTickBehavior};

use crate::{
    Error,
    local_node::LocalNode,
    peer_protocol::{PeerRequest, PeerResponse},
    routing::RESPONSE_TIMEOUT,
};

/// Time between two looks when nothing happens.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a replica that left its shard stays, for readers with an older table.
const RETIRE_AFTER: Duration = Duration::from_secs(30);

/// The task behind the module's text.
pub(crate) struct ReplicaReconciler {
    local: Arc<LocalNode>,
    /// Replicas that the table no longer names, and since when.
    unwanted: BTreeMap<ShardId, Instant>,
    /// Shards that the table does not name and of which the disk has nothing, so that it is not asked every second.
    absent: BTreeSet<ShardId>,
}

impl ReplicaReconciler {
    pub(crate) fn new(local: Arc<LocalNode>) -> Self {
        Self {
            local,
            unwanted: BTreeMap::new(),
            absent: BTreeSet::new(),
        }
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(mut self) {
        let mut table = self.local.watch_table();
        let mut ticks = tokio::time::interval(CHECK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                changed = table.changed() => if changed.is_err() { return },
            }
            let seen = self.local.table();
            self.start_missing(&seen).await;
            self.retire_unwanted(&seen).await;
        }
    }

    async fn start_missing(&self, table: &PlacementTable) {
        for (shard, entry) in table.shards() {
            let wanted = entry.replicas.iter().chain(&entry.holders);
            if wanted.copied().any(|node| node == self.local.node)
                && self.local.shard(shard).is_none()
                && let Err(error) = self.start(shard).await
            {
                tracing::error!(%shard, %error, "could not start a replica");
            }
        }
    }

    async fn start(&self, shard: ShardId) -> Result<(), Error> {
        let _changing = self.local.changing_replicas.lock().await;
        self.local.start_shard(shard, None).await?;
        Ok(())
    }

    /// Stops and erases replicas that left their shard a while ago.
    async fn retire_unwanted(&mut self, table: &PlacementTable) {
        let me = self.local.node;
        let is_named = |shard: ShardId| {
            let entry = table.shard(shard);
            entry.is_some_and(|e| e.replicas.contains(&me) || e.holders.contains(&me))
        };
        self.unwanted.retain(|shard, _| !is_named(*shard));
        self.absent.retain(|shard| !is_named(*shard));
        for (shard, _) in table.shards() {
            if is_named(shard) || !self.has_replica(shard).await {
                continue;
            }
            let since = *self.unwanted.entry(shard).or_insert_with(Instant::now);
            if since.elapsed() < RETIRE_AFTER {
                continue;
            }
            if !self.has_left(table, shard).await {
                continue;
            }
            match self.erase(shard).await {
                Ok(()) => {
                    tracing::info!(%shard, "removed the local replica of a shard that moved off this node");
                }
                Err(error) => {
                    tracing::error!(%shard, %error, "could not remove the local replica of a shard that moved off this node");
                }
            }
            self.unwanted.remove(&shard);
        }
    }

    /// Also counts any part that is only on disk: a start skips the replicas that the table no longer names, and an erasure
    /// may have failed or been interrupted between log, state and blobs.
    async fn has_replica(&mut self, shard: ShardId) -> bool {
        if self.local.shard(shard).is_some() {
            self.absent.remove(&shard);
            return true;
        }
        if self.absent.contains(&shard) {
            return false;
        }
        let (stores, group) = (&self.local.group_factory, GroupId(shard.0));
        if stores.log.bounds(group).last.is_some() {
            return true;
        }
        let state = Arc::clone(&stores.state);
        let look = move |blobs: &BlobStore| match blobs.contains(group) {
            Ok(false) => Ok(state.contains(group)),
            found => found,
        };
        // If the disk fails, the erasure reports it.
        let is_stored = self.local.on_disk(look).await.unwrap_or(true);
        if !is_stored {
            self.absent.insert(shard);
        }
        is_stored
    }

    async fn erase(&self, shard: ShardId) -> Result<(), Error> {
        let changing = self.local.changing_replicas.lock().await;
        let group = match self.local.shard(shard) {
            Some(group) => group,
            // Only a group can erase its stores.
            None => self.local.start_shard(shard, None).await?,
        };
        self.local.remove_shard(shard);
        self.local.blob_status.set_has_all(shard, false);
        group.shutdown().await?;
        drop(changing);
        group.erase().await?;
        let blobs = move |store: &BlobStore| store.remove_all(GroupId(shard.0));
        self.local.on_disk(blobs).await
    }

    /// Returns true if the leader of `shard` confirms that this node is no member of it: a move may have been cancelled.
    async fn has_left(&self, table: &PlacementTable, shard: ShardId) -> bool {
        let holders = table.shard(shard).map(|entry| entry.holders.clone());
        for node in holders.unwrap_or_default() {
            let asked = self
                .local
                .ask(node, &PeerRequest::Report, &[], RESPONSE_TIMEOUT);
            let Ok((PeerResponse::Report(report), _)) = asked.await else {
                continue;
            };
            let mut groups = report.shards.iter().filter(|(id, _)| *id == shard);
            if let Some((_, group)) = groups.find(|(_, group)| group.leader == Some(node)) {
                let me = &self.local.node;
                return group.settled && !group.voters.contains(me) && !group.learners.contains(me);
            }
        }
        false
    }
}
