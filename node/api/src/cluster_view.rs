//! How the cluster stands, put together from what the table wants, what gossip hears and what the nodes report.
//!
//! Pure. Nothing here needs a quorum: what a silent node would know is 0, and who leads is only believed of a leader
//! that answers, with a majority of its voters.

use aiex_coordinator::{
    ClusterStatus, GroupReport, Liveness, NodeEntry, NodeId, NodeReport, NodeState, Quorum,
    ShardEntry, ShardId,
};
use aiex_proto::v1;
use std::collections::{BTreeMap, BTreeSet};

/// What a node can only say itself, beyond its report.
#[derive(Debug, Clone, Default)]
pub(crate) struct Vitals {
    pub(crate) uptime_ms: u64,
    pub(crate) rss_bytes: u64,
    /// True until it serves for the first time.
    pub(crate) starting: bool,
    pub(crate) problems: Vec<String>,
    pub(crate) runbooks: Vec<String>,
}

/// One look at the cluster.
pub(crate) struct ClusterView {
    pub(crate) cluster_id: String,
    /// The node that looks.
    pub(crate) here: NodeId,
    pub(crate) status: ClusterStatus,
    /// How many each shard should have, as far as there are nodes.
    pub(crate) replicas: usize,
    pub(crate) vitals: BTreeMap<NodeId, Vitals>,
}

impl ClusterView {
    /// The nodes that are there, or should be.
    pub(crate) fn nodes(&self) -> Vec<v1::NodeStatus> {
        let shards = self.shards();
        let there = self.members().map(|node| self.node_to_wire(node, &shards));
        there.collect()
    }

    /// One node, also one that has left.
    pub(crate) fn node(&self, node: NodeId) -> Option<v1::NodeStatus> {
        let entry = self.status.table.node(node)?;
        Some(self.node_to_wire(entry, &self.shards()))
    }

    /// The shards, in order.
    pub(crate) fn shards(&self) -> Vec<v1::ShardStatus> {
        let shards = self.status.table.shards();
        shards
            .map(|(shard, entry)| self.shard_to_wire(shard, entry))
            .collect()
    }

    /// The whole cluster, with its health in one word.
    pub(crate) fn cluster(&self) -> v1::ClusterStatus {
        let (nodes, shards) = (self.nodes(), self.shards());
        let numbers = |wanted: fn(&v1::ShardStatus) -> bool| -> Vec<u32> {
            let found = shards.iter().filter(|shard| wanted(shard));
            found.map(|shard| shard.shard).collect()
        };
        let suspects = nodes.iter().filter(|node| is_silent(node));
        let table = &self.status.table;
        let metadata = self
            .report(self.here)
            .map(|here| self.quorum_of(&here.metadata.voters).margin());
        let margins = shards
            .iter()
            .filter_map(|shard| shard.quorum_margin)
            .chain(metadata);
        let mut cluster = v1::ClusterStatus {
            cluster_id: self.cluster_id.clone(),
            epoch: table.epoch,
            shards_total: u32::from(table.shard_count()),
            shards_without_leader: numbers(|shard| shard.leader_node.is_empty()),
            shards_under_replicated: numbers(|shard| shard.under_replicated),
            shards_moving: numbers(|shard| {
                !(shard.moving_from.is_empty() && shard.moving_to.is_empty())
            }),
            suspects: suspects.map(|node| node.node_id.clone()).collect(),
            feature_level: table.feature_level,
            quorum: self.has_quorum(),
            failures_tolerated: margins.min().map(|margin| margin.max(0).unsigned_abs()),
            paused: table.paused,
            replicas: self.replicas as u32,
            answered_by: self.here.to_string(),
            nodes,
            shards,
            ..v1::ClusterStatus::default()
        };
        crate::cluster_health::assess(&mut cluster);
        cluster
    }

    /// True when a shard has no leader although the nodes could choose one: it may have one in a moment.
    pub(crate) fn is_electing(&self) -> bool {
        let mut shards = self.shards().into_iter();
        self.has_quorum()
            && shards.any(|shard| shard.leader_node.is_empty() && shard.quorum_margin() >= 0)
    }

    /// The nodes that have reported their Raft groups, but not their own problems.
    pub(crate) fn without_vitals(&self) -> Vec<NodeId> {
        let nodes = self.members().map(|node| node.id);
        nodes
            .filter(|it| self.report(*it).is_some() && !self.vitals.contains_key(it))
            .collect()
    }

    fn members(&self) -> impl Iterator<Item = &NodeEntry> {
        let nodes = self.status.table.nodes().iter();
        nodes.filter(|node| node.state != NodeState::Tombstoned)
    }

    fn report(&self, node: NodeId) -> Option<&NodeReport> {
        self.status
            .reports
            .iter()
            .find(|report| report.node == node)
    }

    /// What every node that answers says of a shard.
    fn replicas(&self, shard: ShardId) -> impl Iterator<Item = (NodeId, &GroupReport)> {
        let reports = self.status.reports.iter();
        reports.filter_map(move |report| {
            let (_, group) = report.shards.iter().find(|(id, _)| *id == shard)?;
            Some((report.node, group))
        })
    }

    /// A majority of those who vote on the placement answers, and so does who leads them.
    fn has_quorum(&self) -> bool {
        let Some(here) = self.report(self.here) else {
            return false;
        };
        let metadata = &here.metadata;
        let is_led = metadata
            .leader
            .is_some_and(|leader| self.report(leader).is_some());
        is_led && self.quorum_of(&metadata.voters).holds()
    }

