//! A Raft group on this node: propose, read, status, shut down.

mod failure_watch;

mod forced_membership;
mod leadership;
mod membership;
mod ownership;
mod reads;
mod stores;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use aiex_placement::NodeId;
use aiex_storage::{GroupId, LogStore, StateStore};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use openraft::{
    BasicNode, Raft, RaftNetworkFactory,
    async_runtime::watch::WatchReceiver as _,
    errors::{InitializeError, RaftError},
};
use tokio::{
    sync::{Semaphore, mpsc, oneshot, watch},
    task::JoinHandle,
    time::Instant,
};

use crate::{
    Error, IN_FLIGHT_BYTES, MAX_ENTRY_BYTES, RaftTiming, StateMachine,
    current_replica::CurrentReplica,
    log_adapter::GroupLog,
    log_compaction::UnflushedBytes,
    metrics as names,
    peer::{GroupNetwork, LocalGroup, PeerLink},
    proposer::{Proposal, Proposer, fatal_error},
    single_node_network::NoPeers,
    snapshot_receiver::SnapshotReceiver,
    state_machine_adapter::GroupStateMachine,
    tasks,
    types::{SnapshotContent, TypeConfig},
};

pub use leadership::Leadership;
use leadership::LeadershipWatcher;
pub use membership::{GroupMembership, MembershipVersion};
use stores::Stores;

/// What a proposal costs of the bytes in flight beside its length, so that empty ones are bounded too.
const PROPOSAL_OVERHEAD: usize = 128;
/// Proposals that fit the bytes in flight at most.
const QUEUE: usize = IN_FLIGHT_BYTES / PROPOSAL_OVERHEAD;
/// How long a shutdown waits for proposals that were taken.
const DRAIN: Duration = Duration::from_secs(2);

/// What a group is made of.
pub struct GroupParts {
    /// Its id in the node's log.
    pub group: GroupId,
    /// This node, the group's only voter at first start.
    pub node: NodeId,
    /// Timing.
    pub settings: RaftTiming,
    /// The log of the node.
    pub log: Arc<dyn LogStore>,
    /// The state of the node.
    pub state: Arc<dyn StateStore>,
    /// What the entries mean.
    pub machine: Arc<dyn StateMachine>,
}

/// What makes a group replicated.
pub struct Replication {
    /// The node's link to the others.
    pub link: PeerLink,
    /// The first voters and where they are, this node among them, the same on each of them; `None` for a node that is
    /// added later. A group that exists already keeps the voters it has.
    pub bootstrap: Option<BTreeMap<NodeId, String>>,
}

/// How a group stands, as this node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupStatus {
    /// Its id.
    pub group: GroupId,
    /// Who leads it.
    pub leader: Option<NodeId>,
    /// Its voters.
    pub voters: Vec<NodeId>,
    /// Index of its last entry here.
    pub last_log_index: u64,
    /// Index applied last here.
    pub applied_index: u64,
    /// Current term.
    pub term: u64,
    /// Why it stopped, if it did.
    pub failure: Option<String>,
}

/// A running group. Ends with [`Group::shutdown`].
pub struct Group {
    id: GroupId,
    raft: Raft<TypeConfig, GroupStateMachine>,
    read_lease: Duration,
    stores: Stores,
    replica: CurrentReplica,
    receiver: Arc<SnapshotReceiver>,
    applied: watch::Receiver<u64>,
    leadership: watch::Receiver<Leadership>,
    link: Option<PeerLink>,
    in_flight: Arc<Semaphore>,
    // Taken at shutdown: the proposer ends when its queue closes.
    running: Mutex<Option<(mpsc::Sender<Proposal>, JoinHandle<()>)>>,
}

