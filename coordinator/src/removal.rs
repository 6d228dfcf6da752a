//! How a node learns that it was removed. Nobody replicates to it any more, so the others say it when they are asked.

use std::{sync::Arc, time::Duration};

use aiex_placement::{NodeId, PlacementTable, Quorum};
use futures_util::stream::{FuturesUnordered, StreamExt as _};

use crate::{
    Error, LARGER_CLUSTER_LEVEL, group_factory::METADATA, local_node::LocalNode,
    peer_protocol::PeerResponse,
};

const ASK_EVERY: Duration = Duration::from_secs(2);
/// An operator may be waiting for the removal through this very node.
const LAST_ANSWERS: Duration = Duration::from_secs(10);

pub(crate) fn check_member(table: &PlacementTable, node: NodeId) -> Result<(), Error> {
    if table.is_removed(node) {
        return Err(Error::Removed { node });
    }
    Ok(())
}

/// The answer to every request of a removed node. One of an earlier release reads the table instead.
pub(crate) fn notice(table: &PlacementTable, from: NodeId) -> Option<PeerResponse> {
    let understands = table.node(from)?.facts.feature_level >= LARGER_CLUSTER_LEVEL;
    (understands && table.is_removed(from)).then(|| PeerResponse::Removed(Box::new(table.clone())))
}

/// Before its shards start: two old replicas would elect a leader, and take writes that nobody else sees.
pub(crate) async fn check_at_start(local: &LocalNode) -> Result<(), Error> {
    let mut answers = FuturesUnordered::from_iter(
        local
            .candidates(METADATA)
            .into_iter()
            .map(|node| async move { local.ping(node).await.map(|()| node) }),
    );
    // one answer may come from a node that was removed together with this one
    let voters = local.metadata.membership().voters;
    let mut answered = vec![local.node];
    while !Quorum::of(&voters, |node| answered.contains(&node)).holds()
        && let Some(answer) = answers.next().await
    {
        answered.extend(answer);
    }
    check_member(&local.table(), local.node)?;
    if !Quorum::of(&voters, |node| answered.contains(&node)).holds() {
        tracing::info!(
            "no majority of the members answers yet; if they have removed this node, it stops as soon as one of them says so"
        );
    }
    Ok(())
}

/// Asks the others in turn, and ends the node once it is removed.
pub(crate) async fn fail_if_removed(local: Arc<LocalNode>) {
    let mut unasked = Vec::new();
    loop {
        tokio::time::sleep(ASK_EVERY).await;
        if unasked.is_empty() {
            unasked = local.candidates(METADATA);
        }
        if let Some(node) = unasked.pop() {
            local.ping(node).await.ok();
        }
        if let Err(removed) = check_member(&local.table(), local.node) {
            tracing::warn!("{removed}");
            tokio::time::sleep(LAST_ANSWERS).await;
            return local.group_factory.failure.record(removed);
        }
    }
}
