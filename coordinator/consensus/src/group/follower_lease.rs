//! A follower's side of the leader's lease: whoever acknowledges a leader votes for nobody else until the lease has ended.
//!
//! The lease is in memory only, and openraft starts without one. A follower that restarts would vote at once, and the new
//! leader would acknowledge writes while the old one still answers reads.

use aiex_placement::NodeId;
use aiex_storage::log;
use openraft::{Raft, raft::AppendEntriesRequest};

use crate::{
    Error,
    codec::openraft_vote,
    proposer::fatal_error,
    state_machine_adapter::GroupStateMachine,
    types::{TypeConfig, Vote},
};

/// Returns a heartbeat of the leader with `vote` that says nothing about the log: it only renews the lease.
pub(crate) fn empty_heartbeat(vote: Vote) -> AppendEntriesRequest<TypeConfig> {
    AppendEntriesRequest {
        vote,
        prev_log_id: None,
        entries: Vec::new(),
        leader_commit: None,
    }
}

/// Grants the leader that `node` followed before its start a whole lease, and only then lets it stand for election.
/// Must end before other nodes can ask for its vote.
pub(super) async fn resume(
    raft: &Raft<TypeConfig, GroupStateMachine>,
    node: NodeId,
    stored: Option<log::Vote>,
) -> Result<(), Error> {
    if let Some(vote) = stored.filter(|vote| vote.committed && vote.node != node.0) {
        let heard = raft.append_entries(empty_heartbeat(openraft_vote(vote)));
        heard.await.map_err(|error| match error.fatal() {
            Some(fatal) => fatal_error(fatal),
            None => Error::Stopped(error.to_string()),
        })?;
    }
    raft.runtime_config().elect(true);
    Ok(())
}
