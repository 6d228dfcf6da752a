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

/// The attempts of one request to reach the leader, with backoff, until the timeout.
pub(crate) struct LeaderSearch<'l> {
    local: &'l LocalNode,
    group: GroupId,
    until: Instant,
    pause: Duration,
    attempts: usize,
    hint: Option<NodeId>,
    hints: usize,
    asked: Option<NodeId>,
}

impl<'l> LeaderSearch<'l> {
    pub(crate) fn begin(local: &'l LocalNode, group: GroupId) -> Self {
        Self {
            local,
            group,
            until: Instant::now() + local.stretched(ROUTE_TIMEOUT),
            pause: RETRY_PAUSE.0,
            attempts: 0,
            hint: None,
            hints: 0,
            asked: None,
        }
    }

    /// Whom to ask now. Fails as soon as the shard is known to have no quorum.
    pub(crate) fn next(&mut self) -> Result<Leader, Error> {
        self.local.check_quorum(self.group)?;
        let leader = match self.hint.take() {
            Some(node) if node != self.local.node => Leader::There(node),
            _ => self.local.leader(self.group, self.attempts),
        };
        self.attempts += 1;
        self.asked = match leader {
            Leader::There(node) => Some(node),
            Leader::Here(_) | Leader::Unknown => None,
        };
        Ok(leader)
    }

    /// Waits for the next attempt, or gives the error back when there is none.
    pub(crate) async fn failed(&mut self, error: Error) -> Result<(), Error> {
        if let Error::NotLeader { hint: Some(node) } = error {
            self.hints += 1;
            if !self.hints.is_multiple_of(HINTS_IN_A_ROW) {
                self.hint = Some(node);
                return Ok(());
            }
        }
        if self.local.peers.is_none()
            || matches!(error, Error::Removed { .. })
            || Instant::now() + self.pause >= self.until
        {
            return Err(error);
        }
        tokio::time::sleep(self.pause).await;
        self.pause = (self.pause * 2).min(RETRY_PAUSE.1);
        Ok(())
    }

    /// Later requests, and relayed calls, begin with the node that answered.
    fn succeeded(&self) {
        if let Some(node) = self.asked {
            self.local.remote_leaders.remember(self.group, node);
        }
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
        if let Some(here) = self.member_replica(group) {
            let leader = here.leadership().borrow().leader;
            match leader.filter(|node| !self.is_silent(*node)) {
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

    /// This node's replica, unless the shard has moved away. Such a replica stays for a while, but gets no more entries and
    /// hears of no election.
    pub(crate) fn member_replica(&self, group: GroupId) -> Option<Arc<Group>> {
        let here = self.group(group)?;
        if here.leadership().borrow().leader == Some(self.node) {
            return Some(here);
        }
        let table = self.table();
        let has_moved = table.shard(ShardId(group.0)).is_some_and(|entry| {
            !entry.replicas.contains(&self.node) && !entry.holders.contains(&self.node)
        });
        (!has_moved).then_some(here)
    }

    /// Other nodes that may lead `group` and are not known to be silent, the likeliest first.
    pub(crate) fn candidates(&self, group: GroupId) -> Vec<NodeId> {
        let table = self.table();
        let entry = table.shard(ShardId(group.0));
        let preferred = entry.and_then(|entry| entry.preferred_leader);
        let may_lead = |node: &NodeId| {
            Some(*node) == preferred || entry.is_none_or(|entry| entry.holders.contains(node))
        };
        let mut nodes = Vec::from_iter(table.nodes().iter().map(|node| node.id).filter(may_lead));
        nodes.retain(|node| {
            *node != self.node && !table.is_removed(*node) && !self.is_silent(*node)
        });
        let last = self.remote_leaders.last(group);
        nodes.sort_by_key(|node| (Some(*node) != last, Some(*node) != preferred));
        nodes
    }

    /// Sends a request to `node` and decodes the response. Fails at once for a node that is known to be silent.
    pub(crate) async fn ask(
        &self,
        node: NodeId,
        request: &PeerRequest,
        value: &[u8],
        limit: Duration,
    ) -> Result<(PeerResponse, Bytes), Error> {
        self.check_answers(node)?;
        self.ask_anyway(node, request, value, limit).await
    }

    pub(crate) fn ask_anyway<'a>(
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
            let answer = peers.link.ask(node, message, self.stretched(limit)).await?;
            match decode(&answer) {
                Some((PeerResponse::Refused(refusal), _)) => Err(refusal.into()),
                Some((PeerResponse::Removed(table), _)) => {
                    self.learn_table(*table);
                    Err(Error::Removed { node: self.node })
                }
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
            let mut search = LeaderSearch::begin(self, group);
            loop {
                let proposed = match search.next()? {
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
                    Err(error) if is_transient(&error) => search.failed(error).await?,
                    done => return done.inspect(|_| search.succeeded()),
                }
            }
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
            let mut search = LeaderSearch::begin(self, group);
            loop {
                match self.read_source(group, search.next()?).await {
                    Err(error) => search.failed(error).await?,
                    found => return found.inspect(|_| search.succeeded()),
                }
            }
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
        if let Some(here) = self.member_replica(group) {
            let mut applied = here.applied();
            let caught_up = applied.wait_for(|at| *at >= index);
            let limit = if leader.is_some() {
                LAG_LIMIT
            } else {
                RESPONSE_TIMEOUT
            };
            if let Ok(Ok(_)) = tokio::time::timeout(self.stretched(limit), caught_up).await {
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

pub(crate) fn no_leader() -> Error {
    Error::Unavailable {
        reason: "it has no leader now".to_owned(),
    }
}

/// Returns the group of a shard, or of the metadata for `None`.
pub(crate) fn group_of(shard: Option<ShardId>) -> GroupId {
    shard.map_or(METADATA, |shard| GroupId(shard.0))
}
