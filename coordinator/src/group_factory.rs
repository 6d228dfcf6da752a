//! Starts Raft groups on this node, and records the failure that stops them.

use std::{collections::BTreeMap, sync::Arc};

use aiex_consensus::{Group, GroupParts, PeerLink, RaftTiming, Replication, StateMachine};
use aiex_placement::NodeId;
use aiex_storage::{BlobStore, GroupId, LogStore, StateStore};
use tokio::sync::watch;

use crate::{Error, change_records::RecordingMachine, tasks};

/// The metadata group's id in the node's log; shards count up from 0 and never reach it.
pub(crate) const METADATA: GroupId = GroupId(0xf000);

/// The first voters of a new group, with their addresses.
pub(crate) type Bootstrap = BTreeMap<NodeId, String>;

/// Starts groups on this node, over its stores and settings.
pub(crate) struct GroupFactory {
    pub(crate) log: Arc<dyn LogStore>,
    pub(crate) state: Arc<dyn StateStore>,
    pub(crate) blobs: Arc<BlobStore>,
    /// The state machine of the shards.
    pub(crate) machine: Arc<dyn StateMachine>,
    pub(crate) shard_settings: RaftTiming,
    pub(crate) metadata_settings: RaftTiming,
    pub(crate) failure: DiskFailure,
    /// Where groups run, whoever asks for their start.
    pub(crate) runtime: tokio::runtime::Handle,
}

/// The first failure of this node's log or of a group's state, after which the node must restart.
#[derive(Clone, Default)]
pub(crate) struct DiskFailure(watch::Sender<Option<Error>>);

impl DiskFailure {
    /// Records a failure; only the first one counts.
    pub(crate) fn record(&self, reason: Error) {
        self.0.send_if_modified(|known| {
            let is_first = known.is_none();
            known.get_or_insert(reason);
            is_first
        });
    }

    pub(crate) fn watch(&self) -> watch::Receiver<Option<Error>> {
        self.0.subscribe()
    }
}

impl GroupFactory {
    /// Starts a group on this node; with a `link` it is, or will be, replicated.
    pub(crate) async fn start(
        &self,
        group: GroupId,
        node: NodeId,
        link: Option<&PeerLink>,
        bootstrap: Option<Bootstrap>,
    ) -> Result<Arc<Group>, Error> {
        let (settings, machine): (_, Arc<dyn StateMachine>) = match group {
            METADATA => (
                self.metadata_settings,
                Arc::new(RecordingMachine(Arc::clone(&self.machine))),
            ),
            _ => (self.shard_settings, Arc::clone(&self.machine)),
        };
        let parts = GroupParts {
            group,
            node,
            settings,
            log: Arc::clone(&self.log),
            state: Arc::clone(&self.state),
            machine,
        };
        let started = match link {
            None => Group::start(parts).await?,
            Some(link) => {
                let link = link.clone();
                Group::start_replicated(parts, Replication { link, bootstrap }).await?
            }
        };
        let (stopped, failure) = (started.stopped(), self.failure.clone());
        tasks::spawn_failure_watch(async move {
            if let Some(reason) = stopped.await {
                failure.record(reason.into());
            }
        });
        Ok(Arc::new(started))
    }
}
