//! Watches this node's disk, audit spool and clock.

use crate::services::{Life, Services};
use aiex_governance::NodeProblem;
use std::sync::Arc;
use std::time::Duration;

const CHECK_EVERY: Duration = Duration::from_secs(2);
/// With less free space the next upload or flush fails. Twice as much ends the problem, so that it does not flap.
const FREE_BYTES_MIN: u64 = 8 << 20;

/// Checks the disk, and lets other nodes lead while this one cannot serve. Ends with the node.
pub(crate) async fn check_regularly(services: Arc<Services>) {
    let problems = &services.problems;
    let mut was_blocked = false;
    let mut is_full = false;
    loop {
        tokio::time::sleep(CHECK_EVERY).await;
        problems.set_clock(services.coordinator.clock().problem());
        if let Ok(disk) = services.coordinator.disk_space().await {
            is_full = disk.available < FREE_BYTES_MIN * if is_full { 2 } else { 1 };
            problems.set(NodeProblem::DiskFull, is_full);
        }
        // The spool refuses the record that would pass its limit, so it stops just below.
        let spool_max = services.security.audit.spool_bytes_max;
        problems.set(
            NodeProblem::AuditSpoolFull,
            services.security.trail.spool_bytes() >= spool_max - spool_max / 100,
        );
        let blocking = problems.blocking();
        match blocking {
            Some(reason) if !was_blocked => {
                tracing::error!(
                    reason,
                    "this node is not ready; transferring leadership of its shards to other nodes"
                );
                services.coordinator.hand_over().await;
            }
            None if was_blocked && services.readiness.get() != Life::Draining => {
                tracing::info!("this node is ready again");
                services.coordinator.lead_again().await;
            }
            _ => {}
        }
        was_blocked = blocking.is_some();
    }
}
