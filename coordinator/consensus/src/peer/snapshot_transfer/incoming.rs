//! The receiving side of a snapshot transfer: takes the snapshot chunk by chunk, then installs it.

use std::{pin::Pin, sync::Arc};

use aiex_placement::NodeId;
use aiex_storage::GroupId;
use openraft::{
    async_runtime::watch::WatchReceiver as _,
    raft::{AppendEntriesRequest, AppendError},
};
use tokio::sync::mpsc;
use tokio_stream::{Stream, wrappers::ReceiverStream};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tonic::{Request, Response, Status, Streaming};

use super::super::{
    QUEUE_MESSAGES,
    local_groups::{LocalGroup, LocalGroups},
    service::read_hello,
    wire::{Malformed, get_vote, hello_problem, put_vote, v1},
};
use crate::{
    codec::AppliedState,
    snapshot_receiver::{ReceiveError, SnapshotReceiver},
    tasks,
    types::{Snapshot, SnapshotContent, SnapshotMeta, Vote},
};
use v1::{parcel::Body as Parcel, receipt::Body as Receipt};

/// Receives snapshots for the groups of a node.
pub(crate) struct SnapshotService {
    pub(crate) cluster: [u8; 16],
    pub(crate) node: NodeId,
    pub(crate) groups: Arc<LocalGroups>,
    pub(crate) cancel: CancellationToken,
    pub(crate) tasks: TaskTracker,
}

#[tonic::async_trait]
impl v1::bulk_server::Bulk for SnapshotService {
    type ShipStream = Pin<Box<dyn Stream<Item = Result<v1::Receipt, Status>> + Send>>;

    async fn ship(
        &self,
        request: Request<Streaming<v1::Parcel>>,
    ) -> Result<Response<Self::ShipStream>, Status> {
        let unproved = || Status::unauthenticated("a peer must identify itself");
        let hello = read_hello(request.metadata()).ok_or_else(unproved)?;
        if let Some(problem) = hello_problem(&hello, &self.cluster, self.node, None) {
            return Err(Status::permission_denied(problem));
        }
        if self.groups.is_shut_out(aiex_placement::NodeId(hello.from)) {
            return Err(Status::permission_denied(
                "the calling node was removed from the cluster",
            ));
        }
        let (out, receipts) = mpsc::channel(QUEUE_MESSAGES);
        let receiving = IncomingSnapshot {
            groups: Arc::clone(&self.groups),
            parcels: request.into_inner(),
            out,
        };
        tasks::spawn_until_cancelled(&self.tasks, self.cancel.clone(), receiving.run());
        Ok(Response::new(Box::pin(ReceiverStream::new(receipts))))
    }
}

/// The task behind one incoming snapshot. Ends when it is installed or refused, or the sender is gone.
pub(crate) struct IncomingSnapshot {
    groups: Arc<LocalGroups>,
    parcels: Streaming<v1::Parcel>,
    out: mpsc::Sender<Result<v1::Receipt, Status>>,
}

