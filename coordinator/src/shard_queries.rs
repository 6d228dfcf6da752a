//! Sends a query to a node that has the shard. What the bytes mean is the business of the handler.

use std::time::Duration;

use aiex_placement::ShardId;
use aiex_storage::GroupId;
use bytes::Bytes;
use futures_util::future::BoxFuture;

use crate::{
    Error, Handle, LARGER_CLUSTER_LEVEL,
    local_node::LocalNode,
    peer_protocol::PeerRequest,
    routing::{Leader, LeaderSearch},
};

/// The first query builds an index. A node that falls silent is not waited for this long.
const QUERY_LIMIT: Duration = Duration::from_secs(60);

/// Answers a query about a shard that has a replica here. Called on Raft's threads, which it must not hold up.
pub type QueryHandler =
    Box<dyn Fn(ShardId, Bytes) -> BoxFuture<'static, Result<Bytes, Error>> + Send + Sync>;

impl Handle {
    /// Lets other nodes send queries. Counts once.
    pub fn serve_queries(&self, handler: QueryHandler) {
        if let Ok(local) = self.local() {
            local.queries.set(handler).ok();
        }
    }

    /// Whether queries about `shard` go to another node: not where this one holds it, or a holder is of an earlier release.
    pub fn is_queried_elsewhere(&self, shard: ShardId) -> bool {
        let table = self.table();
        let mut holders = table
            .shard(shard)
            .into_iter()
            .flat_map(|entry| &entry.holders)
            .filter_map(|node| table.node(*node));
        holders.all(|holder| {
            holder.id != self.node_id() && holder.facts.feature_level >= LARGER_CLUSTER_LEVEL
        })
    }

    /// Returns the answer of one replica, mostly the leader's.
    ///
    /// # Errors
    /// As [`Handle::read`].
    pub fn query(&self, shard: ShardId, query: Bytes) -> BoxFuture<'_, Result<Bytes, Error>> {
        Box::pin(async move {
            let local = self.local()?;
            let request = PeerRequest::Query { shard };
            let mut search = LeaderSearch::begin(&local, GroupId(shard.0));
            loop {
                let answer = match search.next()? {
                    Leader::Here(_) => local.answer_query(shard, query.clone()).await,
                    Leader::There(node) => tokio::select! {
                        biased;
                        answer = local.ask(node, &request, &query, QUERY_LIMIT) => answer.map(|(_, bytes)| bytes),
                        silent = local.fallen_silent(node) => Err(silent),
                    },
                    Leader::Unknown => Err(crate::routing::no_leader()),
                };
                match answer {
                    Err(
                        error @ (Error::Unavailable { .. }
                        | Error::NotLeader { .. }
                        | Error::OutcomeUnknown),
                    ) => search.failed(error).await?,
                    done => return done,
                }
            }
        })
    }
}

impl LocalNode {
    pub(crate) async fn answer_query(&self, shard: ShardId, query: Bytes) -> Result<Bytes, Error> {
        match self.queries.get().filter(|_| self.shard(shard).is_some()) {
            Some(handler) => handler(shard, query).await,
            None => Err(Error::Unavailable {
                reason: format!(
                    "node {} is starting, or has no replica of the shard",
                    self.node
                ),
            }),
        }
    }
}
