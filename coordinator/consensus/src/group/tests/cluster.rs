//! Several nodes in one process, over real connections that can be cut.

use aiex_storage::{DataDir, LogStore, Marker, RocksDbLimits};
use tokio::net::TcpListener;

use super::{flaky_link::FlakyLink, *};
use crate::{GroupMembership, PeerConfig, PeerSecurity};

/// Whatever is waited for comes within this time, or never.
pub(super) const LIMIT: Duration = Duration::from_secs(20);
pub(super) const GROUPS: [GroupId; 2] = [GroupId(1), GroupId(2)];

/// What outlives a node.
pub(super) enum Disk {
    Simulated(SimDisk, SimState),
    Real(tempfile::TempDir),
}

impl Disk {
    pub(super) fn simulated() -> Self {
        Self::Simulated(SimDisk::default(), SimState::default())
    }

    pub(super) fn real() -> Self {
        Self::Real(tempfile::tempdir().unwrap())
    }

    async fn open(&self) -> (Arc<dyn LogStore>, Arc<dyn StateStore>) {
        let dir = match self {
            Self::Simulated(disk, state) => {
                let log = disk.open_log(LogConfig::default()).unwrap();
                return (Arc::new(log), Arc::new(state.clone()));
            }
            Self::Real(dir) => dir.path(),
        };
        let marker = || Marker {
            cluster_uuid: [7; 16],
            node_id: 1,
            storage_epoch: 1,
        };
        let deadline = Instant::now() + LIMIT;
        loop {
            match DataDir::open(dir, marker, RocksDbLimits::default()) {
                Ok(data) => return (data.log, data.state),
                // The last task of the node's former life may not have ended yet.
                Err(aiex_storage::Error::Locked { .. }) if Instant::now() < deadline => {}
                Err(error) => panic!("{error}"),
            }
            tokio::task::yield_now().await;
        }
    }
}

pub(super) struct Node {
    pub(super) id: NodeId,
    pub(super) state: Arc<dyn StateStore>,
    pub(super) link: PeerLink,
    pub(super) groups: Vec<Group>,
    address: String,
    pub(super) log: Arc<dyn LogStore>,
    disk: Disk,
}

impl Node {
    async fn boot(id: NodeId, disk: Disk, address: &str) -> Self {
        let listener = TcpListener::bind(address).await.unwrap();
        let config = PeerConfig {
            cluster: [7; 16],
            node: id,
            security: PeerSecurity::Insecure,
        };
        let link = PeerLink::start(config, listener).unwrap();
        let (log, state) = disk.open().await;
        Self {
            id,
            address: link.address().to_string(),
            state,
            link,
            groups: Vec::new(),
            log,
            disk,
        }
    }

    /// Starts `group` on what is on the disk.
    pub(super) async fn start(
        &self,
        group: GroupId,
        bootstrap: Option<BTreeMap<NodeId, String>>,
    ) -> Result<Group, Error> {
        let parts = GroupParts {
            group,
            node: self.id,
            settings: RaftTiming::SHARD,
            log: Arc::clone(&self.log),
            state: Arc::clone(&self.state),
            machine: Arc::new(Counter),
        };
        let link = self.link.clone();
        Group::start_replicated(parts, Replication { link, bootstrap }).await
    }

    pub(super) fn group(&self, id: GroupId) -> &Group {
        self.groups.iter().find(|group| group.id == id).unwrap()
    }

    /// Everything that a group's machine has written here.
    pub(super) fn content(&self, id: GroupId) -> Vec<(Vec<u8>, Vec<u8>)> {
        let replica = self.state.replica(id, self.state.current(id)).unwrap();
        replica.view().scan(b"", b"", 100_000).unwrap()
    }

    /// Stops as a killed process does: the others only see its connections break.
    pub(super) async fn kill(self) -> Disk {
        self.link.shutdown().await;
        for group in &self.groups {
            group.shutdown().await.unwrap();
        }
        self.log.close().unwrap();
        self.disk
    }
}

pub(super) struct Cluster {
    pub(super) nodes: BTreeMap<NodeId, Node>,
    cables: BTreeMap<(NodeId, NodeId), FlakyLink>,
}

impl Cluster {
    /// Starts `count` nodes, the first `voters` of which vote in every group.
    pub(super) async fn start(count: u64, voters: u64) -> Self {
        let disks = (0..count).map(|_| Disk::simulated());
        Self::start_on(disks.collect(), voters).await
    }

    /// Starts a node on each of `disks`.
    pub(super) async fn start_on(disks: Vec<Disk>, voters: u64) -> Self {
        let mut nodes = BTreeMap::new();
        for (id, disk) in (1..).map(NodeId).zip(disks) {
            nodes.insert(id, Node::boot(id, disk, "127.0.0.1:0").await);
        }
        let mut cluster = Self {
            nodes,
            cables: BTreeMap::new(),
        };
        for (from, to) in cluster.pairs() {
            let link = FlakyLink::to(cluster.nodes[&to].link.address()).await;
            cluster.cables.insert((from, to), link);
        }
        let voters = cluster.nodes.values().take(voters as usize);
        let bootstrap: BTreeMap<_, _> = voters.map(|n| (n.id, n.address.clone())).collect();
        for id in cluster.nodes.keys().copied().collect::<Vec<_>>() {
            let first = bootstrap.contains_key(&id);
            cluster.run(id, first.then(|| bootstrap.clone())).await;
        }
        for id in bootstrap.keys() {
            for group in &cluster.nodes[id].groups {
                group.ready(LIMIT).await.unwrap();
            }
        }
        cluster
    }

