//! Every node that calls itself the leader of a shard claims it, again and again; a deposed one must get no epoch.
//!
//! What a node says of itself proves nothing: on a slow disk it learns of its election after another has taken over.

use std::collections::BTreeMap;

use aiex_coordinator::{NodeId, ShardId};
use tokio::sync::oneshot::{self, error::TryRecvError};

use crate::node::Node;

/// A claim without an answer yet.
struct Pending {
    /// The highest epoch of the shard that was granted before this claim began.
    floor: u64,
    answer: oneshot::Receiver<Option<u64>>,
}

/// See the module's text.
#[derive(Default)]
pub(crate) struct Claims {
    pending: BTreeMap<(ShardId, NodeId), Pending>,
    /// Who was granted each epoch of a shard.
    owners: BTreeMap<ShardId, BTreeMap<u64, NodeId>>,
    pub(crate) granted: u64,
}

impl Claims {
    /// Lets `node` claim `shard`, unless its last claim has no answer yet.
    pub(crate) fn begin(&mut self, node: &Node, shard: ShardId) {
        let Some(handle) = node.handle().cloned() else {
            return;
        };
        let owners = self.owners.entry(shard).or_default();
        let floor = owners.last_key_value().map_or(0, |(epoch, _)| *epoch);
        let key = (shard, handle.node_id());
        self.pending.entry(key).or_insert_with(|| {
            let (sender, answer) = oneshot::channel();
            node.run(async move {
                let _ = sender.send(handle.claim(shard).await.ok());
            });
            Pending { floor, answer }
        });
    }

    /// Checks the answers that have come: epochs never fall, and each has one owner.
    pub(crate) fn check_answers(&mut self) {
        self.pending.retain(|&(shard, node), claim| {
            let epoch = match claim.answer.try_recv() {
                Err(TryRecvError::Empty) => return true,
                Err(TryRecvError::Closed) | Ok(None) => return false,
                Ok(Some(epoch)) => epoch,
            };
            assert!(
                epoch >= claim.floor,
                "node {node} got shard {shard} in epoch {epoch:#x} after {:#x} was granted",
                claim.floor
            );
            let owners = self.owners.entry(shard).or_default();
            let owner = *owners.entry(epoch).or_insert(node);
            assert_eq!(
                owner, node,
                "two owners of shard {shard} in epoch {epoch:#x}"
            );
            self.granted += 1;
            false
        });
    }
}
