//! Rebalancing: the next placement table, computed on the leader of the metadata group.
//!
//! Level-triggered: each call compares the table with the observed cluster and remembers nothing. The table only says where
//! shards should be; the shards' own leaders move them there. Returns `None` when there is nothing to change.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    Liveness, NodeId, NodeState, PlacementTable, REPLACE_AFTER_MS, ShardId, liveness::ClusterHealth,
};

mod moves_in_flight;
mod shard_moves;

/// Limits on replica moves: how many at once, and how soon after a node fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RebalancePolicy {
    /// Of each shard, as far as there are nodes.
    pub replicas: usize,
    /// A node that has been dead for this long is replaced, in milliseconds.
    pub replace_after_ms: u64,
    /// Shards that move at the same time.
    pub moving_shards: usize,
    /// Shards that move to one node at the same time.
    pub incoming_per_node: usize,
    /// Shards that move off one node at the same time.
    pub outgoing_per_node: usize,
}

impl Default for RebalancePolicy {
    fn default() -> Self {
        Self {
            replicas: crate::REPLICAS,
            replace_after_ms: REPLACE_AFTER_MS,
            moving_shards: 8,
            incoming_per_node: 2,
            outgoing_per_node: 2,
        }
    }
}

/// The cluster as the leader of the metadata group observes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observations {
    /// What gossip says of the nodes, this one included. One that is missing counts as [`Liveness::Suspect`].
    pub liveness: BTreeMap<NodeId, Liveness>,
    /// The newest report of each shard's leader. A shard whose leader has been silent lately is missing.
    pub shards: BTreeMap<ShardId, ShardReport>,
    /// Nodes that say that their disks have no room for more.
    pub full_disks: BTreeSet<NodeId>,
    /// Who votes in the metadata group: a node is not let go before it has no vote there.
    pub metadata_voters: BTreeSet<NodeId>,
    /// Leaving nodes that are not let go yet: one has not heard that it holds nothing, or load balancers have not.
    pub lingering: BTreeSet<NodeId>,
}

/// What the leader of a shard reports about its group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardReport {
    /// Who votes, or did before a change that is under way.
    pub voters: BTreeSet<NodeId>,
    /// Whether the membership is committed and not joint.
    pub settled: bool,
    /// Followers that the leader cannot reach either.
    pub unreachable: BTreeSet<NodeId>,
    /// The epoch of the table that the leader acts on: it is done with whatever an older one asked for.
    pub epoch: u64,
}

/// Returns the table that should follow `table`, or `None` when it can stay.
///
/// * Who holds a shard follows the reports, always. Everything else rests while an operator has paused it.
/// * Shards move towards [`crate::assign_shards_v1`] over the nodes that stay, one replica of a shard at a time and within `policy`.
/// * A dead node is replaced when it is the only silent one, every shard on it has a majority whose leader agrees, and
///   enough other nodes are there. While two nodes are silent nothing moves.
/// * A node that was told to leave is gone for good once no leader names it, and all know this table.
pub fn next_placement(
    table: &PlacementTable,
    seen: &Observations,
    policy: &RebalancePolicy,
) -> Option<PlacementTable> {
    let settled = seen
        .shards
        .iter()
        .filter(|(_, shard)| shard.settled && !shard.voters.is_empty());
    let settled = settled
        .map(|(id, shard)| (*id, shard.voters.clone()))
        .collect();
    let mut next = table.with_holders(&settled);
    if !table.paused {
        let health = ClusterHealth {
            table: &next,
            liveness: &seen.liveness,
            replace_after_ms: policy.replace_after_ms,
        };
        if !health.suspects_partition() {
            next.shards = shard_moves::plan_moves(&health, seen, policy);
        }
        tombstone_drained_nodes(&mut next, seen, table);
    }
    next.epoch = table.epoch;
    if next == *table {
        return None;
    }
    next.epoch += 1;
    Some(next)
}

/// Tombstones the nodes that were told to leave and hold nothing any more. `known` is the table that the leaders act on: a
/// node that it still names may get a vote at any moment, whatever the next one says.
fn tombstone_drained_nodes(next: &mut PlacementTable, seen: &Observations, known: &PlacementTable) {
    let is_needed = |node: NodeId| {
        // A leader that is silent or acts on an older table may still count on it, and a change that is not committed may
        // be undone by the next leader.
        let is_free = |shard| {
            let report = seen.shards.get(&shard);
            report.is_some_and(|r| r.epoch == known.epoch && r.settled && !r.voters.contains(&node))
        };
        known.is_holding(node)
            || next.is_holding(node)
            || seen.metadata_voters.contains(&node)
            || seen.lingering.contains(&node)
            || !known.shards().all(|(shard, _)| is_free(shard))
    };
    let leaving = next.nodes.iter().filter(|n| n.state == NodeState::Leaving);
    let gone: BTreeSet<_> = leaving.map(|n| n.id).filter(|id| !is_needed(*id)).collect();
    for node in next.nodes.iter_mut().filter(|n| gone.contains(&n.id)) {
        node.state = NodeState::Tombstoned;
        next.draining.remove(&node.id);
    }
}

#[cfg(test)]
mod tests;
