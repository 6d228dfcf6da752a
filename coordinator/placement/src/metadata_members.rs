//! The members of the metadata group: three or five voters, spread over zones.
//!
//! It is no shard and not in the table: its leader finds its voters from the table and brings the group there with
//! [`crate::next_reconfiguration`], as a shard's leader does.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Liveness, NodeEntry, NodeId, NodeState, PlacementTable, liveness::ClusterHealth};

/// Voters of a small cluster.
const FEW_VOTERS: usize = 3;
/// Voters of a cluster that has so many nodes, so that it survives the loss of two.
const MANY_VOTERS: usize = 5;

/// Who should be in the metadata group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetadataMembers {
    /// Who should vote.
    pub voters: Vec<NodeId>,
    /// Who should be a voter or a learner: every node that has not left for good.
    pub target_members: BTreeSet<NodeId>,
}

/// Returns who should be in the metadata group whose voters are `voters` now.
///
/// A voter stays unless its zone has too many, it leaves, or it has been dead for `replace_after_ms` and another can take
/// its place. When the network looks broken nothing changes.
pub fn metadata_members(
    table: &PlacementTable,
    liveness: &BTreeMap<NodeId, Liveness>,
    voters: &BTreeSet<NodeId>,
    replace_after_ms: u64,
) -> MetadataMembers {
    let health = ClusterHealth {
        table,
        liveness,
        replace_after_ms,
    };
    let present = table
        .nodes()
        .iter()
        .filter(|n| n.state != NodeState::Tombstoned);
    let target_members = present.map(|node| node.id).collect();
    if health.suspects_partition() {
        let voters = voters.iter().copied().collect();
        return MetadataMembers {
            voters,
            target_members,
        };
    }

    let mut up: Vec<_> = table
        .nodes()
        .iter()
        .filter(|n| n.state == NodeState::Up)
        .collect();
    let size = voter_count(table, &up);
    up.retain(|node| voters.contains(&node.id) || health.is_alive(node.id));
    let mut in_zone: BTreeMap<&str, usize> = BTreeMap::new();
    let mut chosen = Vec::with_capacity(size);
    while chosen.len() < size {
        let cost = |node: &NodeEntry| {
            let crowd = in_zone.get(node.facts.zone.as_str()).copied();
            let is_new = !voters.contains(&node.id);
            (
                health.is_replaceable(node.id),
                crowd.unwrap_or_default(),
                is_new,
                node.id,
            )
        };
        let Some(best) = (0..up.len()).min_by_key(|i| cost(up[*i])) else {
            break;
        };
        let best = up.swap_remove(best);
        *in_zone.entry(&best.facts.zone).or_default() += 1;
        chosen.push(best.id);
    }
    MetadataMembers {
        voters: chosen,
        target_members,
    }
}

/// Five where there are so many nodes, unless one zone would then have the majority while the shards can lose any zone.
fn voter_count(table: &PlacementTable, up: &[&NodeEntry]) -> usize {
    let mut in_zone: BTreeMap<&str, usize> = BTreeMap::new();
    for node in up {
        *in_zone.entry(&node.facts.zone).or_default() += 1;
    }
    let spread: usize = in_zone
        .values()
        .map(|nodes| (*nodes).min(MANY_VOTERS / 2))
        .sum();
    let has_few_replicas = table
        .shards()
        .all(|(_, it)| it.replicas.len() < MANY_VOTERS);
    let few_are_safer = in_zone.len() >= FEW_VOTERS && spread < MANY_VOTERS && has_few_replicas;
    if up.len() < MANY_VOTERS || few_are_safer {
        FEW_VOTERS
    } else {
        MANY_VOTERS
    }
}

#[cfg(test)]
mod tests;
