//! Scripted runs, for what a random storm hardly ever hits or cannot bound: a restart within a lease, and the time that a
//! failover takes.

use std::collections::BTreeSet;

use aiex_coordinator::{Handle, Owner};
use aiex_placement::ShardId;
use aiex_storage::GroupId;
use tokio::sync::oneshot;

use crate::{
    REST_MS,
    clients::BOOKS,
    network::Weather,
    node::Node,
    notes::{self, Book},
    seeded_clock_and_random::now_ms,
    simulator::World,
};

/// Restarts in a run, each at another phase of heartbeats and election timeouts.
const RESTARTS: u64 = 3;
/// Silence after which a follower has forgotten the lease and keeps asking for votes, in milliseconds.
const LONELY_MS: u64 = 1_200;
/// From the death of a leader to the next acknowledged write: its lease, the turn of two followers, and an election.
const KILLED_MS: u64 = 800;
/// The same for a leader that falls silent: its lease, the longest election timeout, and one more for a split vote.
const SILENT_MS: u64 = 1_700;
/// Nine tenths of a shard's lease.
const READ_LEASE_MS: u64 = 450;

/// A leader is cut off from one follower, and the other one restarts. If that forgets the lease and votes at once, the old
/// leader answers a read without what the new one has acknowledged.
pub(crate) fn restart_within_lease(world: &mut World) -> String {
    for note in 0..RESTARTS {
        // The follower that is cut off leads the metadata, so that the other one starts without an election there.
        let lonely = world.index_of(world.leader().expect("a leader"));
        let led = (0..BOOKS).map(|book| (book, leader_of(world, book)));
        let mut led = led.filter(|(_, leader)| *leader != lonely);
        let (book, leader) = led.next().expect("a shard that another node leads");
        let restarted = 3 - lonely - leader;
        cut(world, leader, &[lonely]);
        world.pass(LONELY_MS + note * 70);
        cut(world, leader, &[lonely, restarted]);
        world.nodes[restarted].kill(0);
        world.start(restarted);

        write_after_failover(world, leader, book, note, REST_MS);
        let mut read = ask(world, leader, |handle| notes::read(handle, book));
        world.pass(100);
        if let Ok(Ok(notes)) = read.try_recv() {
            assert!(
                notes.contains(&note),
                "the deposed leader answered a read without the acknowledged note {note}"
            );
        }
        heal(world);
    }
    format!("{RESTARTS} restarts")
}

/// The leader of a shard dies, and then one falls silent: another one acknowledges a write within a bound.
pub(crate) fn failover(world: &mut World) -> String {
    let leader = leader_of(world, 0);
    world.nodes[leader].kill(0);
    let killed = write_after_failover(world, leader, 0, 1, KILLED_MS);
    world.start(leader);
    heal(world);

    let leader = leader_of(world, 0);
    // Its lease is as fresh as it can be.
    let mut written = ask(world, leader, |handle| notes::put(handle, 0, 2));
    while written.try_recv().is_err() {
        world.tick();
    }
    cut(world, leader, &[(leader + 1) % 3, (leader + 2) % 3]);
    world.pass(READ_LEASE_MS);
    let mut read = ask(world, leader, |handle| notes::read(handle, 0));
    let limit = SILENT_MS - READ_LEASE_MS;
    let silent = READ_LEASE_MS + write_after_failover(world, leader, 0, 3, limit);
    assert!(
        !matches!(read.try_recv(), Ok(Ok(_))),
        "a read used the end of the lease, which is the margin for drift"
    );
    format!("a write {killed} ms after a kill, {silent} ms after a cut")
}

/// Each follower in turn is drained while the leader dies: the other one wins, unless only the drained one has the log.
pub(crate) fn draining_candidate(world: &mut World) -> String {
    for (note, (step, is_needed)) in (0..).zip([(1, false), (2, false), (1, true)]) {
        let leader = leader_of(world, 0);
        let (drained, other) = ((leader + step) % 3, (leader + 3 - step) % 3);
        let id = world.nodes[drained].id.expect("a member");
        ask(world, leader, |handle| async move {
            handle.drain(id, true).await
        });
        world.pass(2_000);
        if is_needed {
            cut(world, leader, &[other]);
            ask(world, leader, |handle| notes::put(handle, 0, 100));
            world.pass(200);
        }
        world.nodes[leader].kill(0);
        write_after_failover(world, leader, 0, note, 5_000);
        assert_eq!(
            leads(world, drained, 0),
            is_needed,
            "whether the drained node won"
        );
        world.start(leader);
        world.network.set_weather(Weather::default());
        world.until(REST_MS, "all are back", World::is_settled);
        ask(world, other, |handle| async move {
            handle.drain(id, false).await
        });
        world.pass(1_000);
        heal(world);
    }
    "3 elections".to_owned()
}

