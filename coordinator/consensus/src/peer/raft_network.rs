//! Openraft's network over the peer link: one client per group and node.

use std::{future::Future, time::Duration};

use aiex_placement::NodeId;
use aiex_storage::GroupId;
use futures_util::{Stream, StreamExt, stream};
use openraft::{
    BasicNode, RaftNetworkFactory,
    base::{BoxFuture, BoxStream},
    errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::{
        Backoff, NetBackoff, NetSnapshot, NetStreamAppend, NetTransferLeader, NetVote, RPCOption,
    },
    raft::{
        AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
        TransferLeaderResponse, VoteRequest, VoteResponse,
    },
};
use std::sync::Arc;

use super::{
    Peer, PeerLink, append_pipeline,
    connection_handle::RequestError,
    snapshot_transfer::OutgoingSnapshot,
    wire::{
        Body, Malformed, get_appended, get_transferred, get_voted, put_append, put_ballot,
        put_transfer,
    },
};
use crate::types::{Snapshot, SnapshotContent, TypeConfig, Vote};

/// Pause before a node that could not be reached is tried again; asking costs nothing while it is down.
const RETRY: Duration = Duration::from_millis(200);

/// The network of one group.
pub(crate) struct GroupNetwork {
    pub(crate) link: PeerLink,
    pub(crate) group: GroupId,
}

/// The way of one group to one node.
pub(crate) struct PeerClient {
    link: PeerLink,
    peer: Arc<Peer>,
    /// Where the membership says that the node is.
    address: String,
    group: GroupId,
    /// Sends appends as single requests on the control connection, ahead of any entries.
    heartbeats: bool,
}

impl GroupNetwork {
    fn client(&self, target: u64, node: &BasicNode, heartbeats: bool) -> PeerClient {
        PeerClient {
            link: self.link.clone(),
            peer: self.link.peer(NodeId(target), &node.addr),
            address: node.addr.clone(),
            group: self.group,
            heartbeats,
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for GroupNetwork {
    type Network = PeerClient;

    async fn new_client(&mut self, target: u64, node: &BasicNode) -> PeerClient {
        self.client(target, node, false)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &BasicNode) -> PeerClient {
        self.client(target, node, true)
    }
}

fn rpc_error(request_error: &RequestError) -> RPCError<TypeConfig> {
    match request_error {
        RequestError::TimedOut(_) => NetworkError::from_string(request_error).into(),
        RequestError::Down(_) | RequestError::Refused(_) => {
            append_pipeline::unreachable(request_error).into()
        }
    }
}

fn malformed(what: &Malformed) -> RPCError<TypeConfig> {
    NetworkError::from_string(what).into()
}

impl PeerClient {
    async fn ask(&self, question: Body, limit: Duration) -> Result<Body, RPCError<TypeConfig>> {
        let answer = self.peer.control.ask(self.group, question, limit).await;
        answer.map_err(|e| rpc_error(&e))
    }

    async fn ballot(
        &self,
        ballot: Body,
        option: &RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        match self.ask(ballot, option.soft_ttl()).await? {
            Body::Voted(voted) => get_voted(voted).map_err(|e| malformed(&e)),
            _ => Err(malformed(&Malformed("response to a Raft vote request"))),
        }
    }

    async fn heartbeat(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
        limit: Duration,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        match self
            .ask(Body::Heartbeat(put_append(request)), limit)
            .await?
        {
            Body::Appended(appended) => get_appended(appended).map_err(|e| malformed(&e)),
            _ => Err(malformed(&Malformed("answer to a heartbeat"))),
        }
    }
}

impl NetStreamAppend<TypeConfig> for PeerClient {
    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<
            BoxStream<'s, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>,
            RPCError<TypeConfig>,
        >,
    >
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        Box::pin(async move {
            if self.heartbeats {
                let this = &*self;
                let limit = option.hard_ttl();
                let answers = stream::unfold(Some(input), move |input| async move {
                    let mut input = input?;
                    let request = input.next().await?;
                    let answer = this.heartbeat(&request, limit).await;
                    let more = matches!(answer, Ok(Ok(_)));
                    Some((answer, more.then_some(input)))
                });
                return Ok(Box::pin(answers) as BoxStream<'s, _>);
            }
            // Never an error here: the library pauses after one by holding back the next request, so one that comes before
            // any request was taken would be followed by the next attempt at once, and keep the leader busy with nothing.
            let stream = self.peer.append.open(self.group);
            Ok(Box::pin(append_pipeline::run(stream, input)) as BoxStream<'s, _>)
        })
    }
}

impl NetVote<TypeConfig> for PeerClient {
    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.ballot(Body::Vote(put_ballot(&rpc)), &option).await
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.ballot(Body::PreVote(put_ballot(&rpc)), &option).await
    }
}

impl NetTransferLeader<TypeConfig> for PeerClient {
    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let question = Body::Transfer(put_transfer(&request));
        match self.ask(question, option.soft_ttl()).await? {
            Body::Transferred(answer) => get_transferred(answer).map_err(|e| malformed(&e)),
            _ => Err(malformed(&Malformed(
                "response to a Raft leadership transfer",
            ))),
        }
    }
}

impl NetSnapshot<TypeConfig> for PeerClient {
    type SnapshotData = SnapshotContent;

    // The library's time limit is for a part of a state, not for the whole: the transfer has limits of its own.
    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let SnapshotContent::View(view) = snapshot.snapshot else {
            return Err(Unreachable::from_string("there is no Raft snapshot to send").into());
        };
        let sending = OutgoingSnapshot {
            link: self.link.clone(),
            group: self.group,
            node: self.peer.node,
            address: self.address.clone(),
            vote,
            meta: snapshot.meta,
            view,
        };
        tokio::select! {
            closed = cancel => Err(closed.into()),
            sent = sending.run() => match sent {
                Ok(vote) => Ok(SnapshotResponse::new(vote)),
                Err(reason) => Err(Unreachable::from_string(reason).into()),
            },
        }
    }
}

impl NetBackoff<TypeConfig> for PeerClient {
    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(RETRY)))
    }
}
