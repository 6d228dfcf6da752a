//! Raft reconfiguration: the next membership change that brings a group to where the placement table wants it.
//!
//! One step at a time, each derived only from the group's current state, so a new leader continues where the last one
//! stopped. Where a group should be is decided elsewhere. The group is done when there is no next step and the voters are
//! the target voters.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use crate::NodeId;

/// A follower that lacks more entries than this has not caught up.
pub const MAX_LAG: u64 = 1000;

/// The state of a Raft group as its leader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupView<'a> {
    /// The leader, which is this node.
    pub leader: NodeId,
    /// Who should vote, in the order of the table; empty while the table does not say.
    pub target_voters: &'a [NodeId],
    /// Who should lead.
    pub preferred_leader: Option<NodeId>,
    /// Who should be a learner at least: every node for the metadata group, nobody for a shard.
    pub target_members: BTreeSet<NodeId>,
    /// Who votes; while `joint`, who votes before or after the change.
    pub voters: BTreeSet<NodeId>,
    /// The members without a vote.
    pub learners: BTreeSet<NodeId>,
    /// Whether the group is in joint consensus: a change of voters is half done.
    pub joint: bool,
    /// Whether the membership is committed.
    pub committed: bool,
    /// The last entry of the leader's log.
    pub last_index: u64,
    /// The last log entry that each follower has.
    pub match_index: BTreeMap<NodeId, u64>,
    /// Followers that said just now that they have all blobs.
    pub with_all_blobs: BTreeSet<NodeId>,
    /// Nodes that answer.
    pub alive: BTreeSet<NodeId>,
    /// Nodes that should lead nothing.
    pub draining: BTreeSet<NodeId>,
}

/// One step of a reconfiguration; idempotent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reconfiguration {
    /// Add a node as a learner.
    AddLearner(NodeId),
    /// Remove a learner.
    RemoveLearner(NodeId),
    /// Make these the voters; differs from the voters now by one node.
    SetVoters(BTreeSet<NodeId>),
    /// Transfer leadership.
    TransferTo(NodeId),
}

/// Returns the next step for the leader of a group, or `None` when it has to wait or nothing is left to do.
///
/// New voters come before old ones go, one at a time, and only into a group whose majority answers and has caught up
/// before and after. A leader that should lead nothing hands over first; one that should leave, before it is removed.
pub fn next_reconfiguration(view: &GroupView<'_>) -> Option<Reconfiguration> {
    if !view.committed || view.target_voters.is_empty() {
        return None;
    }
    if view.joint {
        return Some(Reconfiguration::SetVoters(view.joint_change_target()));
    }
    let hand_over = |due: bool| due.then(|| view.better_leader()).flatten();
    hand_over(view.draining.contains(&view.leader))
        .map(Reconfiguration::TransferTo)
        .or_else(|| view.add_learner())
        .or_else(|| view.promote_learner())
        .or_else(|| view.remove_voter())
        .or_else(|| view.unwanted_learner().map(Reconfiguration::RemoveLearner))
        .or_else(|| hand_over(view.voters == view.target_set()).map(Reconfiguration::TransferTo))
}

impl GroupView<'_> {
    fn target_set(&self) -> BTreeSet<NodeId> {
        self.target_voters.iter().copied().collect()
    }

    /// Whether a node could take over from the leader right now.
    fn is_caught_up(&self, node: NodeId) -> bool {
        let lag = |match_index: &u64| self.last_index.saturating_sub(*match_index);
        node == self.leader
            || self.alive.contains(&node)
                && self.with_all_blobs.contains(&node)
                && self
                    .match_index
                    .get(&node)
                    .is_some_and(|m| lag(m) <= MAX_LAG)
    }

    fn has_caught_up_majority(&self, voters: &BTreeSet<NodeId>) -> bool {
        2 * voters
            .iter()
            .filter(|node| self.is_caught_up(**node))
            .count()
            > voters.len()
    }

    fn change_to(&self, voters: BTreeSet<NodeId>) -> Option<Reconfiguration> {
        let is_safe =
            self.has_caught_up_majority(&self.voters) && self.has_caught_up_majority(&voters);
        is_safe.then_some(Reconfiguration::SetVoters(voters))
    }

    /// Where to end a change that an earlier leader left half done: at the target voters if they are one node away, else at
    /// all voters of both sides, which is always one of the two sides.
    fn joint_change_target(&self) -> BTreeSet<NodeId> {
        let target_voters = self.target_set();
        let is_near =
            target_voters.is_subset(&self.voters) && self.voters.len() <= target_voters.len() + 1;
        if is_near
            && target_voters.contains(&self.leader)
            && self.has_caught_up_majority(&target_voters)
        {
            target_voters
        } else {
            self.voters.clone()
        }
    }

    fn add_learner(&self) -> Option<Reconfiguration> {
        let mut due = self.target_voters.iter().chain(&self.target_members);
        let is_new = |node: &&NodeId| {
            !self.voters.contains(node)
                && !self.learners.contains(node)
                && self.alive.contains(node)
        };
        due.find(is_new).copied().map(Reconfiguration::AddLearner)
    }

    fn promote_learner(&self) -> Option<Reconfiguration> {
        let is_ready = |node: &&NodeId| self.learners.contains(node) && self.is_caught_up(**node);
        let ready = self.target_voters.iter().find(is_ready)?;
        self.change_to(&self.voters | &[*ready].into())
    }

    /// Removes a voter that is not a target: a silent one first, the leader last and only after it has handed over.
    fn remove_voter(&self) -> Option<Reconfiguration> {
        let target_voters = self.target_set();
        if !target_voters.is_subset(&self.voters) {
            return None;
        }
        let rank = |node: &NodeId| (*node == self.leader, self.alive.contains(node));
        let leaving = (&self.voters - &target_voters)
            .into_iter()
            .min_by_key(rank)?;
        if leaving == self.leader {
            return self.better_leader().map(Reconfiguration::TransferTo);
        }
        // A copy that is still good stays until all that replace it are good.
        if self.alive.contains(&leaving)
            && !target_voters.iter().all(|node| self.is_caught_up(*node))
        {
            return None;
        }
        self.change_to(&self.voters - &[leaving].into())
    }

    fn unwanted_learner(&self) -> Option<NodeId> {
        let mut learners = self.learners.iter().copied();
        learners
            .find(|node| !self.target_voters.contains(node) && !self.target_members.contains(node))
    }

    /// The caught-up voter with the highest rank, if it is above the leader's own: ranks only rise, so leadership never goes in
    /// circles.
    fn better_leader(&self) -> Option<NodeId> {
        let rank = |node: NodeId| {
            let is_wanted = self.target_voters.contains(&node);
            (
                !self.draining.contains(&node),
                is_wanted,
                self.preferred_leader == Some(node),
            )
        };
        let in_order = self.target_voters.iter().chain(&self.voters).copied();
        in_order
            .filter(|node| self.voters.contains(node) && self.is_caught_up(*node))
            .min_by_key(|node| Reverse(rank(*node)))
            .filter(|node| rank(*node) > rank(self.leader))
    }
}

#[cfg(test)]
mod tests;
