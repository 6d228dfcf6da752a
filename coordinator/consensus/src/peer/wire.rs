//! The peer protocol and its conversion to and from openraft's messages.
//!
//! Every conversion from the wire checks what it reads: a damaged or foreign message is an error, never a panic.

use aiex_placement::NodeId;
use aiex_storage::{EntryKind, GroupId, LogEntry, log};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, TransferLeaderError, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};

use crate::{
    codec::{openraft_entry, openraft_id, openraft_vote, stored_entry, stored_id, stored_vote},
    types::{Entry, LogId, TypeConfig, Vote},
};

/// The generated messages.
#[allow(clippy::all, clippy::pedantic, unreachable_pub, missing_docs)]
pub(crate) mod v1 {
    tonic::include_proto!("aiex.raft.v1");
}

pub(crate) use v1::frame::Body;

/// The version of the protocol that this build speaks.
pub(crate) const VERSION: u32 = 1;

/// A message that cannot be what its sender meant.
#[derive(Debug, thiserror::Error)]
#[error("a peer sent a malformed {0}")]
pub(crate) struct Malformed(pub(crate) &'static str);

pub(crate) fn frame(group: GroupId, call: u64, body: Body) -> v1::Frame {
    v1::Frame {
        group: u32::from(group.0),
        call,
        body: Some(body),
    }
}

pub(crate) fn refused(reason: impl Into<String>) -> Body {
    Body::Refused(v1::Refused {
        reason: reason.into(),
    })
}

/// Returns what a hello says is wrong with it, seen by `node` of `cluster`, if the other side should be `expected`.
pub(crate) fn hello_problem(
    hello: &v1::Hello,
    cluster: &[u8; 16],
    node: NodeId,
    expected: Option<NodeId>,
) -> Option<String> {
    if hello.cluster.as_ref() != cluster {
        return Some("the peer belongs to another cluster".to_owned());
    }
    if hello.version != VERSION {
        return Some(format!(
            "the peer uses protocol version {}, this node version {VERSION}",
            hello.version
        ));
    }
    if hello.to != node.0 {
        return Some(format!(
            "the peer expected node {}, but this is node {}",
            hello.to, node.0
        ));
    }
    match expected {
        Some(expected) if hello.from != expected.0 => Some(format!(
            "node {} answered instead of node {}",
            hello.from, expected.0
        )),
        None if hello.from == node.0 => Some(format!("another node also has the id {}", node.0)),
        _ => None,
    }
}

fn put_id(id: &LogId) -> v1::LogId {
    let id = stored_id(id);
    v1::LogId {
        term: id.term,
        leader: id.leader,
        index: id.index,
    }
}

fn put_position(id: Option<&LogId>) -> Option<v1::LogId> {
    id.map(put_id)
}

fn stored(id: v1::LogId) -> log::LogId {
    log::LogId {
        term: id.term,
        leader: id.leader,
        index: id.index,
    }
}

fn get_id(id: v1::LogId) -> LogId {
    openraft_id(stored(id))
}

pub(crate) fn put_vote(vote: &Vote) -> v1::Vote {
    let vote = stored_vote(vote);
    v1::Vote {
        term: vote.term,
        node: vote.node,
        committed: vote.committed,
    }
}

pub(crate) fn get_vote(vote: Option<v1::Vote>) -> Result<Vote, Malformed> {
    let vote = vote.ok_or(Malformed("vote"))?;
    Ok(openraft_vote(log::Vote {
        term: vote.term,
        node: vote.node,
        committed: vote.committed,
    }))
}

fn put_entry(entry: &Entry) -> v1::Entry {
    let id = Some(put_id(&entry.log_id));
    let entry = stored_entry(entry);
    let kind = match entry.kind {
        EntryKind::Blank => 0,
        EntryKind::Normal => 1,
        EntryKind::Membership => 2,
    };
    v1::Entry {
        id,
        kind,
        payload: entry.payload,
    }
}

fn get_entry(entry: v1::Entry) -> Result<Entry, Malformed> {
    let kind = match entry.kind {
        0 => EntryKind::Blank,
        1 => EntryKind::Normal,
        2 => EntryKind::Membership,
        _ => return Err(Malformed("Raft log entry type")),
    };
    openraft_entry(LogEntry {
        id: stored(entry.id.ok_or(Malformed("log id"))?),
        kind,
        payload: entry.payload,
    })
    .map_err(|_| Malformed("entry"))
}

pub(crate) fn put_append(request: &AppendEntriesRequest<TypeConfig>) -> v1::Append {
    v1::Append {
        vote: Some(put_vote(&request.vote)),
        previous: put_position(request.prev_log_id.as_ref()),
        committed: put_position(request.leader_commit.as_ref()),
        entries: request.entries.iter().map(put_entry).collect(),
    }
}

pub(crate) fn get_append(
    append: v1::Append,
) -> Result<AppendEntriesRequest<TypeConfig>, Malformed> {
    let entries = append.entries.into_iter().map(get_entry);
    let request = AppendEntriesRequest {
        vote: get_vote(append.vote)?,
        prev_log_id: append.previous.map(get_id),
        entries: entries.collect::<Result<Vec<_>, _>>()?,
        leader_commit: append.committed.map(get_id),
    };
    // Openraft takes this for granted, and stops the node if it does not hold.
    let first = request
        .prev_log_id
        .map_or(Some(0), |id| id.index.checked_add(1));
    let expected = (first.ok_or(Malformed("log id"))?..).take(request.entries.len());
    if !request
        .entries
        .iter()
        .map(|e: &Entry| e.log_id.index)
        .eq(expected)
    {
        return Err(Malformed("sequence of Raft log entries"));
    }
    Ok(request)
}

pub(crate) fn put_appended(result: AppendResult<TypeConfig>) -> Body {
    use v1::appended::Result as R;
    let result = match result {
        Ok(matched) => R::Matched(v1::Position {
            id: put_position(matched.as_ref()),
        }),
        Err(AppendError::Conflict {
            log_id: at,
            hint: _,
        }) => R::Conflict(put_id(&at)),
        Err(AppendError::HigherVote(vote)) => R::Higher(put_vote(&vote)),
    };
    Body::Appended(v1::Appended {
        result: Some(result),
    })
}

pub(crate) fn get_appended(appended: v1::Appended) -> Result<AppendResult<TypeConfig>, Malformed> {
    use v1::appended::Result as R;
    Ok(
        match appended
            .result
            .ok_or(Malformed("response to a Raft append request"))?
        {
            R::Matched(position) => Ok(position.id.map(get_id)),
            R::Conflict(at) => Err(AppendError::Conflict {
                log_id: get_id(at),
                hint: None,
            }),
            R::Higher(vote) => Err(AppendError::HigherVote(get_vote(Some(vote))?)),
        },
    )
}

pub(crate) fn put_ballot(request: &VoteRequest<TypeConfig>) -> v1::Ballot {
    v1::Ballot {
        vote: Some(put_vote(&request.vote)),
        last: put_position(request.last_log_id.as_ref()),
        transfer: request.leadership_transfer_from.is_some(),
    }
}

/// The wire does not say who transferred leadership. It can only be the leader that the voter has `followed` if the
/// candidate asks for the next term; a late ballot of an earlier transfer ends no lease.
pub(crate) fn get_ballot(
    ballot: v1::Ballot,
    followed: Vote,
) -> Result<VoteRequest<TypeConfig>, Malformed> {
    let mut request =
        VoteRequest::<TypeConfig>::new(get_vote(ballot.vote)?, ballot.last.map(get_id));
    let is_next = followed.leader_id.term.checked_add(1) == Some(request.vote.leader_id.term);
    request.leadership_transfer_from = (ballot.transfer && is_next).then_some(followed);
    Ok(request)
}

pub(crate) fn put_voted(response: &VoteResponse<TypeConfig>) -> Body {
    Body::Voted(v1::Voted {
        vote: Some(put_vote(&response.vote)),
        last: put_position(response.last_log_id.as_ref()),
        granted: response.vote_granted,
    })
}

pub(crate) fn get_voted(voted: v1::Voted) -> Result<VoteResponse<TypeConfig>, Malformed> {
    let (vote, last) = (get_vote(voted.vote)?, voted.last.map(get_id));
    Ok(VoteResponse::new(vote, last, voted.granted))
}

pub(crate) fn put_transfer(request: &TransferLeaderRequest<TypeConfig>) -> v1::Transfer {
    v1::Transfer {
        leader: Some(put_vote(request.from_leader())),
        to: *request.to_node_id(),
        last: put_position(request.last_log_id()),
    }
}

pub(crate) fn get_transfer(
    transfer: v1::Transfer,
) -> Result<TransferLeaderRequest<TypeConfig>, Malformed> {
    let (leader, last) = (get_vote(transfer.leader)?, transfer.last.map(get_id));
    Ok(TransferLeaderRequest::new(leader, transfer.to, last))
}

pub(crate) fn put_transferred(response: &TransferLeaderResponse<TypeConfig>) -> Body {
    use v1::transferred::Result as R;
    let result = match response {
        Ok(()) => R::Accepted(v1::Empty {}),
        Err(TransferLeaderError::VoteChanged { expected, actual }) => {
            R::VoteChanged(v1::VoteChanged {
                expected: Some(put_vote(expected)),
                actual: Some(put_vote(actual)),
            })
        }
        Err(TransferLeaderError::LogNotFlushed { expected, actual }) => {
            R::NotFlushed(v1::NotFlushed {
                expected: put_position(expected.as_ref()),
                actual: put_position(actual.as_ref()),
            })
        }
    };
    Body::Transferred(v1::Transferred {
        result: Some(result),
    })
}

pub(crate) fn get_transferred(
    transferred: v1::Transferred,
) -> Result<TransferLeaderResponse<TypeConfig>, Malformed> {
    use v1::transferred::Result as R;
    let result = transferred
        .result
        .ok_or(Malformed("response to a Raft leadership transfer"))?;
    Ok(match result {
        R::Accepted(_) => Ok(()),
        R::VoteChanged(changed) => Err(TransferLeaderError::VoteChanged {
            expected: get_vote(changed.expected)?,
            actual: get_vote(changed.actual)?,
        }),
        R::NotFlushed(missing) => Err(TransferLeaderError::LogNotFlushed {
            expected: missing.expected.map(get_id),
            actual: missing.actual.map(get_id),
        }),
    })
}

#[cfg(test)]
mod tests;
