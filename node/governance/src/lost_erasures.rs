//! Erases again what a quorum restore has brought back, also when the command was interrupted.
//!
//! Each node checks the shards that it holds: at its start, and whenever a node has been removed.

use crate::{NodeParts, NodeProblem};
use aiex_coordinator::{PlacementTable, ShardId};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Short, because an erased session can be read from the moment that its shard is restored.
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// For a shard that has its quorum, and fails all the same.
const RETRY_FAILURE_AFTER: Duration = Duration::from_secs(1);
/// Failures for less time than this are those of an election.
const PROBLEM_AFTER: Duration = Duration::from_secs(30);

/// Ends with the node.
pub(super) async fn repeat_after_removals(services: Arc<NodeParts>) {
    let mut tables = services.coordinator.watch_table();
    loop {
        let removed_nodes = tables.borrow_and_update().removed_count();
        let further_removal = async {
            let has_changed = |table: &Arc<PlacementTable>| table.removed_count() != removed_nodes;
            tables.wait_for(has_changed).await.is_ok()
        };
        let check = async {
            check_own_shards(&services).await;
            std::future::pending().await
        };
        let goes_on: bool = tokio::select! {
            goes_on = further_removal => goes_on,
            never = check => never,
        };
        if !goes_on {
            return;
        }
    }
}

/// Returns when each shard has been checked once.
async fn check_own_shards(services: &NodeParts) {
    let mut unchecked = own_shards(services);
    let mut failing_since = None;
    while !unchecked.is_empty() {
        let mut failure = None;
        for shard in std::mem::take(&mut unchecked) {
            // Nobody can read a shard without a quorum.
            if services.coordinator.check_quorum(shard).is_err() {
                unchecked.push(shard);
            } else if let Err(error) = services
                .journal
                .repeat_lost_erasures(shard, services.now_unix_ms())
                .await
            {
                unchecked.push(shard);
                failure = Some((shard, error));
            }
        }

        let Some((shard, error)) = failure else {
            failing_since = None;
            services.problems.set(NodeProblem::LostErasures, false);
            sleep(RETRY_AFTER).await;
            continue;
        };
        if failing_since.get_or_insert_with(Instant::now).elapsed() >= PROBLEM_AFTER {
            tracing::error!(%shard, %error, "could not make sure that the shard's erased sessions stay erased; retrying");
            services.problems.set(NodeProblem::LostErasures, true);
            sleep(PROBLEM_AFTER).await;
        }
        sleep(RETRY_FAILURE_AFTER).await;
    }
}

fn own_shards(services: &NodeParts) -> Vec<ShardId> {
    let (here, table) = (services.coordinator.node_id(), services.coordinator.table());
    let own = table
        .shards()
        .filter(|(_, entry)| entry.holders.contains(&here) || entry.replicas.contains(&here));
    own.map(|(shard, _)| shard).collect()
}
