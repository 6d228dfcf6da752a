//! The peer link: the connections between this node and the others, shared by all Raft groups.
//!
//! Between two nodes run two connections in each direction, *control* for votes, heartbeats and transfers and *append*
//! for entries, each one stream that all groups share. A connection is refused unless both sides name the same cluster
//! and each other's node id. Snapshots have connections of their own, see [`snapshot_transfer`]. Ends with [`PeerLink::shutdown`].

mod append_pipeline;
mod client_connection;
mod connect_errors;
mod connection_handle;
mod early_election;
mod local_groups;
mod node_certificates;
mod peer_requests;
mod raft_network;
mod security;
mod server_connection;
mod service;
mod snapshot_transfer;
mod tls_accept;
mod transport;
mod trusted_stream;
mod wire;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use aiex_placement::NodeId;
use aiex_storage::GroupId;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{Error, tasks};

use client_connection::Channel;
pub(crate) use client_connection::ClientConnection;
use connection_handle::ConnectionHandle;
pub(crate) use local_groups::LocalGroup;
use local_groups::LocalGroups;
pub use node_certificates::NodeCertificates;
pub use peer_requests::{HandlerFuture, MAX_REQUEST_BYTES, PeerRequestHandler, ask_member};
use peer_requests::{LateServices, PeerChannels};
pub(crate) use raft_network::GroupNetwork;
pub use security::{PeerSecurity, PeerTls};
pub use transport::{Connecting, PeerListener, SimulatedNetwork};

/// Frames that wait for one connection at most.
const QUEUE_FRAMES: usize = 1024;
/// Messages handed to the transport ahead of the network.
const QUEUE_MESSAGES: usize = 2;
/// Frames in one message at most.
const MESSAGE_FRAMES: usize = 256;
/// Bytes of frames after which a message takes no more.
const MESSAGE_BYTES: usize = 256 << 10;
/// Largest message accepted: one full batch and one entry that is as large as entries can be.
const MAX_MESSAGE_BYTES: usize = 8 << 20;
/// Most appends without an answer in one pipeline.
const PIPELINE_APPENDS: usize = 32;
/// Bytes without an answer in one pipeline, after which it sends no more.
const PIPELINE_BYTES: usize = 4 << 20;
/// Most requests of one connection that are carried out at the same time.
const MAX_CALLS: usize = 1024;
/// A pipeline without an answer for this long has stalled.
const PIPELINE_STALL: Duration = Duration::from_secs(5);
/// Longest wait for a connection to open.
const DIAL: Duration = Duration::from_secs(1);
/// Longest wait until the other side of a new connection has proved who it is.
const HANDSHAKE: Duration = Duration::from_secs(5);
/// First and longest pause between attempts to connect; the true one is random between half of it and all of it.
const REDIAL: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(1000));
/// HTTP/2 windows of a stream and of a connection, in bytes.
const WINDOWS: (u32, u32) = (2 << 20, 8 << 20);
/// A silent connection is probed this often, and given up when the probe is not answered for as long.
const KEEPALIVE: Duration = Duration::from_secs(5);
/// Metadata that carries the hello.
const HELLO: &str = "aiex-hello-bin";

/// What a peer link needs to know.
#[derive(Clone, Debug)]
pub struct PeerConfig {
    /// The cluster's own id; nodes of another one are refused.
    pub cluster: [u8; 16],
    /// This node.
    pub node: NodeId,
    /// How connections are protected.
    pub security: PeerSecurity,
}

/// What went over the connections that this node opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeerCounts {
    /// Messages sent.
    pub messages: u64,
    /// Frames sent in them; more frames than messages means that groups share.
    pub frames: u64,
    /// Messages that carried frames of more than one group.
    pub shared: u64,
}

#[derive(Default)]
struct Counters {
    messages: AtomicU64,
    frames: AtomicU64,
    shared: AtomicU64,
}

impl Counters {
    fn sent(&self, batch: &wire::v1::Batch) {
        let groups: BTreeSet<_> = batch.frames.iter().map(|frame| frame.group).collect();
        self.messages.fetch_add(1, Ordering::Relaxed);
        self.frames
            .fetch_add(batch.frames.len() as u64, Ordering::Relaxed);
        if groups.len() > 1 {
            self.shared.fetch_add(1, Ordering::Relaxed);
        }
    }
}

/// The connections to one node.
struct Peer {
    node: NodeId,
    control: ConnectionHandle,
    append: ConnectionHandle,
    cancel: CancellationToken,
}

/// The running peer link of a node. Cheap to clone; all clones are the same link.
#[derive(Clone)]
pub struct PeerLink {
    inner: Arc<LinkState>,
}

