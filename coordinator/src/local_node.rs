//! The running node: its groups, its stores, the newest placement table, and the links to its peers.
//!
//! Tasks and request handlers hold it weakly or end before it, because every reference keeps the databases open.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, OnceLock, PoisonError, RwLock,
        atomic::{AtomicU64, Ordering},
    },
};

use aiex_consensus::{Group, PeerLink};
use aiex_placement::{NodeFacts, NodeId, NodeState, PlacementTable, ShardId};
use aiex_storage::GroupId;
use tokio::sync::watch;

use crate::{
    ClusterClock, Error,
    blobs::BlobStatus,
    coordinator::blocking,
    group_factory::{Bootstrap, GroupFactory, METADATA},
    quota::Admission,
    remote_leaders::RemoteLeaders,
    remote_reads::RemoteReads,
    report::{GroupReport, NodeReport},
    shard_queries::QueryHandler,
    silent_nodes::SilentNodes,
    unheard_nodes::UnheardNodes,
};

/// This node's connections to the others.
pub(crate) struct Peers {
    pub(crate) link: PeerLink,
    pub(crate) gossip: aiex_membership::Handle,
}

/// See the module's text.
pub(crate) struct LocalNode {
    pub(crate) node: NodeId,
    pub(crate) cluster: uuid::Uuid,
    pub(crate) facts: NodeFacts,
    pub(crate) group_factory: GroupFactory,
    pub(crate) metadata: Arc<Group>,
    pub(crate) peers: Option<Peers>,
    pub(crate) clock: ClusterClock,
    pub(crate) views: RemoteReads,
    pub(crate) remote_leaders: RemoteLeaders,
    pub(crate) silent_nodes: SilentNodes,
    pub(crate) unheard_nodes: UnheardNodes,
    pub(crate) queries: OnceLock<QueryHandler>,
    /// Held while a running node starts or stops a replica. A shutdown waits for it: a replica that runs but is not in
    /// `shards` would never be stopped, and would keep the databases open.
    pub(crate) changing_replicas: tokio::sync::Mutex<()>,
    pub(crate) blob_status: BlobStatus,
    /// Admission by the limits of the cluster; open reservations keep it alive after the node has stopped.
    pub(crate) quota: Arc<Admission>,
    table: watch::Sender<Arc<PlacementTable>>,
    /// See [`NodeReport::acted_epoch`].
    acted_epoch: AtomicU64,
    /// Nodes that a change in progress gives a vote in the metadata group.
    pending_voters: Mutex<BTreeSet<NodeId>>,
    shards: RwLock<BTreeMap<ShardId, Arc<Group>>>,
}

impl LocalNode {
    #[allow(clippy::too_many_arguments, reason = "made in one place")]
    pub(crate) fn new(
        (node, cluster): (NodeId, uuid::Uuid),
        facts: NodeFacts,
        group_factory: GroupFactory,
        metadata: Arc<Group>,
        peers: Option<Peers>,
        table: watch::Sender<Arc<PlacementTable>>,
        clock: ClusterClock,
    ) -> Self {
        Self {
            node,
            cluster,
            facts,
            group_factory,
            metadata,
            remote_leaders: RemoteLeaders::default(),
            silent_nodes: SilentNodes::default(),
            unheard_nodes: UnheardNodes::default(),
            queries: OnceLock::new(),
            changing_replicas: tokio::sync::Mutex::default(),
            peers,
            clock,
            views: RemoteReads::default(),
            blob_status: BlobStatus::default(),
            quota: Arc::default(),
            table,
            acted_epoch: AtomicU64::new(0),
            pending_voters: Mutex::default(),
            shards: RwLock::default(),
        }
    }

    /// Returns the newest table that this node knows.
    pub(crate) fn table(&self) -> Arc<PlacementTable> {
        Arc::clone(&self.table.borrow())
    }

    pub(crate) fn watch_table(&self) -> watch::Receiver<Arc<PlacementTable>> {
        self.table.subscribe()
    }

    /// Replaces the table, unless the known one is newer.
    pub(crate) fn learn_table(&self, table: PlacementTable) {
        self.table.send_if_modified(|known| {
            let newer = table.epoch > known.epoch;
            if newer {
                *known = Arc::new(table);
            }
            newer
        });
        self.learn_addresses();
    }

