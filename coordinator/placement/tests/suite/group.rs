//! A replicated group as far as its members and the reach of its log matter.
//!
//! Follows the rules of the consensus library: a change of voters goes through a joint membership in two entries, the
//! newest membership counts as soon as it is in a log, and a new leader may not have it.

use std::collections::{BTreeMap, BTreeSet};

use aiex_placement::{GroupView, MAX_LAG, NodeId, Reconfiguration, ShardReport};

use crate::seeded_random::Dice;

/// Entries that a leader writes in a tick, at most.
const WRITES: u64 = 300;
/// Entries that a follower receives in a tick, at most.
const RECEIVED: u64 = 10_000;
/// A leader stops writing when so many entries are not committed.
const UNCOMMITTED: u64 = 600;

/// A step that a leader has decided and not done yet.
#[derive(Debug)]
struct Decided {
    step: Reconfiguration,
    leader: NodeId,
    /// The table that it was decided with.
    epoch: u64,
    /// What it starts from; nothing is done to any other.
    membership: Membership,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Membership {
    /// One set of voters, or two while a change is half done.
    configs: Vec<BTreeSet<NodeId>>,
    learners: BTreeSet<NodeId>,
}

#[derive(Debug)]
pub(crate) struct Group {
    membership: Membership,
    /// The one before, and the entry that commits the newest.
    uncommitted: Option<(Membership, u64)>,
    /// Whether the leader still means to write the second entry of a change.
    second_entry: bool,
    decided: Option<Decided>,
    pub(crate) leader: Option<NodeId>,
    /// Entries in the log of the leader.
    last: u64,
    committed: u64,
    /// Entries on each disk.
    disks: BTreeMap<NodeId, u64>,
}

impl Group {
    pub(crate) fn founded(node: NodeId) -> Self {
        let membership = Membership {
            configs: vec![[node].into()],
            learners: BTreeSet::new(),
        };
        Self {
            membership,
            uncommitted: None,
            second_entry: false,
            decided: None,
            leader: None,
            last: 1,
            committed: 1,
            disks: [(node, 1)].into(),
        }
    }

    pub(crate) fn voters(&self) -> BTreeSet<NodeId> {
        self.membership.configs.iter().flatten().copied().collect()
    }

    /// Who votes, or does again if the leader falls before the newest membership is committed.
    pub(crate) fn possible_voters(&self) -> BTreeSet<NodeId> {
        let before = self.uncommitted.iter().flat_map(|(it, _)| &it.configs);
        before.flatten().copied().chain(self.voters()).collect()
    }

    pub(crate) fn members(&self) -> BTreeSet<NodeId> {
        &self.voters() | &self.membership.learners
    }

    /// Size of the smallest set of voters that still counts, may again if the leader falls, or will in a moment: no check
    /// can see a fault that comes between itself and the change.
    pub(crate) fn fewest_voters(&self) -> usize {
        let before = self.uncommitted.iter().map(|(before, _)| before);
        let configs = before.chain([&self.membership]).flat_map(|m| &m.configs);
        let decided = self.decided.iter().filter_map(|it| match &it.step {
            Reconfiguration::SetVoters(goal) => Some(goal),
            _ => None,
        });
        configs
            .chain(decided)
            .map(BTreeSet::len)
            .min()
            .unwrap_or_default()
    }

    fn has(&self, node: NodeId) -> u64 {
        self.disks.get(&node).copied().unwrap_or_default()
    }

    /// Whether in each set of voters most answer and have what was acknowledged, all but a moment's worth.
    pub(crate) fn has_quorum(&self, alive: &BTreeSet<NodeId>) -> bool {
        let is_good = |n: &&NodeId| alive.contains(n) && self.has(**n) + MAX_LAG >= self.committed;
        let is_quorum = |c: &BTreeSet<NodeId>| 2 * c.iter().filter(is_good).count() > c.len();
        self.membership.configs.iter().all(is_quorum)
    }

