//! Counts the replica moves in flight, and tells whether one more fits the limits.

use std::collections::{BTreeMap, BTreeSet};

use super::RebalancePolicy;
use crate::{Assignment, NodeId, ShardEntry};

/// The replicas that a shard gains and loses in one move.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ReplicaMove {
    pub(super) adding: BTreeSet<NodeId>,
    pub(super) leaving: BTreeSet<NodeId>,
}

impl ReplicaMove {
    /// The move in flight for a shard; empty when it is where it should be.
    pub(super) fn of(shard: &ShardEntry) -> Self {
        let wanted: BTreeSet<_> = shard.replicas.iter().copied().collect();
        let holders: BTreeSet<_> = shard.holders.iter().copied().collect();
        Self {
            adding: &wanted - &holders,
            leaving: &holders - &wanted,
        }
    }

    /// Makes this the move in flight for a shard; an empty one cancels the current move. The replicas follow the order of
    /// `target`, which spreads the leaders.
    pub(super) fn apply(&self, shard: &mut ShardEntry, target: &Assignment) {
        if *self != Self::of(shard) {
            let stay = shard
                .holders
                .iter()
                .filter(|node| !self.leaving.contains(node));
            shard.replicas = stay.chain(&self.adding).copied().collect();
            let place = |node: &NodeId| target.replicas.iter().position(|other| other == node);
            shard
                .replicas
                .sort_by_key(|node| place(node).unwrap_or(usize::MAX));
        }
    }
}

/// All moves in flight.
#[derive(Debug, Default)]
pub(super) struct MovesInFlight {
    moving: usize,
    incoming: BTreeMap<NodeId, usize>,
    outgoing: BTreeMap<NodeId, usize>,
}

impl MovesInFlight {
    pub(super) fn of(shards: &[ShardEntry]) -> Self {
        let mut in_flight = Self::default();
        for shard in shards {
            in_flight.begin(&ReplicaMove::of(shard));
        }
        in_flight
    }

    pub(super) fn begin(&mut self, one: &ReplicaMove) {
        self.moving += usize::from(*one != ReplicaMove::default());
        for node in &one.adding {
            *self.incoming.entry(*node).or_default() += 1;
        }
        for node in &one.leaving {
            *self.outgoing.entry(*node).or_default() += 1;
        }
    }

    pub(super) fn end(&mut self, one: &ReplicaMove) {
        self.moving -= usize::from(*one != ReplicaMove::default());
        for node in &one.adding {
            self.incoming.entry(*node).and_modify(|count| *count -= 1);
        }
        for node in &one.leaving {
            self.outgoing.entry(*node).and_modify(|count| *count -= 1);
        }
    }

    pub(super) fn has_room(&self, one: &ReplicaMove, policy: &RebalancePolicy) -> bool {
        let below = |counts: &BTreeMap<NodeId, usize>, nodes: &BTreeSet<NodeId>, limit| {
            let count = |node| counts.get(node).copied().unwrap_or_default();
            nodes.iter().all(|node| count(node) < limit)
        };
        self.moving < policy.moving_shards
            && below(&self.incoming, &one.adding, policy.incoming_per_node)
            && below(&self.outgoing, &one.leaving, policy.outgoing_per_node)
    }
}