    /// Updates the addresses of the peers: from the table, and for live nodes from gossip, which is newer. Disconnects nodes
    /// that have left for good.
    pub(crate) fn learn_addresses(&self) {
        let Some(peers) = &self.peers else { return };
        let table = self.table();
        let said = table
            .nodes()
            .iter()
            .map(|node| (node.id, &node.facts.peer_address));
        let mut addresses: BTreeMap<NodeId, &String> = said.collect();
        let gossip = peers.gossip.members();
        let live = gossip
            .members
            .values()
            .filter(|member| member.state.is_live());
        addresses.extend(live.map(|member| (member.node, &member.peer_address)));
        addresses.remove(&self.node);
        let nodes = table.nodes().iter();
        for left in nodes.filter(|node| node.state == NodeState::Tombstoned) {
            addresses.remove(&left.id);
            peers.link.forget(left.id);
        }
        for (node, address) in addresses {
            peers.link.set_address(node, address.clone());
        }
    }

    /// Runs `work`, which may wait for the disk, on a blocking thread.
    pub(crate) async fn run_on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        match self.group_factory.state.never_blocks() {
            true => Ok(work()),
            false => blocking(work).await,
        }
    }

    pub(crate) fn stretched(&self, limit: std::time::Duration) -> std::time::Duration {
        limit * self.group_factory.shard_settings.factor
    }

    /// Records that no change decided on a table before `epoch` is in progress.
    pub(crate) fn set_acted_epoch(&self, epoch: u64) {
        self.acted_epoch.store(epoch, Ordering::Release);
    }

    /// Records the nodes that are being given a vote in the metadata group; none, once that is over.
    pub(crate) fn set_pending_voters(&self, voters: BTreeSet<NodeId>) {
        *self
            .pending_voters
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = voters;
    }

    /// Returns who votes in the metadata group, or is about to.
    pub(crate) fn metadata_voters(&self) -> BTreeSet<NodeId> {
        let coming = self
            .pending_voters
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        &self.metadata.membership().voters | &coming
    }

    /// Returns the nodes that should lead nothing: drained by an operator, or about to stop.
    pub(crate) fn draining(&self, table: &PlacementTable) -> BTreeSet<NodeId> {
        let mut draining = table.draining.clone();
        if let Some(peers) = &self.peers {
            let members = peers.gossip.members();
            let stopping = members.members.values().filter(|member| member.draining);
            draining.extend(stopping.map(|member| member.node));
        }
        draining
    }

    /// Returns a group that has a replica here.
    pub(crate) fn group(&self, id: GroupId) -> Option<Arc<Group>> {
        match id {
            METADATA => Some(Arc::clone(&self.metadata)),
            GroupId(shard) => self.shard(ShardId(shard)),
        }
    }

    pub(crate) fn shard(&self, shard: ShardId) -> Option<Arc<Group>> {
        let shards = self.shards.read().unwrap_or_else(PoisonError::into_inner);
        shards.get(&shard).cloned()
    }

    /// Returns the shards that have a replica here, with their groups.
    pub(crate) fn shards(&self) -> Vec<(ShardId, Arc<Group>)> {
        let shards = self.shards.read().unwrap_or_else(PoisonError::into_inner);
        shards
            .iter()
            .map(|(id, group)| (*id, Arc::clone(group)))
            .collect()
    }

    /// Starts the replica of `shard` on this node.
    pub(crate) async fn start_shard(
        &self,
        shard: ShardId,
        bootstrap: Option<Bootstrap>,
    ) -> Result<Arc<Group>, Error> {
        let link = self.peers.as_ref().map(|peers| &peers.link);
        let group = self
            .group_factory
            .start(GroupId(shard.0), self.node, link, bootstrap);
        let group = group.await?;
        let mut shards = self.shards.write().unwrap_or_else(PoisonError::into_inner);
        shards.insert(shard, Arc::clone(&group));
        Ok(group)
    }

    /// Takes the replica of `shard` out of service, and returns it to be stopped.
    pub(crate) fn remove_shard(&self, shard: ShardId) -> Option<Arc<Group>> {
        let mut shards = self.shards.write().unwrap_or_else(PoisonError::into_inner);
        shards.remove(&shard)
    }

    /// Returns the status of this node and its groups.
    pub(crate) fn report(&self) -> NodeReport {
        NodeReport {
            node: self.node,
            epoch: self.table().epoch,
            acted_epoch: self.acted_epoch.load(Ordering::Acquire),
            metadata: GroupReport::of(&self.metadata),
            shards: self
                .shards()
                .iter()
                .map(|(shard, group)| (*shard, GroupReport::of(group)))
                .collect(),
        }
    }
}
