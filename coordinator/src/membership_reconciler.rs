//! Reconciles the Raft membership of the groups that this node leads with the placement table, one idempotent step at a
//! time.
//!
//! Each round starts from the group's current membership, so it does not matter who took the last step, or died in it. Ends
//! when the node stops.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use aiex_consensus::{Group, Leadership, MembershipVersion};
use aiex_placement::{
    GroupView, Liveness, NodeId, PlacementTable, REPLACE_AFTER_MS, Reconfiguration, ShardId,
    metadata_members, next_reconfiguration,
};
use aiex_storage::GroupId;
use futures_util::{StreamExt, future::join_all, stream};
use tokio::time::{Instant, MissedTickBehavior};

use crate::{
    Error,
    group_factory::METADATA,
    local_node::LocalNode,
    peer_protocol::{PeerRequest, PeerResponse},
    routing::RESPONSE_TIMEOUT,
};

/// Time between two looks when nothing happens.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Groups that are reconfigured at the same time.
const CONCURRENT_STEPS: usize = 8;
/// Longest that one step may take; the next round continues from wherever it came.
const STEP_LIMIT: Duration = Duration::from_secs(10);
/// Longest that a transfer of leadership may take.
const TRANSFER_LIMIT: Duration = Duration::from_secs(2);
/// How long a node leads a group before it transfers leadership to the preferred leader. Each transfer interrupts the work
/// on the group, and under load the next election would undo it at once.
const LEAD_AT_LEAST: Duration = Duration::from_secs(10);

/// The task behind the module's text.
pub(crate) struct MembershipReconciler {
    local: Arc<LocalNode>,
    /// The groups that this node leads: in which term, and since when.
    led: BTreeMap<GroupId, (u64, Instant)>,
}

impl MembershipReconciler {
    pub(crate) fn new(local: Arc<LocalNode>) -> Self {
        Self {
            local,
            led: BTreeMap::new(),
        }
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(mut self) {
        let mut table = self.local.watch_table();
        let mut ticks = tokio::time::interval(CHECK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                changed = table.changed() => if changed.is_err() { return },
            }
            let seen = self.local.table();
            self.take_steps(&seen).await;
            self.local.set_acted_epoch(seen.epoch);
        }
    }

    /// Records since when this node leads each group, and takes one step for each.
    async fn take_steps(&mut self, table: &PlacementTable) {
        let metadata = (METADATA, Arc::clone(&self.local.metadata));
        let shards = self.local.shards().into_iter();
        let groups = shards.map(|(shard, group)| (GroupId(shard.0), group));
        let known = std::mem::take(&mut self.led);
        let mut led = Vec::new();
        for (id, group) in groups.chain([metadata]) {
            let Leadership { term, ready, .. } = *group.leadership().borrow();
            if ready {
                let same = known.get(&id).filter(|(known, _)| *known == term);
                let since = same.map_or_else(Instant::now, |(_, since)| *since);
                self.led.insert(id, (term, since));
                led.push((id, group));
            }
        }
        let steps = led
            .into_iter()
            .map(|(id, group)| self.step(table, id, group));
        stream::iter(steps)
            .for_each_concurrent(CONCURRENT_STEPS, |step| step)
            .await;
    }

    fn has_led_enough(&self, id: GroupId) -> bool {
        let since = self.led.get(&id);
        since.is_some_and(|(_, since)| since.elapsed() >= LEAD_AT_LEAST)
    }

