//! The world of a run: machines, network and clients, moved on together, a moment at a time, by one thread.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use aiex_coordinator::{GroupReport, Handle, NodeId, NodeState, PlacementTable, ShardId};
use aiex_storage::GroupId;
use rand::{Rng, SeedableRng, rngs::StdRng};

use crate::{
    claims::Claims,
    clients::{BOOKS, Clients},
    network::Network,
    node::{Life, Node},
    notes, seeded_clock_and_random,
    trace::Trace,
};

/// Time between two looks at who leads, in milliseconds.
const LOOK_MS: u64 = 100;
/// The metadata group among the shards.
const METADATA: ShardId = ShardId(0xf000);

/// See the module's text.
pub(crate) struct World {
    pub(crate) chance: StdRng,
    pub(crate) nodes: Vec<Node>,
    pub(crate) network: Network,
    pub(crate) clients: Clients,
    pub(crate) claims: Claims,
    pub(crate) counter: crate::registry_counter::RegistryCounter,
    /// Whether clients have new wishes.
    pub(crate) busy: bool,
    pub(crate) trace: Trace,
    carriers: Life,
}

impl World {
    /// Makes `count` machines and starts them; those behind the first join it.
    pub(crate) fn new(seed: u64, count: u8) -> Self {
        let (trace, carriers) = (Trace::default(), Life::new());
        let network = Network::new(carriers.runtime.handle().clone(), seed, trace.clone());
        let mut world = Self {
            chance: StdRng::seed_from_u64(seed),
            nodes: Vec::new(),
            network,
            clients: Clients::new(),
            claims: Claims::default(),
            counter: Default::default(),
            busy: false,
            trace,
            carriers,
        };
        for _ in 0..count {
            world.add_node();
            let last = world.nodes.len() - 1;
            // One after the other, so that ids follow hosts.
            world.until(60_000, "a node starts", |world| {
                world.nodes[last].handle().is_some()
            });
        }
        world
    }

    /// Starts one machine more.
    pub(crate) fn add_node(&mut self) {
        let host = self.nodes.len() as u8 + 1;
        self.nodes.push(Node::new(host));
        self.start(self.nodes.len() - 1);
    }

    /// Starts the process of a machine that is down.
    pub(crate) fn start(&mut self, index: usize) {
        let seed = self.chance.random();
        let node = &mut self.nodes[index];
        self.trace.say(format!("node {} starts", node.host));
        node.start(&self.network, seed);
    }

    /// Lets a moment pass.
    pub(crate) fn tick(&mut self) {
        seeded_clock_and_random::pass();
        self.carriers.go_on();
        for index in 0..self.nodes.len() {
            if let Some(error) = self.nodes[index].live() {
                self.trace
                    .say(format!("node {} was not let in: {error}", index + 1));
                self.start(index);
            }
        }
        self.clients
            .act(&self.nodes, self.busy, &mut self.chance, &self.trace);
        self.claims.check_answers();
        if seeded_clock_and_random::now_ms().is_multiple_of(LOOK_MS) {
            self.look_at_leaders();
            self.stop_who_left();
        }
    }

    /// Returns the newest table that a node knows.
    pub(crate) fn table(&self) -> Option<Arc<PlacementTable>> {
        let handles = self.nodes.iter().filter_map(Node::handle);
        handles.map(Handle::table).max_by_key(|table| table.epoch)
    }

    /// Stops the process of a node that has left for ever, as its operator would.
    fn stop_who_left(&mut self) {
        let Some(table) = self.table() else { return };
        for node in self.nodes.iter_mut().filter(|node| !node.gone) {
            let entry = node.id.and_then(|id| table.node(id));
            if entry.is_some_and(|entry| entry.state == NodeState::Tombstoned) {
                self.trace.say(format!("node {} has left", node.host));
                node.gone = true;
                node.stop();
            }
        }
    }

    pub(crate) fn pass(&mut self, ms: u64) {
        let end = seeded_clock_and_random::now_ms() + ms;
        while seeded_clock_and_random::now_ms() < end {
            self.tick();
        }
    }

    /// Waits for `reached`, at most for `limit_ms`; returns how long it took.
    pub(crate) fn until(
        &mut self,
        limit_ms: u64,
        what: &str,
        reached: impl Fn(&Self) -> bool,
    ) -> u64 {
        let begun = seeded_clock_and_random::now_ms();
        while !reached(self) {
            let waited = seeded_clock_and_random::now_ms() - begun;
            assert!(
                waited < limit_ms,
                "not within {limit_ms} ms: {what}\n{}",
                self.state()
            );
            self.pass(LOOK_MS);
        }
        seeded_clock_and_random::now_ms() - begun
    }

    /// Returns what every running node says of its groups.
    fn reports(&self) -> Vec<(NodeId, ShardId, GroupReport)> {
        let handles = self.nodes.iter().filter_map(Node::handle);
        let reports = handles.filter_map(|handle| handle.report().ok());
        let groups = reports.flat_map(|report| {
            let metadata = (report.node, METADATA, report.metadata);
            let shards = report.shards.into_iter();
            let shards = shards.map(move |(shard, group)| (report.node, shard, group));
            shards.chain([metadata])
        });
        groups.collect()
    }

