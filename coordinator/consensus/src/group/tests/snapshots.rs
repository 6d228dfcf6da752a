//! A replica behind the purged log gets the whole state, whatever happens on the way.

use std::collections::BTreeSet;

use super::{
    cluster::{Cluster, Disk, GROUPS, LIMIT},
    *,
};
use crate::settings::SNAPSHOT_BYTES;

const A: GroupId = GROUPS[0];
/// Large keys, so that a state has several chunks.
const KEY_BYTES: usize = 4 << 10;
const KEYS: usize = 60;
/// So slow that something can happen to a state on its way: half a second for each chunk.
const SLOW: u64 = 64 << 10;
const FAST: u64 = 1 << 30;

fn keys(seed: u64) -> Vec<String> {
    println!("seed {seed}");
    let mut rng = StdRng::seed_from_u64(seed);
    let mut key = || {
        let letters = (0..KEY_BYTES).map(|_| char::from(rng.random_range(b' '..=b'~')));
        letters.collect()
    };
    (0..KEYS).map(|_| key()).collect()
}

/// Lets a node forget its log.
async fn purge(group: &Group) {
    let at = *group.applied().borrow();
    group.snapshot().await.unwrap();
    wait_until(group, |m| m.snapshot.is_some_and(|id| id.index >= at)).await;
    group.raft.trigger().purge_log(at).await.unwrap();
    wait_until(group, |m| m.purged.is_some_and(|id| id.index >= at)).await;
}

/// Returns a cluster on `disks` with a cut off member that missed so much that nobody has the log for it any more.
async fn with_laggard(disks: Vec<Disk>) -> (Cluster, NodeId) {
    let cluster = Cluster::start_on(disks, 3).await;
    cluster.add(A, "k").await;
    cluster.converge(A).await;
    let leader = cluster.leader(A, None).await;
    let lagging = cluster.nodes.keys().copied().find(|id| *id != leader);
    let lagging = lagging.unwrap();
    cluster.isolate(lagging, true);
    for key in keys(aiex_soak::seed(1)) {
        cluster.add(A, &key).await;
    }
    let leader = cluster.leader(A, Some(lagging)).await;
    let written = *cluster.nodes[&leader].group(A).applied().borrow();
    for node in cluster.nodes.values().filter(|n| n.id != lagging) {
        let group = node.group(A);
        group.read_at(written, LIMIT, |_| ()).await.unwrap();
        purge(group).await;
    }
    (cluster, lagging)
}

fn simulated() -> Vec<Disk> {
    (0..3).map(|_| Disk::simulated()).collect()
}

async fn caught_up(cluster: &Cluster) {
    cluster.converge(A).await;
    assert_eq!(cluster.agree(A).len(), KEYS + 1);
}