    fn quorum_of<'v>(&self, voters: impl IntoIterator<Item = &'v NodeId>) -> Quorum {
        Quorum::of(voters, |node| self.report(node).is_some())
    }

    /// What every shard should have. The table names only the next move, and none while no disk has room for it.
    fn replicas_min(&self) -> usize {
        let staying = self.members().filter(|node| node.state == NodeState::Up);
        staying.count().min(self.replicas)
    }

    fn shard_to_wire(&self, shard: ShardId, entry: &ShardEntry) -> v1::ShardStatus {
        let replicas: Vec<(NodeId, &GroupReport)> = self.replicas(shard).collect();
        // a leader that was replaced may not know it yet
        let leading = replicas
            .iter()
            .filter(|(node, group)| group.leader == Some(*node))
            .max_by_key(|(_, group)| group.term);
        let newest = leading.or_else(|| replicas.iter().max_by_key(|(_, group)| group.term));
        let wanted: BTreeSet<NodeId> = entry.replicas.iter().copied().collect();
        let quorum = match newest {
            Some((_, group)) if !group.voters.is_empty() => self.quorum_of(&group.voters),
            _ => self.quorum_of(&entry.holders),
        };
        let quorum_margin = Some(quorum.margin());
        let remedy = if quorum.holds() {
            String::new()
        } else {
            quorum.to_string()
        };
        let Some((_, group)) = newest else {
            return v1::ShardStatus {
                quorum_margin,
                remedy,
                shard: u32::from(shard.0),
                replicas: names(&entry.holders),
                wanted: names(&wanted),
                under_replicated: true,
                ..v1::ShardStatus::default()
            };
        };
        let voting: Vec<&GroupReport> = replicas
            .iter()
            .filter(|(node, _)| group.voters.contains(node))
            .map(|(_, group)| *group)
            .collect();
        let behind = |replica: &&GroupReport| {
            let last = group.last_log_index;
            last.saturating_sub(replica.last_log_index)
        };
        v1::ShardStatus {
            shard: u32::from(shard.0),
            quorum_margin,
            remedy,
            leader_node: leading
                .filter(|_| quorum.holds())
                .map_or_else(String::new, |(node, _)| node.to_string()),
            replicas: names(&group.voters),
            last_log_index: group.last_log_index,
            applied_index: group.applied_index,
            term: group.term,
            learners: names(&group.learners),
            lag: voting.iter().map(behind).max().unwrap_or_default(),
            moving_from: names(group.voters.difference(&wanted)),
            moving_to: names(wanted.difference(&group.voters)),
            under_replicated: voting.len() < wanted.len().max(self.replicas_min()),
            wanted: names(&wanted),
        }
    }

    fn node_to_wire(&self, entry: &NodeEntry, shards: &[v1::ShardStatus]) -> v1::NodeStatus {
        let name = entry.id.to_string();
        let count = |is_counted: &dyn Fn(&v1::ShardStatus) -> bool| {
            let counted = shards.iter().filter(|shard| is_counted(shard)).count();
            u32::try_from(counted).unwrap_or(u32::MAX)
        };
        let holds = |shard: &v1::ShardStatus| {
            shard.replicas.contains(&name) || shard.learners.contains(&name)
        };
        let vitals = self.vitals.get(&entry.id).cloned().unwrap_or_default();
        v1::NodeStatus {
            cluster_id: self.cluster_id.clone(),
            version: entry.facts.version.clone(),
            client_address: entry.facts.client_address.clone(),
            uptime_ms: vitals.uptime_ms,
            shards_led: count(&|shard| shard.leader_node == name),
            shards_total: count(&holds),
            state: self.state(entry, vitals.starting).to_owned(),
            rss_bytes: vitals.rss_bytes,
            problems: vitals.problems,
            problem_runbooks: vitals.runbooks,
            zone: entry.facts.zone.clone(),
            peer_address: entry.facts.peer_address.clone(),
            lag: self.lag(entry.id, shards),
            node_id: name,
        }
    }

    fn state(&self, entry: &NodeEntry, starting: bool) -> &'static str {
        let heard = self.status.liveness.iter().find(|(id, _)| *id == entry.id);
        let answers = self.report(entry.id).is_some();
        match (entry.state, heard) {
            (NodeState::Tombstoned, _) => "gone",
            (_, Some((_, Liveness::Dead { .. }))) if !answers => "dead",
            _ if !answers => "suspect",
            (NodeState::Leaving, _) => "leaving",
            _ if self.status.table.draining.contains(&entry.id) => "draining",
            _ if starting => "starting",
            _ => "up",
        }
    }

    /// How far a node's state is behind the leaders, at its worst shard.
    fn lag(&self, node: NodeId, shards: &[v1::ShardStatus]) -> u64 {
        let own = self
            .report(node)
            .into_iter()
            .flat_map(|report| &report.shards);
        let behind = own.filter_map(|(shard, group)| {
            let led = shards.get(usize::from(shard.0))?;
            Some(led.last_log_index.saturating_sub(group.applied_index))
        });
        behind.max().unwrap_or_default()
    }
}

fn names<'a>(nodes: impl IntoIterator<Item = &'a NodeId>) -> Vec<String> {
    nodes.into_iter().map(ToString::to_string).collect()
}

fn is_silent(node: &v1::NodeStatus) -> bool {
    matches!(node.state.as_str(), "suspect" | "dead")
}

#[cfg(test)]
mod tests;
