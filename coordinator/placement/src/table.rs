//! The placement table: the one truth about which shard owns a slot and which nodes should hold a shard.
//!
//! A table never changes: [`change`] makes the next one, and the metadata group commits it if nobody was faster.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{Assignment, Error, NodeId, REPLICAS, SLOT_COUNT, ShardId, Slot, slot_of};

mod change;

/// A node's membership state, as decided by the cluster; whether it answers is [`crate::Liveness`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeState {
    /// Takes load.
    Up,
    /// Was told to leave: everything moves off it.
    Leaving,
    /// Gone for ever; its id is never used again.
    Tombstoned,
}

/// What a node says of itself when it joins or comes back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFacts {
    /// Failure domain; nodes of an empty zone name share one.
    pub zone: String,
    /// Where other nodes reach its groups, empty while it is alone.
    pub peer_address: String,
    /// Where its gossip listens, empty while it is alone.
    pub gossip_address: String,
    /// Where clients reach it.
    pub client_address: String,
    /// Its release, for people.
    pub version: String,
    /// The newest feature level that its program knows.
    pub feature_level: u32,
}

/// What the table knows of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeEntry {
    /// Who.
    pub id: NodeId,
    /// Chosen by the node before it had an id, so that a repeated wish to join is the same wish.
    pub instance: [u8; 16],
    /// What it last said of itself.
    pub facts: NodeFacts,
    /// What was decided about it.
    pub state: NodeState,
}

/// What the table knows of a shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardEntry {
    /// Nodes that should hold it; its leader brings the group there.
    pub replicas: Vec<NodeId>,
    /// Nodes that voted when its leader last reported a settled group.
    pub holders: Vec<NodeId>,
    /// Who should lead it.
    pub preferred_leader: Option<NodeId>,
}

/// The committed placement; every change makes a table with the next epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlacementTable {
    /// Counts the changes; a request with an older epoch is refreshed.
    pub epoch: u64,
    /// What every node may rely on that the others understand.
    pub feature_level: u32,
    /// Nodes that should lead nothing, until an operator says otherwise.
    pub draining: BTreeSet<NodeId>,
    /// Whether an operator has stopped all moves that nobody asked for.
    pub paused: bool,
    slots: Vec<ShardId>,
    pub(crate) shards: Vec<ShardEntry>,
    pub(crate) nodes: Vec<NodeEntry>,
}

impl PlacementTable {
    /// Makes the first table, epoch 1: slot `i` belongs to shard `i % N`, and every shard is where `plan` wants it.
    ///
    /// # Errors
    /// [`Error::StrayReplica`] when a replica is not among `nodes`, [`Error::StraySlot`] when `plan` is empty.
    pub fn initial(nodes: Vec<NodeEntry>, plan: &[Assignment]) -> Result<Self, Error> {
        let shard_count = plan.len().max(1) as u16;
        let levels = nodes.iter().map(|node| node.facts.feature_level);
        let table = Self {
            epoch: 1,
            feature_level: levels.min().unwrap_or_default(),
            draining: BTreeSet::new(),
            paused: false,
            slots: (0..SLOT_COUNT)
                .map(|slot| ShardId(slot % shard_count))
                .collect(),
            shards: plan
                .iter()
                .map(|a| ShardEntry {
                    replicas: a.replicas.clone(),
                    holders: a.replicas.clone(),
                    preferred_leader: a.preferred_leader,
                })
                .collect(),
            nodes,
        };
        table.validate()?;
        Ok(table)
    }

    /// Checks that slots, shards and nodes agree; called on whatever comes from outside.
    ///
    /// # Errors
    /// The first disagreement found.
    pub fn validate(&self) -> Result<(), Error> {
        if self.slots.len() != usize::from(SLOT_COUNT) {
            return Err(Error::SlotCount {
                found: self.slots.len(),
            });
        }
        for (slot, &shard) in self.slots.iter().enumerate() {
            if self.shard(shard).is_none() {
                let slot = slot as u16;
                return Err(Error::StraySlot { slot, shard });
            }
        }
        let mut known = BTreeSet::new();
        if let Some(double) = self.nodes.iter().find(|node| !known.insert(node.id)) {
            return Err(Error::DoubleNode { node: double.id });
        }
        for (shard, entry) in self.shards() {
            let mut named = entry.replicas.iter().chain(&entry.holders);
            if let Some(&node) = named.find(|node| !known.contains(node)) {
                return Err(Error::StrayReplica { shard, node });
            }
        }
        Ok(())
    }

