//! A whole cluster in miniature: nodes, their groups, what they know of the table, and an operator.
//!
//! A tick is a second. Steps get lost, leaders fall between two steps, reports are late and nodes act on old tables. Every
//! tick ends with the rules that must hold at any time.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use aiex_placement::{
    Error, GroupView, Liveness, NodeEntry, NodeFacts, NodeId, NodeState, NodeView, Observations,
    PlacementTable, RebalancePolicy, ShardEntry, ShardId, ShardReport, assign_shards_v1,
    metadata_members, next_placement, next_reconfiguration,
};

use crate::{group::Group, seeded_random::Dice};

/// Seconds until a dead node is replaced; ten minutes would only take longer to compute.
const REPLACE_AFTER: u64 = 40;
/// Seconds until anybody notices that a node is silent.
const NOTICED: u64 = 2;
/// Seconds until a silent node is called dead.
const SUSPECTED: u64 = 5;
/// Seconds for which a report counts.
const REPORT_COUNTS: u64 = 5;

pub(crate) struct World {
    seed: u64,
    pub(crate) dice: Dice,
    now: u64,
    pub(crate) table: Rc<PlacementTable>,
    known: BTreeMap<NodeId, Rc<PlacementTable>>,
    /// Since when a node is silent, and when it comes back.
    down: BTreeMap<NodeId, (u64, u64)>,
    pub(crate) shards: Vec<Group>,
    pub(crate) metadata: Group,
    reports: BTreeMap<ShardId, (u64, ShardReport)>,
    /// What was seen when the table could stay, and which.
    decided: Option<(u64, Observations)>,
    /// Steps, reports and messages lost, in percent.
    pub(crate) loss: u64,
    /// Membership changes and handovers so far.
    pub(crate) steps: usize,
}

impl World {
    pub(crate) const SHARDS: u16 = 16;

    pub(crate) fn founded(seed: u64) -> Self {
        let founder = NodeId(1);
        let entry = NodeEntry {
            id: founder,
            instance: [0; 16],
            facts: NodeFacts::default(),
            state: NodeState::Up,
        };
        let plan = assign_shards_v1(&[view(&entry)], World::SHARDS);
        let table = Rc::new(PlacementTable::initial(vec![entry], &plan).unwrap());
        Self {
            seed,
            dice: Dice(seed),
            now: 0,
            known: [(founder, Rc::clone(&table))].into(),
            table,
            down: BTreeMap::new(),
            shards: (0..World::SHARDS)
                .map(|_| Group::founded(founder))
                .collect(),
            metadata: Group::founded(founder),
            reports: BTreeMap::new(),
            decided: None,
            loss: 0,
            steps: 0,
        }
    }

    fn policy() -> RebalancePolicy {
        RebalancePolicy {
            replace_after_ms: REPLACE_AFTER * 1000,
            ..RebalancePolicy::default()
        }
    }

    /// Commits what an operator or a joining node asks for, if it is allowed.
    pub(crate) fn ask<T>(
        &mut self,
        change: impl FnOnce(&PlacementTable) -> Result<(PlacementTable, T), Error>,
    ) -> Option<T> {
        let (table, answer) = change(&self.table).ok()?;
        self.commit(table);
        Some(answer)
    }

    pub(crate) fn join(&mut self, zone: &str) -> NodeId {
        let mut instance = [0; 16];
        instance[..8].copy_from_slice(&(self.now + 1).to_le_bytes());
        instance[8..].copy_from_slice(&self.dice.below(u64::MAX).to_le_bytes());
        let facts = NodeFacts {
            zone: zone.to_owned(),
            ..NodeFacts::default()
        };
        let id = self.ask(|table| table.admitted(instance, facts)).unwrap();
        self.known.insert(id, Rc::clone(&self.table));
        id
    }

    pub(crate) fn decommission(&mut self, node: NodeId) {
        self.ask(|table| Ok((table.leaving(node)?, ())));
    }

    /// Silences a node for some seconds.
    pub(crate) fn silence(&mut self, node: NodeId, seconds: u64) {
        self.down
            .insert(node, (self.now, self.now.saturating_add(seconds)));
    }

