//! Makes a replica the only member of its group without asking the others, after they are lost for good.

use std::sync::Arc;

use aiex_placement::NodeId;
use aiex_storage::{LogId, Vote};
use openraft::{BasicNode, EntryPayload};

use super::{Group, stores::Stores};
use crate::{
    Error, StateMachine, StateReader,
    codec::{openraft_entry, openraft_id, stored_entry},
    replica_import::durably,
    transaction::WriteTx,
    types::{Entry, Membership},
};

/// The lost majority may have gone through terms that this replica never saw, and another survivor may know them.
const SKIPPED_TERMS: u64 = 10_000;

impl Group {
    /// Stops the group. At its next start `node` leads it alone, and commits all that its log has.
    ///
    /// What only the others had is lost. They must never reach this node again: see [`crate::PeerLink::forget`].
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk fails; it may be repeated.
    pub async fn force_sole_member(&self, node: NodeId, address: String) -> Result<(), Error> {
        self.shutdown().await?;
        let stores = self.stores.clone();
        let appended = self
            .stores
            .run(move || append_membership(&stores, node, address))
            .await;
        appended.map_err(|error| Error::Stopped(error.to_string()))?
    }

    /// Runs `read` on the state that [`Group::force_sole_member`] would lead to. Nothing is written.
    ///
    /// A replica without a leader has not applied the end of its log, so `machine` applies those entries in memory.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk fails.
    pub async fn read_as_sole_member<R: Send + 'static>(
        &self,
        machine: Arc<dyn StateMachine>,
        read: impl FnOnce(&dyn StateReader) -> R + Send + 'static,
    ) -> Result<R, Error> {
        let (stores, replica) = (self.stores.clone(), self.replica.clone());
        let work = move || {
            replica.with(|replica| {
                let view = replica.view();
                let mut state = WriteTx::new(&*view);
                let first = state.applied_index()? + 1;
                apply_log_from(first, &stores, &*machine, &mut state)?;

                let result = read(&state);
                state.finish()?;
                Ok(result)
            })
        };
        let done = self.stores.run(work).await;
        done.map_err(|error| Error::Stopped(error.to_string()))?
    }
}

fn apply_log_from(
    first: u64,
    stores: &Stores,
    machine: &dyn StateMachine,
    state: &mut WriteTx<'_>,
) -> Result<(), Error> {
    let Stores { group, log, .. } = stores;
    for stored in log.entries(*group, first..u64::MAX, usize::MAX)? {
        let entry = openraft_entry(stored)?;
        if let EntryPayload::Normal(proposals) = &entry.payload {
            for proposal in &proposals.0 {
                machine.apply(state, entry.log_id.index, proposal);
            }
        }
    }
    Ok(())
}

fn append_membership(stores: &Stores, node: NodeId, address: String) -> Result<(), Error> {
    let Stores { group, log, .. } = stores;
    let (Some(last), Some(vote)) = (log.bounds(*group).last, log.vote(*group)) else {
        return Err(Error::Unavailable {
            reason: "this node's replica is empty".to_owned(),
        });
    };
    let id = LogId {
        term: vote.term + SKIPPED_TERMS,
        leader: node.0,
        index: last.index + 1,
    };
    let nodes = std::collections::BTreeMap::from([(node.0, BasicNode { addr: address })]);
    let members = Membership::new(vec![[node.0].into()], nodes)
        .map_err(|error| Error::Stopped(error.to_string()))?;
    let entry = Entry {
        log_id: openraft_id(id),
        payload: EntryPayload::Membership(members),
    };
    durably(|done| {
        log.save_vote(
            *group,
            Vote {
                term: id.term,
                node: node.0,
                committed: true,
            },
            done,
        );
    })?;
    durably(|done| log.append(*group, vec![stored_entry(&entry)], done))
}