/// One follower of the metadata group falls silent, and the other is decommissioned before gossip has noticed. The group
/// keeps its three voters, and so its quorum, until the silent one is back.
pub(crate) fn shrink_beside_silence(world: &mut World) -> String {
    let leader = world.index_of(world.leader().expect("a leader"));
    let (silent, leaving) = ((leader + 1) % 3, (leader + 2) % 3);
    let id = world.nodes[leaving].id.expect("a member");
    cut(world, silent, &[leader, leaving]);
    ask(world, leader, |handle| async move {
        handle.decommission(id).await
    });
    world.pass(5_000);
    let mut written = ask(world, leader, |handle| async move {
        handle.drain(id, true).await
    });
    world.pass(2_000);
    let written = written.try_recv();
    assert!(
        matches!(written, Ok(Ok(()))),
        "the metadata group took no write: {written:?}"
    );
    world.network.set_weather(Weather::default());
    let left = world.until(REST_MS, "the node has left", World::is_settled);
    format!("the node left {left} ms after the silence")
}

/// Of four nodes, one has no replica of a shard. It must find the successor of a silent leader, whom the table still prefers.
pub(crate) fn owner_without_replica(world: &mut World) -> String {
    world.add_node();
    world.pass(5_000);
    world.until(REST_MS, "the fourth node has its share", World::is_balanced);
    let table = world.table().expect("a table");
    let (shard, entry) = table.shards().next().expect("a shard");
    let preferred = entry.preferred_leader.expect("a preferred leader");
    let silent = world.index_of(preferred);
    let others = Vec::from_iter((0..4).filter(|it| *it != silent));
    let lacks = |it: &usize| {
        !entry
            .holders
            .contains(&world.nodes[*it].id.expect("a member"))
    };
    let outsider = others
        .iter()
        .copied()
        .find(lacks)
        .expect("a node without a replica");
    let owner = |world: &World, index: usize| world.nodes[index].handle().expect("up").owner(shard);

    cut(world, silent, &others);
    world.pass(3_000);
    assert_eq!(owner(world, outsider), Owner::There(preferred));
    ask(world, outsider, |handle| async move {
        handle.look_up_owner(shard).await;
    });
    world.pass(300);
    let leader = others.iter().find(|it| owner(world, **it) == Owner::Here);
    let leader = world.nodes[*leader.expect("a new leader")]
        .id
        .expect("a member");
    assert_eq!(owner(world, outsider), Owner::There(leader));
    format!("{leader} was found in the place of {preferred}")
}

/// The leader stops right after a shard has moved off another node. The replica that is left there hears of no election.
pub(crate) fn owner_after_move(world: &mut World) -> String {
    world.add_node();
    world.until(REST_MS, "a replica has moved", |world| {
        moved_replica(world).is_some()
    });
    let (outsider, group) = moved_replica(world).expect("a move");
    let shard = ShardId(group.0);
    let owner = |world: &World, index: usize| Some(world.nodes[index].handle()?.owner(shard));
    let leader = |world: &World| (0..4).find(|index| owner(world, *index) == Some(Owner::Here));
    world.until(REST_MS, "it has a leader", |world| leader(world).is_some());
    let old = leader(world).expect("a leader");
    world.nodes[old].stop();
    world.until(REST_MS, "another node leads", |world| {
        world.nodes[old].is_down() && leader(world).is_some()
    });
    world.pass(1_000);
    ask(world, outsider, |handle| async move {
        handle.look_up_owner(shard).await;
    });
    world.pass(300);
    let new = world.nodes[leader(world).expect("a leader")].id;
    assert!(world.nodes[outsider].has_log(group), "erased too early");
    assert_eq!(owner(world, outsider), new.map(Owner::There));
    "the new leader was found beside a replica that has left".to_owned()
}

/// A node restarts right after a shard has moved off it, and still erases its replica.
pub(crate) fn restart_after_move(world: &mut World) -> String {
    world.add_node();
    world.until(REST_MS, "a replica has moved", |world| {
        moved_replica(world).is_some()
    });
    let (index, group) = moved_replica(world).expect("a move");
    world.nodes[index].stop();
    world.until(REST_MS, "the node has stopped", |world| {
        world.nodes[index].is_down()
    });
    world.start(index);
    assert!(world.nodes[index].has_log(group), "erased before the stop");
    let erased = world.until(REST_MS, "the replica is erased", |world| {
        !world.nodes[index].has_log(group)
    });
    format!("the replica was erased {erased} ms after the restart")
}

