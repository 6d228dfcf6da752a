//! Several nodes in one process, over real connections and real disks: they join, work from anywhere, stop and go.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
    time::Duration,
};

use aiex_coordinator::{
    BlobHash, ClusterKeys, Config, Coordinator, Error, Handle, NodeId, NodeState, Owner,
    PeerSecurity, PeerSettings, PlacementTable, RaftTiming, ScrubReport, ShardId,
};
use bytes::Bytes;
use tempfile::TempDir;

use crate::counter::{Counter, add, count_of};

/// Whatever is waited for comes within this time, or never.
pub(crate) const LIMIT: Duration = Duration::from_secs(60);

/// Calm enough for fifty groups in one process on a busy machine.
const CALM: RaftTiming = RaftTiming {
    heartbeat_ms: 250,
    election_min_ms: 1_500,
    election_max_ms: 2_500,
    start_ms: 60_000,
    factor: 1,
};

/// Keys in memory.
#[derive(Debug)]
struct Keys(Mutex<Vec<u8>>);

impl ClusterKeys for Keys {
    fn hand_out(&self) -> Result<Vec<u8>, String> {
        Ok(self.0.lock().unwrap().clone())
    }
    fn take_in(&self, keys: &[u8]) -> Result<(), String> {
        *self.0.lock().unwrap() = keys.to_vec();
        Ok(())
    }
}

/// For a founder on the loopback.
pub(crate) fn on_any_ports() -> PeerSettings {
    let any = "127.0.0.1:0".parse().unwrap();
    PeerSettings {
        gossip_keys: None,
        founder: None,
        listen: any,
        advertise: None,
        gossip_listen: any,
        gossip_advertise: None,
        security: PeerSecurity::Insecure,
        join: Vec::new(),
        keys: Arc::new(Keys(Mutex::default())),
    }
}

pub(crate) struct Node {
    dir: TempDir,
    keys: Arc<Keys>,
    settings: PeerSettings,
    pub(crate) handle: Handle,
    coordinator: Option<Coordinator>,
}

impl Node {
    pub(crate) async fn start(join: &[&Node]) -> Self {
        let keys = match join {
            [] => b"the founder's".to_vec(),
            _ => Vec::new(),
        };
        let keys = Arc::new(Keys(Mutex::new(keys)));
        let settings = PeerSettings {
            join: join.iter().map(|node| node.address()).collect(),
            keys: Arc::clone(&keys) as _,
            ..on_any_ports()
        };
        let dir = tempfile::tempdir().unwrap();
        let (handle, coordinator) = run(&dir, &settings).await;
        Self {
            dir,
            keys,
            settings,
            handle,
            coordinator: Some(coordinator),
        }
    }

    pub(crate) fn address(&self) -> String {
        self.handle.peer_addresses().unwrap().0
    }

    pub(crate) async fn stop(&mut self) {
        if let Some(coordinator) = self.coordinator.take() {
            coordinator.shutdown().await.unwrap();
        }
    }

    pub(crate) async fn start_again(&mut self) {
        let (handle, coordinator) = run(&self.dir, &self.settings).await;
        (self.handle, self.coordinator) = (handle, Some(coordinator));
    }
}

async fn run(dir: &TempDir, settings: &PeerSettings) -> (Handle, Coordinator) {
    let mut config = Config::new(dir.path());
    config.peers = Some(settings.clone());
    config.client_address = "127.0.0.1:7400".to_owned();
    (config.shard_settings, config.metadata_settings) = (CALM, CALM);
    Coordinator::start(config, Arc::new(Counter)).await.unwrap()
}

