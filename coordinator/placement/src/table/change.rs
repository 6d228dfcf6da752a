//! Changes of the placement table: nodes that join, restart, drain and leave, and shards whose voters changed.

use std::collections::{BTreeMap, BTreeSet};

use super::{NodeEntry, NodeFacts, NodeState, PlacementTable};
use crate::{Error, NodeId, ShardId};

impl PlacementTable {
    /// Adds a node, under an id above all that were ever given. It holds nothing yet. The same `instance` always
    /// gets the same id, however often it asks.
    ///
    /// # Errors
    /// [`Error::FeatureLevel`] when its release is too far from the others, [`Error::Gone`] when the instance has left.
    pub fn admitted(&self, instance: [u8; 16], facts: NodeFacts) -> Result<(Self, NodeId), Error> {
        if let Some(known) = self.nodes.iter().find(|node| node.instance == instance) {
            return Ok((self.with_facts(known.id, facts)?, known.id));
        }
        let levels = self.nodes.iter().map(|node| node.facts.feature_level);
        self.check_level(&facts, levels.fold(self.feature_level + 2, u32::max))?;
        let highest = self.nodes.iter().map(|node| node.id.0).max();
        let id = NodeId(highest.unwrap_or_default() + 1);
        let mut next = self.next();
        next.nodes.push(NodeEntry {
            id,
            instance,
            facts,
            state: NodeState::Up,
        });
        Ok((next, id))
    }

    /// Notes what a node that came back says of itself now.
    ///
    /// # Errors
    /// As [`PlacementTable::admitted`], and [`Error::UnknownNode`].
    pub fn with_facts(&self, node: NodeId, facts: NodeFacts) -> Result<Self, Error> {
        let mut next = self.next();
        let entry = next.member_mut(node)?;
        // However far ahead it is: the level can be raised only after all members have told theirs.
        self.check_level(&facts, u32::MAX)?;
        entry.facts = facts;
        Ok(next)
    }

    /// Notes an operator's wish that `node` leads nothing, or takes its part again.
    ///
    /// # Errors
    /// [`Error::UnknownNode`] and [`Error::Gone`].
    pub fn drained(&self, node: NodeId, on: bool) -> Result<Self, Error> {
        let mut next = self.next();
        next.member_mut(node)?;
        if on {
            next.draining.insert(node);
        } else {
            next.draining.remove(&node);
        }
        Ok(next)
    }

    /// Notes an operator's wish that `node` leaves for ever. It goes once everything has moved off it.
    ///
    /// # Errors
    /// [`Error::UnknownNode`], [`Error::Gone`], and [`Error::LastNode`] when no other node stays.
    pub fn leaving(&self, node: NodeId) -> Result<Self, Error> {
        let mut next = self.next();
        next.member_mut(node)?.state = NodeState::Leaving;
        if next.nodes.iter().all(|n| n.state != NodeState::Up) {
            return Err(Error::LastNode { node });
        }
        Ok(next)
    }

    /// Ends the membership of nodes that are lost, whatever they still hold.
    ///
    /// # Errors
    /// [`Error::UnknownNode`].
    pub fn without(&self, lost: &BTreeSet<NodeId>) -> Result<Self, Error> {
        let mut next = self.next();
        for node in lost.iter().filter(|node| !self.is_removed(**node)) {
            next.member_mut(*node)?.state = NodeState::Tombstoned;
            next.draining.remove(node);
        }
        Ok(next)
    }

    /// Stops the moves that nobody asked for, or lets them go on.
    pub fn with_paused(&self, paused: bool) -> Self {
        Self {
            paused,
            ..self.next()
        }
    }

    /// Raises the feature level to `level`, unless it is there already.
    ///
    /// # Errors
    /// [`Error::LevelStep`] for a lower one, [`Error::Behind`] as [`PlacementTable::raised`].
    pub fn at_level(&self, level: u32) -> Result<Self, Error> {
        match level.checked_sub(self.feature_level) {
            Some(0) => Ok(self.clone()),
            Some(_) => self.raised_to(level),
            None => Err(Error::LevelStep {
                current: self.feature_level,
            }),
        }
    }

    /// Raises the feature level by one, which lets older releases no longer join.
    ///
    /// # Errors
    /// [`Error::Behind`] names a node that does not know the next level.
    pub fn raised(&self) -> Result<Self, Error> {
        self.raised_to(self.feature_level + 1)
    }

    fn raised_to(&self, feature_level: u32) -> Result<Self, Error> {
        let mut members = self
            .nodes
            .iter()
            .filter(|n| n.state != NodeState::Tombstoned);
        match members.find(|node| node.facts.feature_level < feature_level) {
            Some(older) => Err(Error::Behind { node: older.id }),
            None => Ok(Self {
                feature_level,
                ..self.next()
            }),
        }
    }

    /// Notes who holds the shards whose leaders report a settled group.
    pub fn with_holders(&self, settled: &BTreeMap<ShardId, BTreeSet<NodeId>>) -> Self {
        let mut next = self.next();
        for (shard, entry) in (0..).map(ShardId).zip(&mut next.shards) {
            let known: BTreeSet<_> = entry.holders.iter().copied().collect();
            match settled.get(&shard) {
                Some(voters) if *voters != known => {
                    entry.holders = voters.iter().copied().collect();
                }
                _ => {}
            }
        }
        next
    }

    fn next(&self) -> Self {
        let mut next = self.clone();
        next.epoch += 1;
        next
    }

    fn member_mut(&mut self, node: NodeId) -> Result<&mut NodeEntry, Error> {
        let entry = self.nodes.iter_mut().find(|entry| entry.id == node);
        match entry.ok_or(Error::UnknownNode { node })? {
            gone if gone.state == NodeState::Tombstoned => Err(Error::Gone { node }),
            member => Ok(member),
        }
    }

    /// An older release cannot read what the others may already write.
    fn check_level(&self, facts: &NodeFacts, highest: u32) -> Result<(), Error> {
        let (node, cluster) = (facts.feature_level, self.feature_level);
        if (cluster..=highest).contains(&node) {
            return Ok(());
        }
        Err(Error::FeatureLevel { node, cluster })
    }
}
