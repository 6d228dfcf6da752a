//! The proposer of a group: batches queued proposals into one Raft entry, and never waits for more.
//!
//! Ends when every sender of its queue is gone and the queue is empty.

use bytes::Bytes;
use openraft::{
    Raft,
    errors::{ClientWriteError, Fatal, RaftError},
};
use tokio::{
    sync::{OwnedSemaphorePermit, mpsc, oneshot},
    time::Instant,
};

use aiex_placement::NodeId;
use aiex_storage::GroupId;

use crate::{
    Error,
    log_compaction::{self, UnflushedBytes},
    metrics as names,
    settings::{BATCH_BYTES, BATCH_PROPOSALS},
    state_machine_adapter::GroupStateMachine,
    types::{Proposals, TypeConfig},
};

/// One entry on its way.
pub(crate) struct Proposal {
    pub(crate) entry: Bytes,
    pub(crate) queued: Instant,
    pub(crate) reply: oneshot::Sender<Result<Bytes, Error>>,
    /// The share of the group's bytes in flight; given back with the result.
    pub(crate) _share: OwnedSemaphorePermit,
}

pub(crate) struct Proposer {
    pub(crate) group: GroupId,
    pub(crate) raft: Raft<TypeConfig, GroupStateMachine>,
    pub(crate) queue: mpsc::Receiver<Proposal>,
    pub(crate) unflushed: UnflushedBytes,
}

impl Proposer {
    /// The log's compaction shares this task, and so its end.
    pub(crate) async fn run(mut self) {
        let (group, raft, unflushed) = (self.group, self.raft.clone(), self.unflushed.clone());
        let compacting = async {
            if let Err(error) = log_compaction::run(&raft, &unflushed).await {
                tracing::warn!(%group, %error, "could not start a Raft snapshot");
            }
            std::future::pending::<()>().await;
        };
        tokio::select! {
            biased;
            () = compacting => {}
            () = self.propose() => {}
        }
    }

    async fn propose(&mut self) {
        let mut held = None;
        loop {
            let first = match held.take() {
                Some(proposal) => proposal,
                None => match self.queue.recv().await {
                    Some(proposal) => proposal,
                    None => return,
                },
            };
            let batch = self.gather(first, &mut held);
            self.write(batch).await;
        }
    }

    /// Batches what is queued behind `first`; one that would not fit is held for the next batch.
    fn gather(&mut self, first: Proposal, held: &mut Option<Proposal>) -> Vec<Proposal> {
        let mut bytes = first.entry.len();
        let mut batch = vec![first];
        while batch.len() < BATCH_PROPOSALS
            && let Ok(next) = self.queue.try_recv()
        {
            bytes += next.entry.len();
            if bytes > BATCH_BYTES {
                *held = Some(next);
                break;
            }
            batch.push(next);
        }
        batch
    }

    async fn write(&self, batch: Vec<Proposal>) {
        metrics::histogram!(names::BATCH_PROPOSALS).record(batch.len() as f64);
        let entries = batch.iter().map(|p| p.entry.clone()).collect();
        let result = self.raft.client_write(Proposals(entries)).await;
        let mut replies = match result {
            Ok(response) => Ok(response.data.0.into_iter()),
            Err(error) => Err(write_error(error)),
        };
        for proposal in batch {
            let reply = match &mut replies {
                Ok(replies) => replies.next().ok_or(Error::OutcomeUnknown),
                Err(error) => Err(error.clone()),
            };
            metrics::histogram!(names::PROPOSE_SECONDS)
                .record(proposal.queued.elapsed().as_secs_f64());
            // A caller that went away has given up on its result, not on its entry.
            let _ = proposal.reply.send(reply);
        }
    }
}

pub(crate) fn write_error(error: RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> Error {
    match error {
        RaftError::APIError(ClientWriteError::ForwardToLeader(to)) => Error::NotLeader {
            hint: to.leader_id.map(NodeId),
        },
        RaftError::APIError(ClientWriteError::LogEntryDiscarded(_)) => Error::OutcomeUnknown,
        RaftError::APIError(other) => Error::Unavailable {
            reason: other.to_string(),
        },
        // The entry may be in the log already, and a later leader may commit it.
        RaftError::Fatal(Fatal::Stopped) => Error::OutcomeUnknown,
        RaftError::Fatal(fatal) => fatal_error(&fatal),
    }
}

pub(crate) fn fatal_error(fatal: &Fatal<TypeConfig>) -> Error {
    match fatal {
        Fatal::StorageError(error) => Error::Stopped(error.to_string()),
        Fatal::Panicked => Error::Stopped("the consensus task panicked".to_owned()),
        Fatal::Stopped => Error::Unavailable {
            reason: "the node is stopping".to_owned(),
        },
    }
}
