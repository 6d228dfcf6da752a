//! Which nodes are known not to answer, and so which shards have no quorum. No call waits for either.
//!
//! Gossip alone does not decide: its datagrams may be blocked where connections work. A node that it misses is asked.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use aiex_placement::{Liveness, NodeId, Quorum, ShardId};
use aiex_storage::GroupId;
use futures_util::future::join_all;
use tokio::time::Instant;

use crate::{Error, local_node::LocalNode, peer_protocol::PeerRequest};

const PROBE_EVERY: Duration = Duration::from_millis(500);
const PROBE_LIMIT: Duration = Duration::from_millis(800);
/// From the first probe that failed. Calls wait through a quick restart, as they do through an election.
const SILENT_AFTER: Duration = Duration::from_secs(2);

/// Since when the probes of each node fail.
#[derive(Debug, Default)]
pub(crate) struct SilentNodes(Mutex<BTreeMap<NodeId, Instant>>);

impl SilentNodes {
    pub(crate) fn heard(&self, node: NodeId) {
        self.lock().remove(&node);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs until it is dropped.
pub(crate) async fn probe_missed_nodes(local: Arc<LocalNode>) {
    loop {
        tokio::time::sleep(PROBE_EVERY).await;
        let table = local.table();
        let probes = local.liveness().into_iter().map(|(node, liveness)| {
            let is_needed = !table.is_removed(node) || table.is_holding(node);
            probe(&local, node, is_needed && liveness != Liveness::Alive)
        });
        join_all(probes).await;
    }
}

async fn probe(local: &LocalNode, node: NodeId, is_missed: bool) {
    let begun = Instant::now();
    if is_missed && local.ping(node).await.is_err() {
        local.silent_nodes.lock().entry(node).or_insert(begun);
    } else {
        local.silent_nodes.heard(node);
    }
}

impl LocalNode {
    /// The cheapest request that every release answers.
    pub(crate) async fn ping(&self, node: NodeId) -> Result<(), Error> {
        self.ask_anyway(
            node,
            &PeerRequest::HasAllBlobs { shard: ShardId(0) },
            &[],
            PROBE_LIMIT,
        )
        .await
        .map(drop)
    }

    pub(crate) fn is_silent(&self, node: NodeId) -> bool {
        self.silence(node).is_some()
    }

    pub(crate) fn check_answers(&self, node: NodeId) -> Result<(), Error> {
        if self.is_silent(node) {
            return Err(Error::Unavailable {
                reason: format!("node {node} does not answer"),
            });
        }
        Ok(())
    }

    /// Resolves with the error of [`Self::check_answers`].
    pub(crate) async fn fallen_silent(&self, node: NodeId) -> Error {
        loop {
            tokio::time::sleep(PROBE_EVERY).await;
            if let Err(error) = self.check_answers(node) {
                return error;
            }
        }
    }

    /// Passes for the metadata group, whose callers have their own limits.
    pub(crate) fn check_quorum(&self, group: GroupId) -> Result<(), Error> {
        if self.silent_nodes.lock().is_empty() {
            return Ok(());
        }
        let shard = ShardId(group.0);
        let table = self.table();
        let Some(entry) = table.shard(shard) else {
            return Ok(());
        };
        let answers = |node| !self.is_silent(node);
        let quorum = Quorum::of(&entry.holders, answers);
        // the table follows a change of voters late, and not at all while the metadata has no quorum
        let holds_by_replica = || {
            self.shard(shard).is_some_and(|replica| {
                let voters = replica.membership().voters;
                entry.replicas.contains(&self.node) && Quorum::of(&voters, answers).holds()
            })
        };
        if quorum.holds() || holds_by_replica() {
            return Ok(());
        }
        let since = quorum
            .silent()
            .iter()
            .filter_map(|node| self.silence(*node))
            .min();
        Err(Error::ShardDown {
            shard,
            quorum,
            since: since.unwrap_or(Duration::ZERO),
        })
    }

    fn silence(&self, node: NodeId) -> Option<Duration> {
        let silence = self.silent_nodes.lock().get(&node)?.elapsed();
        (silence >= self.stretched(SILENT_AFTER)).then_some(silence)
    }
}