/// Why a snapshot is refused, in words for the sender.
#[derive(Debug, thiserror::Error)]
enum Problem {
    #[error(transparent)]
    Malformed(#[from] Malformed),
    #[error("the Raft group does not run on this node")]
    Unknown,
    #[error("the node sending the Raft snapshot disconnected")]
    Gone,
    #[error(transparent)]
    Refused(#[from] ReceiveError),
    #[error("{0}")]
    Failed(String),
}

/// What a sender offers.
struct Offered {
    group: LocalGroup,
    transfer: u64,
    vote: Vote,
    meta: SnapshotMeta,
    applied_state: Vec<u8>,
}

impl IncomingSnapshot {
    pub(crate) async fn run(mut self) {
        let receipt = match self.receive().await {
            Ok(vote) => Receipt::Done(put_vote(&vote)),
            Err(Problem::Gone) => return,
            Err(problem) => Receipt::Refused(v1::Refused {
                reason: problem.to_string(),
            }),
        };
        let _ = self.say(receipt).await;
    }

    async fn say(&self, body: Receipt) -> Result<(), Problem> {
        let receipt = v1::Receipt { body: Some(body) };
        self.out.send(Ok(receipt)).await.map_err(|_| Problem::Gone)
    }

    async fn next(&mut self) -> Result<Parcel, Problem> {
        match self.parcels.message().await {
            Ok(Some(parcel)) => Ok(parcel.body.ok_or(Malformed("parcel"))?),
            Ok(None) | Err(_) => Err(Problem::Gone),
        }
    }

    async fn receive(&mut self) -> Result<Vote, Problem> {
        let Parcel::Offer(offer) = self.next().await? else {
            return Err(Malformed("offer").into());
        };
        let offered = self.examine(offer)?;
        if let Some(vote) = needless(&offered).await? {
            return Ok(vote);
        }
        let (transfer, applied_state) = (offered.transfer, offered.applied_state);
        let receiver = Arc::clone(&offered.group.receiver);
        let begun = blocking(&receiver, move |receiver| {
            receiver.begin(transfer, &applied_state)
        })
        .await?;
        self.say(Receipt::Begin(v1::Arrived {
            chunks: begun.chunks,
            last: begun.last.unwrap_or_default().into(),
        }))
        .await?;
        let chunks = loop {
            match self.next().await? {
                Parcel::Chunk(v1::Chunk { number, packed }) => {
                    blocking(&receiver, move |i| i.take(transfer, number, &packed)).await?;
                }
                Parcel::Whole(chunks) => break chunks,
                Parcel::Offer(_) => return Err(Malformed("second offer").into()),
            }
        };
        let received = blocking(&receiver, move |i| i.finish(transfer, chunks)).await?;
        let generation = received.generation;
        let snapshot = Snapshot {
            meta: offered.meta,
            snapshot: SnapshotContent::Received(received),
        };
        let raft = &offered.group.raft;
        let installed = raft.install_full_snapshot(offered.vote, snapshot).await;
        // One that was not taken after all is of no use to anybody.
        blocking(&receiver, move |i| {
            i.discard(generation);
            Ok(())
        })
        .await?;
        Ok(installed.map_err(|e| Problem::Failed(e.to_string()))?.vote)
    }

    fn examine(&self, offer: v1::Offer) -> Result<Offered, Problem> {
        let group = u16::try_from(offer.group).map_err(|_| Malformed("group"))?;
        let applied_state = AppliedState::decode(&offer.mark).map_err(|_| Malformed("mark"))?;
        Ok(Offered {
            group: self.groups.find(GroupId(group)).ok_or(Problem::Unknown)?,
            transfer: offer.transfer,
            vote: get_vote(offer.vote)?,
            meta: SnapshotMeta {
                last_log_id: applied_state.applied,
                last_membership: applied_state.membership,
            },
            applied_state: offer.mark.to_vec(),
        })
    }
}

/// Returns this node's vote if it already has what is offered, or knows of a newer leader.
///
/// The leader renews its lease by the answer, so the group must hear of the offer, as of a heartbeat.
async fn needless(offered: &Offered) -> Result<Option<Vote>, Problem> {
    let raft = &offered.group.raft;
    // it says nothing about the log, and only renews the lease
    let heard = raft
        .append_entries(AppendEntriesRequest {
            vote: offered.vote,
            prev_log_id: None,
            entries: Vec::new(),
            leader_commit: None,
        })
        .await;
    let heard = heard.map_err(|e| Problem::Failed(e.to_string()))?;
    if let Err(AppendError::HigherVote(vote)) = heard {
        return Ok(Some(vote));
    }
    let known = raft.metrics().borrow_watched().last_applied >= offered.meta.last_log_id;
    Ok(known.then_some(offered.vote))
}

/// Runs `work` on a blocking thread.
async fn blocking<T: Send + 'static>(
    receiver: &Arc<SnapshotReceiver>,
    work: impl FnOnce(&SnapshotReceiver) -> Result<T, ReceiveError> + Send + 'static,
) -> Result<T, Problem> {
    let receiver = Arc::clone(receiver);
    let done = tasks::run_on_disk(receiver.never_blocks(), move || work(&receiver)).await;
    Ok(done.map_err(|e| Problem::Failed(e.to_string()))??)
}
