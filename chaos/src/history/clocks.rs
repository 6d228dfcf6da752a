//! What the scenario `clocks` saw.

use serde::{Deserialize, Serialize};

/// Records what happened while one node's clock was years off, and after the clock was corrected.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClockJump {
    pub(crate) node: usize,
    /// Negative when the clock was behind.
    pub(crate) ahead_days: i64,
    /// The amount of a daily budget that was used up before the jump, and the calls that it admitted in all.
    pub(crate) calls_allowed: u64,
    pub(crate) calls_admitted: u64,
    /// True when midnight passed, so that the budget rightly began again.
    pub(crate) has_crossed_midnight: bool,
    /// The calls that were answered since the run began, and those in the usage history afterwards.
    pub(crate) calls_answered: u64,
    pub(crate) calls_in_history: u64,
    /// Sessions that were archived just before or during the jump, and were gone afterwards.
    pub(crate) sessions_lost: Vec<String>,
    /// The ids of the sessions whose creation the audit log did not show afterwards, or showed with a wrong time.
    pub(crate) sessions_unaudited: Vec<String>,
    /// Whether `show cluster` named the node's clock during the jump, and any clock after it.
    pub(crate) was_reported: bool,
    pub(crate) is_still_reported: bool,
}

/// Records what happened when all clocks went a day ahead together, after the last jump.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NextDay {
    /// The users whose daily budget did not begin again.
    pub(crate) still_refused: Vec<String>,
    /// How many archived sessions were not erased, although they were now old enough.
    pub(crate) sessions_kept: usize,
    /// Why the audit log did not verify.
    pub(crate) audit_failure: Option<String>,
}
