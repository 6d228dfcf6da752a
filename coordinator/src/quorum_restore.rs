//! Brings shards back from a surviving replica, after their majority is lost for good. Only an operator starts it.
//!
//! The lost nodes are removed first, so that no member talks to their replicas again. Each step may be repeated.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use aiex_consensus::StateReader;
use aiex_placement::{NodeId, PlacementTable, Quorum, ShardId};
use aiex_storage::GroupId;
use futures_util::future::BoxFuture;

use crate::{
    Error, Handle, LARGER_CLUSTER_LEVEL, NodeReport, group_factory::METADATA,
    local_node::LocalNode, metadata::read_table, peer_protocol::PeerRequest,
    peer_requests::UNKNOWN_REQUEST, remote_reads::RemoteState, tasks,
};

const RESTART_LIMIT: Duration = Duration::from_secs(20);

/// The replica from which a shard goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Survivor {
    /// Which shard.
    pub shard: ShardId,
    /// Where.
    pub node: NodeId,
    /// Later entries are lost, if there were any.
    pub last_log_index: u64,
}

impl Handle {
    /// Says what [`Handle::restore_quorum`] would do.
    ///
    /// # Errors
    /// [`Error::ChangeRefused`] unless exactly the `lost` nodes are silent, the metadata has a quorum, and a shard needs it.
    pub fn plan_quorum_restore<'a>(
        &'a self,
        lost: &'a BTreeSet<NodeId>,
    ) -> BoxFuture<'a, Result<Vec<Survivor>, Error>> {
        Box::pin(async move {
            let local = self.local()?;
            let reports = local.reports().await;
            check_nodes(&local.table(), &reports, lost)?;
            if !Quorum::of(&local.metadata.membership().voters, |node| {
                !lost.contains(&node)
            })
            .holds()
            {
                return Err(refused(
                    "the cluster metadata has lost its majority, too",
                    "restore a backup; see docs/runbooks/restore.md",
                ));
            }
            survivors(&local.table(), &reports)
        })
    }

    /// Removes the `lost` nodes for ever, and lets each shard that they leave without a quorum go on from one replica.
    ///
    /// # Errors
    /// Those of [`Handle::plan_quorum_restore`] and [`Handle::propose`].
    pub fn restore_quorum<'a>(
        &'a self,
        lost: &'a BTreeSet<NodeId>,
    ) -> BoxFuture<'a, Result<Vec<Survivor>, Error>> {
        Box::pin(async move {
            let survivors = self.plan_quorum_restore(lost).await?;
            let local = self.local()?;
            local.change_table(|table| table.without(lost)).await?;
            let restored = survivors.iter().map(|survivor| restore(&local, *survivor));
            futures_util::future::try_join_all(restored).await?;
            Ok(survivors)
        })
    }

    /// Runs `read` on the state that a shard would have if it continued from `survivor`. Changes nothing.
    ///
    /// Returns `None` if the survivor runs release 0.5.0, which cannot show that state.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the survivor does not answer, [`Error::Storage`].
    pub async fn read_survivor<R: Send + 'static>(
        &self,
        Survivor { shard, node, .. }: Survivor,
        read: impl FnOnce(&dyn StateReader) -> R + Send + 'static,
    ) -> Result<Option<R>, Error> {
        let local = self.local()?;
        if node == local.node {
            let machine = Arc::clone(&local.group_factory.machine);
            let replica = self.group(shard)?;
            return Ok(Some(replica.read_as_sole_member(machine, read).await?));
        }

        match RemoteState::begin_as_survivor(&local, node, GroupId(shard.0)).await {
            Ok(state) => state.read(read).await.map(Some),
            Err(error) if error.to_string().contains(UNKNOWN_REQUEST) => Ok(None),
            Err(error) => Err(error),
        }
    }
}

async fn restore(
    local: &Arc<LocalNode>,
    Survivor { shard, node, .. }: Survivor,
) -> Result<(), Error> {
    if node == local.node {
        return lead_alone(local, shard).await;
    }
    local
        .ask(
            node,
            &PeerRequest::RestoreQuorum { shard },
            &[],
            RESTART_LIMIT,
        )
        .await
        .map(drop)
}

