//! What a node's cluster side must be told at its start.

use std::{fmt::Debug, net::SocketAddr, path::PathBuf, sync::Arc};

use aiex_consensus::{PeerSecurity, RaftTiming};
use aiex_membership::{GossipKeys, Transport, WallClock};
use aiex_storage::{LogStore, RocksDbLimits, StateStore};

use crate::{Restore, TimeOfDay};

/// Configuration of [`crate::Coordinator`].
#[derive(Clone, Debug)]
pub struct Config {
    /// Where everything is kept; made when absent.
    pub data_dir: PathBuf,
    /// Nodes the cluster is planned to reach; fixes the number of shards at the very first start, also of a restore.
    pub planned_nodes: u32,
    /// Failure domain of this node, empty if unknown.
    pub zone: String,
    /// Where clients reach this node, `host:port`; empty when nobody knows.
    pub client_address: String,
    /// Release of the program, for people.
    pub version: String,
    /// Memory bounds of the databases.
    pub limits: RocksDbLimits,
    /// Timing of the shard groups.
    pub shard_settings: RaftTiming,
    /// Timing of the metadata group.
    pub metadata_settings: RaftTiming,
    /// How this node meets others; `None`: it is alone.
    pub peers: Option<PeerSettings>,
    /// Makes the new cluster of a backup when the directory is empty; ignored later.
    pub restore: Option<Restore>,
    /// Why an empty directory must not become a new cluster; it may still join one, or be restored.
    pub sign_of_earlier_cluster: Option<String>,
    /// The machine's clock.
    pub time_of_day: TimeOfDay,
    /// What a simulation puts in the place of the machine.
    pub simulated: Option<Simulated>,
}

/// The parts of a simulated machine that are not files; its connections are [`PeerSecurity::Simulated`].
#[derive(Clone)]
pub struct Simulated {
    /// The log of the node.
    pub log: Arc<dyn LogStore>,
    /// Its state.
    pub state: Arc<dyn StateStore>,
    /// The datagrams of its gossip.
    pub gossip: Arc<dyn Transport>,
    /// Its time of day.
    pub clock: Arc<dyn WallClock>,
}

impl Debug for Simulated {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Simulated")
    }
}

impl Config {
    /// A node of its own in `data_dir`, with default limits.
    pub fn new(data_dir: impl Into<PathBuf>) -> Self {
        Self {
            data_dir: data_dir.into(),
            planned_nodes: 1,
            zone: String::new(),
            client_address: String::new(),
            version: String::new(),
            limits: RocksDbLimits::default(),
            shard_settings: RaftTiming::SHARD,
            metadata_settings: RaftTiming::METADATA,
            peers: None,
            restore: None,
            sign_of_earlier_cluster: None,
            time_of_day: TimeOfDay::default(),
            simulated: None,
        }
    }
}

/// How a node meets the others of its cluster.
#[derive(Clone, Debug)]
pub struct PeerSettings {
    /// Where to listen for peers, TCP; port 0 takes any free one.
    pub listen: SocketAddr,
    /// Where peers reach it, `host:port`; `None`: as it listens. Port 0 means the port listened on.
    pub advertise: Option<String>,
    /// Where to listen for gossip, UDP; port 0 takes any free one.
    pub gossip_listen: SocketAddr,
    /// Where peers reach it; `None`: as it listens.
    pub gossip_advertise: Option<SocketAddr>,
    /// Authenticates gossip; `None` for tests on a loopback only.
    pub gossip_keys: Option<GossipKeys>,
    /// How connections between nodes are protected.
    pub security: PeerSecurity,
    /// Peer addresses of members, `host:port`. An empty data directory joins their cluster; without any it founds one.
    pub join: Vec<String>,
    /// The peer address of the one node that founds the cluster, once all others in `join` say that they have none. With it
    /// addresses count as names: a new node takes the place of a silent member of the same address.
    pub founder: Option<String>,
    /// What every node of the cluster must have beside the table.
    pub keys: Arc<dyn ClusterKeys>,
}

/// The keys that every node of a cluster must have. What they open is not known here.
pub trait ClusterKeys: Debug + Send + Sync + 'static {
    /// Gives them to a node that was just admitted. Blocks.
    ///
    /// # Errors
    /// Why they cannot be read.
    fn hand_out(&self) -> Result<Vec<u8>, String>;

    /// Keeps them, durably, before this node becomes a member. Blocks.
    ///
    /// # Errors
    /// Why they cannot be kept.
    fn take_in(&self, keys: &[u8]) -> Result<(), String>;
}
