//! Transfers the leadership of all groups before a planned stop, which then costs milliseconds and not an election.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use aiex_consensus::Group;
use aiex_placement::{Liveness, NodeId};
use futures_util::future::join_all;

use crate::local_node::LocalNode;

/// Longest that one group may take; after that the others elect a leader when this node is gone.
const LIMIT: Duration = Duration::from_millis(1_500);

/// How long a draining node leaves an election to the others.
const LAST_RESORT: Duration = Duration::from_secs(3);
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Keeps this node from winning back what it has handed over. Runs until it is dropped.
pub(crate) async fn defer_elections_while_draining(local: Arc<LocalNode>) {
    loop {
        let silence = local
            .draining(&local.table())
            .contains(&local.node)
            .then_some(LAST_RESORT);
        let groups = local
            .shards()
            .into_iter()
            .map(|(_, group)| group)
            .chain([Arc::clone(&local.metadata)]);
        join_all(groups.map(|group| async move { group.defer_elections(silence).await })).await;
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

/// Transfers every group that this node leads to the live voter that has caught up best.
pub(crate) async fn transfer_all(local: &LocalNode) {
    let Some(peers) = &local.peers else { return };
    // Peers learn it first, so that none transfers anything back.
    let _ = peers.gossip.set_draining(true).await;
    let liveness = local.liveness();
    let alive = liveness.iter().filter(|(_, l)| **l == Liveness::Alive);
    let others: BTreeSet<NodeId> = alive
        .map(|(node, _)| *node)
        .filter(|node| *node != local.node)
        .collect();
    let groups = local.shards().into_iter().map(|(_, group)| group);
    let groups = groups.chain([Arc::clone(&local.metadata)]);
    join_all(groups.map(|group| transfer_one(group, &others))).await;
}

async fn transfer_one(group: Arc<Group>, others: &BTreeSet<NodeId>) {
    let progress = group.progress();
    let voters = group.membership().voters;
    let fit = progress
        .iter()
        .filter(|(node, _)| others.contains(node) && voters.contains(node));
    // No progress is known where another node leads.
    let Some((target, _)) = fit.max_by_key(|(_, matched)| **matched) else {
        return;
    };
    if let Err(error) = group.transfer_leader(*target, LIMIT).await {
        tracing::info!(%error, "could not transfer the leadership of a Raft group; the other nodes elect a leader");
    }
}
