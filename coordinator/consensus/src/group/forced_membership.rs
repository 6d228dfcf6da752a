//! Makes a replica the only member of its group without asking the others, after they are lost for good.

use aiex_placement::NodeId;
use aiex_storage::{LogId, Vote};
use openraft::{BasicNode, EntryPayload};

use super::{Group, stores::Stores};
use crate::{
    Error,
    codec::{openraft_id, stored_entry},
    replica_import::durably,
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