    pub(crate) fn is_caught_up(&self) -> bool {
        self.possible_voters()
            .iter()
            .all(|node| self.has(*node) + MAX_LAG >= self.last)
    }

    /// One tick of writing, replicating, committing and electing.
    pub(crate) fn tick(&mut self, alive: &BTreeSet<NodeId>, dice: &mut Dice) {
        if self.leader.is_some_and(|leader| !alive.contains(&leader)) {
            self.leader = None;
        }
        if self.leader.is_none() {
            self.elect(alive, dice);
        }
        let Some(leader) = self.leader else {
            return;
        };
        if self.last - self.committed < UNCOMMITTED {
            self.last += dice.below(WRITES);
        }
        for node in &self.members() & alive {
            let received = if node == leader {
                self.last
            } else {
                self.has(node) + dice.below(RECEIVED)
            };
            self.disks.insert(node, received.min(self.last));
        }
        self.commit();
        if self.second_entry && self.uncommitted.is_none() {
            self.second_entry = false;
            let goal = self.membership.configs.last().cloned().unwrap_or_default();
            self.set_voters(goal);
        }
    }

    fn commit(&mut self) {
        let reach = |config: &BTreeSet<NodeId>| {
            let mut disks: Vec<_> = config.iter().map(|node| self.has(*node)).collect();
            disks.sort_unstable();
            disks[(disks.len() - 1) / 2]
        };
        let reached = self.membership.configs.iter().map(reach).min();
        self.committed = self.committed.max(reached.unwrap_or_default());
        if matches!(self.uncommitted, Some((_, entry)) if entry <= self.committed) {
            self.uncommitted = None;
        }
    }

    /// Elects a node whose log is as long as those of a majority, by the membership in its own log.
    fn elect(&mut self, alive: &BTreeSet<NodeId>, dice: &mut Dice) {
        let sees = |node: NodeId| match &self.uncommitted {
            Some((before, entry)) if self.has(node) < *entry => before,
            _ => &self.membership,
        };
        let is_electable = |node: &NodeId| {
            let votes = |c: &BTreeSet<NodeId>| {
                let grants = c
                    .iter()
                    .filter(|n| alive.contains(n) && self.has(**n) <= self.has(*node));
                2 * grants.count() > c.len()
            };
            let configs = &sees(*node).configs;
            configs.iter().any(|c| c.contains(node)) && configs.iter().all(votes)
        };
        let able: Vec<_> = alive.iter().copied().filter(is_electable).collect();
        let Some(leader) = dice.pick(&able) else {
            return;
        };
        assert!(
            self.has(leader) >= self.committed,
            "{leader} leads without what was acknowledged: {self:?}"
        );
        if let Some((before, entry)) = self.uncommitted.take() {
            if self.has(leader) < entry {
                self.membership = before;
            } else {
                self.uncommitted = Some((before, entry));
            }
        }
        self.second_entry = false;
        self.leader = Some(leader);
        self.last = self.has(leader);
        for entries in self.disks.values_mut() {
            *entries = self.last.min(*entries);
        }
    }

