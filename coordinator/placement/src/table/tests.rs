//! What a table accepts, and what each change of it gives or refuses.

use super::*;
use crate::{NodeView, assign_shards_v1};

fn facts(feature_level: u32) -> NodeFacts {
    NodeFacts {
        peer_address: "host:7401".to_owned(),
        feature_level,
        ..NodeFacts::default()
    }
}

fn node(id: u64) -> NodeEntry {
    NodeEntry {
        id: NodeId(id),
        instance: [id as u8; 16],
        facts: facts(3),
        state: NodeState::Up,
    }
}

fn plan(shards: u16, node: u64) -> Vec<Assignment> {
    let view = NodeView {
        id: NodeId(node),
        zone: String::new(),
        weight: 1,
        state: NodeState::Up,
        is_disk_full: false,
    };
    assign_shards_v1(&[view], shards)
}

fn alone() -> PlacementTable {
    PlacementTable::initial(vec![node(1)], &plan(16, 1)).unwrap()
}

/// A table whose node `id` is gone.
fn without(table: &PlacementTable, id: u64) -> PlacementTable {
    let mut next = table.clone();
    next.nodes
        .iter_mut()
        .find(|n| n.id == NodeId(id))
        .unwrap()
        .state = NodeState::Tombstoned;
    next
}

#[test]
fn first_table_spreads_slots_evenly() {
    let table = alone();
    let mut counts = [0; 16];
    for slot in 0..SLOT_COUNT {
        counts[usize::from(table.shard_of_slot(Slot(slot)).0)] += 1;
    }
    assert_eq!(counts, [256; 16]);
    assert_eq!((table.epoch, table.feature_level), (1, 3));
}

#[test]
fn disagreements_are_found() {
    let (shard, one, two) = (ShardId(0), NodeId(1), NodeId(2));
    let stray = PlacementTable::initial(vec![node(1)], &plan(16, 2));
    assert_eq!(stray, Err(Error::StrayReplica { shard, node: two }));
    let empty = PlacementTable::initial(vec![node(1)], &[]);
    assert_eq!(empty, Err(Error::StraySlot { slot: 0, shard }));
    let double = PlacementTable::initial(vec![node(1), node(1)], &plan(16, 1));
    assert_eq!(double, Err(Error::DoubleNode { node: one }));
    let mut short = alone();
    short.slots.pop();
    assert_eq!(short.validate(), Err(Error::SlotCount { found: 4095 }));
    let mut held = alone();
    held.shards[0].holders.push(two);
    assert_eq!(
        held.validate(),
        Err(Error::StrayReplica { shard, node: two })
    );
}

#[test]
fn a_joiner_gets_an_id_that_was_never_used() {
    let (table, second) = alone().admitted([7; 16], facts(3)).unwrap();
    assert_eq!((second, table.epoch), (NodeId(2), 2));
    let (table, third) = without(&table, 2).admitted([8; 16], facts(3)).unwrap();
    assert_eq!(third, NodeId(3));
    assert!(!table.is_holding(third));
    table.validate().unwrap();
}

#[test]
fn a_repeated_wish_to_join_is_the_same_wish() {
    let (table, id) = alone().admitted([7; 16], facts(3)).unwrap();
    let (again, same) = table.admitted([7; 16], facts(4)).unwrap();
    assert_eq!((same, again.nodes().len()), (id, 2));
    assert_eq!(again.node(id).unwrap().facts, facts(4));
    let gone = without(&again, 2).admitted([7; 16], facts(3));
    assert_eq!(gone, Err(Error::Gone { node: id }));
}

#[test]
fn only_neighbouring_releases_run_together() {
    let table = alone();
    for (level, fits) in [(2, false), (3, true), (4, true), (5, true), (6, false)] {
        assert_eq!(
            table.admitted([7; 16], facts(level)).is_ok(),
            fits,
            "level {level}"
        );
        assert_eq!(
            table.with_facts(NodeId(1), facts(level)).is_ok(),
            level >= 3,
            "level {level}"
        );
    }
    assert_eq!(table.raised(), Err(Error::Behind { node: NodeId(1) }));
    let upgraded = table.with_facts(NodeId(1), facts(4)).unwrap();
    assert_eq!(upgraded.raised().unwrap().feature_level, 4);
    assert_eq!(upgraded.at_level(4), upgraded.raised());
    assert_eq!(upgraded.at_level(3), Ok(upgraded.clone()));
    assert_eq!(upgraded.at_level(2), Err(Error::LevelStep { current: 3 }));
    assert_eq!(upgraded.at_level(5), Err(Error::Behind { node: NodeId(1) }));
    let newer = table.with_facts(NodeId(1), facts(5)).unwrap();
    assert_eq!(newer.at_level(5).unwrap().feature_level, 5);
}