impl Group {
    /// Opens the group, makes this node its only voter if it is new, and waits until it leads and is ready.
    ///
    /// # Errors
    /// [`aiex_storage::Error::Quarantined`] when state or log have lost what was acknowledged, [`Error::Unavailable`]
    /// when no leader is found in time.
    pub fn start(parts: GroupParts) -> BoxFuture<'static, Result<Self, Error>> {
        Box::pin(async move {
            let (node, limit) = (parts.node, Duration::from_millis(parts.settings.start_ms));
            let group = Self::open(parts, NoPeers, None).await?;
            lead(&group.raft, node, limit).await?;
            Ok(group)
        })
    }

    /// Opens a group that has or will have replicas on other nodes, and lets them reach it. Does not wait for a leader,
    /// which needs the others: see [`Group::ready`].
    ///
    /// # Errors
    /// [`aiex_storage::Error::Quarantined`] when state or log have lost what was acknowledged, [`Error::Unavailable`]
    /// when the bootstrap does not name this node.
    pub fn start_replicated(
        parts: GroupParts,
        replication: Replication,
    ) -> BoxFuture<'static, Result<Self, Error>> {
        Box::pin(async move {
            let Replication { link, bootstrap } = replication;
            let node = parts.node;
            let lease =
                Duration::from_millis(parts.settings.stretched(parts.settings.election_max_ms));
            let network = GroupNetwork {
                link: link.clone(),
                group: parts.group,
            };
            let group = Self::open(parts, network, Some(link.clone())).await?;
            // From here on a vote can come in, so everything it needs is open.
            let local = LocalGroup {
                raft: group.raft.clone(),
                receiver: Arc::clone(&group.receiver),
                lease,
            };
            link.add_group(group.id, local);
            let initialized = group.raft.is_initialized().await;
            let alone = match (initialized.map_err(|e| fatal_error(&e))?, bootstrap) {
                (true, _) => alone(&group.raft, node),
                (false, None) => false,
                (false, Some(voters)) => {
                    let voters = voters
                        .into_iter()
                        .map(|(id, addr)| (id.0, BasicNode { addr }))
                        .collect::<BTreeMap<_, _>>();
                    let refused = |e: &dyn std::fmt::Display| Error::Unavailable {
                        reason: format!("could not initialize the Raft group: {e}"),
                    };
                    // A leader that was faster makes this one needless.
                    match group.raft.initialize(voters).await {
                        Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {}
                        Err(error) => return Err(refused(&error)),
                    }
                    false
                }
            };
            if alone {
                // Nobody else can lead: waiting for the election timeout would only delay the start.
                let elected = group.raft.trigger().elect(false).await;
                elected.map_err(|e| fatal_error(&e))?;
            }
            Ok(group)
        })
    }

    /// Waits until the group has a leader and the state here shows all that was acknowledged before the call.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when that takes longer than `limit`.
    pub async fn ready(&self, limit: Duration) -> Result<(), Error> {
        ready(&self.raft, limit).await
    }

    async fn open<N: RaftNetworkFactory<TypeConfig>>(
        parts: GroupParts,
        network: N,
        link: Option<PeerLink>,
    ) -> Result<Self, Error>
    where
        N::Network: openraft::network::NetSnapshot<TypeConfig, SnapshotData = SnapshotContent>,
    {
        let GroupParts {
            group,
            node,
            settings,
            log,
            state,
            machine,
        } = parts;
        let unflushed = UnflushedBytes::default();
        let stores = Stores { group, log, state };
        let opened = {
            let (stores, unflushed) = (stores.clone(), unflushed.clone());
            move || stores.open(node, machine, unflushed)
        };
        let machine = stores.run(opened).await.map_err(|e| {
            Error::Stopped(format!("Raft group {group} could not be opened: {e}"))
        })??;
        let (applied, replica) = (machine.watch_applied(), machine.replica());
        let (receiver, opened) = (machine.receiver(), machine.opened());

        let config = settings.openraft_config(format!("aiex-{group}"))?;
        let log = GroupLog {
            store: Arc::clone(&stores.log),
            group,
        };
        let raft = Raft::new(node.0, config, network, log, machine)
            .await
            .map_err(|e| {
                e.fatal()
                    .map_or_else(|| Error::Stopped(e.to_string()), fatal_error)
            })?;
        opened.note();

        let (watcher, leadership) = LeadershipWatcher::new(node, &raft);
        tasks::spawn_leadership_watcher(watcher.run());
        let (sender, queue) = mpsc::channel(QUEUE);
        let proposer = Proposer {
            group,
            raft: raft.clone(),
            queue,
            unflushed,
        };
        let task = tasks::spawn_proposer(proposer.run());
        let in_flight = Arc::new(Semaphore::new(IN_FLIGHT_BYTES));
        Ok(Self {
            id: group,
            raft,
            read_lease: settings.read_lease(),
            stores,
            replica,
            receiver,
            applied,
            leadership,
            link,
            in_flight,
            running: Mutex::new(Some((sender, task))),
        })
    }

    /// Replicates `entry` and returns what the machine answered. When it returns, the entry is on disk.
    ///
    /// Dropping the future gives up the answer, not the entry.
    ///
    /// # Errors
    /// [`Error::TooLarge`], [`Error::Overloaded`] and [`Error::NotLeader`]: nothing was written.
    /// [`Error::OutcomeUnknown`] and [`Error::Stopped`]: the entry may or may not take effect.
    pub async fn propose(&self, entry: Bytes) -> Result<Bytes, Error> {
        if entry.len() > MAX_ENTRY_BYTES {
            return Err(Error::TooLarge {
                size: entry.len(),
                limit: MAX_ENTRY_BYTES,
            });
        }
        let cost = (entry.len() + PROPOSAL_OVERHEAD) as u32;
        let overloaded = || {
            metrics::counter!(names::OVERLOADED_TOTAL, "group" => self.id.to_string()).increment(1);
            Error::Overloaded {
                limit: IN_FLIGHT_BYTES,
            }
        };
        let share = Arc::clone(&self.in_flight)
            .try_acquire_many_owned(cost)
            .map_err(|_| overloaded())?;
        let stopping = || Error::Unavailable {
            reason: "the node is stopping".to_owned(),
        };
        let sender = self.sender().ok_or_else(stopping)?;
        let (reply, answer) = oneshot::channel();
        let proposal = Proposal {
            entry,
            queued: Instant::now(),
            reply,
            _share: share,
        };
        sender.try_send(proposal).map_err(|e| match e {
            mpsc::error::TrySendError::Full(_) => overloaded(),
            mpsc::error::TrySendError::Closed(_) => stopping(),
        })?;
        drop(sender);
        answer.await.unwrap_or(Err(Error::OutcomeUnknown))
    }

    /// Follows the index applied last on this node.
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.applied.clone()
    }

    /// Returns how the group stands.
    pub fn status(&self) -> GroupStatus {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        GroupStatus {
            group: self.id,
            leader: metrics.current_leader.map(NodeId),
            voters: metrics.membership_config.voter_ids().map(NodeId).collect(),
            last_log_index: metrics.last_log_index.unwrap_or(0),
            applied_index: metrics.last_applied.map_or(0, |id| id.index),
            term: metrics.current_term,
            failure: metrics
                .running_state
                .as_ref()
                .err()
                .map(|e| fatal_error(e).to_string()),
        }
    }

    /// Flushes the state and lets the log before it be purged.
    ///
    /// # Errors
    /// [`Error::Stopped`] or [`Error::Unavailable`] when the group no longer runs.
    pub async fn snapshot(&self) -> Result<(), Error> {
        self.raft
            .trigger()
            .snapshot()
            .await
            .map_err(|e| fatal_error(&e))
    }

    /// Takes no more proposals, finishes those taken as far as there is a quorum, stops, and flushes the state. The second call does nothing.
    ///
    /// # Errors
    /// [`Error::Storage`] when the flush fails; the log still has everything.
    pub async fn shutdown(&self) -> Result<(), Error> {
        let running = self
            .running
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        let Some((sender, mut proposer)) = running else {
            return Ok(());
        };
        drop(sender);
        if let Some(link) = &self.link {
            link.remove_group(self.id);
        }
        let stopped =
            |what: &str| Error::Stopped(format!("{what} of Raft group {} panicked", self.id));
        // Without a quorum what was taken cannot be finished: then its proposers learn that the outcome is not known.
        let finished = tokio::time::timeout(DRAIN, &mut proposer).await;
        self.raft
            .shutdown()
            .await
            .map_err(|_| stopped("the consensus task"))?;
        let finished = match finished {
            Ok(finished) => finished,
            Err(_) => proposer.await,
        };
        finished.map_err(|_| stopped("the proposer"))?;
        let replica = self.replica.clone();
        let receiver = Arc::clone(&self.receiver);
        let flush = move || {
            receiver.close();
            replica.close()
        };
        let flushed = self.stores.run(flush).await;
        Ok(flushed.map_err(|_| stopped("the flush"))??)
    }

    /// Removes what a replica that has left its group still has here, after its [`Group::shutdown`]. Its vote is kept, so
    /// the group may be started again later, from nothing.
    ///
    /// Only for a node that the committed membership does not name: a voter that forgets can lose what was acknowledged.
    ///
    /// # Errors
    /// [`Error::Unavailable`] while the group runs, [`Error::Storage`] when the disk fails: a next start or call completes it.
    pub async fn erase(&self) -> Result<(), Error> {
        let unavailable = |reason: String| Error::Unavailable { reason };
        if self.sender().is_some() {
            return Err(unavailable(
                "internal error: cannot erase a Raft group that is still running".to_owned(),
            ));
        }
        let stores = self.stores.clone();
        let erased = self.stores.run(move || stores.erase()).await;
        erased
            .map_err(|e| unavailable(format!("the Raft group's data could not be erased: {e}")))?
    }

    fn sender(&self) -> Option<mpsc::Sender<Proposal>> {
        self.running
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .as_ref()
            .map(|(sender, _)| sender.clone())
    }
}

