//! The one list of what is wrong with this node. `/readyz`, `show cluster` and the transfer of leadership read it.

use aiex_coordinator::ClockProblem;
use std::collections::BTreeSet;
use std::fmt;
use tokio::sync::watch;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeProblem {
    DiskFull,
    AuditSpoolFull,
    KeyService,
    LostErasures,
    /// By its place in the settings.
    AuditSink(usize),
    Clock(ClockProblem),
}

impl NodeProblem {
    const fn runbook(self) -> &'static str {
        match self {
            Self::DiskFull => "grow-disks",
            Self::AuditSpoolFull | Self::AuditSink(_) => "audit-log",
            Self::LostErasures => "lost-quorum",
            Self::KeyService | Self::Clock(_) => "",
        }
    }

    /// The word for `/readyz`, if the node cannot serve. An outside service fails for all nodes at once, and stops none.
    const fn readiness(self) -> Option<&'static str> {
        match self {
            Self::DiskFull => Some("disk_full"),
            Self::AuditSpoolFull => Some("audit_spool_full"),
            Self::KeyService | Self::LostErasures | Self::AuditSink(_) => None,
            // The node goes by the cluster's time meanwhile.
            Self::Clock(_) => None,
        }
    }
}

impl fmt::Display for NodeProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DiskFull => f.write_str("its disk is full"),
            Self::AuditSpoolFull => f.write_str(
                "its disk buffer for audit records is full, so reads and model calls fail",
            ),
            Self::KeyService => {
                f.write_str("its key management service (KMS) is failing, so a restart would fail")
            }
            Self::LostErasures => {
                f.write_str("it cannot make sure that erased sessions stay erased; see its log")
            }
            Self::Clock(problem) => problem.fmt(f),
            Self::AuditSink(number) => {
                write!(f, "it cannot send to audit.sink[{number}]; see its log")
            }
        }
    }
}

#[derive(Clone, Default)]
pub struct NodeProblems(watch::Sender<BTreeSet<NodeProblem>>);

impl NodeProblems {
    /// In the order of [`Self::described`].
    pub fn runbooks(&self) -> Vec<String> {
        self.0
            .borrow()
            .iter()
            .map(|it| it.runbook().to_owned())
            .collect()
    }

    pub fn set(&self, problem: NodeProblem, is_present: bool) {
        self.0.send_if_modified(|all| {
            if is_present {
                all.insert(problem)
            } else {
                all.remove(&problem)
            }
        });
    }

    /// Replaces what is known to be wrong with the clock.
    pub fn set_clock(&self, problem: Option<ClockProblem>) {
        self.0.send_modify(|all| {
            all.retain(|known| !matches!(known, NodeProblem::Clock(_)));
            all.extend(problem.map(NodeProblem::Clock));
        });
    }

    /// Why the node cannot serve, in one word.
    pub fn blocking(&self) -> Option<&'static str> {
        self.0.borrow().iter().find_map(|it| it.readiness())
    }

    pub fn described(&self) -> Vec<String> {
        self.0.borrow().iter().map(ToString::to_string).collect()
    }
}
