//! The sending side of a snapshot transfer: one snapshot to one node, resumed over new connections when one breaks.

use std::time::Duration;

use aiex_placement::NodeId;
use aiex_storage::GroupId;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Streaming};

use super::super::{
    HELLO, MAX_MESSAGE_BYTES, PeerLink, QUEUE_MESSAGES,
    client_connection::{hello_header, transport},
    wire::{get_vote, put_vote, v1},
};
use crate::{
    codec::AppliedState,
    metrics as names,
    snapshot_view::SnapshotView,
    types::{SnapshotMeta, Vote},
};
use v1::{parcel::Body as Parcel, receipt::Body as Receipt};

/// Without a chunk getting through for this long, the transfer is given up; the leader begins a new one later.
const PATIENCE: Duration = Duration::from_secs(30);
/// First and longest pause before another connection.
const PAUSE: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(2));
/// Longest wait for an answer, and for the connection to take a chunk.
const STALL: Duration = Duration::from_secs(10);
/// Longest wait for a complete snapshot to be installed.
const INSTALL: Duration = Duration::from_secs(120);

/// One snapshot that is being sent.
pub(crate) struct OutgoingSnapshot {
    pub(crate) link: PeerLink,
    pub(crate) group: GroupId,
    pub(crate) node: NodeId,
    /// Where the membership says that the node is.
    pub(crate) address: String,
    pub(crate) vote: Vote,
    pub(crate) meta: SnapshotMeta,
    pub(crate) view: SnapshotView,
}

/// An open stream.
struct SnapshotStream {
    parcels: mpsc::Sender<v1::Parcel>,
    receipts: Streaming<v1::Receipt>,
}

impl OutgoingSnapshot {
    /// Sends until the snapshot is installed; returns the receiver's vote.
    pub(crate) async fn run(self) -> Result<Vote, String> {
        // The semaphore is never closed.
        let _turn = self.link.inner.snapshots.turns.acquire().await;
        let transfer = rand::random();
        let (mut received, mut last_progress) = (0, Instant::now());
        let mut pause = PAUSE.0;
        loop {
            let before = received;
            let reason = match self.attempt(transfer, &mut received).await {
                Ok(vote) => return Ok(vote),
                Err(reason) => reason,
            };
            tracing::info!(group = %self.group, peer = %self.node, %reason, received, "could not send the whole Raft snapshot yet; retrying");
            if received > before {
                last_progress = Instant::now();
                pause = PAUSE.0;
            }
            if last_progress.elapsed() > PATIENCE {
                return Err(reason);
            }
            sleep(pause).await;
            pause = (pause * 2).min(PAUSE.1);
        }
    }

    /// Sends what is missing over one connection. `received` is set to the chunks that the receiver has already.
    async fn attempt(&self, transfer: u64, received: &mut u64) -> Result<Vote, String> {
        let mut stream = self.open().await?;
        let applied_state = AppliedState {
            applied: self.meta.last_log_id,
            membership: self.meta.last_membership.clone(),
        };
        let offer = v1::Offer {
            group: u32::from(self.group.0),
            transfer,
            vote: Some(put_vote(&self.vote)),
            mark: applied_state.encode().into(),
        };
        stream.send(Parcel::Offer(offer)).await?;
        let begin = match stream.receipt(STALL).await? {
            Receipt::Begin(begin) => begin,
            other => return outcome(other),
        };
        *received = begin.chunks;
        let mut number = begin.chunks;
        let mut after = (number > 0).then(|| begin.last.to_vec());
        loop {
            let asked = Instant::now();
            let Some(chunk) = self.view.chunk(after).await.map_err(|e| e.to_string())? else {
                break;
            };
            let transfers = &self.link.inner.snapshots;
            transfers.pace(chunk.plain_bytes, asked.elapsed()).await;
            let packed = chunk.packed.into();
            let parcel = Parcel::Chunk(v1::Chunk { number, packed });
            stream.send(parcel).await?;
            metrics::counter!(names::SHIPPED_BYTES_TOTAL).increment(chunk.plain_bytes as u64);
            number += 1;
            after = Some(chunk.last);
        }
        stream.send(Parcel::Whole(number)).await?;
        outcome(stream.receipt(INSTALL).await?)
    }

    async fn open(&self) -> Result<SnapshotStream, String> {
        let inner = &self.link.inner;
        let transport = transport(&inner.config, &inner.addresses, self.node, &self.address);
        let mut client = v1::bulk_client::BulkClient::new(transport.await?)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(super::MAX_CHUNK_MESSAGE_BYTES);
        let (parcels, queue) = mpsc::channel(QUEUE_MESSAGES);
        let mut request = Request::new(ReceiverStream::new(queue));
        let hello = hello_header(&inner.config, self.node);
        request.metadata_mut().insert_bin(HELLO, hello);
        let response = timeout(STALL, client.ship(request)).await;
        let response = response
            .map_err(|_| "the node receiving the Raft snapshot did not answer".to_owned())?;
        let receipts = response.map_err(|status| status.message().to_owned())?;
        Ok(SnapshotStream {
            parcels,
            receipts: receipts.into_inner(),
        })
    }
}

impl SnapshotStream {
    /// Sends a message, unless the receiver answers first: before the end that can only be a refusal.
    async fn send(&mut self, parcel: Parcel) -> Result<(), String> {
        let parcel = v1::Parcel { body: Some(parcel) };
        let early = tokio::select! {
            biased;
            receipt = self.receipts.message() => receipt,
            sent = timeout(STALL, self.parcels.send(parcel)) => return match sent {
                Ok(Ok(())) => Ok(()),
                Ok(Err(_)) => Err("the connection is closed".to_owned()),
                Err(_) => Err(format!("no Raft snapshot chunk was accepted for {STALL:?}")),
            },
        };
        outcome(body(early)?)?;
        Err("the receiving node ended the Raft snapshot transfer early".to_owned())
    }

    async fn receipt(&mut self, limit: Duration) -> Result<Receipt, String> {
        match timeout(limit, self.receipts.message()).await {
            Ok(receipt) => body(receipt),
            Err(_) => Err(format!("no answer within {limit:?}")),
        }
    }
}

fn body(receipt: Result<Option<v1::Receipt>, tonic::Status>) -> Result<Receipt, String> {
    let receipt = receipt.map_err(|status| status.message().to_owned())?;
    let body = receipt.and_then(|receipt| receipt.body);
    body.ok_or_else(|| "the node receiving the Raft snapshot disconnected".to_owned())
}

fn outcome(receipt: Receipt) -> Result<Vote, String> {
    match receipt {
        Receipt::Done(vote) => get_vote(Some(vote)).map_err(|e| e.to_string()),
        Receipt::Refused(refused) => Err(refused.reason),
        Receipt::Begin(_) => {
            Err("the receiving node started the same Raft snapshot transfer twice".to_owned())
        }
    }
}
