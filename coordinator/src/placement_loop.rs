//! The placement loop: on the leader of the metadata group, computes and commits the next placement table from gossip and the
//! nodes' reports.
//!
//! Each round decides from the current state and a [`RemovalGrace`], so a new leader simply starts over. Every node also
//! follows the committed table and publishes its own address. Ends when the node stops.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use aiex_membership::{MemberState, Timing};
use aiex_placement::{
    Liveness, NodeId, NodeState, Observations, RebalancePolicy, ShardId, ShardReport,
    next_placement,
};
use futures_util::future::join_all;
use tokio::time::{Instant, MissedTickBehavior, timeout};

use crate::{
    Error,
    group_factory::METADATA,
    local_node::LocalNode,
    metadata::read_table,
    peer_protocol::{PeerRequest, PeerResponse},
    removal_grace::RemovalGrace,
    replica_count::read_replicas,
    report::NodeReport,
};

/// Time between two decisions.
const DECIDE_EVERY: Duration = Duration::from_millis(500);
/// Longest wait for one node's report; a node without one is left out.
const REPORT_LIMIT: Duration = Duration::from_millis(800);
/// Longest wait for the leader's table; the next round asks again.
const TABLE_LIMIT: Duration = Duration::from_secs(5);
/// Time between two looks at a member that had this node's address.
const PREDECESSOR_PATIENCE: Duration = Duration::from_secs(3);

/// Follows the table in this node's replica of the metadata. Runs until it is dropped or the group stops.
pub(crate) async fn watch_table_changes(local: Arc<LocalNode>) {
    let mut applied = local.metadata.applied();
    loop {
        applied.borrow_and_update();
        match local
            .metadata
            .read_local(read_table)
            .await
            .map_err(Error::from)
            .and_then(|read| Ok(read?))
        {
            Ok(Some(table)) => local.learn_table(table),
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, "could not read the shard placement table"),
        }
        if applied.changed().await.is_err() {
            return;
        }
    }
}

/// Runs until it is dropped.
pub(crate) async fn run_placement_loop(local: Arc<LocalNode>) {
    let mut ticks = tokio::time::interval(DECIDE_EVERY);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut grace = RemovalGrace::default();
    loop {
        ticks.tick().await;
        local.learn_addresses();
        if let Err(error) = announce(&local).await {
            tracing::debug!(%error, "could not publish this node's address");
        }
        ask_whether_gone(&local).await;
        if local.metadata.leadership().borrow().ready
            && let Err(error) = decide(&local, &mut grace).await
        {
            tracing::info!(%error, "could not commit the new shard placement table; retrying");
        }
    }
}

/// The others stop replicating to a node as soon as they have tombstoned it, so its own replica may never tell it.
async fn ask_whether_gone(local: &Arc<LocalNode>) {
    let table = local.table();
    let is_leaving = table
        .node(local.node)
        .is_some_and(|it| it.state == NodeState::Leaving);
    if is_leaving
        && let Ok(Ok(Ok(Some(newest)))) =
            timeout(TABLE_LIMIT, local.read(METADATA, read_table)).await
    {
        local.learn_table(newest);
    }
}

/// For a node without peers, which has no placement loop. Ends when its entry is up to date.
pub(crate) async fn announce_once(local: Arc<LocalNode>) {
    while let Err(error) = announce(&local).await {
        tracing::debug!(%error, "could not publish this node's version");
        tokio::time::sleep(DECIDE_EVERY).await;
    }
}

/// Updates this node's entry in the table, after a start with other settings.
pub(crate) async fn announce(local: &Arc<LocalNode>) -> Result<(), Error> {
    let table = local.table();
    match table.node(local.node) {
        Some(entry) if entry.state != NodeState::Tombstoned && entry.facts != local.facts => {
            let facts = &local.facts;
            let corrected = local.change_table(|table| table.with_facts(local.node, facts.clone()));
            corrected.await.map(|_| ())
        }
        _ => Ok(()),
    }
}

/// Decommissions the silent members whose address this node has now: their disk is lost. Ends when none is left.
pub(crate) async fn replace_predecessors(local: Arc<LocalNode>) {
    loop {
        // Gossip gets the time to hear of one that is alive after all.
        tokio::time::sleep(PREDECESSOR_PATIENCE).await;
        let table = local.table();
        let Some(lost) = table
            .predecessors(local.node)
            .find(|it| it.state == NodeState::Up)
        else {
            return;
        };
        if local.liveness().get(&lost.id) == Some(&Liveness::Alive) {
            continue;
        }
        match local.change_table(|table| table.leaving(lost.id)).await {
            Ok(_) => {
                tracing::warn!(lost = %lost.id, "replacing the unresponsive member that had this address");
            }
            Err(error) => {
                tracing::info!(lost = %lost.id, %error, "could not decommission a lost member; retrying");
            }
        }
    }
}

