//! The server side of a connection from a peer: carries out its requests, and batches the answers that are ready.

use std::{collections::HashMap, sync::Arc};

use aiex_storage::GroupId;
use futures_util::{
    FutureExt, StreamExt,
    future::BoxFuture,
    stream::{self, BoxStream, FuturesUnordered, SelectAll},
};
use openraft::{async_runtime::watch::WatchReceiver as _, raft::AppendEntriesRequest};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

use super::{
    MAX_CALLS, MESSAGE_FRAMES, PIPELINE_APPENDS,
    early_election::PeerConnection,
    local_groups::{Group, LocalGroup, LocalGroups},
    wire::{
        Body, Malformed, frame, get_append, get_ballot, get_transfer, put_appended,
        put_transferred, put_voted, refused, v1,
    },
};
use crate::types::TypeConfig;

/// The input of an append stream.
struct AppendQueue {
    call: u64,
    appends: mpsc::Sender<AppendEntriesRequest<TypeConfig>>,
}

/// The task behind one accepted connection. Ends when the peer closes it, breaks the protocol or is gone.
pub(crate) struct ServerConnection {
    groups: Arc<LocalGroups>,
    connection: PeerConnection,
    questions: Streaming<v1::Batch>,
    out: mpsc::Sender<Result<v1::Batch, Status>>,
    calls: FuturesUnordered<BoxFuture<'static, v1::Frame>>,
    /// Each group has one append stream: the newest one that the peer opened.
    append_streams: HashMap<GroupId, AppendQueue>,
    answers: SelectAll<BoxStream<'static, v1::Frame>>,
}

impl ServerConnection {
    pub(super) fn new(
        groups: Arc<LocalGroups>,
        connection: PeerConnection,
        questions: Streaming<v1::Batch>,
        out: mpsc::Sender<Result<v1::Batch, Status>>,
    ) -> Self {
        Self {
            groups,
            connection,
            questions,
            out,
            calls: FuturesUnordered::new(),
            append_streams: HashMap::new(),
            answers: SelectAll::new(),
        }
    }

    pub(crate) async fn run(mut self) {
        self.serve().await;
        let (groups, connection) = self.close();
        connection.end(&groups).await;
    }

    /// Gives up what is under way.
    fn close(self) -> (Arc<LocalGroups>, PeerConnection) {
        (self.groups, self.connection)
    }

    async fn serve(&mut self) {
        loop {
            let mut ready = Vec::new();
            tokio::select! {
                batch = self.questions.message() => match batch {
                    Ok(Some(_)) if self.groups.is_shut_out(self.connection.peer) => return,
                    Ok(Some(batch)) => {
                        for question in batch.frames {
                            if let Err(malformed) = self.take(question, &mut ready) {
                                let status = Status::invalid_argument(malformed.to_string());
                                let _ = self.out.send(Err(status)).await;
                                return;
                            }
                        }
                    }
                    Ok(None) | Err(_) => return,
                },
                Some(answer) = self.calls.next() => ready.push(answer),
                Some(answer) = self.answers.next() => ready.push(answer),
            }
            self.gather(&mut ready);
            if !ready.is_empty()
                && self
                    .out
                    .send(Ok(v1::Batch { frames: ready }))
                    .await
                    .is_err()
            {
                return;
            }
        }
    }

    /// Adds the answers that are ready already.
    fn gather(&mut self, ready: &mut Vec<v1::Frame>) {
        while ready.len() < MESSAGE_FRAMES {
            match self.calls.next().now_or_never() {
                Some(Some(answer)) => ready.push(answer),
                _ => break,
            }
        }
        while ready.len() < MESSAGE_FRAMES {
            match self.answers.next().now_or_never() {
                Some(Some(answer)) => ready.push(answer),
                _ => break,
            }
        }
    }

