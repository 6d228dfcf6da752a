//! Chooses the next replica moves.
//!
//! The target is what the placement function says for the nodes that stay. On the way there a shard changes one replica at a
//! time, and a move that has begun goes on unless it leads to a node that has to go.

use std::collections::BTreeSet;

use super::{
    Observations, RebalancePolicy, ShardReport,
    moves_in_flight::{MovesInFlight, ReplicaMove},
};
use crate::{
    Assignment, NodeEntry, NodeId, NodeState, NodeView, Quorum, ShardEntry, ShardId,
    assign_replicas, liveness::ClusterHealth,
};

/// Returns the entries of all shards with the next moves begun.
pub(super) fn plan_moves(
    health: &ClusterHealth<'_>,
    seen: &Observations,
    policy: &RebalancePolicy,
) -> Vec<ShardEntry> {
    let plan = MovePlanner::new(health, seen, policy.replicas);
    let mut shards: Vec<_> = health.table.shards().map(|(_, s)| s.clone()).collect();
    let mut in_flight = MovesInFlight::of(&shards);
    let mut due: Vec<_> = plan
        .targets
        .iter()
        .filter_map(|target| {
            Some((
                plan.priority(target, health.table.shard(target.shard)?)?,
                target,
            ))
        })
        .collect();
    due.sort_by_key(|(priority, target)| (*priority, target.shard));
    for (_, target) in &due {
        in_flight.end(&ReplicaMove::of(&shards[usize::from(target.shard.0)]));
    }
    for (_, target) in due {
        let shard = &mut shards[usize::from(target.shard.0)];
        let next = plan.next_move(target, shard, |one| in_flight.has_room(one, policy));
        next.unwrap_or_default().apply(shard, target);
        in_flight.begin(&ReplicaMove::of(shard));
    }
    for (shard, target) in shards.iter_mut().zip(&plan.targets) {
        shard.preferred_leader = leader(shard, target);
    }
    shards
}

/// Returns who should lead a shard. Leaders are balanced for the target, so nobody changes before the shard is there, unless
/// the leader leaves.
fn leader(shard: &ShardEntry, target: &Assignment) -> Option<NodeId> {
    let holds_replica = |node: &NodeId| shard.replicas.contains(node);
    let balanced = target.preferred_leader.filter(holds_replica);
    if target.replicas.iter().all(holds_replica) {
        balanced
    } else {
        shard.preferred_leader.filter(holds_replica).or(balanced)
    }
}

/// Why a shard moves, the most urgent reason first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum MovePriority {
    /// A copy is lost.
    Replace,
    /// It has fewer copies than it could have.
    Grow,
    /// A copy is on a node that was told to leave.
    Evacuate,
    /// It would be better elsewhere.
    Balance,
}

struct MovePlanner<'a> {
    health: &'a ClusterHealth<'a>,
    seen: &'a Observations,
    /// Nodes that all replicas have to leave.
    evacuating: BTreeSet<NodeId>,
    /// The target placement of every shard.
    targets: Vec<Assignment>,
    /// The placement without nodes whose disks are full; empty when there are none.
    fallbacks: Vec<Assignment>,
}

impl<'a> MovePlanner<'a> {
    fn new(health: &'a ClusterHealth<'a>, seen: &'a Observations, replicas: usize) -> Self {
        let nodes = health.table.nodes().iter();
        let is_evacuating = |node: &NodeEntry| {
            node.state != NodeState::Up || is_safely_replaceable(health, seen, node.id, replicas)
        };
        let evacuating: BTreeSet<_> = nodes
            .clone()
            .filter(|n| is_evacuating(n))
            .map(|n| n.id)
            .collect();
        let staying = nodes.filter(|node| !evacuating.contains(&node.id));
        let mut views: Vec<_> = staying
            .map(|node| NodeView {
                id: node.id,
                zone: node.facts.zone.clone(),
                weight: 1,
                state: NodeState::Up,
                is_disk_full: false,
            })
            .collect();
        let targets = assign_replicas(&views, health.table.shard_count(), replicas);
        for view in &mut views {
            view.is_disk_full = seen.full_disks.contains(&view.id);
        }
        let is_any_full = views.iter().any(|view| view.is_disk_full);
        let fallbacks = if is_any_full {
            assign_replicas(&views, health.table.shard_count(), replicas)
        } else {
            Vec::new()
        };
        Self {
            health,
            seen,
            evacuating,
            targets,
            fallbacks,
        }
    }