/// Makes a new group, or stands for election at once where this node is the only voter; then waits until it is ready.
async fn lead(
    raft: &Raft<TypeConfig, GroupStateMachine>,
    node: NodeId,
    limit: Duration,
) -> Result<(), Error> {
    let unavailable = |reason: String| Error::Unavailable { reason };
    if raft.is_initialized().await.map_err(|e| fatal_error(&e))? {
        if alone(raft, node) {
            // Nobody else can lead: waiting for the election timeout would only delay the start.
            raft.trigger()
                .elect(false)
                .await
                .map_err(|e| fatal_error(&e))?;
        }
    } else {
        let voters = BTreeMap::from([(node.0, BasicNode::default())]);
        raft.initialize(voters)
            .await
            .map_err(|e| unavailable(e.to_string()))?;
    }
    ready(raft, limit).await?;
    if alone(raft, node) {
        // Nobody to hear and nobody to follow: ticks would only wake an idle node, fifty times a second for each group.
        raft.runtime_config().tick(false);
    }
    Ok(())
}

async fn ready(raft: &Raft<TypeConfig, GroupStateMachine>, limit: Duration) -> Result<(), Error> {
    let unavailable = |e: &dyn std::fmt::Display| Error::Unavailable {
        reason: e.to_string(),
    };
    raft.wait(Some(limit))
        .metrics(|m| m.current_leader.is_some(), "a leader")
        .await
        .map_err(|e| unavailable(&e))?;
    raft.wait_for_recovery(Some(limit))
        .await
        .map_err(|e| unavailable(&e))?;
    Ok(())
}

fn alone(raft: &Raft<TypeConfig, GroupStateMachine>, node: NodeId) -> bool {
    raft.metrics()
        .borrow_watched()
        .membership_config
        .voter_ids()
        .eq([node.0])
}

#[cfg(test)]
mod tests;
