//! What a group has on disk: opened and checked, or erased. Blocks.

use std::sync::Arc;

use aiex_placement::NodeId;
use aiex_storage::{GroupId, LogStore, StateStore, log};
use tokio::task::JoinError;

use crate::{
    Error, StateMachine,
    codec::{AppliedState, LEFT_GROUP, stored_id},
    log_compaction::UnflushedBytes,
    replica_import::durably,
    state_machine_adapter::GroupStateMachine,
    tasks,
};

/// Where a group keeps its log and its state.
#[derive(Clone)]
pub(super) struct Stores {
    pub(super) group: GroupId,
    pub(super) log: Arc<dyn LogStore>,
    pub(super) state: Arc<dyn StateStore>,
}

impl Stores {
    /// Runs `work`, which may wait for the disk, where it holds up nobody.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        tasks::run_on_disk(self.state.never_blocks(), work).await
    }

    /// Opens the state and checks it against the log.
    pub(super) fn open(
        &self,
        node: NodeId,
        machine: Arc<dyn StateMachine>,
        unflushed: UnflushedBytes,
    ) -> Result<GroupStateMachine, Error> {
        let current = self.state.current(self.group);
        if self
            .state
            .replica(self.group, current)?
            .applied_state()?
            .as_deref()
            == Some(LEFT_GROUP)
        {
            self.erase()?;
        }
        let state = Arc::clone(&self.state);
        let machine = GroupStateMachine::open(self.group, machine, state, unflushed)?;
        self.check(node, machine.last_applied_state())?;
        Ok(machine)
    }

    /// Refuses what has lost acknowledged data.
    fn check(&self, node: NodeId, applied_state: &AppliedState) -> Result<(), Error> {
        let group = self.group;
        let applied = applied_state.applied.as_ref().map(stored_id);
        let bounds = self.log.bounds(group);
        let quarantined = |reason| Err(aiex_storage::Error::Quarantined { reason }.into());
        let at = |id: Option<log::LogId>| {
            id.map_or("nothing".to_owned(), |id| format!("entry {}", id.index))
        };
        if applied < bounds.purged {
            let (had, purged) = (at(applied), at(bounds.purged));
            return quarantined(format!(
                "Raft group {group} is missing log entries: it applied {had}, but its log is purged up to {purged}"
            ));
        }
        // With other voters the log may trail: they may have committed what was not yet on this disk.
        let alone = applied_state.membership.voter_ids().eq([node.0]);
        if alone && applied > bounds.last {
            let (had, end) = (at(applied), at(bounds.last));
            return quarantined(format!(
                "Raft group {group} is missing log entries: its log ends at {end}, but {had} was applied"
            ));
        }
        Ok(())
    }

    /// Removes state and log, and keeps the vote.
    ///
    /// The state first says durably that it has left: without it a crash in between would look like lost data.
    pub(super) fn erase(&self) -> Result<(), Error> {
        let current = self.state.current(self.group);
        let replica = self.state.replica(self.group, current)?;
        replica.write(&[], LEFT_GROUP)?;
        replica.flush()?;
        durably(|done| self.log.erase(self.group, done))?;
        Ok(self.state.remove(self.group, current)?)
    }
}
