//! Remote reads of a group, by a node that has no replica of it or one that lags: the leader keeps a view of the state open
//! for the reader.
//!
//! A view ends when its reader is done, when that is silent for [`IDLE_TIMEOUT`], or with the group.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, OnceLock, PoisonError,
        atomic::{AtomicU64, Ordering},
        mpsc,
    },
    time::Duration,
};

use aiex_consensus::{ChangedKeys, Group, ReadFailed, StateMachine, StateReader};
use aiex_placement::NodeId;
use aiex_storage::{GroupId, KeyValue};
use tokio::sync::oneshot;

use crate::{
    Error,
    local_node::LocalNode,
    peer_protocol::{PeerRequest, PeerResponse, StateRead},
    routing::{RESPONSE_TIMEOUT, unexpected_response},
    tasks,
};

/// Most views that a node keeps open for others.
const MAX_VIEWS: usize = 256;
/// A view whose reader requests nothing for this long is closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Reads that wait for one view.
const QUEUE: usize = 4;

type QueuedRead = (StateRead, oneshot::Sender<PeerResponse>);
/// By the reading node, and its number for the view.
type Open = BTreeMap<(NodeId, u64), mpsc::SyncSender<QueuedRead>>;

/// Which state of a replica a view shows.
enum ViewedState {
    /// The applied state, once it has reached this index.
    Applied { index: u64 },
    /// The state after all entries of the log, also those that are not known to be committed.
    WholeLog(Arc<dyn StateMachine>),
}

/// The views that this node keeps open for others.
#[derive(Default)]
pub(crate) struct RemoteReads {
    open: Arc<Mutex<Open>>,
    next: AtomicU64,
}

impl RemoteReads {
    /// Serves one read of another node.
    pub(crate) async fn read(
        &self,
        group: Arc<Group>,
        machine: &Arc<dyn StateMachine>,
        key: (NodeId, u64),
        read: StateRead,
    ) -> Result<PeerResponse, Error> {
        let view = match read {
            StateRead::Begin => {
                let index = group.read_index().await?;
                return self.begin(group, key, ViewedState::Applied { index });
            }
            StateRead::BeginAsSurvivor => {
                return self.begin(group, key, ViewedState::WholeLog(Arc::clone(machine)));
            }
            StateRead::End => lock(&self.open).remove(&key),
            _ => lock(&self.open).get(&key).cloned(),
        };
        let lost = || Error::Unavailable {
            reason: "a read from another node's replica expired before it finished".to_owned(),
        };
        let (reply, answer) = oneshot::channel();
        let asked = view.ok_or_else(lost)?.try_send((read, reply));
        asked.map_err(|_| lost())?;
        answer.await.map_err(|_| lost())
    }

    fn begin(
        &self,
        group: Arc<Group>,
        key: (NodeId, u64),
        viewed: ViewedState,
    ) -> Result<PeerResponse, Error> {
        let (sender, reads) = mpsc::sync_channel(QUEUE);
        {
            let mut open = lock(&self.open);
            if open.len() >= MAX_VIEWS {
                return Err(Error::Overloaded { limit: MAX_VIEWS });
            }
            open.insert(key, sender);
        }
        let open = Arc::clone(&self.open);
        tasks::spawn_view(async move {
            let read = move |state: &dyn StateReader| serve(state, &reads);
            let served = match viewed {
                ViewedState::Applied { index } => {
                    group.read_at(index, RESPONSE_TIMEOUT, read).await
                }
                ViewedState::WholeLog(machine) => group.read_as_sole_member(machine, read).await,
            };
            lock(&open).remove(&key);
            if let Err(error) = served {
                tracing::debug!(%error, "a remote read by another node failed");
            }
        });
        Ok(PeerResponse::Done)
    }
}

