//! Routes proposals and reads from any node to the leader of their group, and retries during an election.
//!
//! The futures are boxed, or each crate that awaits one would check and compile all of Raft's client side again.

use std::time::Duration;

use aiex_consensus::{Group, StateReader};
use aiex_placement::{NodeId, ShardId};
use aiex_storage::GroupId;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use std::sync::Arc;
use tokio::time::Instant;

use crate::{
    Error,
    group_factory::METADATA,
    local_node::LocalNode,
    peer_protocol::{PeerRequest, PeerResponse, decode, encode},
    remote_reads::RemoteState,
};

/// How long a request waits for a group to have a leader that answers; an election takes about one second.
const ROUTE_TIMEOUT: Duration = Duration::from_secs(10);
/// First and longest pause between two attempts.
const RETRY_PAUSE: (Duration, Duration) = (Duration::from_millis(5), Duration::from_millis(80));
/// Lost responses in a row before the outcome is called unknown.
const LOST_RESPONSES: usize = 4;
/// Hints that are followed without a pause: in an election nodes may point at each other.
const HINTS_IN_A_ROW: usize = 3;
/// Attempts that wait for this node's own replica to hear of a leader, before others are asked.
const PATIENT_ATTEMPTS: usize = 8;
/// Longest that another node may take to propose an entry.
const PROPOSE_LIMIT: Duration = Duration::from_secs(5);
/// A replica that is further behind than this is not waited for: the leader's state is read instead.
const LAG_LIMIT: Duration = Duration::from_millis(250);
/// Longest wait for a short response of another node.
pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Where a group is led, as far as this node knows.
pub(crate) enum Leader {
    Here(Arc<Group>),
    There(NodeId),
    Unknown,
}

/// A state that can be read: a local replica or a view on another node.
enum ReadSource {
    Here(Arc<Group>),
    There(RemoteState),
}

/// Retries with backoff, until the timeout.
struct RetrySchedule {
    until: Instant,
    pause: Duration,
    hints: usize,
}

impl RetrySchedule {
    fn begin() -> Self {
        Self {
            until: Instant::now() + ROUTE_TIMEOUT,
            pause: RETRY_PAUSE.0,
            hints: 0,
        }
    }

    /// Returns true if the next attempt may go at once where the last answer pointed.
    fn follow(&mut self) -> bool {
        self.hints += 1;
        !self.hints.is_multiple_of(HINTS_IN_A_ROW)
    }

    /// Waits before the next attempt; returns false when there is no time for one.
    async fn again(&mut self) -> bool {
        if Instant::now() + self.pause >= self.until {
            return false;
        }
        tokio::time::sleep(self.pause).await;
        self.pause = (self.pause * 2).min(RETRY_PAUSE.1);
        true
    }
}

/// Returns true if nothing was done and another attempt may succeed.
fn is_transient(error: &Error) -> bool {
    matches!(error, Error::NotLeader { .. } | Error::Unavailable { .. })
}

impl LocalNode {
    /// Returns who leads `group`. Where this node cannot tell, others are asked, `attempt` by attempt: who leads may not
    /// know yet where this node is.
    pub(crate) fn leader(&self, group: GroupId, attempt: usize) -> Leader {
        if let Some(here) = self.group(group) {
            let leader = here.leadership().borrow().leader;
            match leader {
                Some(node) if node != self.node => return Leader::There(node),
                Some(_) => return Leader::Here(here),
                // Nobody else could lead it, and the group itself says best what is wrong.
                None if self.peers.is_none() => return Leader::Here(here),
                // An election is the usual reason, and soon over.
                None if attempt < PATIENT_ATTEMPTS && here.status().failure.is_none() => {
                    return Leader::Unknown;
                }
                None => {}
            }
        }
        let candidates = self.candidates(group);
        match candidates.len() {
            0 => Leader::Unknown,
            count => Leader::There(candidates[attempt % count]),
        }
    }

    /// Other nodes that may lead `group`, the likeliest first.
    pub(crate) fn candidates(&self, group: GroupId) -> Vec<NodeId> {
        let table = self.table();
        let mut nodes: Vec<NodeId> = match table.shard(ShardId(group.0)) {
            Some(entry) => {
                let preferred = entry.preferred_leader.into_iter();
                preferred.chain(entry.holders.iter().copied()).collect()
            }
            None => table.nodes().iter().map(|node| node.id).collect(),
        };
        nodes.retain(|node| *node != self.node);
        nodes
    }