/// Waits until `lagging` has some chunks of a transfer, but not all.
async fn under_way(cluster: &Cluster, lagging: NodeId, chunks: u64) {
    let deadline = Instant::now() + LIMIT;
    let receiver = &cluster.nodes[&lagging].group(A).receiver;
    while receiver.chunks().unwrap_or(0) < chunks {
        assert!(Instant::now() < deadline, "no state arrives");
        tokio::task::yield_now().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_replica_cuts_its_log_by_bytes_but_a_leader_not_what_another_lacks() {
    let cluster = Cluster::start_on(simulated(), 3).await;
    let key = "k".repeat(SNAPSHOT_BYTES as usize / 16);
    let purged = |id: &NodeId| {
        let metrics = cluster.nodes[id].group(A).raft.metrics();
        metrics.borrow_watched().purged.map(|id| id.index)
    };
    cluster.add(A, "k").await;
    cluster.converge(A).await;
    let leader = cluster.leader(A, None).await;
    let lagging = *cluster.nodes.keys().find(|id| **id != leader).unwrap();
    cluster.isolate(lagging, true);
    let held = *cluster.nodes[&lagging].group(A).applied().borrow();
    for _ in 0..56 {
        cluster.add(A, &key).await;
    }
    let third = cluster
        .nodes
        .keys()
        .find(|id| ![leader, lagging].contains(id))
        .unwrap();
    // on a busy machine the third may have been elected meanwhile, and either may have followed for a while
    let cut = [&leader, third].map(|id| purged(id) > Some(held + 8));
    if cluster.nodes[&leader].group(A).status().term
        == cluster.nodes[&lagging].group(A).status().term
    {
        assert_eq!(cut, [false, true]);
    }
    cluster.isolate(lagging, false);
    cluster.converge(A).await;
    for _ in 0..56 {
        cluster.add(A, &key).await;
        cluster.converge(A).await;
    }
    for node in cluster.nodes.values() {
        wait_until(node.group(A), |m| {
            m.purged.is_some_and(|id| id.index > held + 56)
        })
        .await;
    }
    cluster.agree(A);
    cluster.stop().await;
}

async fn a_laggard_catches_up_and_starts_again(disks: Vec<Disk>) {
    let (mut cluster, lagging) = with_laggard(disks).await;
    let group = cluster.nodes[&lagging].group(A);
    let before = *group.applied().borrow();
    cluster.isolate(lagging, false);
    caught_up(&cluster).await;
    let node = &cluster.nodes[&lagging];
    assert_eq!(node.state.current(A), 1, "it was not a snapshot");
    assert!(*node.group(A).applied().borrow() > before);
    let read = |state: &dyn StateReader| state.try_scan(b"", b"", 1000).unwrap().len();
    let found = node.group(A).read_local(read).await.unwrap();
    assert_eq!(found, KEYS + 1, "reads use the old state");

    // What was installed holds with a restart, and so does what came after it.
    assert_eq!(cluster.add(A, "k").await, 2);
    cluster.restart(lagging).await;
    assert_eq!(cluster.add(A, "k").await, 3);
    caught_up(&cluster).await;

    // The state is lost behind a purged log: that must be found as before.
    let node = cluster.nodes.remove(&lagging).unwrap();
    for group in &node.groups {
        group.shutdown().await.unwrap();
    }
    node.state.remove(A, 1).unwrap();
    let refused = node.start(A, None).await.map(|_| ());
    assert!(
        matches!(&refused, Err(Error::Storage(aiex_storage::Error::Quarantined { reason })) if reason.contains("it applied nothing")),
        "{refused:?}"
    );
    node.kill().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_laggard_gets_the_state_and_keeps_it() {
    a_laggard_catches_up_and_starts_again(simulated()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_laggard_gets_the_state_and_keeps_it_on_real_disks() {
    a_laggard_catches_up_and_starts_again((0..3).map(|_| Disk::real()).collect()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_joins_a_group_that_has_forgotten_its_log() {
    let mut cluster = Cluster::start(2, 1).await;
    let (first, joining) = (NodeId(1), NodeId(2));
    for key in keys(aiex_soak::seed(1)) {
        cluster.add(A, &key).await;
    }
    let group = cluster.nodes[&first].group(A);
    purge(group).await;
    cluster.nodes[&first].link.set_snapshot_rate(SLOW);
    let address = cluster.nodes[&joining].link.address().to_string();
    let seen = group.membership().version;
    group.add_learner(seen, joining, address).await.unwrap();
    // What is written while the state is on its way comes behind it.
    for total in 1..=10 {
        under_way(&cluster, joining, 1).await;
        assert_eq!(cluster.add(A, "k").await, total);
    }
    cluster.nodes[&first].link.set_snapshot_rate(FAST);
    caught_up(&cluster).await;
    assert_eq!(cluster.nodes[&joining].state.current(A), 1);
    let both = BTreeSet::from([first, joining]);
    let seen = group.membership().version;
    group.change_voters(seen, &both).await.unwrap();
    cluster.restart(joining).await;
    assert_eq!(cluster.add(A, "k").await, 11);
    caught_up(&cluster).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_state_goes_on_where_the_connection_broke() {
    let (cluster, lagging) = with_laggard(simulated()).await;
    let leader = cluster.leader(A, None).await;
    let term = cluster.nodes[&leader].group(A).status().term;
    cluster.nodes[&leader].link.set_snapshot_rate(SLOW);
    cluster.isolate(lagging, false);
    under_way(&cluster, lagging, 2).await;
    cluster.isolate(lagging, true);
    // Nothing waits for the one that lags.
    assert_eq!(cluster.add(A, "k").await, 2);
    cluster.nodes[&leader].link.set_snapshot_rate(FAST);
    cluster.isolate(lagging, false);
    caught_up(&cluster).await;
    assert_eq!(
        cluster.nodes[&lagging].state.current(A),
        1,
        "the transfer began anew"
    );
    assert_eq!(cluster.nodes[&leader].group(A).status().term, term);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_spoilt_chunk_is_sent_again() {
    let (cluster, lagging) = with_laggard(simulated()).await;
    let leader = cluster.leader(A, None).await;
    cluster.nodes[&leader].link.set_snapshot_rate(SLOW);
    cluster.isolate(lagging, false);
    under_way(&cluster, lagging, 1).await;
    cluster.spoil(leader, lagging);
    under_way(&cluster, lagging, 3).await;
    assert!(cluster.spoilt(leader, lagging), "nothing was spoilt");
    cluster.nodes[&leader].link.set_snapshot_rate(FAST);
    caught_up(&cluster).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_leader_sends_the_state_that_the_old_one_could_not() {
    let (mut cluster, lagging) = with_laggard(simulated()).await;
    let leader = cluster.leader(A, None).await;
    cluster.nodes[&leader].link.set_snapshot_rate(SLOW);
    cluster.isolate(lagging, false);
    under_way(&cluster, lagging, 2).await;
    cluster.nodes.remove(&leader).unwrap().kill().await;
    // The new one needs the laggard for a quorum.
    assert_eq!(cluster.add(A, "k").await, 2);
    caught_up(&cluster).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_left_is_erased_and_may_return() {
    let cluster = Cluster::start(3, 3).await;
    for _ in 0..5 {
        cluster.add(A, "k").await;
    }
    cluster.converge(A).await;
    // One that has led: its vote is the strongest there is.
    let leaving = cluster.leader(A, None).await;
    let next = cluster.nodes.keys().copied().find(|id| *id != leaving);
    let next = next.unwrap();
    let (old, new) = (&cluster.nodes[&leaving], &cluster.nodes[&next]);
    let refused = old.group(A).erase().await;
    assert!(
        matches!(refused, Err(Error::Unavailable { .. })),
        "{refused:?}"
    );
    old.group(A).transfer_leader(next, LIMIT).await.unwrap();
    new.group(A).ready(LIMIT).await.unwrap();
    let all: BTreeSet<_> = cluster.nodes.keys().copied().collect();
    let others = all.iter().copied().filter(|id| *id != leaving).collect();
    let seen = new.group(A).membership().version;
    new.group(A).change_voters(seen, &others).await.unwrap();

    old.group(A).shutdown().await.unwrap();
    let vote = old.log.vote(A);
    old.group(A).erase().await.unwrap();
    assert_eq!(old.content(A), []);
    assert_eq!(old.log.bounds(A).last, None);
    assert_eq!(old.log.vote(A), vote);
    assert!(vote.is_some());
    assert_eq!(add(new.group(A), "k").await.unwrap(), 6);

    let again = old.start(A, None).await.unwrap();
    let seen = new.group(A).membership().version;
    let address = old.link.address().to_string();
    new.group(A)
        .add_learner(seen, leaving, address)
        .await
        .unwrap();
    let index = new.group(A).read_index().await.unwrap();
    let read = |state: &dyn StateReader| state.try_get(b"k").unwrap();
    let found = again.read_at(index, LIMIT, read).await.unwrap().unwrap();
    assert_eq!(u64::from_le_bytes(found.try_into().unwrap()), 6);
    let seen = new.group(A).membership().version;
    new.group(A).change_voters(seen, &all).await.unwrap();
    again.shutdown().await.unwrap();
    cluster.stop().await;
}

#[tokio::test]
async fn an_erasure_that_was_cut_short_is_completed_at_the_next_start() {
    let room = Room::default();
    let (group, log) = room.start().await.unwrap();
    for _ in 0..3 {
        add(&group, "k").await.unwrap();
    }
    group.shutdown().await.unwrap();
    // The first step only: the state says that it has left, the log is still there.
    let replica = room.state.replica(G, 0).unwrap();
    replica.write(&[], crate::codec::LEFT_GROUP).unwrap();
    replica.flush().unwrap();
    let vote = log.vote(G);
    log.close().unwrap();
    drop((group, log));
    let log: Arc<SimLog> = Arc::new(room.disk.open_log(LogConfig::default()).unwrap());
    let stores = Stores {
        group: G,
        log: Arc::clone(&log) as _,
        state: Arc::new(room.state.clone()),
    };
    let opened = tokio::task::spawn_blocking(move || {
        stores.open(NodeId(1), Arc::new(Counter), UnflushedBytes::default())
    });
    let machine = opened.await.unwrap().unwrap();
    assert_eq!(machine.last_applied_state().applied, None);
    assert_eq!((log.bounds(G).last, log.vote(G)), (None, vote));
    log.close().unwrap();
}
