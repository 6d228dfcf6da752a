//! A cluster of three as an operator sees it, well and not so well.

use super::*;
use aiex_coordinator::{NodeFacts, PlacementTable};
use aiex_placement::Assignment;
use std::sync::Arc;

const ALL: [u64; 3] = [1, 2, 3];

fn ids(nodes: &[u64]) -> BTreeSet<NodeId> {
    nodes.iter().copied().map(NodeId).collect()
}

fn table() -> PlacementTable {
    table_with_shards_on(&ALL)
}

fn table_with_shards_on(holders: &[u64]) -> PlacementTable {
    let nodes = ALL.map(|id| NodeEntry {
        id: NodeId(id),
        instance: [id as u8; 16],
        facts: NodeFacts::default(),
        state: NodeState::Up,
    });
    let plan: Vec<Assignment> = (0..2)
        .map(|shard| Assignment {
            shard: ShardId(shard),
            replicas: holders.iter().copied().map(NodeId).collect(),
            preferred_leader: None,
        })
        .collect();
    PlacementTable::initial(nodes.to_vec(), &plan).unwrap()
}

/// A group that `leader` leads in term 4, with ten entries.
fn group(leader: u64) -> GroupReport {
    GroupReport {
        leader: Some(NodeId(leader)),
        term: 4,
        voters: ids(&ALL),
        settled: true,
        last_log_index: 10,
        applied_index: 10,
        ..GroupReport::default()
    }
}

/// What node 1 sees when only `answering` answer: node 1 leads the placement and shard 0, node 2 leads shard 1.
fn view(table: PlacementTable, answering: &[u64]) -> ClusterView {
    let reports = answering.iter().map(|node| NodeReport {
        node: NodeId(*node),
        epoch: 1,
        acted_epoch: 1,
        metadata: group(1),
        shards: vec![(ShardId(0), group(1)), (ShardId(1), group(2))],
    });
    ClusterView {
        cluster_id: "c".to_owned(),
        here: NodeId(1),
        status: ClusterStatus {
            reports: reports.collect(),
            liveness: vec![(NodeId(3), Liveness::Dead { for_ms: 9 })],
            table: Arc::new(table),
        },
        replicas: 3,
        vitals: BTreeMap::new(),
    }
}

fn states(cluster: &v1::ClusterStatus) -> Vec<&str> {
    let nodes = cluster.nodes.iter();
    nodes.map(|node| node.state.as_str()).collect()
}

#[test]
fn a_whole_cluster_is_healthy_without_a_word() {
    let cluster = view(table(), &ALL).cluster();
    assert_eq!(cluster.health, "healthy", "{:?}", cluster.reasons);
    assert!(cluster.reasons.is_empty() && cluster.quorum);
    // an answer says more than gossip that has not noticed it yet
    assert_eq!(states(&cluster), ["up", "up", "up"]);
    let led: Vec<u32> = cluster.nodes.iter().map(|node| node.shards_led).collect();
    assert_eq!(led, [1, 1, 0]);
    assert!(cluster.nodes.iter().all(|node| node.shards_total == 2));
}

#[test]
fn a_lost_follower_costs_copies_but_no_work() {
    let cluster = view(table(), &[1, 2]).cluster();
    assert_eq!(cluster.health, "degraded");
    assert_eq!(
        cluster.reasons,
        ["n3 does not answer", "2 shards have too few live replicas"]
    );
    assert_eq!(states(&cluster), ["up", "up", "dead"]);
    assert_eq!(cluster.suspects, ["n3"]);
}

#[test]
fn a_node_cut_off_says_that_it_knows_little() {
    let cluster = view(table(), &[1]).cluster();
    assert_eq!(cluster.health, "unavailable");
    assert!(!cluster.quorum);
    assert_eq!(
        cluster.reasons[..2],
        [
            "n1 cannot reach a majority of the nodes",
            "2 shards have no quorum: sessions there are blocked; start n2 or n3"
        ]
    );
    // it still calls itself the leader of shard 0
    assert_eq!(cluster.shards_without_leader, [0, 1]);
}

#[test]
fn a_replaced_leader_is_not_believed() {
    let mut view = view(table(), &ALL);
    view.status.reports[2].shards[0].1 = GroupReport {
        term: 5,
        last_log_index: 12,
        ..group(3)
    };
    let shards = view.shards();
    assert_eq!(shards[0].leader_node, "n3");
    assert_eq!(shards[0].lag, 2);
}

#[test]
fn moves_show_where_from_and_where_to() {
    let mut view = view(table(), &ALL);
    for report in &mut view.status.reports {
        report.shards[0].1.voters = ids(&[1, 2]);
        report.shards[0].1.learners = ids(&[3]);
    }
    let shard = &view.shards()[0];
    assert_eq!(shard.moving_to, ["n3"]);
    assert_eq!(shard.learners, ["n3"]);
    assert!(shard.moving_from.is_empty() && shard.under_replicated);
}

#[test]
fn a_shard_that_waits_for_its_next_copy_is_under_replicated() {
    let mut view = view(table_with_shards_on(&[1, 2]), &ALL);
    for report in &mut view.status.reports {
        for (_, group) in &mut report.shards {
            group.voters = ids(&[1, 2]);
        }
    }
    let reasons = view.cluster().reasons;
    assert_eq!(reasons, ["2 shards have too few live replicas"]);

    // it is the chosen count that decides
    view.replicas = 2;
    assert_eq!(view.cluster().health, "healthy");
    view.replicas = 3;

    // two nodes cannot hold a third copy
    view.status.table = Arc::new(view.status.table.leaving(NodeId(3)).unwrap());
    assert_eq!(view.cluster().health, "healthy");
}

#[test]
fn an_operators_wishes_show_in_the_state() {
    let table = table().drained(NodeId(2), true).unwrap();
    let table = table.leaving(NodeId(3)).unwrap();
    let cluster = view(table, &ALL).cluster();
    assert_eq!(states(&cluster), ["up", "draining", "leaving"]);
    assert_eq!(cluster.health, "healthy", "{:?}", cluster.reasons);
}
