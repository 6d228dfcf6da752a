//! The next table in single situations; whole histories are in `tests/suite`.

use super::*;
use crate::{NodeEntry, NodeFacts, NodeView, assign_shards_v1};

const SHARDS: u16 = 16;
const LONG: Liveness = Liveness::Dead {
    for_ms: REPLACE_AFTER_MS,
};

/// A cluster of nodes 1 to `nodes` where everything is in its place.
fn cluster(nodes: u64) -> PlacementTable {
    let view = |id| NodeView {
        id: NodeId(id),
        zone: String::new(),
        weight: 1,
        state: NodeState::Up,
        is_disk_full: false,
    };
    let entry = |id| NodeEntry {
        id: NodeId(id),
        instance: [id as u8; 16],
        facts: NodeFacts::default(),
        state: NodeState::Up,
    };
    let views: Vec<_> = (1..=nodes).map(view).collect();
    PlacementTable::initial(
        (1..=nodes).map(entry).collect(),
        &assign_shards_v1(&views, SHARDS),
    )
    .unwrap()
}

fn joined(table: &PlacementTable) -> PlacementTable {
    table.admitted([99; 16], NodeFacts::default()).unwrap().0
}

/// Everybody answers, and every shard is where the table wants it.
fn calm(table: &PlacementTable) -> Observations {
    let report = |(shard, entry): (ShardId, &crate::ShardEntry)| {
        let seen = ShardReport {
            voters: entry.replicas.iter().copied().collect(),
            settled: true,
            unreachable: BTreeSet::new(),
            epoch: table.epoch,
        };
        (shard, seen)
    };
    Observations {
        liveness: table
            .nodes()
            .iter()
            .map(|n| (n.id, Liveness::Alive))
            .collect(),
        shards: table.shards().map(report).collect(),
        ..Observations::default()
    }
}

/// As [`calm`], but node `id` has been silent for a long time, and all leaders say so.
fn without(table: &PlacementTable, id: u64) -> Observations {
    let mut seen = calm(table);
    seen.liveness.insert(NodeId(id), LONG);
    for shard in seen.shards.values_mut() {
        shard.unreachable.insert(NodeId(id));
    }
    seen
}

fn next(table: &PlacementTable, seen: &Observations) -> Option<PlacementTable> {
    next_placement(table, seen, &RebalancePolicy::default())
}

fn stays(table: &PlacementTable, seen: &Observations) -> bool {
    next(table, seen).is_none()
}

fn moving(table: &PlacementTable) -> usize {
    let sorted = |nodes: &[NodeId]| nodes.iter().copied().collect::<BTreeSet<_>>();
    let is_moving = |s: &crate::ShardEntry| sorted(&s.replicas) != sorted(&s.holders);
    table.shards().filter(|(_, s)| is_moving(s)).count()
}

/// Lets every move succeed at once until nothing is left to decide.
fn settle(
    mut table: PlacementTable,
    seen: impl Fn(&PlacementTable) -> Observations,
) -> PlacementTable {
    for _ in 0..1000 {
        match next(&table, &seen(&table)) {
            Some(after) => table = after,
            None => return table,
        }
    }
    panic!("no end in sight after epoch {}", table.epoch);
}

#[test]
fn nothing_changes_when_everything_is_in_its_place() {
    for nodes in 1..8 {
        let table = cluster(nodes);
        assert!(stays(&table, &calm(&table)), "{nodes} nodes");
        assert_eq!(
            next(&table, &Observations::default()),
            None,
            "{nodes} nodes, blind"
        );
    }
}

#[test]
fn a_new_node_gets_its_share_two_shards_at_a_time() {
    let table = joined(&cluster(1));
    let first = next(&table, &calm(&table)).unwrap();
    assert_eq!((moving(&first), first.epoch), (2, table.epoch + 1));
    let mut still = calm(&first);
    still.shards = calm(&table).shards;
    assert!(stays(&first, &still), "the two are still under way");
    let end = settle(first, calm);
    assert!(end.shards().all(|(_, shard)| shard.holders.len() == 2));
}

#[test]
fn an_operator_stops_moves_but_not_the_truth() {
    let paused = joined(&cluster(3)).with_paused(true);
    let mut seen = calm(&paused);
    assert!(stays(&paused, &seen));
    let voters: BTreeSet<_> = [1, 2, 3, 4].map(NodeId).into();
    seen.shards.get_mut(&ShardId(0)).unwrap().voters = voters.clone();
    let after = next(&paused, &seen).unwrap();
    assert_eq!(
        after.shard(ShardId(0)).unwrap().holders,
        Vec::from_iter(voters)
    );
}

#[test]
fn two_silent_nodes_stop_everything() {
    let table = joined(&cluster(5));
    let mut seen = without(&table, 1);
    assert!(next(&table, &seen).is_some());
    seen.liveness.insert(NodeId(2), Liveness::Suspect);
    assert!(stays(&table, &seen));
}