    /// Ends all disturbances; an operator gives up what will never come back.
    pub(crate) fn calm(&mut self) {
        self.loss = 0;
        self.down.retain(|_, (_, until)| *until == u64::MAX);
        self.ask(|table| Ok((table.with_paused(false), ())));
        for node in self.table.draining.clone() {
            self.ask(|table| Ok((table.drained(node, false)?, ())));
        }
        let destroyed: Vec<_> = self.down.keys().copied().collect();
        for node in destroyed {
            self.decommission(node);
        }
    }

    pub(crate) fn nodes(&self, state: NodeState) -> Vec<NodeId> {
        let nodes = self.table.nodes().iter().filter(|n| n.state == state);
        nodes.map(|node| node.id).collect()
    }

    pub(crate) fn alive(&self) -> BTreeSet<NodeId> {
        let present = self
            .table
            .nodes()
            .iter()
            .filter(|n| n.state != NodeState::Tombstoned);
        let alive = present
            .map(|node| node.id)
            .filter(|id| !self.down.contains_key(id));
        alive.collect()
    }

    fn groups(&self) -> impl Iterator<Item = &Group> {
        self.shards.iter().chain([&self.metadata])
    }

    /// Nodes that seem to answer.
    fn seem_alive(&self) -> BTreeSet<NodeId> {
        let down = self.down.iter();
        let unnoticed = down.filter(|(_, (since, _))| self.now - since <= NOTICED);
        let mut seeming: BTreeSet<_> = unnoticed.map(|(node, _)| *node).collect();
        seeming.retain(|id| {
            self.table
                .node(*id)
                .is_some_and(|n| n.state != NodeState::Tombstoned)
        });
        &seeming | &self.alive()
    }

    /// Checks that nobody counts on a node that was let go.
    fn check_graves(&self) {
        let gone = BTreeSet::from_iter(self.nodes(NodeState::Tombstoned));
        for group in self.groups() {
            assert!(
                gone.is_disjoint(&group.voters()),
                "seed {}: {gone:?} have gone, but not from {group:?}",
                self.seed
            );
        }
    }

    /// Checks that every group can go on.
    pub(crate) fn check_quorums(&self) {
        let (seed, alive) = (self.seed, self.alive());
        for group in self.groups() {
            assert!(
                group.has_quorum(&alive),
                "seed {seed}: only {alive:?} for {group:?}"
            );
        }
    }

    /// Whether every group could lose any node now and go on.
    pub(crate) fn is_robust(&self) -> bool {
        let alive = self.alive();
        let is_robust = |group: &Group| {
            group.is_caught_up()
                && group.fewest_voters() >= 3
                && group.possible_voters().is_subset(&alive)
        };
        self.groups().all(is_robust)
    }

    /// Lets a second pass.
    pub(crate) fn tick(&mut self) {
        self.now += 1;
        let now = self.now;
        // A second of its own chance: what one history leaves out changes little in the rest.
        self.dice = Dice(Dice(self.seed.wrapping_add(now << 32)).below(u64::MAX));
        self.down.retain(|_, (_, until)| *until > now);
        let alive = self.alive();
        self.metadata.tick(&alive, &mut self.dice);
        for node in &self.metadata.members() & &alive {
            if !self.dice.chance(self.loss) {
                self.known.insert(node, Rc::clone(&self.table));
            }
        }
        let seeming = self.seem_alive();
        for shard in 0..self.shards.len() {
            self.shards[shard].tick(&alive, &mut self.dice);
            self.lead_shard(shard, &alive, &seeming);
        }
        self.lead_metadata(&alive, seeming);
        self.check_graves();
    }

    fn lead_shard(&mut self, shard: usize, alive: &BTreeSet<NodeId>, seeming: &BTreeSet<NodeId>) {
        let (id, group) = (ShardId(shard as u16), &mut self.shards[shard]);
        let Some(leader) = group.leader else {
            return;
        };
        let table = &self.known[&leader];
        if !self.dice.chance(self.loss) {
            let report = group.report(seeming, table.epoch);
            self.reports.insert(id, (self.now, report));
        }
        self.steps += usize::from(!self.dice.chance(self.loss) && group.act());
        if group.leader != Some(leader) {
            return;
        }
        let entry = table.shard(id).unwrap();
        let view = GroupView {
            preferred_leader: entry.preferred_leader,
            alive: seeming.clone(),
            draining: table.draining.clone(),
            ..group.view(leader, &entry.replicas, alive)
        };
        group.decide(next_reconfiguration(&view), table.epoch);
    }