    /// How urgently a shard needs a new decision, if it can have one now.
    fn priority(&self, target: &Assignment, shard: &ShardEntry) -> Option<MovePriority> {
        let seen = self.seen.shards.get(&target.shard)?;
        let is_evacuating = |node: &NodeId| self.evacuating.contains(node);
        let can_decide = match ReplicaMove::of(shard) {
            rest if rest == ReplicaMove::default() => seen.settled,
            // Under way: only if it cannot end well.
            only_leaving if only_leaving.adding.is_empty() => {
                shard.replicas.iter().any(is_evacuating)
            }
            one => one.adding.iter().any(is_evacuating),
        };
        if !can_decide || !has_majority(self.health, seen) {
            return None;
        }
        let evacuating: Vec<_> = shard.holders.iter().filter(|n| is_evacuating(n)).collect();
        Some(
            if evacuating.iter().any(|node| !self.health.is_alive(**node)) {
                MovePriority::Replace
            } else if shard.holders.len() < target.replicas.len() {
                MovePriority::Grow
            } else if !evacuating.is_empty() {
                MovePriority::Evacuate
            } else {
                MovePriority::Balance
            },
        )
    }

    /// Finds the next change of one replica that brings a shard nearer to its target and that `fits`.
    fn next_move(
        &self,
        target: &Assignment,
        shard: &ShardEntry,
        fits: impl Fn(&ReplicaMove) -> bool,
    ) -> Option<ReplicaMove> {
        let (have, want) = (shard.holders.len(), target.replicas.len());
        let (adding, leaving) = self.candidates(target, shard);
        let each = |nodes: Vec<NodeId>| nodes.into_iter().map(|node| [node].into()).collect();
        let nobody = || vec![BTreeSet::new()];
        let adding = if have > want { nobody() } else { each(adding) };
        let leaving = if have < want { nobody() } else { each(leaving) };
        let pair = |adding: &BTreeSet<NodeId>, leaving: &BTreeSet<NodeId>| ReplicaMove {
            adding: adding.clone(),
            leaving: leaving.clone(),
        };
        let mut moves = adding
            .iter()
            .flat_map(|a| leaving.iter().map(move |l| pair(a, l)));
        moves.find(|one| fits(one))
    }

    /// Returns the nodes that a shard could move to and those it could move from, the best first.
    fn candidates(&self, target: &Assignment, shard: &ShardEntry) -> (Vec<NodeId>, Vec<NodeId>) {
        let is_evacuating = |node: &NodeId| self.evacuating.contains(node);
        let is_full = |node: &NodeId| self.seen.full_disks.contains(node);
        let others = |from: &[NodeId], but: &[NodeId]| -> Vec<NodeId> {
            from.iter()
                .filter(|node| !but.contains(node))
                .copied()
                .collect()
        };
        let mut adding = others(&target.replicas, &shard.holders);
        let mut leaving = others(&shard.holders, &target.replicas);
        let is_urgent =
            shard.holders.len() < target.replicas.len() || leaving.iter().any(is_evacuating);
        if let Some(fallback) = self.fallbacks.get(usize::from(target.shard.0))
            && is_urgent
            && adding.iter().all(is_full)
        {
            adding = others(&fallback.replicas, &shard.holders);
            leaving.retain(is_evacuating);
        }
        // What is under way goes on, even to a node that is silent for a moment or has become full.
        let has_begun = |node: &NodeId| shard.replicas.contains(node) && !is_evacuating(node);
        adding.retain(|node| has_begun(node) || self.health.is_alive(*node) && !is_full(node));
        adding.sort_by_key(|node| !has_begun(node));
        leaving.sort_by_key(|node| {
            let is_alive = self.health.is_alive(*node);
            (!is_evacuating(node), is_alive, has_begun(node))
        });
        (adding, leaving)
    }
}

/// Whether a node is dead and can be replaced without a risk: every shard on it has a majority whose leader cannot reach it
/// either, and enough other nodes are alive to take its replicas.
fn is_safely_replaceable(
    health: &ClusterHealth<'_>,
    seen: &Observations,
    node: NodeId,
    replicas: usize,
) -> bool {
    let is_agreed = |shard: &ShardId| {
        let report = seen.shards.get(shard);
        report.is_some_and(|r| r.unreachable.contains(&node) && has_majority(health, r))
    };
    let is_able = |n: &&NodeEntry| n.state == NodeState::Up && health.is_alive(n.id);
    let able = health.table.nodes().iter().filter(is_able);
    let mut held = health
        .table
        .shards()
        .filter(|(_, s)| s.holders.contains(&node));
    health.is_replaceable(node)
        && able.count() >= replicas
        && held.all(|(shard, _)| is_agreed(&shard))
}

fn has_majority(health: &ClusterHealth<'_>, shard: &ShardReport) -> bool {
    Quorum::of(&shard.voters, |node| health.is_alive(node)).holds()
}