#[test]
fn a_dead_node_is_replaced_only_without_a_doubt() {
    let lost = NodeId(2);
    let table = cluster(5);
    let sure = without(&table, 2);
    let after = next(&table, &sure).unwrap();
    assert!(moving(&after) > 0);
    let gone = settle(table.clone(), |table| without(table, 2));
    assert!(!gone.is_holding(lost));
    assert!(gone.shards().all(|(_, shard)| shard.holders.len() == 3));

    let held = table
        .shards()
        .find(|(_, s)| s.holders.contains(&lost))
        .unwrap()
        .0;
    type Raise<'a> = &'a dyn Fn(&mut Observations);
    let doubts: [(&str, Raise<'_>); 4] = [
        ("not for long", &|seen| {
            let for_ms = REPLACE_AFTER_MS - 1;
            seen.liveness.insert(lost, Liveness::Dead { for_ms });
        }),
        ("a leader reaches it", &|seen| {
            seen.shards.get_mut(&held).unwrap().unreachable.clear();
        }),
        ("a shard has no leader", &|seen| {
            seen.shards.remove(&held);
        }),
        ("a shard has no majority", &|seen| {
            seen.shards.get_mut(&held).unwrap().voters = [lost, NodeId(1)].into();
            seen.shards.get_mut(&held).unwrap().settled = false;
        }),
    ];
    for (doubt, raise) in doubts {
        let mut seen = sure.clone();
        raise(&mut seen);
        assert!(stays(&table, &seen), "{doubt}");
    }
}

#[test]
fn a_copy_is_replaced_and_never_just_dropped() {
    let table = cluster(3);
    assert!(stays(&table, &without(&table, 2)));
}

#[test]
fn a_replaced_node_does_not_stop_the_next_replacement() {
    let first = settle(cluster(6), |table| without(table, 2));
    let both = |table: &PlacementTable| {
        let mut seen = without(table, 3);
        seen.liveness.insert(NodeId(2), LONG);
        seen
    };
    let second = settle(first, both);
    assert!(!second.is_holding(NodeId(3)));
}

#[test]
fn a_node_leaves_when_nobody_names_it_any_more() {
    let leaver = NodeId(3);
    let table = cluster(4)
        .drained(leaver, true)
        .unwrap()
        .leaving(leaver)
        .unwrap();
    let with_vote = |table: &PlacementTable| Observations {
        metadata_voters: [leaver].into(),
        ..calm(table)
    };
    let empty = settle(table, with_vote);
    assert!(!empty.is_holding(leaver));
    assert_eq!(empty.node(leaver).unwrap().state, NodeState::Leaving);
    let mut silent = calm(&empty);
    silent.shards.remove(&ShardId(0));
    assert!(stays(&empty, &silent));
    let mut outdated = calm(&empty);
    outdated.shards.get_mut(&ShardId(0)).unwrap().epoch -= 1;
    assert!(stays(&empty, &outdated));
    let mut lingering = calm(&empty);
    lingering.lingering.insert(leaver);
    assert!(stays(&empty, &lingering));
    let gone = next(&empty, &calm(&empty)).unwrap();
    assert_eq!(gone.node(leaver).unwrap().state, NodeState::Tombstoned);
    assert!(gone.draining.is_empty());
}

#[test]
fn nobody_goes_while_a_leader_may_still_count_on_it() {
    // Shard 0 is on its way to node 2 when that one is told to leave: it follows and has no vote yet.
    let leaver = NodeId(2);
    let begun = {
        let table = joined(&cluster(1));
        next(&table, &calm(&table)).unwrap()
    };
    let told = begun.leaving(leaver).unwrap();
    let mut seen = calm(&told);
    for shard in seen.shards.values_mut() {
        shard.voters = [NodeId(1)].into();
    }
    let is_gone =
        |table: &PlacementTable| table.node(leaver).unwrap().state == NodeState::Tombstoned;

    // The move is called off, but the leader has not heard of that and may give it a vote at any moment.
    let called_off = next(&told, &seen).unwrap();
    assert_eq!(moving(&called_off), 0);
    assert!(!is_gone(&called_off));

    // It has heard of it, but the end of a change may still be undone by the next leader.
    let mut undecided = calm(&called_off);
    undecided.shards.get_mut(&ShardId(0)).unwrap().settled = false;
    assert!(stays(&called_off, &undecided));
    assert!(is_gone(&next(&called_off, &calm(&called_off)).unwrap()));
}

#[test]
fn a_full_disk_takes_nothing_and_keeps_what_it_has() {
    let full = |table: &PlacementTable| Observations {
        full_disks: [NodeId(4)].into(),
        ..calm(table)
    };
    let table = cluster(5);
    assert!(stays(&table, &full(&table)));
    let waiting = joined(&cluster(3));
    assert!(stays(&waiting, &full(&waiting)));
    // Who leaves does not wait for space on the full one.
    let held = |table: &PlacementTable| {
        let on_four = table
            .shards()
            .filter(|(_, s)| s.holders.contains(&NodeId(4)));
        on_four.count()
    };
    let end = settle(table.leaving(NodeId(1)).unwrap(), full);
    assert!(!end.is_holding(NodeId(1)));
    assert!(held(&end) <= held(&table));
}

#[test]
fn a_move_to_a_node_that_has_to_go_is_called_off() {
    let table = joined(&cluster(3));
    let before = calm(&table);
    let begun = next(&table, &before).unwrap();
    assert_eq!(moving(&begun), 2);
    let mut seen = calm(&begun);
    seen.shards = before.shards;
    let after = next(&begun.leaving(NodeId(4)).unwrap(), &seen).unwrap();
    assert_eq!(moving(&after), 0);
}