/// Serves reads of one state until the reader is done or gone, or the disk fails. Blocks.
fn serve(state: &dyn StateReader, reads: &mpsc::Receiver<QueuedRead>) {
    while let Ok((read, reply)) = reads.recv_timeout(IDLE_TIMEOUT) {
        let answer = match read {
            StateRead::Get { key } => state.try_get(&key).map(PeerResponse::Value),
            StateRead::Scan {
                prefix,
                start,
                limit,
            } => state
                .try_scan(&prefix, &start, limit as usize)
                .map(PeerResponse::Pairs),
            StateRead::GetMany { keys } => state.get_many(&keys).map(PeerResponse::Values),
            StateRead::ChangedKeys { after } => state
                .changed_keys(after)
                .map(|ChangedKeys { applied, keys }| PeerResponse::ChangedKeys { applied, keys }),
            StateRead::Begin | StateRead::BeginAsSurvivor => Ok(PeerResponse::Done),
            StateRead::End => {
                let _ = reply.send(PeerResponse::Done);
                return;
            }
        };
        let Ok(answer) = answer else { return };
        let _ = reply.send(answer);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The state of a group on another node, as it was at one moment.
pub(crate) struct RemoteState {
    local: Arc<LocalNode>,
    node: NodeId,
    group: GroupId,
    view: u64,
    runtime: tokio::runtime::Handle,
    /// The first read that failed: nothing that was read may be trusted then.
    failure: OnceLock<Error>,
}

impl RemoteState {
    pub(crate) async fn begin(
        local: &Arc<LocalNode>,
        node: NodeId,
        group: GroupId,
    ) -> Result<Self, Error> {
        Self::open(local, node, group, StateRead::Begin).await
    }

    /// Shows what a quorum restore would make of the replica on `node`. Needs no leader.
    pub(crate) async fn begin_as_survivor(
        local: &Arc<LocalNode>,
        node: NodeId,
        group: GroupId,
    ) -> Result<Self, Error> {
        Self::open(local, node, group, StateRead::BeginAsSurvivor).await
    }

    async fn open(
        local: &Arc<LocalNode>,
        node: NodeId,
        group: GroupId,
        begin: StateRead,
    ) -> Result<Self, Error> {
        let state = Self {
            local: Arc::clone(local),
            node,
            group,
            view: local.views.next.fetch_add(1, Ordering::Relaxed),
            runtime: tokio::runtime::Handle::current(),
            failure: OnceLock::new(),
        };
        state.request(begin).await?;
        Ok(state)
    }

    /// Runs `read` on a blocking thread, where it may wait for the other node.
    pub(crate) async fn read<R, F>(self, read: F) -> Result<R, Error>
    where
        F: FnOnce(&dyn StateReader) -> R + Send + 'static,
        R: Send + 'static,
    {
        crate::coordinator::blocking(move || {
            let result = read(&self);
            if self.failure.get().is_none() {
                let _ = self.runtime.block_on(self.request(StateRead::End));
            }
            match self.failure.into_inner() {
                None => Ok(result),
                Some(error) => Err(error),
            }
        })
        .await?
    }

    async fn request(&self, read: StateRead) -> Result<PeerResponse, Error> {
        let (group, view) = (self.group.0, self.view);
        let request = PeerRequest::Read { group, view, read };
        let answer = self
            .local
            .ask(self.node, &request, &[], RESPONSE_TIMEOUT)
            .await;
        answer.map(|(answer, _)| answer)
    }

    fn wait_for<T>(
        &self,
        read: StateRead,
        take: impl Fn(PeerResponse) -> Option<T>,
    ) -> Result<T, ReadFailed> {
        if self.failure.get().is_some() {
            return Err(ReadFailed);
        }
        let answer = self.runtime.block_on(self.request(read));
        let taken =
            answer.and_then(|answer| take(answer).ok_or_else(|| unexpected_response(self.node)));
        taken.map_err(|error| {
            let _ = self.failure.set(error);
            ReadFailed
        })
    }
}

impl StateReader for RemoteState {
    fn try_get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, ReadFailed> {
        let read = StateRead::Get { key: key.to_vec() };
        self.wait_for(read, |answer| match answer {
            PeerResponse::Value(value) => Some(value),
            _ => None,
        })
    }

    fn try_scan(
        &self,
        prefix: &[u8],
        start: &[u8],
        limit: usize,
    ) -> Result<Vec<KeyValue>, ReadFailed> {
        let read = StateRead::Scan {
            prefix: prefix.to_vec(),
            start: start.to_vec(),
            limit: limit as u64,
        };
        self.wait_for(read, |answer| match answer {
            PeerResponse::Pairs(pairs) => Some(pairs),
            _ => None,
        })
    }

    fn get_many(&self, keys: &[Vec<u8>]) -> Result<Vec<Option<Vec<u8>>>, ReadFailed> {
        let read = StateRead::GetMany {
            keys: keys.to_vec(),
        };
        self.wait_for(read, |answer| match answer {
            PeerResponse::Values(values) if values.len() == keys.len() => Some(values),
            _ => None,
        })
    }

    fn changed_keys(&self, after: Option<u64>) -> Result<ChangedKeys, ReadFailed> {
        self.wait_for(StateRead::ChangedKeys { after }, |answer| match answer {
            PeerResponse::ChangedKeys { applied, keys } => Some(ChangedKeys { applied, keys }),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A state whose disk has failed.
    struct Failed;

    impl StateReader for Failed {
        fn try_get(&self, _: &[u8]) -> Result<Option<Vec<u8>>, ReadFailed> {
            Err(ReadFailed)
        }

        fn try_scan(&self, _: &[u8], _: &[u8], _: usize) -> Result<Vec<KeyValue>, ReadFailed> {
            Err(ReadFailed)
        }
    }

    #[test]
    fn a_failed_disk_is_not_told_as_an_empty_state() {
        let (sender, reads) = mpsc::sync_channel(1);
        let (reply, mut answer) = oneshot::channel();
        let read = StateRead::Get { key: b"k".to_vec() };
        sender.send((read, reply)).unwrap();
        serve(&Failed, &reads);
        assert!(answer.try_recv().is_err(), "the reader took it for true");
    }
}