    /// Returns the shard that owns `slot`.
    pub fn shard_of_slot(&self, slot: Slot) -> ShardId {
        // A valid table has every slot; the fallback only keeps the lookup total.
        self.slots
            .get(usize::from(slot.0 % SLOT_COUNT))
            .copied()
            .unwrap_or(ShardId(0))
    }

    /// Returns the shard that owns `key`.
    pub fn shard_of(&self, key: &[u8]) -> ShardId {
        self.shard_of_slot(slot_of(key))
    }

    /// Returns how many shards there are.
    pub fn shard_count(&self) -> u16 {
        self.shards.len() as u16
    }

    /// Returns the entry of `shard`.
    pub fn shard(&self, shard: ShardId) -> Option<&ShardEntry> {
        self.shards.get(usize::from(shard.0))
    }

    /// Returns every shard with its entry, in order.
    pub fn shards(&self) -> impl Iterator<Item = (ShardId, &ShardEntry)> {
        (0..).map(ShardId).zip(&self.shards)
    }

    /// Returns the entry of `node`, which may have left long ago.
    pub fn node(&self, node: NodeId) -> Option<&NodeEntry> {
        self.nodes.iter().find(|entry| entry.id == node)
    }

    /// Returns the newest node whose host name begins with the label `name`, unless several addresses do.
    pub fn node_named(&self, name: &str) -> Option<&NodeEntry> {
        let is_named = |node: &&NodeEntry| {
            let rest = node.facts.peer_address.strip_prefix(name);
            rest.is_some_and(|rest| rest.starts_with(['.', ':']))
        };
        let mut named = self.nodes.iter().rev().filter(is_named);
        let newest = named.next()?;
        named
            .all(|other| other.facts.peer_address == newest.facts.peer_address)
            .then_some(newest)
    }

    /// Returns all nodes that ever joined, the tombstoned ones too.
    pub fn nodes(&self) -> &[NodeEntry] {
        &self.nodes
    }

    /// Returns whether `node` has left for ever.
    pub fn is_removed(&self, node: NodeId) -> bool {
        self.node(node)
            .is_some_and(|entry| entry.state == NodeState::Tombstoned)
    }

    /// Counts the nodes that have left for ever. The count never falls.
    ///
    /// A shard's log goes back only in a quorum restore, which removes the lost nodes first. So whoever keeps a position or
    /// a copy of a shard's data keeps this count with it, and trusts the copy only while the count is the same.
    pub fn removed_count(&self) -> u64 {
        let removed = self
            .nodes
            .iter()
            .filter(|node| node.state == NodeState::Tombstoned);
        removed.count() as u64
    }

    /// Returns the members that had the peer address of `node` before it joined.
    pub fn predecessors(&self, node: NodeId) -> impl Iterator<Item = &NodeEntry> {
        let address = self.node(node).map(|entry| &entry.facts.peer_address);
        self.nodes.iter().filter(move |other| {
            other.id < node
                && other.state != NodeState::Tombstoned
                && Some(&other.facts.peer_address) == address
        })
    }

    /// Returns whether the cluster lacks copies that `node` can make up for: those of a predecessor, or of a shard that is
    /// short of them.
    pub fn awaits_copies(&self, node: NodeId) -> bool {
        let is_short =
            |shard: &ShardEntry| shard.holders.len() < REPLICAS && !shard.holders.contains(&node);
        self.predecessors(node).next().is_some() || self.shards.iter().any(is_short)
    }

    /// Returns whether a shard is being copied to some node.
    pub fn is_copying(&self) -> bool {
        let is_copied =
            |shard: &ShardEntry| shard.replicas.iter().any(|it| !shard.holders.contains(it));
        self.shards.iter().any(is_copied)
    }

    /// Returns whether a shard is on `node`, or should be.
    pub fn is_holding(&self, node: NodeId) -> bool {
        let mut named = self
            .shards
            .iter()
            .flat_map(|s| s.replicas.iter().chain(&s.holders));
        named.any(|holder| *holder == node)
    }
}

#[cfg(test)]
mod tests;