#[test]
fn a_cluster_whose_level_was_never_raised_can_grow_and_catch_up() {
    let upgraded = alone().with_facts(NodeId(1), facts(7)).unwrap();
    assert!(upgraded.admitted([7; 16], facts(8)).is_err());
    let (grown, _) = upgraded.admitted([7; 16], facts(7)).unwrap();
    assert_eq!(grown.at_level(7).unwrap().feature_level, 7);
}

#[test]
fn the_last_node_stays() {
    let (one, two) = (NodeId(1), NodeId(2));
    assert_eq!(alone().leaving(one), Err(Error::LastNode { node: one }));
    let (table, _) = alone().admitted([7; 16], facts(3)).unwrap();
    let table = table.leaving(one).unwrap();
    assert_eq!(table.node(one).unwrap().state, NodeState::Leaving);
    assert_eq!(table.leaving(two), Err(Error::LastNode { node: two }));
    table.leaving(one).unwrap();
}

#[test]
fn wishes_about_strangers_are_refused() {
    let (table, _) = alone().admitted([7; 16], facts(3)).unwrap();
    let table = without(&table, 2);
    for (node, refusal) in [
        (NodeId(2), Error::Gone { node: NodeId(2) }),
        (NodeId(9), Error::UnknownNode { node: NodeId(9) }),
    ] {
        assert_eq!(table.leaving(node), Err(refusal.clone()));
        assert_eq!(table.drained(node, true), Err(refusal.clone()));
        assert_eq!(table.with_facts(node, facts(3)), Err(refusal));
    }
}

#[test]
fn an_operator_drains_and_pauses() {
    let drained = alone().drained(NodeId(1), true).unwrap();
    assert_eq!(drained.draining, [NodeId(1)].into());
    assert!(
        drained
            .drained(NodeId(1), false)
            .unwrap()
            .draining
            .is_empty()
    );
    let paused = drained.with_paused(true);
    assert_eq!((paused.paused, paused.epoch), (true, 3));
}

#[test]
fn holders_follow_the_reports() {
    let (table, two) = alone().admitted([7; 16], facts(3)).unwrap();
    let next = table.with_holders(&[(ShardId(3), [NodeId(1), two].into())].into());
    assert_eq!(next.shard(ShardId(3)).unwrap().holders, [NodeId(1), two]);
    assert_eq!(next.shard(ShardId(2)).unwrap().holders, [NodeId(1)]);
    assert!(next.is_holding(two));
}

#[test]
fn a_node_at_the_address_of_a_member_succeeds_it() {
    let at = |address: &str| NodeFacts {
        peer_address: address.to_owned(),
        ..NodeFacts::default()
    };
    let entry = |id: u8, address| NodeEntry {
        id: NodeId(id.into()),
        instance: [id; 16],
        facts: at(address),
        state: NodeState::Up,
    };
    let nodes = vec![
        entry(1, "aiex-1.peers:1"),
        entry(2, "host:1"),
        entry(3, "host:2"),
    ];
    let replicas = nodes.iter().map(|node| node.id).collect();
    let shard = Assignment {
        shard: ShardId(0),
        replicas,
        preferred_leader: None,
    };
    let table = PlacementTable::initial(nodes, &[shard]).unwrap();
    let (table, added) = table.admitted([4; 16], at("aiex-10.peers:1")).unwrap();
    let (mut table, successor) = table.admitted([5; 16], at("aiex-1.peers:1")).unwrap();

    assert_eq!(table.node_named("aiex-1").unwrap().id, successor);
    assert_eq!(
        (table.node_named("host"), table.node_named("aiex")),
        (None, None)
    );
    assert!(table.awaits_copies(successor));
    assert!(!table.awaits_copies(added) && !table.awaits_copies(NodeId(1)));
    table.nodes[0].state = NodeState::Tombstoned;
    assert!(!table.awaits_copies(successor));
    table.shards[0].holders.pop();
    assert!(table.awaits_copies(added) && table.is_copying());
}