/// Waits for a table in which every shard is held by `count` nodes and wants nothing else.
pub(crate) async fn settled(node: &Node, count: usize) -> Arc<PlacementTable> {
    let is_settled = |table: &PlacementTable| {
        table.shards().all(|(_, entry)| {
            let wanted: BTreeSet<_> = entry.replicas.iter().collect();
            wanted.len() == count && wanted == entry.holders.iter().collect()
        })
    };
    let mut tables = node.handle.watch_table();
    let found = tokio::time::timeout(LIMIT, tables.wait_for(|table| is_settled(table))).await;
    match found {
        Ok(table) => Arc::clone(&table.unwrap()),
        Err(_) => panic!("not settled: {:#?}", node.handle.cluster_status().await),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_join_and_any_of_them_takes_any_request() {
    let one = Node::start(&[]).await;
    for i in 0..8 {
        add(&one.handle, &format!("early-{i}"), 1).await.unwrap();
    }
    let two = Node::start(&[&one]).await;
    let mut three = Node::start(&[&two]).await;
    assert_eq!(three.keys.hand_out().unwrap(), b"the founder's");
    let ids = [&one, &two, &three].map(|node| node.handle.node_id());
    assert_eq!(ids, [NodeId(1), NodeId(2), NodeId(3)]);
    settled(&three, 3).await;

    for (turn, node) in [&one, &two, &three].into_iter().enumerate() {
        for i in 0..8 {
            let key = format!("early-{i}");
            assert_eq!(add(&node.handle, &key, 1).await.unwrap(), turn as u64 + 2);
        }
    }
    for node in [&one, &two, &three] {
        for i in 0..8 {
            assert_eq!(
                count_of(&node.handle, &format!("early-{i}")).await.unwrap(),
                4
            );
        }
    }
    let version = two
        .handle
        .registry_put("tokens", b"t", Some(0), b"v", "r1")
        .await
        .unwrap();
    let seen = three
        .handle
        .registry_get("tokens", b"t")
        .await
        .unwrap()
        .unwrap();
    assert_eq!((seen.version, seen.value), (version, b"v".to_vec()));

    let large = Bytes::from(vec![7; 300_000]);
    let hash = two
        .handle
        .blobs()
        .unwrap()
        .put(ShardId(3), large.clone())
        .await
        .unwrap();
    for node in [&one, &three] {
        assert_eq!(
            node.handle
                .blobs()
                .unwrap()
                .get(ShardId(3), hash)
                .await
                .unwrap(),
            large
        );
    }
    a_damaged_copy_is_replaced(&three, ShardId(3), hash).await;
    for mut node in [one, two] {
        node.stop().await;
    }
    a_large_value_needs_a_majority(&three, ShardId(3)).await;
    three.stop().await;
}

/// The node is the last one of three.
async fn a_large_value_needs_a_majority(last: &Node, shard: ShardId) {
    let blobs = last.handle.blobs().unwrap();
    let stored = blobs.put(shard, Bytes::from(vec![8; 300_000])).await;
    assert!(
        matches!(&stored, Err(Error::Unavailable { reason }) if reason.contains("1 of 2")),
        "{stored:?}"
    );
}

/// Flips a bit of the node's copy, and lets it look.
async fn a_damaged_copy_is_replaced(node: &Node, shard: ShardId, hash: BlobHash) {
    let file = format!("{:02x}/{hash}.zst", hash.0[0]);
    let blobs = node.dir.path().join("blobs");
    let groups = std::fs::read_dir(blobs).unwrap();
    let mut places = groups.map(|group| group.unwrap().path().join(&file));
    let place = places.find(|place| place.exists()).unwrap();
    let whole = std::fs::read(&place).unwrap();
    let mut damaged = whole.clone();
    damaged[whole.len() / 2] ^= 1;
    std::fs::write(&place, damaged).unwrap();
    for damaged in [1, 0] {
        let blobs = node.handle.blobs().unwrap();
        let scrubbed = blobs.scrub(shard, hash.0[0]).await.unwrap();
        let expected = ScrubReport {
            read: 1,
            damaged,
            lost: 0,
        };
        assert_eq!(scrubbed, expected);
    }
    assert_eq!(std::fs::read(&place).unwrap(), whole);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_stops_and_comes_back_and_nobody_waits_for_it() {
    let one = Node::start(&[]).await;
    let two = Node::start(&[&one]).await;
    let mut three = Node::start(&[&one]).await;
    settled(&one, 3).await;
    let epoch = one.handle.table().epoch;

    three.stop().await;
    for i in 0..32 {
        let added = add(&two.handle, &format!("key-{i}"), 1).await;
        match added {
            Ok(n) => assert_eq!(n, 1),
            Err(e) => panic!(
                "{e:?} shard {} {:#?}",
                two.handle.shard_of(format!("key-{i}").as_bytes()),
                two.handle.cluster_status().await.unwrap().reports
            ),
        };
    }
    assert_eq!(one.handle.table().epoch, epoch, "a stop moves nothing");
    three.start_again().await;
    for i in 0..32 {
        assert_eq!(
            count_of(&three.handle, &format!("key-{i}")).await.unwrap(),
            1
        );
    }
    for mut node in [one, two, three] {
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_leaves_for_ever_and_a_drained_one_leads_nothing() {
    let one = Node::start(&[]).await;
    let two = Node::start(&[&one]).await;
    let three = Node::start(&[&one]).await;
    settled(&one, 3).await;
    add(&one.handle, "kept", 5).await.unwrap();

    one.handle.drain(NodeId(2), true).await.unwrap();
    let leads_nothing = |node: NodeId| {
        let shards = 0..one.handle.table().shard_count();
        shards
            .map(ShardId)
            .all(|shard| match one.handle.owner(shard) {
                Owner::Here => node != one.handle.node_id(),
                Owner::There(owner) => owner != node,
                Owner::Unknown => false,
            })
    };
    wait_until(|| leads_nothing(NodeId(2))).await;

    three.handle.decommission(NodeId(3)).await.unwrap();
    let mut tables = one.handle.watch_table();
    let gone = |table: &Arc<PlacementTable>| {
        table
            .node(NodeId(3))
            .is_some_and(|node| node.state == NodeState::Tombstoned)
    };
    let left = tokio::time::timeout(LIMIT, tables.wait_for(gone)).await;
    left.expect("node 3 leaves").unwrap();
    wait_until(|| one.handle.client_channel(NodeId(3)).is_err()).await;
    let refused = three.handle.decommission(NodeId(3)).await.unwrap_err();
    assert!(refused.to_string().contains('3'), "{refused}");
    assert_eq!(count_of(&two.handle, "kept").await.unwrap(), 5);
    for mut node in [three, two, one] {
        node.stop().await;
    }
}

/// Looks again whenever a little time has passed, because leadership has no news of its own here.
pub(crate) async fn wait_until(holds: impl Fn() -> bool) {
    let mut looks = tokio::time::interval(Duration::from_millis(20));
    let waited = async {
        while !holds() {
            looks.tick().await;
        }
    };
    tokio::time::timeout(LIMIT, waited)
        .await
        .expect("a state that comes");
}
