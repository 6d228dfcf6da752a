//! The other nodes of the cluster, as far as the edge needs to know them: who owns a shard, and the way there.
//!
//! Not liveness and not placement: those are the coordinator's. A test puts nodes of its own behind this.

use aiex_coordinator::{Error, Handle, NodeId, NodeState, Owner, ShardId};
use std::pin::Pin;
use tonic::transport::Channel;

/// Where the other nodes are.
pub trait Peers: Send + Sync {
    /// Which node does the work of a shard; a hint, as the owner itself has the last word.
    fn owner(&self, shard: ShardId) -> Owner;

    /// Brings [`Self::owner`] up to date where that does not happen by itself. Cancel-safe.
    fn look_up_owner(&self, _shard: ShardId) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async {})
    }

    /// # Errors
    /// When the shard is known to have no quorum.
    fn check_quorum(&self, _shard: ShardId) -> Result<(), Error> {
        Ok(())
    }

    /// The connection to another node, where its services answer as they do here.
    ///
    /// # Errors
    /// When the cluster does not know the node.
    fn client_channel(&self, node: NodeId) -> Result<Channel, Error>;

    /// All other nodes that should be there.
    fn others(&self) -> Vec<NodeId>;
}

impl Peers for Handle {
    fn check_quorum(&self, shard: ShardId) -> Result<(), Error> {
        Self::check_quorum(self, shard)
    }

    fn owner(&self, shard: ShardId) -> Owner {
        Self::owner(self, shard)
    }

    fn look_up_owner(&self, shard: ShardId) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Self::look_up_owner(self, shard)
    }

    fn client_channel(&self, node: NodeId) -> Result<Channel, Error> {
        Self::client_channel(self, node)
    }

    fn others(&self) -> Vec<NodeId> {
        let here = self.node_id();
        let table = self.table();
        let others = table.nodes().iter();
        others
            .filter(|node| node.id != here && node.state != NodeState::Tombstoned)
            .map(|node| node.id)
            .collect()
    }
}
