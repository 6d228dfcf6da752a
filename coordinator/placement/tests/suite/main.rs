//! Whole clusters that grow, shrink and break, made of nothing but this crate's decisions.

#![allow(clippy::unwrap_used, reason = "a test suite")]

mod group;
mod history;
mod seeded_random;
mod simulated_cluster;

use aiex_placement::{NodeId, NodeState};

use history::Faults;
use simulated_cluster::World;

/// A cluster of so many nodes, at rest.
fn cluster(seed: u64, nodes: u64) -> World {
    let mut world = World::founded(seed);
    for _ in 1..nodes {
        world.join("");
    }
    world.settle();
    world.check_ideal();
    world
}

#[test]
fn three_five_three_ends_balanced() {
    let mut world = cluster(1, 3);
    assert!(world.skew() <= 1.2, "skew {}", world.skew());
    let joined = [world.join(""), world.join("")];
    world.settle();
    world.check_ideal();
    assert!(world.skew() <= 1.2, "skew {}", world.skew());
    for node in joined {
        world.decommission(node);
    }
    world.settle();
    world.check_ideal();
    assert!(world.skew() <= 1.2, "skew {}", world.skew());
    assert_eq!(world.nodes(NodeState::Tombstoned), joined);
}

#[test]
fn a_lost_node_is_replaced_without_an_operator() {
    for nodes in 4..=8 {
        let mut world = cluster(nodes, nodes);
        let lost = world.dice.pick(&world.nodes(NodeState::Up)).unwrap();
        world.silence(lost, u64::MAX);
        world.settle();
        // Five voters of five nodes have no substitute.
        let metadata = Some(&world.metadata).filter(|_| nodes != 5);
        for group in world.shards.iter().chain(metadata) {
            let voters = group.voters();
            assert!(voters.is_subset(&world.alive()), "{nodes} nodes: {group:?}");
            assert!(voters.len() >= 3, "{nodes} nodes: {group:?}");
        }
        assert!(world.skew() <= 1.5, "{nodes} nodes: skew {}", world.skew());
    }
}

#[test]
fn a_short_silence_moves_nothing() {
    let mut world = cluster(1, 5);
    let epoch = world.table.epoch;
    for node in 1..=5 {
        world.silence(NodeId(node), 20);
        for _ in 0..30 {
            world.tick();
        }
    }
    world.settle();
    world.check_ideal();
    assert_eq!(world.table.epoch, epoch);
}

#[test]
fn one_fault_at_a_time_never_costs_a_quorum() {
    history::play(Faults::OneAtATime);
}

#[test]
fn after_any_history_everything_finds_its_place() {
    history::play(Faults::Any);
}