    /// Takes the next step of a group that this node leads, if there is one.
    async fn step(&self, table: &PlacementTable, id: GroupId, group: Arc<Group>) {
        let liveness = self.local.liveness();
        let membership = group.membership();
        let metadata;
        let (target_voters, preferred_leader, target_members) = if id == METADATA {
            if membership.committed && !membership.joint {
                self.local.set_pending_voters(BTreeSet::new());
            }
            metadata = metadata_members(table, &liveness, &membership.voters, REPLACE_AFTER_MS);
            (metadata.voters.as_slice(), None, metadata.target_members)
        } else {
            let Some(entry) = table.shard(ShardId(id.0)) else {
                return;
            };
            (
                entry.replicas.as_slice(),
                entry.preferred_leader.filter(|_| self.has_led_enough(id)),
                BTreeSet::new(),
            )
        };
        let alive = liveness.iter().filter(|(_, l)| **l == Liveness::Alive);
        let mut view = GroupView {
            leader: self.local.node,
            target_voters,
            preferred_leader,
            target_members,
            joint: membership.joint,
            committed: membership.committed,
            last_index: group.status().last_log_index,
            match_index: group.progress(),
            with_all_blobs: membership
                .voters
                .union(&membership.learners)
                .copied()
                .collect(),
            voters: membership.voters,
            learners: membership.learners,
            alive: alive.map(|(node, _)| *node).collect(),
            draining: self.local.draining(table),
        };
        // Usually there is nothing to do, so that no node has to be asked.
        if next_reconfiguration(&view).is_some() {
            view.with_all_blobs = self.followers_with_all_blobs(id, &view).await;
        }
        let Some(step) = next_reconfiguration(&view) else {
            return;
        };
        let taken = self.take(id, &group, &step, membership.version);
        match tokio::time::timeout(STEP_LIMIT, taken).await {
            Ok(Ok(())) => tracing::info!(group = %id, ?step, "changed the members of a Raft group"),
            Ok(Err(error)) => {
                tracing::info!(group = %id, ?step, %error, "could not change the members of a Raft group; retrying");
            }
            Err(_) => {
                tracing::warn!(group = %id, ?step, "a Raft membership change is slow; checking it again");
            }
        }
    }

    /// Takes `step`, if the membership is still the one that it was decided on.
    async fn take(
        &self,
        id: GroupId,
        group: &Group,
        step: &Reconfiguration,
        seen: MembershipVersion,
    ) -> Result<(), Error> {
        match step {
            Reconfiguration::AddLearner(node) => {
                let table = self.local.table();
                let address = table
                    .node(*node)
                    .map(|entry| entry.facts.peer_address.clone());
                group
                    .add_learner(seen, *node, address.unwrap_or_default())
                    .await?;
            }
            Reconfiguration::RemoveLearner(node) => group.remove_learner(seen, *node).await?,
            Reconfiguration::SetVoters(voters) if id == METADATA => {
                // A node that is about to get a vote must not be tombstoned. The next round on a settled group clears this,
                // because a change continues after its caller has timed out.
                self.local.set_pending_voters(voters.clone());
                group.change_voters(seen, voters).await?;
            }
            Reconfiguration::SetVoters(voters) => group.change_voters(seen, voters).await?,
            Reconfiguration::TransferTo(node) => {
                group.transfer_leader(*node, TRANSFER_LIMIT).await?;
            }
        }
        Ok(())
    }

    /// The metadata group has no blobs, but is asked too: gossip takes seconds to notice a silent node, and a change that
    /// counts on one can cost the group its quorum.
    async fn followers_with_all_blobs(
        &self,
        id: GroupId,
        view: &GroupView<'_>,
    ) -> BTreeSet<NodeId> {
        let request = &PeerRequest::HasAllBlobs {
            shard: ShardId(id.0),
        };
        let others = view
            .voters
            .union(&view.learners)
            .filter(|node| **node != view.leader);
        let alive = others.filter(|node| view.alive.contains(node));
        let answers = alive.map(|node| async move {
            let answer = self.local.ask(*node, request, &[], RESPONSE_TIMEOUT).await;
            let has_all = matches!(answer, Ok((PeerResponse::HasAllBlobs(has_all), _)) if has_all || id == METADATA);
            has_all.then_some(*node)
        });
        join_all(answers).await.into_iter().flatten().collect()
    }
}
