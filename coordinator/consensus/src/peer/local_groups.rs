//! The Raft groups that run on this node, for requests from peers.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, PoisonError, RwLock},
    time::Duration,
};

use aiex_placement::NodeId;
use aiex_storage::GroupId;
use openraft::Raft;

use crate::{
    snapshot_receiver::SnapshotReceiver, state_machine_adapter::GroupStateMachine,
    types::TypeConfig,
};

pub(super) type Group = Raft<TypeConfig, GroupStateMachine>;

/// A group as requests from peers reach it.
#[derive(Clone)]
pub(crate) struct LocalGroup {
    pub(crate) raft: Group,
    pub(crate) receiver: Arc<SnapshotReceiver>,
    /// How long a leader may count on its followers after they heard it.
    pub(crate) lease: Duration,
}

/// The groups that run, by id.
#[derive(Default)]
pub(crate) struct LocalGroups {
    groups: RwLock<HashMap<GroupId, LocalGroup>>,
    /// Nodes that have left the cluster. Their old replicas could elect a leader of their own.
    removed: RwLock<BTreeSet<NodeId>>,
}

impl LocalGroups {
    pub(super) fn find(&self, group: GroupId) -> Option<LocalGroup> {
        let groups = self.groups.read().unwrap_or_else(PoisonError::into_inner);
        groups.get(&group).cloned()
    }

    pub(super) fn shut_out(&self, node: NodeId) {
        self.removed
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(node);
    }

    pub(super) fn is_shut_out(&self, node: NodeId) -> bool {
        self.removed
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .contains(&node)
    }

    pub(super) fn all(&self) -> Vec<(GroupId, LocalGroup)> {
        let groups = self.groups.read().unwrap_or_else(PoisonError::into_inner);
        let all = groups.iter().map(|(id, group)| (*id, group.clone()));
        all.collect()
    }

    pub(super) fn add(&self, id: GroupId, group: LocalGroup) {
        let mut groups = self.groups.write().unwrap_or_else(PoisonError::into_inner);
        groups.insert(id, group);
    }

    pub(super) fn remove(&self, id: GroupId) {
        let mut groups = self.groups.write().unwrap_or_else(PoisonError::into_inner);
        groups.remove(&id);
    }
}