    /// Starts the request of a frame; answers at once when it is refused.
    fn take(&mut self, question: v1::Frame, ready: &mut Vec<v1::Frame>) -> Result<(), Malformed> {
        let group = u16::try_from(question.group).map_err(|_| Malformed("group"))?;
        let (group, call) = (GroupId(group), question.call);
        let body = question.body.ok_or(Malformed("frame"))?;
        if let Body::Close(_) = body {
            if self
                .append_streams
                .get(&group)
                .is_some_and(|stream| stream.call == call)
            {
                self.append_streams.remove(&group);
            }
            return Ok(());
        }
        let Some(LocalGroup { raft, .. }) = self.groups.find(group) else {
            ready.push(frame(
                group,
                call,
                refused("the Raft group does not run on this node"),
            ));
            return Ok(());
        };
        if let Body::Append(append) = body {
            let append = get_append(append)?;
            if let Err(refusal) = self.append(group, call, raft, append) {
                ready.push(frame(group, call, refused(refusal)));
            }
            return Ok(());
        }
        if self.calls.len() >= MAX_CALLS {
            ready.push(frame(group, call, refused("too many concurrent requests")));
            return Ok(());
        }
        let answer = carry_out(raft, body)?;
        self.calls
            .push(answer.map(move |body| frame(group, call, body)).boxed());
        Ok(())
    }

    fn append(
        &mut self,
        group: GroupId,
        call: u64,
        raft: Group,
        append: AppendEntriesRequest<TypeConfig>,
    ) -> Result<(), &'static str> {
        let newest = self
            .append_streams
            .get(&group)
            .map_or(0, |stream| stream.call);
        if call < newest {
            return Err("a newer replication stream is open for this Raft group");
        }
        if call > newest {
            let (appends, queue) = mpsc::channel(PIPELINE_APPENDS);
            let end = stream::once(async { refused("the Raft replication stream has ended") });
            let answers = raft.stream_append(ReceiverStream::new(queue));
            let answers = answers.map(|answer| match answer {
                Ok(result) => put_appended(result),
                Err(fatal) => refused(fatal.to_string()),
            });
            let frames = answers.chain(end).map(move |body| frame(group, call, body));
            self.answers.push(frames.boxed());
            self.append_streams
                .insert(group, AppendQueue { call, appends });
        }
        let stream = self
            .append_streams
            .get(&group)
            .ok_or("the Raft replication stream is closed")?;
        // Full only when the peer sends more than it may have unanswered; closed when the stream has ended, which was answered.
        match stream.appends.try_send(append) {
            Ok(()) | Err(mpsc::error::TrySendError::Closed(_)) => Ok(()),
            Err(mpsc::error::TrySendError::Full(_)) => {
                Err("too many unacknowledged Raft append requests")
            }
        }
    }
}

/// Carries out a single request; the future is its answer.
fn carry_out(raft: Group, question: Body) -> Result<BoxFuture<'static, Body>, Malformed> {
    Ok(match question {
        Body::Heartbeat(append) => {
            let request = get_append(append)?;

            async move {
                match raft.append_entries(request).await {
                    Ok(response) => put_appended(response),
                    Err(error) => refused(error.to_string()),
                }
            }
            .boxed()
        }
        Body::Vote(ballot) => {
            let request = get_ballot(ballot, raft.server_metrics().borrow_watched().vote)?;
            async move {
                match raft.vote(request).await {
                    Ok(response) => put_voted(&response),
                    Err(error) => refused(error.to_string()),
                }
            }
            .boxed()
        }
        Body::PreVote(ballot) => {
            let request = get_ballot(ballot, raft.server_metrics().borrow_watched().vote)?;
            async move {
                match raft.pre_vote(request).await {
                    Ok(response) => put_voted(&response),
                    Err(error) => refused(error.to_string()),
                }
            }
            .boxed()
        }
        Body::Transfer(transfer) => {
            let request = get_transfer(transfer)?;
            async move {
                match raft.handle_transfer_leader(request).await {
                    Ok(response) => put_transferred(&response),
                    Err(error) => refused(error.to_string()),
                }
            }
            .boxed()
        }
        _ => return Err(Malformed("question")),
    })
}