    pub(crate) fn view<'a>(
        &self,
        leader: NodeId,
        target_voters: &'a [NodeId],
        alive: &BTreeSet<NodeId>,
    ) -> GroupView<'a> {
        let good = alive
            .iter()
            .filter(|node| self.has(**node) + MAX_LAG / 2 >= self.last);
        GroupView {
            leader,
            target_voters,
            preferred_leader: None,
            target_members: BTreeSet::new(),
            voters: self.voters(),
            learners: self.membership.learners.clone(),
            joint: self.membership.configs.len() > 1,
            committed: self.uncommitted.is_none(),
            last_index: self.last,
            match_index: self
                .members()
                .iter()
                .map(|node| (*node, self.has(*node)))
                .collect(),
            with_all_blobs: good.copied().collect(),
            alive: alive.clone(),
            draining: BTreeSet::new(),
        }
    }

    pub(crate) fn is_settled(&self) -> bool {
        self.uncommitted.is_none() && self.membership.configs.len() == 1
    }

    /// Reports the table that the leader acts on: `known`, unless it is still busy with what an older one asked for.
    pub(crate) fn report(&self, alive: &BTreeSet<NodeId>, known: u64) -> ShardReport {
        let by_leader = self
            .decided
            .iter()
            .filter(|d| Some(d.leader) == self.leader);
        let epoch = by_leader
            .map(|decided| decided.epoch)
            .min()
            .unwrap_or(known);
        ShardReport {
            voters: self.voters(),
            settled: self.is_settled(),
            unreachable: &self.members() - alive,
            epoch,
        }
    }

    /// Who votes, or will if the leader does what it has decided.
    pub(crate) fn future_voters(&self) -> BTreeSet<NodeId> {
        match &self.decided {
            Some(Decided {
                step: Reconfiguration::SetVoters(goal),
                ..
            }) => &self.voters() | goal,
            _ => self.voters(),
        }
    }

    /// Notes what the leader has decided with the table of `epoch`; it takes a while until that is done.
    pub(crate) fn decide(&mut self, step: Option<Reconfiguration>, epoch: u64) {
        let decided = step.zip(self.leader).map(|(step, leader)| Decided {
            step,
            leader,
            epoch,
            membership: self.membership.clone(),
        });
        self.decided = decided;
    }

    /// Does what was decided, if the same leader still leads the same members. Returns whether it did.
    pub(crate) fn act(&mut self) -> bool {
        let is_timely =
            |d: &Decided| Some(d.leader) == self.leader && d.membership == self.membership;
        let decided = self.decided.take().filter(is_timely);
        let can_act = self.uncommitted.is_none();
        match decided.filter(|_| can_act) {
            Some(decided) => {
                self.take(decided.step);
                true
            }
            None => false,
        }
    }

    fn take(&mut self, step: Reconfiguration) {
        assert!(
            self.uncommitted.is_none(),
            "{step:?} before the last one is committed: {self:?}"
        );
        match step {
            Reconfiguration::AddLearner(node) => {
                assert!(
                    !self.members().contains(&node),
                    "{node} is there already: {self:?}"
                );
                self.change(|membership| {
                    membership.learners.insert(node);
                });
            }
            Reconfiguration::RemoveLearner(node) => {
                assert!(
                    self.membership.learners.contains(&node),
                    "no learner {node}: {self:?}"
                );
                self.change(|membership| {
                    membership.learners.remove(&node);
                });
            }
            Reconfiguration::SetVoters(goal) => {
                assert!(
                    goal.is_subset(&self.members()),
                    "{goal:?} has strangers: {self:?}"
                );
                let changed = self.voters().symmetric_difference(&goal).count();
                assert!(
                    changed <= 1,
                    "{changed} voters change at once to {goal:?}: {self:?}"
                );
                assert!(
                    self.leader.is_some_and(|leader| goal.contains(&leader)),
                    "the leader removes itself: {self:?}"
                );
                self.set_voters(goal);
            }
            Reconfiguration::TransferTo(node) => {
                assert!(
                    self.voters().contains(&node),
                    "{node} has no vote: {self:?}"
                );
                self.second_entry = false;
                self.disks.insert(node, self.last);
                self.leader = Some(node);
            }
        }
    }

    /// Writes the first entry of a change, or its only one if the goal is one of the sets of voters already.
    fn set_voters(&mut self, goal: BTreeSet<NodeId>) {
        self.second_entry = !self.membership.configs.contains(&goal);
        let is_direct = !self.second_entry;
        self.change(|membership| {
            let last = membership.configs.last().cloned().unwrap_or_default();
            membership.learners = &membership.learners - &goal;
            membership.configs = if is_direct {
                vec![goal]
            } else {
                vec![last, goal]
            };
        });
    }

    fn change(&mut self, change: impl FnOnce(&mut Membership)) {
        let before = self.membership.clone();
        change(&mut self.membership);
        self.last += 1;
        self.uncommitted = Some((before, self.last));
    }
}
