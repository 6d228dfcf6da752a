//! The one list of what is wrong with this node. `/readyz`, `show cluster` and the transfer of leadership read it.

use crate::services::{Life, Services};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

const CHECK_EVERY: Duration = Duration::from_secs(2);
/// With less free space the next upload or flush fails. Twice as much ends the problem, so that it does not flap.
const FREE_BYTES_MIN: u64 = 8 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NodeProblem {
    DiskFull,
    AuditSpoolFull,
    KeyService,
    /// By its place in the settings.
    AuditSink(usize),
}

impl NodeProblem {
    /// The word for `/readyz`, if the node cannot serve. An outside service fails for all nodes at once, and stops none.
    const fn readiness(self) -> Option<&'static str> {
        match self {
            Self::DiskFull => Some("disk_full"),
            Self::AuditSpoolFull => Some("audit_spool_full"),
            Self::KeyService | Self::AuditSink(_) => None,
        }
    }
}

impl fmt::Display for NodeProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DiskFull => f.write_str("its disk is full"),
            Self::AuditSpoolFull => {
                f.write_str("its audit spool is full, so reads and model calls fail")
            }
            Self::KeyService => f.write_str("its key service fails, so it could not restart"),
            Self::AuditSink(number) => {
                write!(f, "it cannot send to audit.sink[{number}]; see its log")
            }
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct NodeProblems(watch::Sender<BTreeSet<NodeProblem>>);

impl NodeProblems {
    pub(crate) fn set(&self, problem: NodeProblem, is_present: bool) {
        self.0.send_if_modified(|all| {
            if is_present {
                all.insert(problem)
            } else {
                all.remove(&problem)
            }
        });
    }

    /// Why the node cannot serve, in one word.
    pub(crate) fn blocking(&self) -> Option<&'static str> {
        self.0.borrow().iter().find_map(|it| it.readiness())
    }

    pub(crate) fn described(&self) -> Vec<String> {
        self.0.borrow().iter().map(ToString::to_string).collect()
    }
}

/// Checks the disk, and lets other nodes lead while this one cannot serve. Ends with the node.
pub(crate) async fn check_regularly(services: Arc<Services>) {
    let problems = &services.readiness.problems;
    let mut was_blocked = false;
    let mut is_full = false;
    loop {
        tokio::time::sleep(CHECK_EVERY).await;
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
                    "this node is not ready; transferring its leaderships"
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