async fn decide(local: &Arc<LocalNode>, grace: &mut RemovalGrace) -> Result<(), Error> {
    let reports = local.reports().await;
    let policy = RebalancePolicy {
        replicas: local.metadata.read_local(read_replicas).await??,
        ..RebalancePolicy::default()
    };
    let table = local.table();
    let mut observed = observe(local, &reports);
    let emptied = reports.iter().map(|report| report.node).filter(|node| {
        let is_leaving = table.node(*node).map(|it| it.state) == Some(NodeState::Leaving);
        is_leaving && !table.is_holding(*node)
    });
    let waiting = grace.waiting(&emptied.collect(), Instant::now());
    observed.lingering.extend(waiting);
    match next_placement(&table, &observed, &policy) {
        Some(next) => local.commit_table(next).await.map(|_| ()),
        None => Ok(()),
    }
}

/// Combines the reports of the shards' leaders; for each shard the highest term counts.
fn observe(local: &LocalNode, reports: &[NodeReport]) -> Observations {
    let mut shards: BTreeMap<ShardId, (u64, ShardReport)> = BTreeMap::new();
    for report in reports {
        for (shard, group) in &report.shards {
            let newest = shards
                .get(shard)
                .is_none_or(|(term, _)| *term <= group.term);
            if group.leader == Some(report.node) && newest {
                let seen = ShardReport {
                    voters: group.voters.clone(),
                    settled: group.settled,
                    unreachable: group.silent.clone(),
                    epoch: report.acted_epoch,
                };
                shards.insert(*shard, (group.term, seen));
            }
        }
    }
    // A node that leaves still needs the metadata group until it has heard that it holds nothing.
    let epoch = local.table().epoch;
    let behind = reports.iter().filter(|it| it.epoch < epoch);
    Observations {
        liveness: local.liveness(),
        metadata_voters: local.metadata_voters(),
        lingering: behind.map(|it| it.node).collect(),
        shards: shards
            .into_iter()
            .map(|(shard, (_, seen))| (shard, seen))
            .collect(),
        full_disks: local.full_disks(),
    }
}

impl LocalNode {
    /// Returns the liveness of all nodes, by gossip; this node is alive.
    pub(crate) fn liveness(&self) -> BTreeMap<NodeId, Liveness> {
        let mut liveness = BTreeMap::from([(self.node, Liveness::Alive)]);
        let Some(peers) = &self.peers else {
            return liveness;
        };
        let now = peers.gossip.elapsed();
        for member in peers.gossip.members().members.values() {
            let state = match member.state {
                MemberState::Up | MemberState::Draining => Liveness::Alive,
                MemberState::Suspect => Liveness::Suspect,
                MemberState::Dead | MemberState::Left => {
                    let down = now.saturating_sub(member.down_since.unwrap_or(member.since));
                    let for_ms = u64::try_from(down.as_millis()).unwrap_or(u64::MAX);
                    Liveness::Dead { for_ms }
                }
            };
            if member.node != self.node {
                liveness.insert(member.node, state);
            }
        }
        let dead_after = self.stretched(Timing::default().dead_after);
        for node in self.table().nodes() {
            // Also for a node that gossip knows: when gossip forgets a dead one, its silence must not begin again.
            let unheard = self.unheard_nodes.liveness(node.id, now, dead_after);
            liveness.entry(node.id).or_insert(unheard);
        }
        liveness
    }

    /// Returns the nodes that report a full disk.
    fn full_disks(&self) -> BTreeSet<NodeId> {
        let Some(peers) = &self.peers else {
            return BTreeSet::new();
        };
        let members = peers.gossip.members();
        let full = members
            .members
            .values()
            .filter(|member| member.is_disk_full);
        full.map(|member| member.node).collect()
    }

    /// Collects the reports of all nodes that have not left.
    pub(crate) async fn reports(&self) -> Vec<NodeReport> {
        let table = self.table();
        let present = table
            .nodes()
            .iter()
            .filter(|n| n.state != NodeState::Tombstoned);
        let asked = present.filter(|n| n.id != self.node).map(|node| async {
            match self
                .ask_anyway(node.id, &PeerRequest::Report, &[], REPORT_LIMIT)
                .await
            {
                Ok((PeerResponse::Report(report), _)) => {
                    self.silent_nodes.heard(node.id);
                    Some(*report)
                }
                _ => None,
            }
        });
        let mut reports: Vec<_> = join_all(asked).await.into_iter().flatten().collect();
        reports.push(self.report());
        reports
    }
}