    /// Sends a request to `node` and decodes the response.
    pub(crate) fn ask<'a>(
        &'a self,
        node: NodeId,
        request: &'a PeerRequest,
        value: &'a [u8],
        limit: Duration,
    ) -> BoxFuture<'a, Result<(PeerResponse, Bytes), Error>> {
        Box::pin(async move {
            let peers = self.peers.as_ref().ok_or_else(|| Error::Unavailable {
                reason: "this node has no peers".to_owned(),
            })?;
            let message = encode(request, value);
            let answer = peers.link.ask(node, message, limit).await?;
            match decode(&answer) {
                Some((PeerResponse::Refused(refusal), _)) => Err(refusal.into()),
                Some(answer) => Ok(answer),
                None => Err(unexpected_response(node)),
            }
        })
    }

    /// Replicates `entry` on `group`, whoever leads it, and returns what its machine answered.
    pub(crate) fn propose(
        &self,
        group: GroupId,
        entry: Bytes,
    ) -> BoxFuture<'_, Result<Bytes, Error>> {
        Box::pin(async move {
            let mut retries = RetrySchedule::begin();
            let mut hint = None;
            for attempt in 0.. {
                let leader = match hint.take() {
                    Some(node) if node != self.node => Leader::There(node),
                    _ => self.leader(group, attempt),
                };
                let proposed = match leader {
                    Leader::Here(here) => here.propose(entry.clone()).await.map_err(Error::from),
                    Leader::There(node) => {
                        let request = PeerRequest::Propose { group: group.0 };
                        self.ask(node, &request, &entry, PROPOSE_LIMIT)
                            .await
                            .map(|(_, value)| value)
                    }
                    Leader::Unknown => Err(no_leader()),
                };
                match proposed {
                    Err(Error::NotLeader { hint: Some(node) }) if retries.follow() => {
                        hint = Some(node);
                    }
                    Err(error) if is_transient(&error) && self.peers.is_some() => {
                        if !retries.again().await {
                            return Err(error);
                        }
                    }
                    done => return done,
                }
            }
            Err(no_leader())
        })
    }

    /// As [`LocalNode::propose`], for an entry that takes effect once however often it is proposed: an answer that was lost is
    /// asked for again.
    pub(crate) async fn propose_once(&self, group: GroupId, entry: Bytes) -> Result<Bytes, Error> {
        for _ in 0..LOST_RESPONSES {
            match self.propose(group, entry.clone()).await {
                Err(Error::OutcomeUnknown) if self.peers.is_some() => {}
                done => return done,
            }
        }
        Err(Error::OutcomeUnknown)
    }

    /// Runs `read` on a state of `group` that shows every write acknowledged before the call: here when there is a
    /// replica that keeps up, else look by look on the node that leads it.
    pub(crate) async fn read<R, F>(self: &Arc<Self>, group: GroupId, read: F) -> Result<R, Error>
    where
        F: FnOnce(&dyn StateReader) -> R + Send + 'static,
        R: Send + 'static,
    {
        match self.find_read_source(group).await? {
            ReadSource::Here(replica) => Ok(replica.read_local(read).await?),
            ReadSource::There(state) => state.read(read).await,
        }
    }

    /// Repeats [`Self::read_source`] during an election.
    fn find_read_source(
        self: &Arc<Self>,
        group: GroupId,
    ) -> BoxFuture<'_, Result<ReadSource, Error>> {
        Box::pin(async move {
            let mut retries = RetrySchedule::begin();
            let mut hint = None;
            for attempt in 0.. {
                let leader = match hint.take() {
                    Some(node) if node != self.node => Leader::There(node),
                    _ => self.leader(group, attempt),
                };
                match self.read_source(group, leader).await {
                    Ok(source) => return Ok(source),
                    Err(Error::NotLeader { hint: Some(node) }) if retries.follow() => {
                        hint = Some(node);
                    }
                    Err(error) => {
                        if self.peers.is_none() || !retries.again().await {
                            return Err(error);
                        }
                    }
                }
            }
            Err(no_leader())
        })
    }

    /// Finds a state that shows every write acknowledged by now.
    async fn read_source(
        self: &Arc<Self>,
        group: GroupId,
        leader: Leader,
    ) -> Result<ReadSource, Error> {
        let (index, leader) = match leader {
            Leader::Here(here) => (here.read_index().await?, None),
            Leader::There(node) => (self.remote_read_index(node, group).await?, Some(node)),
            Leader::Unknown => return Err(no_leader()),
        };
        if let Some(here) = self.group(group) {
            let mut applied = here.applied();
            let caught_up = applied.wait_for(|at| *at >= index);
            let limit = if leader.is_some() {
                LAG_LIMIT
            } else {
                RESPONSE_TIMEOUT
            };
            if let Ok(Ok(_)) = tokio::time::timeout(limit, caught_up).await {
                return Ok(ReadSource::Here(here));
            }
        }
        match leader {
            // A view is held by a thread, which a simulation has not.
            Some(node) if !self.group_factory.state.never_blocks() => Ok(ReadSource::There(
                RemoteState::begin(self, node, group).await?,
            )),
            _ => Err(Error::Unavailable {
                reason: "this node's replica has not yet applied its whole Raft log".to_owned(),
            }),
        }
    }

    pub(crate) async fn remote_read_index(
        &self,
        node: NodeId,
        group: GroupId,
    ) -> Result<u64, Error> {
        let request = PeerRequest::ReadIndex { group: group.0 };
        match self.ask(node, &request, &[], RESPONSE_TIMEOUT).await? {
            (PeerResponse::Index(index), _) => Ok(index),
            _ => Err(unexpected_response(node)),
        }
    }
}

pub(crate) fn unexpected_response(node: NodeId) -> Error {
    Error::Unavailable {
        reason: format!("node {node} sent a response from an incompatible version"),
    }
}

fn no_leader() -> Error {
    Error::Unavailable {
        reason: "it has no leader now".to_owned(),
    }
}

/// Returns the group of a shard, or of the metadata for `None`.
pub(crate) fn group_of(shard: Option<ShardId>) -> GroupId {
    shard.map_or(METADATA, |shard| GroupId(shard.0))
}