    /// Connects a booted node to the others and starts its groups.
    async fn run(&mut self, id: NodeId, bootstrap: Option<BTreeMap<NodeId, String>>) {
        let node = self.nodes.get_mut(&id).unwrap();
        for ((_, to), link) in self.cables.iter().filter(|((from, _), _)| *from == id) {
            node.link.set_address(*to, link.address.to_string());
        }
        for group in GROUPS {
            let started = node.start(group, bootstrap.clone()).await.unwrap();
            node.groups.push(started);
        }
    }

    /// Kills a node and starts it again on the same disk and address.
    pub(super) async fn restart(&mut self, id: NodeId) {
        let node = self.nodes.remove(&id).unwrap();
        let address = node.address.clone();
        let disk = node.kill().await;
        let again = Node::boot(id, disk, &address).await;
        self.nodes.insert(id, again);
        self.run(id, None).await;
    }

    fn pairs(&self) -> Vec<(NodeId, NodeId)> {
        let ids: Vec<_> = self.nodes.keys().copied().collect();
        let all = ids.iter().flat_map(|a| ids.iter().map(move |b| (*a, *b)));
        all.filter(|(a, b)| a != b).collect()
    }

    /// Cuts `node` off in both directions, or joins it again.
    pub(super) fn isolate(&self, node: NodeId, cut: bool) {
        for ((from, to), link) in &self.cables {
            if *from == node || *to == node {
                link.cut.send_replace(cut);
            }
        }
    }

    /// Spoils a piece of what `from` sends to `to` next.
    pub(super) fn spoil(&self, from: NodeId, to: NodeId) {
        self.cables[&(from, to)].spoil.store(true, Ordering::SeqCst);
    }

    /// Returns whether something was spoilt since [`Cluster::spoil`].
    pub(super) fn spoilt(&self, from: NodeId, to: NodeId) -> bool {
        !self.cables[&(from, to)].spoil.load(Ordering::SeqCst)
    }

    /// Waits until some node but `not` leads `id`.
    pub(super) async fn leader(&self, id: GroupId, not: Option<NodeId>) -> NodeId {
        let waits = self
            .nodes
            .values()
            .filter(|n| Some(n.id) != not)
            .map(|node| {
                let (raft, own) = (node.group(id).raft.clone(), node.id);
                Box::pin(async move {
                    let wait = raft.wait(Some(LIMIT));
                    wait.metrics(|m| m.state == openraft::ServerState::Leader, "leadership")
                        .await
                        .unwrap();
                    own
                })
            });
        futures_util::future::select_all(waits).await.0
    }

    /// Adds to `key` at whoever leads, until it is acknowledged.
    pub(super) async fn add(&self, id: GroupId, key: &str) -> u64 {
        let deadline = Instant::now() + LIMIT;
        loop {
            let leader = self.leader(id, None).await;
            match add(self.nodes[&leader].group(id), key).await {
                Ok(total) => return total,
                Err(error) => assert!(Instant::now() < deadline, "{error}"),
            }
            tokio::task::yield_now().await;
        }
    }

    /// Waits until every node has applied what the leader of `id` has.
    pub(super) async fn converge(&self, id: GroupId) {
        let leader = self.leader(id, None).await;
        // Not from the metrics: they follow an acknowledgement, this one goes before it.
        let index = *self.nodes[&leader].group(id).applied().borrow();
        for node in self.nodes.values() {
            let mut applied = node.group(id).applied();
            let reached = applied.wait_for(|at| *at >= index);
            let reached = tokio::time::timeout(LIMIT, reached).await;
            reached.expect("what the leader has").unwrap();
        }
    }

    /// Asserts that all nodes hold the same.
    pub(super) fn agree(&self, id: GroupId) -> Vec<(Vec<u8>, Vec<u8>)> {
        let mut contents = self.nodes.values().map(|node| (node.id, node.content(id)));
        let (first, content) = contents.next().unwrap();
        for (node, other) in contents {
            assert_eq!(
                content, other,
                "group {id}: nodes {first} and {node} differ"
            );
        }
        content
    }

    pub(super) async fn membership(&self, id: GroupId) -> GroupMembership {
        let leader = self.leader(id, None).await;
        let group = self.nodes[&leader].group(id);
        // It is read from the metrics, which follow an acknowledgement.
        let applied = *group.applied().borrow();
        let wait = group.raft.wait(Some(LIMIT));
        wait.applied_index_at_least(Some(applied), "metrics")
            .await
            .unwrap();
        group.membership()
    }

    pub(super) async fn stop(self) {
        for node in self.nodes.into_values() {
            node.kill().await;
        }
    }
}
