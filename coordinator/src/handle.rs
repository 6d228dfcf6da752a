//! The cheap handle through which the rest of the node uses the cluster side.

use std::{
    sync::{Arc, PoisonError, RwLock},
    time::Duration,
};

use aiex_consensus::{ClientChannel, ClientRoutes, Group, StateReader};
use aiex_placement::{Liveness, NodeId, PlacementTable, ShardId};
use aiex_storage::{BlobStore, DiskSpace};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use tokio::sync::{mpsc, watch};
use uuid::Uuid;

use crate::{
    ClusterClock, Error,
    backup::{self, BackupLink, BackupScope},
    blobs::Blobs,
    leadership_transfer,
    local_node::LocalNode,
    owner_epoch::{owner_epoch, term_of_epoch},
    quota::Quota,
    report::NodeReport,
    routing::{Leader, group_of},
};

/// Proposes, reads and looks around. Clones are the same node; after a shutdown everything answers
/// [`Error::Unavailable`].
#[derive(Clone)]
pub struct Handle {
    inner: Arc<HandleState>,
}

struct HandleState {
    node: NodeId,
    cluster: Uuid,
    clock: ClusterClock,
    // Outlives the node, so that whoever holds the handle can still say where a key belongs.
    table: watch::Receiver<Arc<PlacementTable>>,
    // Taken at shutdown, so that a handle kept somewhere does not keep the databases open.
    open: RwLock<Option<Arc<LocalNode>>>,
}

/// Which node does the work of a shard: the one that leads it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// This node.
    Here,
    /// Another node.
    There(NodeId),
    /// Nobody, or this node does not know who: an election is under way.
    Unknown,
}

/// How the cluster stands, as this node finds it out now.
#[derive(Clone, Debug)]
pub struct ClusterStatus {
    /// The newest table that this node knows.
    pub table: Arc<PlacementTable>,
    /// Who answers, by gossip. A node that is missing here was never heard of.
    pub liveness: Vec<(NodeId, Liveness)>,
    /// What the nodes say of themselves, this one among them; who does not answer is missing.
    pub reports: Vec<NodeReport>,
}

impl Handle {
    pub(crate) fn new(local: Arc<LocalNode>) -> Self {
        Self {
            inner: Arc::new(HandleState {
                node: local.node,
                cluster: local.cluster,
                clock: local.clock.clone(),
                table: local.watch_table(),
                open: RwLock::new(Some(local)),
            }),
        }
    }

    /// Returns this node's id.
    pub fn node_id(&self) -> NodeId {
        self.inner.node
    }

    /// Returns the id of the cluster, chosen when it was founded.
    pub fn cluster_id(&self) -> Uuid {
        self.inner.cluster
    }

    /// Returns the cluster's time, which the node uses instead of its machine's clock.
    pub fn clock(&self) -> &ClusterClock {
        &self.inner.clock
    }

    /// Returns the committed placement table, as far as this node knows.
    pub fn table(&self) -> Arc<PlacementTable> {
        Arc::clone(&self.inner.table.borrow())
    }

    /// Follows the committed placement table. Ends with the node.
    pub fn watch_table(&self) -> watch::Receiver<Arc<PlacementTable>> {
        self.inner.table.clone()
    }

    /// Returns the shard that owns `key`.
    pub fn shard_of(&self, key: &[u8]) -> ShardId {
        self.inner.table.borrow().shard_of(key)
    }

    /// Returns where peers and their gossip reach this node, `None` for one that is alone.
    pub fn peer_addresses(&self) -> Option<(String, String)> {
        let local = self.local().ok()?;
        let facts = &local.facts;
        local.peers.as_ref()?;
        Some((facts.peer_address.clone(), facts.gossip_address.clone()))
    }

