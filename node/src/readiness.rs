//! When a node calls itself ready: once it has its data, or when waiting longer would only hold a rollout up.

use aiex_coordinator::{Error, Handle, NodeReport};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// Groups without a leader, or copies that nobody sends, keep the node from serving for no longer than this.
const EXCUSED_AFTER: Duration = Duration::from_secs(60);
/// Longest wait for catching up, and for one step of the copies that are under way.
const COPIED_WITHIN: Duration = Duration::from_secs(600);
/// Longest wait for all of them.
const ALL_COPIED_WITHIN: Duration = Duration::from_secs(3600);
const LOOK_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// Waits until the groups of this node have leaders and caught up.
pub(crate) async fn caught_up(cluster: &Handle) -> Result<(), Error> {
    let begun = Instant::now();
    loop {
        let ready = cluster.ready(EXCUSED_AFTER).await;
        // Where all shards have leaders, this node is only slow to catch up.
        if ready.is_ok() || begun.elapsed() > COPIED_WITHIN || !all_are_led(cluster).await? {
            return ready;
        }
        sleep(LOOK_AGAIN_AFTER).await;
    }
}

async fn all_are_led(cluster: &Handle) -> Result<bool, Error> {
    let status = cluster.cluster_status().await?;
    let leads = |report: &NodeReport, shard| {
        report
            .shards
            .iter()
            .any(|(id, group)| *id == shard && group.leader == Some(report.node))
    };
    Ok(status
        .table
        .shards()
        .all(|(shard, _)| status.reports.iter().any(|report| leads(report, shard))))
}

/// Waits until the copies that the cluster lacks are here. Before that, the loss of another node would stop shards.
pub(crate) async fn copies_arrived(cluster: &Handle) {
    let (mut tables, begun) = (cluster.watch_table(), Instant::now());
    loop {
        let table = tables.borrow_and_update().clone();
        if !table.awaits_copies(cluster.node_id()) {
            return;
        }
        let limit = if table.is_copying() {
            COPIED_WITHIN
        } else {
            EXCUSED_AFTER
        };
        let changed = timeout(limit, tables.changed()).await;
        if !matches!(changed, Ok(Ok(()))) || begun.elapsed() > ALL_COPIED_WITHIN {
            tracing::warn!("serving although this node's replicas are not fully copied yet");
            return;
        }
    }
}
