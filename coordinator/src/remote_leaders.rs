//! Who leads the shards of which this node has no replica.
//!
//! The table names only the preferred leader, and another one leads for a while after each fault.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use aiex_placement::NodeId;
use aiex_storage::GroupId;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::Instant;

use crate::local_node::LocalNode;

/// Least time between two lookups of one group, however many calls wait for it.
const LOOKUP_GAP: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(crate) struct RemoteLeaders(Mutex<BTreeMap<GroupId, Lookup>>);

#[derive(Debug, Default)]
struct Lookup {
    begun: Option<Instant>,
    leader: Option<NodeId>,
}

impl RemoteLeaders {
    /// The node that last answered as the leader.
    pub(crate) fn last(&self, group: GroupId) -> Option<NodeId> {
        self.with(group, |lookup| lookup.leader)
    }

    pub(crate) fn remember(&self, group: GroupId, leader: NodeId) {
        self.with(group, |lookup| lookup.leader = Some(leader));
    }

    fn with<T>(&self, group: GroupId, act: impl FnOnce(&mut Lookup) -> T) -> T {
        let mut lookups = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        act(lookups.entry(group).or_default())
    }
}

impl LocalNode {
    /// Asks all replicas at once, as one may hang. Only the leader gives a read index.
    pub(crate) async fn look_up_leader(&self, group: GroupId) {
        let begin = |it: &mut Lookup| {
            let is_due = it.begun.is_none_or(|last| last.elapsed() >= LOOKUP_GAP);
            if is_due {
                it.begun = Some(Instant::now());
            }
            is_due
        };
        if self.member_replica(group).is_some() || !self.remote_leaders.with(group, begin) {
            return;
        }
        let mut answers = FuturesUnordered::new();
        for node in self.candidates(group) {
            answers.push(async move { (node, self.remote_read_index(node, group).await) });
        }
        while let Some((node, answer)) = answers.next().await {
            if answer.is_ok() {
                self.remote_leaders.remember(group, node);
                return;
            }
        }
    }
}