    /// Checks that no group has stopped, and puts every leader to the proof.
    fn look_at_leaders(&mut self) {
        for (id, shard, group) in self.reports() {
            assert_eq!(group.failure, None, "node {id} stopped shard {shard}");
            if shard != METADATA && group.leader == Some(id) {
                let node = self.nodes.iter().find(|node| node.id == Some(id));
                self.claims.begin(node.expect("it reports"), shard);
            } else if self.busy && group.leader == Some(id) {
                self.counter.raise(&self.nodes[self.index_of(id)]);
            }
        }
    }

    /// Returns who leads the metadata group, if a node knows.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let reports = self.reports().into_iter();
        let led = reports
            .filter(|(node, shard, group)| *shard == METADATA && group.leader == Some(*node));
        led.max_by_key(|(_, _, group)| group.term)
            .map(|(node, ..)| node)
    }

    /// Returns true if the groups are where the table wants them, whole and in agreement, and nobody has left halfway.
    pub(crate) fn is_settled(&self) -> bool {
        let Some(table) = self.table() else {
            return false;
        };
        let present = table
            .nodes()
            .iter()
            .filter(|n| n.state != NodeState::Tombstoned);
        let present: BTreeSet<_> = present.map(|n| n.id).collect();
        if table.nodes().iter().any(|n| n.state == NodeState::Leaving) {
            return false;
        }
        let mut seen: BTreeMap<ShardId, Vec<(NodeId, GroupReport)>> = BTreeMap::new();
        for (node, shard, group) in self.reports() {
            if present.contains(&node) {
                seen.entry(shard).or_default().push((node, group));
            }
        }
        let agree = |shard: ShardId, members: &BTreeSet<NodeId>| {
            let Some(replicas) = seen.get(&shard) else {
                return false;
            };
            let here: BTreeSet<_> = replicas.iter().map(|(node, _)| *node).collect();
            let (_, first) = &replicas[0];
            let same = |(_, group): &(NodeId, GroupReport)| {
                let all: BTreeSet<_> = &group.voters | &group.learners;
                group.settled
                    && group.leader.is_some()
                    && all == *members
                    && (group.leader, group.term, group.applied_index)
                        == (first.leader, first.term, first.applied_index)
            };
            *members == here && replicas.iter().all(same)
        };
        let shards = table.shards().all(|(shard, entry)| {
            let wanted: BTreeSet<_> = entry.replicas.iter().copied().collect();
            let holders: BTreeSet<_> = entry.holders.iter().copied().collect();
            wanted.len() == present.len().min(3) && wanted == holders && agree(shard, &wanted)
        });
        shards && agree(METADATA, &present)
    }

    /// Returns true if the cluster is settled, and each shard is led by the node that the table prefers.
    pub(crate) fn is_balanced(&self) -> bool {
        let Some(table) = self.table() else {
            return false;
        };
        let is_preferred = |(_, shard, group): &(NodeId, ShardId, GroupReport)| {
            let entry = table.shard(*shard);
            entry.is_none_or(|entry| entry.preferred_leader == group.leader)
        };
        let is_up = |node: &Node| node.handle().is_some();
        self.nodes.iter().all(is_up) && self.is_settled() && self.reports().iter().all(is_preferred)
    }

    /// Returns the position of the node `id` among the machines.
    pub(crate) fn index_of(&self, id: NodeId) -> usize {
        let index = self.nodes.iter().position(|node| node.id == Some(id));
        index.expect("a node of this run")
    }

    /// Checks that all replicas hold the same, and that it is what the clients were told.
    pub(crate) fn check_states(&mut self) {
        let table = self.table().expect("a node");
        for (shard, entry) in table.shards() {
            let holders = self
                .nodes
                .iter()
                .filter(|node| node.id.is_some_and(|id| entry.replicas.contains(&id)));
            let mut contents = holders.map(|node| (node.host, node.content(GroupId(shard.0))));
            let (first, content) = contents.next().expect("a replica");
            for (node, other) in contents {
                assert!(
                    content == other,
                    "nodes {first} and {node} differ in shard {shard}"
                );
            }
            let books = (0..BOOKS).filter(|book| table.shard_of(&[*book]) == shard);
            for book in books {
                let notes = content
                    .iter()
                    .filter(|(key, _)| key.starts_with(&[b'n', book]));
                let notes = notes.map(|(_, note)| notes::number(note)).collect();
                self.clients.check_end(book, notes);
            }
        }
    }

    /// Describes how the groups stand, for a failure.
    fn state(&self) -> String {
        let mut text = String::new();
        for (node, shard, group) in self.reports() {
            text += &format!(
                "node {node} shard {shard}: term {} led by {:?}, voters {:?}, learners {:?}, settled {}, {} of {}\n",
                group.term,
                group.leader,
                group.voters,
                group.learners,
                group.settled,
                group.applied_index,
                group.last_log_index
            );
        }
        text
    }
}