    fn lead_metadata(&mut self, alive: &BTreeSet<NodeId>, seeming: BTreeSet<NodeId>) {
        let Some(leader) = self.metadata.leader else {
            return;
        };
        self.steps += usize::from(!self.dice.chance(self.loss) && self.metadata.act());
        if self.metadata.leader != Some(leader) {
            return;
        }
        let (liveness, voters) = (self.observe().liveness, self.metadata.voters());
        let replace_after = Self::policy().replace_after_ms;
        let members = metadata_members(&self.table, &liveness, &voters, replace_after);
        let view = GroupView {
            target_members: members.target_members,
            alive: seeming,
            draining: self.table.draining.clone(),
            ..self.metadata.view(leader, &members.voters, alive)
        };
        let step = next_reconfiguration(&view);
        self.metadata.decide(step, self.table.epoch);
        self.decide_table(alive);
    }

    fn decide_table(&mut self, alive: &BTreeSet<NodeId>) {
        // The table is an entry of this very log: none is committed before the membership that it was decided with.
        let can_commit = self.metadata.is_settled() && self.metadata.has_quorum(alive);
        if !can_commit || self.dice.chance(self.loss) {
            return;
        }
        let seen = self.observe();
        // The decision is pure: what changed nothing a second ago changes nothing now.
        if self.decided.as_ref() == Some(&(self.table.epoch, seen.clone())) {
            return;
        }
        let next = next_placement(&self.table, &seen, &Self::policy());
        self.decided = next.is_none().then(|| (self.table.epoch, seen.clone()));
        if let Some(next) = next {
            let again = next_placement(&next, &seen, &Self::policy());
            assert!(again.is_none(), "seed {}: decided in two steps", self.seed);
            self.commit(next);
        }
    }

    fn observe(&self) -> Observations {
        let liveness = |node: &NodeEntry| match self.down.get(&node.id) {
            None => Liveness::Alive,
            Some((since, _)) if self.now - since <= NOTICED => Liveness::Alive,
            Some((since, _)) if self.now - since <= SUSPECTED => Liveness::Suspect,
            Some((since, _)) => Liveness::Dead {
                for_ms: (self.now - since).min(REPLACE_AFTER) * 1000,
            },
        };
        let recent = self
            .reports
            .iter()
            .filter(|(_, (at, _))| at + REPORT_COUNTS > self.now);
        Observations {
            liveness: self
                .table
                .nodes()
                .iter()
                .map(|n| (n.id, liveness(n)))
                .collect(),
            shards: recent
                .map(|(shard, (_, seen))| (*shard, seen.clone()))
                .collect(),
            full_disks: BTreeSet::new(),
            metadata_voters: self.metadata.future_voters(),
            lingering: BTreeSet::new(),
        }
    }

    fn commit(&mut self, next: PlacementTable) {
        let seed = self.seed;
        next.validate().unwrap();
        assert_eq!(next.epoch, self.table.epoch + 1, "seed {seed}");
        let moves: Vec<_> = next.shards().map(|(_, shard)| candidates(shard)).collect();
        let limits = RebalancePolicy::default();
        for ((shard, after), (_, before)) in next.shards().zip(self.table.shards()) {
            let (adding, leaving) = candidates(after);
            // Only what begins now: a leader that acts on an old table can move a shard as well.
            if after.replicas == before.replicas || adding.is_empty() && leaving.is_empty() {
                continue;
            }
            assert!(
                adding.len() <= 1 && leaving.len() <= 1,
                "seed {seed}: {shard} {after:?}"
            );
            let moving = moves
                .iter()
                .filter(|(a, l)| !a.is_empty() || !l.is_empty())
                .count();
            let incoming = moves
                .iter()
                .filter(|(a, _)| !a.is_disjoint(&adding))
                .count();
            let outgoing = moves
                .iter()
                .filter(|(_, l)| !l.is_disjoint(&leaving))
                .count();
            let is_allowed = moving <= limits.moving_shards
                && incoming <= limits.incoming_per_node
                && outgoing <= limits.outgoing_per_node;
            assert!(
                is_allowed,
                "seed {seed}: too much moves with {shard}: {moves:?}"
            );
        }
        self.table = Rc::new(next);
    }

