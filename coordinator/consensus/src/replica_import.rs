//! Imports a state, from a backup for instance, into the replica of a group that does not exist yet.
//!
//! The imported state stands at the first entry of a log that is purged up to it, so that every later member gets the state
//! first and the entries after it. A crash before [`ReplicaImport::finish`] leaves a replica that counts for nothing.

use std::{
    collections::BTreeMap,
    sync::{Arc, mpsc::channel},
};

use aiex_placement::NodeId;
use aiex_storage::{GroupId, KeyValue, LogId, LogStore, Replica, StateChange, StateStore, Vote};
use openraft::BasicNode;

use crate::{
    Error,
    codec::{AppliedState, openraft_id},
    types::{Membership, StoredMembership},
};

/// Log index of the imported state.
const FIRST: u64 = 1;

/// A replica that is being filled. Blocks.
pub struct ReplicaImport {
    group: GroupId,
    log: Arc<dyn LogStore>,
    replica: Arc<dyn Replica>,
}

impl ReplicaImport {
    /// Begins with the empty replica of `group`.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk fails.
    pub fn begin(
        group: GroupId,
        log: Arc<dyn LogStore>,
        state: &dyn StateStore,
    ) -> Result<Self, Error> {
        let replica = state.replica(group, state.current(group))?;
        Ok(Self {
            group,
            log,
            replica,
        })
    }

    /// Adds `pairs` to the state.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk fails or is full.
    pub fn write(&self, pairs: &[KeyValue]) -> Result<(), Error> {
        Ok(self.replica.fill(pairs)?)
    }

    /// Removes `keys` from the state.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk fails or is full.
    pub fn remove(&self, keys: impl Iterator<Item = Vec<u8>>) -> Result<(), Error> {
        let changes: Vec<_> = keys.map(StateChange::Delete).collect();
        let nothing_applied = AppliedState::default().encode();
        Ok(self.replica.write(&changes, &nothing_applied)?)
    }

    /// Makes `node` at `address` the only member, in a term above `term`, and everything durable.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk fails or is full.
    pub fn finish(self, node: NodeId, address: String, term: u64) -> Result<(), Error> {
        let id = LogId {
            term: term + 1,
            leader: node.0,
            index: FIRST,
        };
        let nodes = BTreeMap::from([(node.0, BasicNode { addr: address })]);
        let members = Membership::new(vec![[node.0].into()], nodes);
        let members = members.map_err(|e| Error::Stopped(e.to_string()))?;
        let applied_state = AppliedState {
            applied: Some(openraft_id(id)),
            membership: StoredMembership::new(Some(openraft_id(id)), members),
        };
        self.replica.write(&[], &applied_state.encode())?;
        self.replica.flush()?;
        let vote = Vote {
            term: id.term,
            node: node.0,
            committed: true,
        };
        durably(|done| self.log.save_vote(self.group, vote, done))?;
        durably(|done| self.log.purge(self.group, id, done))
    }
}

/// Waits until the log has written what `write` gives it. Blocks.
pub(crate) fn durably(write: impl FnOnce(aiex_storage::WriteCallback)) -> Result<(), Error> {
    let (sent, done) = channel();
    write(Box::new(move |result| drop(sent.send(result))));
    let stopped = || Error::Stopped("the Raft log's writer has stopped".to_owned());
    Ok(done.recv().map_err(|_| stopped())??)
}