    /// Waits until every group on this node has a leader and the state here has caught up with it.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when that takes longer than `limit`: the node may serve all the same.
    pub fn ready(&self, limit: Duration) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            let local = self.local()?;
            let caught_up = local.shards().into_iter().map(|(_, group)| group);
            let groups = caught_up.chain([Arc::clone(&local.metadata)]);
            let each = groups.map(|group| async move { group.ready(limit).await });
            futures_util::future::try_join_all(each).await?;
            Ok(())
        })
    }

    /// Returns who does the work of `shard`. A hint for routing; [`Handle::claim`] is the proof.
    pub fn owner(&self, shard: ShardId) -> Owner {
        let Ok(local) = self.local() else {
            return Owner::Unknown;
        };
        let group = group_of(Some(shard));
        match local.leader(group, 0) {
            Leader::Here(_) => Owner::Here,
            Leader::There(node) => Owner::There(node),
            Leader::Unknown => Owner::Unknown,
        }
    }

    /// Says at once whether `shard` is known to have no quorum.
    ///
    /// # Errors
    /// [`Error::ShardDown`]; [`Error::Unavailable`] when the node is stopping.
    pub fn check_quorum(&self, shard: ShardId) -> Result<(), Error> {
        self.local()?.check_quorum(group_of(Some(shard)))
    }

    /// Returns `limit` as it is for this node's [`crate::RaftTiming::factor`].
    pub fn stretched(&self, limit: Duration) -> Duration {
        self.local().map_or(limit, |local| local.stretched(limit))
    }

    /// Says whether this node still belongs to the cluster.
    ///
    /// # Errors
    /// [`Error::Removed`].
    pub fn check_member(&self) -> Result<(), Error> {
        crate::removal::check_member(&self.inner.table.borrow(), self.node_id())
    }

    /// Corrects [`Handle::owner`] on a node without a replica of `shard`, which hears of no election. Cancel-safe.
    pub fn look_up_owner(&self, shard: ShardId) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Ok(local) = self.local() {
                local.look_up_leader(group_of(Some(shard))).await;
            }
        })
    }

    /// Returns the epoch in which this node owns `shard`, its state whole. What acts for the shard stops when that is
    /// [`Handle::lost`], and marks what it writes with the epoch, so that a late write of an earlier owner is told apart.
    ///
    /// # Errors
    /// [`Error::NotLeader`] with who owns it, or [`Error::Unavailable`].
    pub fn claim(&self, shard: ShardId) -> BoxFuture<'_, Result<u64, Error>> {
        Box::pin(async move {
            let term = self.group(shard)?.claim().await?;
            let level = self.table().feature_level;
            Ok(owner_epoch(term, self.node_id(), level))
        })
    }

    /// Resolves when this node no longer owns `shard` in the epoch that it claimed.
    pub async fn lost(&self, shard: ShardId, epoch: u64) {
        if let Ok(group) = self.group(shard) {
            group.lost(term_of_epoch(epoch)).await;
        }
    }

    /// Replicates `entry` on `shard`, from any node, and returns what the machine answered. When it returns, the entry is
    /// on disk on a quorum and applied where the shard is led.
    ///
    /// # Errors
    /// [`Error::TooLarge`], [`Error::Overloaded`], [`Error::NotLeader`]: nothing was written.
    /// [`Error::OutcomeUnknown`], [`Error::Storage`]: the entry may or may not take effect.
    pub async fn propose(&self, shard: ShardId, entry: Bytes) -> Result<Bytes, Error> {
        self.local()?.propose(group_of(Some(shard)), entry).await
    }

    /// Runs `read` on a state of `shard` that shows every write acknowledged before the call, from any node. Runs on a
    /// blocking thread; each look of a node without a replica goes over the network.
    ///
    /// # Errors
    /// [`Error::NotLeader`], [`Error::Unavailable`], or [`Error::Storage`] when the disk failed under `read`.
    pub async fn read<R, F>(&self, shard: ShardId, read: F) -> Result<R, Error>
    where
        F: FnOnce(&dyn StateReader) -> R + Send + 'static,
        R: Send + 'static,
    {
        self.local()?.read(group_of(Some(shard)), read).await
    }

    /// Follows the index applied last on this node, so that a reader can wait for news. Ends with the node.
    ///
    /// # Errors
    /// [`Error::Unavailable`] for a shard that is not on this node.
    pub fn applied(&self, shard: ShardId) -> Result<watch::Receiver<u64>, Error> {
        Ok(self.group(shard)?.applied())
    }

    /// Returns what gossip says of each node, without asking any; nothing while this node is stopping.
    pub fn liveness(&self) -> Vec<(NodeId, crate::Liveness)> {
        self.local()
            .iter()
            .flat_map(|local| local.liveness())
            .collect()
    }

    /// Returns the blobs.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node is stopping.
    pub fn blobs(&self) -> Result<Blobs, Error> {
        let local = self.local()?;
        Ok(Blobs { local })
    }

    /// Returns how large and how full this node's disk is.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk does not say.
    pub async fn disk_space(&self) -> Result<DiskSpace, Error> {
        self.local()?.on_disk(BlobStore::disk_space).await
    }

    /// Returns the quota: limits of the whole cluster, and reservations under them.
    pub fn quota(&self) -> Quota {
        Quota::new(self.clone())
    }

    /// Returns how this node and its groups stand.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node is stopping.
    pub fn report(&self) -> Result<NodeReport, Error> {
        Ok(self.local()?.report())
    }

    /// Asks every node how it stands; takes a second at most and needs no quorum.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node is stopping.
    pub fn cluster_status(&self) -> BoxFuture<'_, Result<ClusterStatus, Error>> {
        Box::pin(async move {
            let local = self.local()?;
            Ok(ClusterStatus {
                reports: local.reports().await,
                liveness: local.liveness().into_iter().collect(),
                table: local.table(),
            })
        })
    }

    /// Makes sure that every node reads what came with the feature level `level`, now and for ever: entries of a shard that
    /// an older release would skip. Older releases can no longer join.
    ///
    /// # Errors
    /// [`Error::Placement`] names a node that is too old, [`Error::Unavailable`] without a quorum.
    pub fn reach_level(&self, level: u32) -> BoxFuture<'_, Result<(), Error>> {
        Box::pin(async move { self.local()?.reach_level(level).await })
    }

    /// Lets `node` lead nothing from now on, or again (`on` false). Returns when that is committed; the others take over
    /// within moments.
    ///
    /// # Errors
    /// [`Error::Placement`] for a node that is not there, [`Error::Unavailable`] without a quorum.
    pub async fn drain(&self, node: NodeId, on: bool) -> Result<(), Error> {
        let changed = self.local()?;
        changed
            .change_table(|table| table.drained(node, on))
            .await
            .map(|_| ())
    }

    /// Stops all moves of data between nodes, or lets them go on. Returns when that is committed.
    ///
    /// # Errors
    /// [`Error::Unavailable`] without a quorum.
    pub async fn set_paused(&self, paused: bool) -> Result<(), Error> {
        let change = |table: &PlacementTable| Ok(table.with_paused(paused));
        self.local()?.change_table(change).await.map(drop)
    }

    /// Lets the cluster use what every node must understand from then on; nodes of older releases no longer join.
    ///
    /// # Errors
    /// [`Error::Placement`] for a lower level, and names a node that does not know it.
    pub async fn set_feature_level(&self, level: u32) -> Result<(), Error> {
        crate::placement_loop::announce(&self.local()?).await?;
        let change = |table: &PlacementTable| table.at_level(level);
        self.local()?.change_table(change).await.map(drop)
    }

    /// Lets `node` leave for ever: everything moves off it, then its id is gone. Returns when that is committed as wanted;
    /// the moves take their time.
    ///
    /// # Errors
    /// As [`Handle::drain`]; the last node cannot leave.
    pub async fn decommission(&self, node: NodeId) -> Result<(), Error> {
        let changed = self.local()?;
        changed
            .change_table(|table| table.leaving(node))
            .await
            .map(|_| ())
    }

    /// Hands over everything that this node leads, for a planned stop. Changes no membership.
    pub fn hand_over(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Ok(local) = self.local() {
                leadership_transfer::transfer_all(&local).await;
            }
        })
    }

    /// Lets this node lead again after [`Self::hand_over`].
    pub async fn lead_again(&self) {
        if let Ok(local) = self.local()
            && let Some(peers) = &local.peers
        {
            let _fails_only_when_stopping = peers.gossip.set_draining(false).await;
        }
    }

    /// Returns the way to the client services of another node, for calls that are relayed there.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when it is not known where `node` is, or it is known not to answer.
    pub fn client_channel(&self, node: NodeId) -> Result<ClientChannel, Error> {
        let local = self.local()?;
        let peers = local.peers.as_ref().ok_or_else(|| Error::Unavailable {
            reason: "this node has no peers".to_owned(),
        })?;
        local.check_answers(node)?;
        Ok(peers.link.client_channel(node)?)
    }

    /// Lets other nodes relay the calls of their clients to `routes`. Counts once.
    pub fn serve_to_peers(&self, routes: ClientRoutes) {
        if let Ok(local) = self.local()
            && let Some(peers) = &local.peers
        {
            peers.link.serve_clients(routes);
        }
    }

    /// Writes a copy of the whole cluster into `out`, piece by piece, while it serves. `key` names the keys that open the
    /// contents; they are not in it.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when a shard cannot be read or `out` is closed, [`Error::Storage`].
    pub fn back_up<'a>(
        &'a self,
        key: String,
        scope: BackupScope<'a>,
        out: mpsc::Sender<Bytes>,
    ) -> BoxFuture<'a, Result<BackupLink, Error>> {
        Box::pin(async move { backup::write(&self.local()?, key, scope, out).await })
    }

    /// Resolves when this node's disk has failed: it can take part in nothing any more, and only a new start heals it.
    pub async fn broken(&self) -> Error {
        let failure = self
            .local()
            .map(|local| local.group_factory.failure.watch());
        if let Ok(mut failure) = failure
            && let Ok(reason) = failure.wait_for(Option::is_some).await
            && let Some(reason) = reason.clone()
        {
            return reason;
        }
        // Closed in good order.
        std::future::pending().await
    }

    /// Flushes the state of `shard`, so that a restart replays nothing before now.
    ///
    /// # Errors
    /// [`Error::Unavailable`] or [`Error::Storage`].
    pub async fn snapshot(&self, shard: ShardId) -> Result<(), Error> {
        Ok(self.group(shard)?.snapshot().await?)
    }

    /// Refuses everything from now on, and returns what was open, once.
    pub(crate) fn close(&self) -> Option<Arc<LocalNode>> {
        self.inner
            .open
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
    }

    pub(crate) fn local(&self) -> Result<Arc<LocalNode>, Error> {
        let open = self
            .inner
            .open
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        open.ok_or_else(|| Error::Unavailable {
            reason: "the node is stopping".to_owned(),
        })
    }

    pub(crate) fn group(&self, shard: ShardId) -> Result<Arc<Group>, Error> {
        self.local()?
            .shard(shard)
            .ok_or_else(|| Error::Unavailable {
                reason: format!("shard {shard} is not on this node"),
            })
    }
}