    /// Lets time pass until nothing has changed for a while.
    ///
    /// # Panics
    /// When that takes too long.
    pub(crate) fn settle(&mut self) {
        let (mut quiet, mut before) = (0, (self.table.epoch, self.steps));
        for _ in 0..3000 {
            self.tick();
            quiet = if before == (self.table.epoch, self.steps) {
                quiet + 1
            } else {
                0
            };
            before = (self.table.epoch, self.steps);
            if quiet == REPLACE_AFTER + 20 {
                return;
            }
        }
        let shards: Vec<_> = self.table.shards().collect();
        panic!("seed {}: never comes to rest: {shards:?}", self.seed);
    }

    /// Checks that everything is where the placement function wants it, led by whom it wants, and nobody is half gone.
    pub(crate) fn check_ideal(&self) {
        let seed = self.seed;
        let leaving = BTreeSet::from_iter(self.nodes(NodeState::Leaving));
        let is_stuck = |group: &&Group| {
            group.leader.is_none() || !group.is_settled() || !group.voters().is_disjoint(&leaving)
        };
        let stuck: Vec<_> = self.groups().filter(is_stuck).collect();
        assert!(
            leaving.is_empty(),
            "seed {seed}: {leaving:?} still leaving because of {stuck:?}"
        );
        let up = self
            .table
            .nodes()
            .iter()
            .filter(|n| n.state == NodeState::Up);
        let views: Vec<_> = up.map(view).collect();
        for target in assign_shards_v1(&views, World::SHARDS) {
            let group = &self.shards[usize::from(target.shard.0)];
            let target_voters: BTreeSet<_> = target.replicas.iter().copied().collect();
            assert_eq!(
                group.members(),
                target_voters,
                "seed {seed}: {}",
                target.shard
            );
            assert_eq!(
                group.leader, target.preferred_leader,
                "seed {seed}: {}",
                target.shard
            );
        }
        self.check_metadata_voters(&views);
        assert_eq!(self.metadata.members(), self.alive(), "seed {seed}");
    }

    /// With three zones or more, each can be lost. Five vote where that allows it.
    fn check_metadata_voters(&self, up: &[NodeView]) {
        let (seed, voters) = (self.seed, self.metadata.voters());
        let zones = BTreeSet::from_iter(up.iter().map(|it| &it.zone));
        let mut seats = 0;
        for zone in &zones {
            let nodes = up.iter().filter(|it| it.zone == **zone);
            seats += nodes.clone().count().min(2);
            let voting = nodes.filter(|it| voters.contains(&it.id)).count();
            assert!(
                zones.len() < 3 || 2 * voting < voters.len(),
                "seed {seed}: {zone} has the majority"
            );
        }
        let has_five = up.len() >= 5 && (zones.len() < 3 || seats >= 5);
        let expected = if has_five { 5 } else { up.len().min(3) };
        assert_eq!(voters.len(), expected, "seed {seed}");
    }

    /// Most replicas on one node, over the average.
    pub(crate) fn skew(&self) -> f64 {
        let up = self.nodes(NodeState::Up);
        let held = |node: &NodeId| {
            self.shards
                .iter()
                .filter(|g| g.voters().contains(node))
                .count()
        };
        let counts: Vec<_> = up.iter().map(held).collect();
        let average = counts.iter().sum::<usize>() as f64 / counts.len() as f64;
        counts.into_iter().max().unwrap_or(0) as f64 / average
    }
}

/// Nodes that a shard should move to, and those it should leave.
fn candidates(shard: &ShardEntry) -> (BTreeSet<NodeId>, BTreeSet<NodeId>) {
    let target_voters: BTreeSet<_> = shard.replicas.iter().copied().collect();
    let holders: BTreeSet<_> = shard.holders.iter().copied().collect();
    (&target_voters - &holders, &holders - &target_voters)
}

fn view(node: &NodeEntry) -> NodeView {
    NodeView {
        id: node.id,
        zone: node.facts.zone.clone(),
        weight: 1,
        state: node.state,
        is_disk_full: false,
    }
}
