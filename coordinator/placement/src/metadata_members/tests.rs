//! Who votes in the metadata group, over clusters that grow, shrink and fall silent.

use super::*;
use crate::{NodeFacts, NodeView, REPLACE_AFTER_MS, assign_shards_v1};

const LONG_DEAD: Liveness = Liveness::Dead {
    for_ms: REPLACE_AFTER_MS,
};

/// Nodes 1, 2, 3, … in the named zones; node 1 holds all shards.
fn cluster(zones: &[&str]) -> PlacementTable {
    let entry = |(id, zone): (u64, &&str)| NodeEntry {
        id: NodeId(id),
        instance: [id as u8; 16],
        facts: NodeFacts {
            zone: (*zone).to_owned(),
            ..NodeFacts::default()
        },
        state: NodeState::Up,
    };
    let first = NodeView {
        id: NodeId(1),
        zone: String::new(),
        weight: 1,
        state: NodeState::Up,
        is_disk_full: false,
    };
    let nodes = (1..).zip(zones).map(entry).collect();
    PlacementTable::initial(nodes, &assign_shards_v1(&[first], 16)).unwrap()
}

fn voters(table: &PlacementTable, now: &[u64], silent: &[(u64, Liveness)]) -> Vec<u64> {
    let mut liveness: BTreeMap<_, _> = table
        .nodes()
        .iter()
        .map(|node| (node.id, Liveness::Alive))
        .collect();
    liveness.extend(silent.iter().map(|(id, state)| (NodeId(*id), *state)));
    let now = now.iter().copied().map(NodeId).collect();
    let members = metadata_members(table, &liveness, &now, REPLACE_AFTER_MS);
    let mut voters: Vec<_> = members.voters.iter().map(|node| node.0).collect();
    voters.sort_unstable();
    voters
}

#[test]
fn three_vote_and_five_from_five_nodes_on() {
    for (nodes, want) in [
        (1, &[1][..]),
        (2, &[1, 2]),
        (3, &[1, 2, 3]),
        (4, &[1, 2, 3]),
        (5, &[1, 2, 3, 4, 5]),
        (9, &[1, 2, 3, 4, 5]),
    ] {
        assert_eq!(voters(&cluster(&vec![""; nodes]), &[1], &[]), want);
    }
}

#[test]
fn zones_are_spread_and_then_left_alone() {
    let table = cluster(&["a", "a", "a", "b"]);
    assert_eq!(voters(&table, &[1, 2, 3], &[]), [1, 2, 4]);
    assert_eq!(voters(&table, &[2, 3, 4], &[]), [2, 3, 4]);
    let table = cluster(&["a", "a", "b", "b", "c", "c", "c"]);
    let spread = voters(&table, &[1, 2], &[]);
    assert_eq!(spread, [1, 2, 3, 4, 5]);
    assert_eq!(voters(&table, &[2, 4, 5, 6, 3], &[]), [2, 3, 4, 5, 6]);
}

#[test]
fn no_zone_of_three_gets_the_majority() {
    for zones in [
        &["b", "c", "a", "a", "a"][..],
        &["b", "c", "a", "a", "a", "a", "a"],
    ] {
        assert_eq!(voters(&cluster(zones), &[1, 2, 3, 4, 5], &[]), [1, 2, 3]);
    }
    let table = cluster(&["b", "c", "a", "a", "a", "c"]);
    assert_eq!(voters(&table, &[1, 2, 3], &[]), [1, 2, 3, 4, 6]);
    // with two zones, no choice bears the loss of either
    let table = cluster(&["a", "a", "a", "a", "b"]);
    assert_eq!(voters(&table, &[1, 2, 3], &[]), [1, 2, 3, 4, 5]);
}

#[test]
fn five_replicas_keep_five_voters_in_any_zones() {
    let nodes = cluster(&["b", "c", "a", "a", "a"]).nodes().to_vec();
    let views = Vec::from_iter(nodes.iter().map(|node| NodeView {
        id: node.id,
        zone: node.facts.zone.clone(),
        weight: 1,
        state: NodeState::Up,
        is_disk_full: false,
    }));
    let table = PlacementTable::initial(nodes, &crate::assign_replicas(&views, 16, 5)).unwrap();
    assert_eq!(voters(&table, &[1, 2, 3], &[]), [1, 2, 3, 4, 5]);
}

#[test]
fn a_voter_is_replaced_only_when_it_is_long_dead_and_another_can() {
    let four = cluster(&[""; 4]);
    assert_eq!(
        voters(&four, &[1, 2, 3], &[(3, Liveness::Suspect)]),
        [1, 2, 3]
    );
    let short = Liveness::Dead {
        for_ms: REPLACE_AFTER_MS - 1,
    };
    assert_eq!(voters(&four, &[1, 2, 3], &[(3, short)]), [1, 2, 3]);
    assert_eq!(voters(&four, &[1, 2, 3], &[(3, LONG_DEAD)]), [1, 2, 4]);
    let three = cluster(&[""; 3]);
    assert_eq!(voters(&three, &[1, 2, 3], &[(3, LONG_DEAD)]), [1, 2, 3]);
}

#[test]
fn a_broken_network_changes_nothing() {
    let table = cluster(&[""; 6]);
    let silent = [
        (1, LONG_DEAD),
        (4, Liveness::Suspect),
        (5, Liveness::Suspect),
    ];
    assert_eq!(voters(&table, &[1, 2, 3], &silent), [1, 2, 3]);
}

#[test]
fn who_leaves_follows_until_it_has_gone() {
    let table = cluster(&[""; 4]).leaving(NodeId(2)).unwrap();
    let alive = table
        .nodes()
        .iter()
        .map(|n| (n.id, Liveness::Alive))
        .collect();
    let now = [1, 2, 3].map(NodeId).into();
    let members = metadata_members(&table, &alive, &now, REPLACE_AFTER_MS);
    assert_eq!(members.voters, [1, 3, 4].map(NodeId));
    assert_eq!(members.target_members, [1, 2, 3, 4].map(NodeId).into());
}