struct LinkState {
    config: PeerConfig,
    address: SocketAddr,
    groups: Arc<LocalGroups>,
    peers: Mutex<BTreeMap<NodeId, Arc<Peer>>>,
    addresses: Arc<Mutex<BTreeMap<NodeId, String>>>,
    counters: Arc<Counters>,
    /// The handlers of requests and client calls from peers; set once the layers above run.
    services: LateServices,
    channels: Mutex<BTreeMap<NodeId, PeerChannels>>,
    snapshots: snapshot_transfer::SnapshotTransfers,
    cancel: CancellationToken,
    tasks: TaskTracker,
}

impl PeerLink {
    /// Serves peers on `listener`. Connections to others open when a group first needs them.
    ///
    /// # Errors
    /// [`Error::PeerLink`] when the certificates are not usable or the listener has no address.
    pub fn start(config: PeerConfig, listener: impl Into<PeerListener>) -> Result<Self, Error> {
        let listener = listener.into();
        let failed = |e: &dyn std::fmt::Display| Error::PeerLink {
            reason: e.to_string(),
        };
        let address = listener.local_addr().map_err(|e| failed(&e))?;
        // Found out here, not at the first connection.
        config.security.endpoint("localhost:1", None)?;
        let inner = LinkState {
            address,
            groups: Arc::default(),
            peers: Mutex::default(),
            addresses: Arc::default(),
            counters: Arc::default(),
            services: LateServices::default(),
            channels: Mutex::default(),
            snapshots: snapshot_transfer::SnapshotTransfers::default(),
            cancel: CancellationToken::new(),
            tasks: TaskTracker::new(),
            config,
        };
        let server = service::server(
            &inner.config,
            (Arc::clone(&inner.groups), inner.services.clone()),
            &inner.cancel,
            &inner.tasks,
            listener,
        )?;
        tasks::spawn_peer_server(&inner.tasks, server);
        Ok(Self {
            inner: Arc::new(inner),
        })
    }

    /// Returns the address that peers are served on.
    pub fn address(&self) -> SocketAddr {
        self.inner.address
    }

    /// Returns this node.
    pub fn node(&self) -> NodeId {
        self.inner.config.node
    }

    /// Sets the address of `node`, whatever the membership says. Takes effect with the next connection.
    pub fn set_address(&self, node: NodeId, address: String) {
        lock(&self.inner.addresses).insert(node, address);
    }

    /// Closes the connections to `node`, for one that has left. No group talks to it any more.
    pub fn forget(&self, node: NodeId) {
        self.inner.groups.shut_out(node);
        lock(&self.inner.addresses).remove(&node);
        lock(&self.inner.channels).remove(&node);
        if let Some(peer) = lock(&self.inner.peers).remove(&node) {
            peer.cancel.cancel();
        }
    }

    /// Returns what was sent so far.
    pub fn counts(&self) -> PeerCounts {
        let counters = &self.inner.counters;
        PeerCounts {
            messages: counters.messages.load(Ordering::Relaxed),
            frames: counters.frames.load(Ordering::Relaxed),
            shared: counters.shared.load(Ordering::Relaxed),
        }
    }

    /// Sets how many bytes of snapshots this node sends to others in a second, all together; 50 MiB until then.
    #[cfg(test)]
    pub(crate) fn set_snapshot_rate(&self, bytes_per_second: u64) {
        let rate = &self.inner.snapshots.rate;
        rate.store(bytes_per_second, Ordering::Relaxed);
    }

    /// Closes every connection and waits until the last task has ended. Groups see their peers as unreachable then.
    pub async fn shutdown(&self) {
        self.inner.cancel.cancel();
        self.inner.tasks.close();
        self.inner.tasks.wait().await;
    }

    /// Lets peers reach a group.
    pub(crate) fn add_group(&self, id: GroupId, group: LocalGroup) {
        self.inner.groups.add(id, group);
    }

    /// Ends that.
    pub(crate) fn remove_group(&self, id: GroupId) {
        self.inner.groups.remove(id);
    }

    /// Returns the connections to `node`, opened when they are not; `address` is where the membership says it is.
    fn peer(&self, node: NodeId, address: &str) -> Arc<Peer> {
        let inner = &self.inner;
        let mut peers = lock(&inner.peers);
        if let Some(peer) = peers.get(&node) {
            return Arc::clone(peer);
        }
        let cancel = inner.cancel.child_token();
        if inner.groups.is_shut_out(node) {
            cancel.cancel();
        }
        let open = |channel| {
            let (handle, queue, state) = ConnectionHandle::new();
            let connection = ClientConnection {
                config: inner.config.clone(),
                node,
                channel,
                address: address.to_owned(),
                addresses: Arc::clone(&inner.addresses),
                pending: Arc::clone(&handle.pending),
                queue,
                state,
                counters: Arc::clone(&inner.counters),
            };
            tasks::spawn_until_cancelled(&inner.tasks, cancel.clone(), connection.run());
            handle
        };
        let peer = Arc::new(Peer {
            node,
            control: open(Channel::Control),
            append: open(Channel::Append),
            cancel: cancel.clone(),
        });
        peers.insert(node, Arc::clone(&peer));
        peer
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
