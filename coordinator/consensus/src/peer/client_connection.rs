//! The client side of a connection to a peer: connects, authenticates, sends and receives frames, and reconnects.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use aiex_placement::NodeId;
use bytes::Bytes;
use prost::Message as _;
use rand::Rng as _;
use tokio::sync::{mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{
    Request, Streaming,
    metadata::{Binary, MetadataValue},
    transport::Channel as Transport,
};

use super::{
    Counters, DIAL, HELLO, MAX_MESSAGE_BYTES, MESSAGE_BYTES, MESSAGE_FRAMES, PeerConfig,
    QUEUE_MESSAGES, REDIAL,
    connection_handle::{ConnectionState, PendingRequests},
    lock,
    wire::{VERSION, hello_problem, v1},
};
use crate::metrics as names;

/// What a connection is for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Channel {
    /// Votes, heartbeats, transfers: small and urgent.
    Control,
    /// Entries.
    Append,
}

/// The task behind one [`super::connection_handle::ConnectionHandle`].
pub(crate) struct ClientConnection {
    pub(super) config: PeerConfig,
    pub(super) node: NodeId,
    pub(super) channel: Channel,
    /// Where the membership says that the node is.
    pub(super) address: String,
    /// Where the node is known to be; stronger.
    pub(super) addresses: Arc<Mutex<BTreeMap<NodeId, String>>>,
    pub(super) pending: Arc<PendingRequests>,
    pub(super) queue: mpsc::Receiver<v1::Frame>,
    pub(super) state: watch::Sender<ConnectionState>,
    pub(super) counters: Arc<Counters>,
}

/// An open stream.
struct Stream {
    out: mpsc::Sender<v1::Batch>,
    answers: Streaming<v1::Batch>,
}

impl ClientConnection {
    /// Keeps the connection up. Ends only by being dropped, which fails all pending requests.
    pub(crate) async fn run(mut self) {
        let mut pause = REDIAL.0;
        loop {
            let outdated = self.config.security.authorities_changed();
            let reason = match self.dial().await {
                Ok(stream) => {
                    pause = REDIAL.0;
                    self.state.send_replace(ConnectionState::Up);
                    tracing::info!(peer = %self.node, channel = ?self.channel, "connected to a peer");
                    tokio::select! {
                        biased;
                        reason = self.pump(stream) => reason,
                        () = outdated => "the cluster's secret has changed".to_owned(),
                    }
                }
                Err(reason) => reason,
            };
            tracing::debug!(peer = %self.node, channel = ?self.channel, %reason, "no connection to a peer");
            metrics::counter!(names::PEER_BREAKS_TOTAL, "peer" => self.node.to_string())
                .increment(1);
            self.state
                .send_replace(ConnectionState::Down(Arc::from(reason)));
            self.pending.fail_all();
            // Their pending requests have just failed.
            while self.queue.try_recv().is_ok() {}
            let jitter = rand::rng().random_range(0.5..=1.0);
            tokio::time::sleep(pause.mul_f64(jitter)).await;
            pause = (pause * 2).min(REDIAL.1);
        }
    }

    async fn dial(&self) -> Result<Stream, String> {
        let open = self.open();
        let limit: Duration = DIAL * 2;
        match tokio::time::timeout(limit, open).await {
            Ok(opened) => opened,
            Err(_) => Err(format!("no connection within {limit:?}")),
        }
    }

    async fn open(&self) -> Result<Stream, String> {
        let transport = transport(&self.config, &self.addresses, self.node, &self.address);
        let mut client = v1::peers_client::PeersClient::new(transport.await?)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES);
        let (out, batches) = mpsc::channel(QUEUE_MESSAGES);
        let mut request = Request::new(ReceiverStream::new(batches));
        let hello = hello_header(&self.config, self.node);
        request.metadata_mut().insert_bin(HELLO, hello);
        let response = client.exchange(request).await;
        let response = response.map_err(|status| status.message().to_owned())?;
        let answer = super::service::read_hello(response.metadata())
            .ok_or("the peer did not identify itself")?;
        let PeerConfig { cluster, node, .. } = &self.config;
        match hello_problem(&answer, cluster, *node, Some(self.node)) {
            Some(problem) => Err(problem),
            None => Ok(Stream {
                out,
                answers: response.into_inner(),
            }),
        }
    }

    /// Sends queued frames and delivers answers, until one of the two ends; returns why.
    async fn pump(&mut self, stream: Stream) -> String {
        let Stream { out, mut answers } = stream;
        let (queue, counters) = (&mut self.queue, &self.counters);
        let sending = async {
            while let Some(batch) = gather(queue).await {
                counters.sent(&batch);
                if out.send(batch).await.is_err() {
                    break;
                }
            }
            "the peer stopped accepting data".to_owned()
        };
        let pending = &self.pending;
        // Never waits for who gets an answer, so both sides always read and none can block the other for good.
        let receiving = async {
            loop {
                match answers.message().await {
                    Ok(Some(batch)) => batch.frames.into_iter().for_each(|f| pending.deliver(f)),
                    Ok(None) => return "the peer closed the connection".to_owned(),
                    Err(status) => return status.message().to_owned(),
                }
            }
        };
        tokio::select! {
            reason = sending => reason,
            reason = receiving => reason,
        }
    }
}

impl Drop for ClientConnection {
    fn drop(&mut self) {
        self.state
            .send_replace(ConnectionState::Down(Arc::from("the peer link is closed")));
        self.pending.fail_all();
    }
}

/// Connects to `node`: where it is known to be, else at `address`.
pub(super) async fn transport(
    config: &PeerConfig,
    addresses: &Mutex<BTreeMap<NodeId, String>>,
    node: NodeId,
    address: &str,
) -> Result<Transport, String> {
    let known = lock(addresses).get(&node).cloned();
    let endpoint = config
        .security
        .endpoint(known.as_deref().unwrap_or(address), Some(node));
    let endpoint = endpoint.map_err(|e| e.to_string())?;
    let connected = config.security.connect(&endpoint).await;
    connected.map_err(|e| chain(&e))
}

/// Says to `node` who speaks.
pub(super) fn hello(config: &PeerConfig, node: NodeId) -> v1::Hello {
    v1::Hello {
        cluster: Bytes::copy_from_slice(&config.cluster),
        from: config.node.0,
        to: node.0,
        version: VERSION,
    }
}

/// The same for the head of a stream.
pub(super) fn hello_header(config: &PeerConfig, node: NodeId) -> MetadataValue<Binary> {
    MetadataValue::from_bytes(&hello(config, node).encode_to_vec())
}

/// Batches the frames that are queued now into one message.
async fn gather(queue: &mut mpsc::Receiver<v1::Frame>) -> Option<v1::Batch> {
    let first = queue.recv().await?;
    // Lets the other groups that are ready now queue their frames first.
    tokio::task::yield_now().await;
    let mut bytes = first.encoded_len();
    let mut frames = vec![first];
    while frames.len() < MESSAGE_FRAMES && bytes < MESSAGE_BYTES {
        let Ok(next) = queue.try_recv() else { break };
        bytes += next.encoded_len();
        frames.push(next);
    }
    Some(v1::Batch { frames })
}

fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text.push_str(": ");
        text.push_str(&cause.to_string());
        source = cause.source();
    }
    text
}
