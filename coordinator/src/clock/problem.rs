//! What can be wrong with a node's clock, in the words of `aiex show cluster`.

use std::fmt;

use aiex_placement::NodeId;

/// Says why a node deletes nothing by age and begins no budget period. A negative `ahead_ms` means that its clock is behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClockProblem {
    /// The clock is far from the time that the cluster has agreed on.
    FarFromCluster {
        /// How far it is ahead of that time.
        ahead_ms: i64,
    },
    /// The clock is far from another node's, and nothing says which of them is right.
    Disputed {
        /// The other node.
        other: NodeId,
        /// How far it is ahead of that node's clock.
        ahead_ms: i64,
    },
    /// The clock has jumped, and there is no other to compare it with.
    Jumped {
        /// How far it is ahead of the time before the jump.
        ahead_ms: i64,
    },
}

impl fmt::Display for ClockProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let relation = |ahead_ms: i64| if ahead_ms > 0 { "ahead of" } else { "behind" };
        match *self {
            Self::FarFromCluster { ahead_ms } => write!(
                f,
                "its clock is {} {} the cluster's time, so it uses the cluster's time and deletes nothing by age; correct the clock",
                rounded(ahead_ms),
                relation(ahead_ms),
            ),
            Self::Disputed { other, ahead_ms } => write!(
                f,
                "its clock is {} {} that of {other} and no majority agrees on the time, so it deletes nothing by age and starts no budget period; correct the clock that is wrong",
                rounded(ahead_ms),
                relation(ahead_ms),
            ),
            Self::Jumped { ahead_ms } => write!(
                f,
                "its clock has jumped {} {}, so it deletes nothing by age and starts no budget period; correct the clock, or the node accepts the new time after a day",
                rounded(ahead_ms),
                if ahead_ms > 0 { "ahead" } else { "back" },
            ),
        }
    }
}

/// Rounds coarsely, so that the text stays the same from one comparison to the next.
fn rounded(span_ms: i64) -> String {
    let seconds = span_ms.unsigned_abs() / 1_000;
    let (unit_s, unit) = match seconds {
        0..6_000 => (60, "min"),
        6_000..150_000 => (3_600, "h"),
        _ => (86_400, "days"),
    };
    format!("{} {unit}", (seconds + unit_s / 2) / unit_s)
}