/// On the survivor. Goes on when it is dropped, or the replica would stay stopped.
pub(crate) async fn lead_alone(local: &Arc<LocalNode>, shard: ShardId) -> Result<(), Error> {
    let runtime = local.group_factory.runtime.clone();
    let local = Arc::clone(local);
    let restart = async move {
        let _one_at_a_time = local.changing_replicas.lock().await;
        if let Some(table) = local.read(METADATA, read_table).await?? {
            local.learn_table(table);
        }
        let table = local.table();
        let replica = local.shard(shard).ok_or_else(|| Error::Unavailable {
            reason: format!("shard {shard} is not on this node"),
        })?;
        // the request was repeated
        if Quorum::of(&replica.membership().voters, |node| !table.is_removed(node)).holds() {
            return Ok(());
        }
        tracing::warn!(%shard, last_log_index = replica.status().last_log_index, "restoring a shard from this node's replica alone; later writes are lost");
        replica
            .force_sole_member(local.node, local.facts.peer_address.clone())
            .await?;
        Ok(local
            .start_shard(shard, None)
            .await?
            .ready(RESTART_LIMIT)
            .await?)
    };
    tasks::spawn_replica_restart(&runtime, restart)
        .await
        .map_err(|error| Error::Unavailable {
            reason: error.to_string(),
        })?
}

/// A silent node that is not named may have the newest replica, or have been made the survivor by an interrupted run.
fn check_nodes(
    table: &PlacementTable,
    reports: &[NodeReport],
    lost: &BTreeSet<NodeId>,
) -> Result<(), Error> {
    for node in table
        .nodes()
        .iter()
        .filter(|node| !table.is_removed(node.id))
    {
        let id = node.id;
        match (
            lost.contains(&id),
            reports.iter().any(|report| report.node == id),
        ) {
            (true, true) => {
                return Err(refused(
                    format!("{id} answers, so it is not lost"),
                    "see: aiex show cluster",
                ));
            }
            (false, false) => {
                return Err(refused(
                    format!("{id} does not answer either"),
                    "start it, or name it as lost too",
                ));
            }
            (false, true) if node.facts.feature_level < LARGER_CLUSTER_LEVEL => {
                return Err(refused(
                    format!("{id} runs a release that cannot keep lost nodes out"),
                    "upgrade it first",
                ));
            }
            (true, false) | (false, true) => {}
        }
    }
    Ok(())
}

fn survivors(table: &PlacementTable, reports: &[NodeReport]) -> Result<Vec<Survivor>, Error> {
    let mut survivors = Vec::new();
    for (shard, entry) in table.shards() {
        let holders = reports.iter().filter(|report| {
            entry.holders.contains(&report.node) || entry.replicas.contains(&report.node)
        });
        let replicas = holders.filter_map(|report| {
            let (_, replica) = report
                .shards
                .iter()
                .find(|(id, replica)| *id == shard && !replica.voters.is_empty())?;
            Some((report.node, replica))
        });
        // what any replica has applied must stay; beyond that, the longest log loses least
        let Some((node, replica)) = replicas
            .max_by_key(|(node, replica)| (replica.applied_index, replica.last_log_index, *node))
        else {
            return Err(refused(
                format!("no replica of shard {} is left", shard.0),
                "restore a backup; see docs/runbooks/restore.md",
            ));
        };
        if !Quorum::of(&replica.voters, |node| {
            reports.iter().any(|report| report.node == node)
        })
        .holds()
        {
            survivors.push(Survivor {
                shard,
                node,
                last_log_index: replica.last_log_index,
            });
        }
    }
    if survivors.is_empty() {
        return Err(refused(
            "every shard has a quorum",
            "to remove a lost node: aiex decommission node ID",
        ));
    }
    Ok(survivors)
}

fn refused(reason: impl Into<String>, hint: &str) -> Error {
    Error::ChangeRefused {
        reason: reason.into(),
        hint: hint.to_owned(),
    }
}