/// A node finishes an erasure that its last process left half done.
pub(crate) fn interrupted_erasure(world: &mut World) -> String {
    world.add_node();
    world.until(REST_MS, "a replica has moved", |world| {
        moved_replica(world).is_some()
    });
    let (index, group) = moved_replica(world).expect("a move");
    let is_erased = |world: &World| !world.nodes[index].has_data(group);
    world.until(REST_MS, "the replica is erased", is_erased);
    let leftovers: [fn(&Node, GroupId); 2] = [Node::leave_state, Node::leave_blob];
    for leave in leftovers {
        world.nodes[index].stop();
        world.until(REST_MS, "the node has stopped", |world| {
            world.nodes[index].is_down()
        });
        leave(&world.nodes[index], group);
        world.start(index);
        assert!(!is_erased(world) && !world.nodes[index].has_log(group));
        world.until(REST_MS, "the leftover is erased", is_erased);
    }
    "state and blobs were erased without a log".to_owned()
}

/// Finds one of the first three nodes, and a shard that its own table no longer gives it.
fn moved_replica(world: &World) -> Option<(usize, GroupId)> {
    (0..3).find_map(|index| {
        let handle = world.nodes[index].handle()?;
        let (table, id) = (handle.table(), handle.node_id());
        let (shard, _) = table
            .shards()
            .find(|(_, entry)| !entry.replicas.contains(&id) && !entry.holders.contains(&id))?;
        Some((index, GroupId(shard.0)))
    })
}

/// After a storm, every node gives every book whole.
pub(crate) fn read_through_every_node(world: &mut World) {
    let mut reads = Vec::new();
    for index in (0..world.nodes.len()).filter(|index| world.nodes[*index].handle().is_some()) {
        reads.extend(
            (0..BOOKS).map(|book| (book, ask(world, index, |handle| notes::read(handle, book)))),
        );
    }
    world.until(REST_MS, "all have answered", |_| {
        reads.iter().all(|(_, read)| !read.is_empty())
    });
    for (book, mut read) in reads {
        world
            .clients
            .check_end(book, read.try_recv().unwrap().expect("a cluster at rest"));
    }
}

/// Waits until a node other than `old` leads the shard of `book` and has acknowledged `note`; returns how long that took.
fn write_after_failover(world: &mut World, old: usize, book: Book, note: u64, limit: u64) -> u64 {
    let begun = now_ms();
    let mut written = None;
    loop {
        let waited = now_ms() - begun;
        assert!(waited <= limit, "no failover within {limit} ms");
        match written.as_mut().map(oneshot::Receiver::try_recv) {
            Some(Ok(Ok(_))) => return waited,
            Some(Err(oneshot::error::TryRecvError::Empty)) => {}
            _ => {
                let new = (0..3).find(|index| *index != old && leads(world, *index, book));
                written = new.map(|new| ask(world, new, |handle| notes::put(handle, book, note)));
            }
        }
        world.tick();
    }
}

fn leads(world: &World, index: usize, book: Book) -> bool {
    world.nodes[index].handle().is_some_and(|handle| {
        let report = handle.report().expect("a running node");
        let wanted = handle.shard_of(&[book]);
        let mut groups = report.shards.iter();
        groups.any(|(shard, group)| *shard == wanted && group.leader == Some(report.node))
    })
}

fn leader_of(world: &World, book: Book) -> usize {
    let leader = (0..3).find(|index| leads(world, *index, book));
    leader.expect("a cluster at rest")
}

/// Cuts both ways between the node at `index` and each of `others`.
fn cut(world: &World, index: usize, others: &[usize]) {
    let host = |index: usize| world.nodes[index].host;
    let ways = |other: &usize| [(host(index), host(*other)), (host(*other), host(index))];
    let cut: BTreeSet<_> = others.iter().flat_map(ways).collect();
    world.trace.say(format!("nothing goes {cut:?}"));
    world.network.set_weather(Weather {
        cut,
        ..Weather::default()
    });
}

/// Waits until each shard is led where the table wants it, so that no transfer comes between.
fn heal(world: &mut World) {
    world.network.set_weather(Weather::default());
    world.until(REST_MS, "the leaders are back", World::is_balanced);
}

fn ask<T, F>(world: &World, index: usize, call: impl FnOnce(Handle) -> F) -> oneshot::Receiver<T>
where
    F: Future<Output = T> + Send + 'static,
    T: Send + 'static,
{
    let node = &world.nodes[index];
    let call = call(node.handle().expect("a running node").clone());
    let (sender, answer) = oneshot::channel();
    node.run(async move { drop(sender.send(call.await)) });
    answer
}
