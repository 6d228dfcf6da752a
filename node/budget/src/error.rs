//! Why a budget cannot be set or a call not be made.

use std::time::Duration;

use thiserror::Error;

use crate::{Measure, Window};

/// Says what is wrong with a budget, or which one is used up.
#[derive(Debug, Error)]
pub enum Error {
    /// The name of a budget has three parts.
    #[error(
        "{text:?} is not a budget name; write for example money/month/user:ana or requests/minute/all"
    )]
    Name {
        /// What was given.
        text: String,
    },
    /// Not everything can be counted in every span of time.
    #[error("a budget for {measure} cannot have the period {window}; {}", if *measure == Measure::InFlight { "leave out --per (in the API, use `moment`)" } else { "use minute, hour, day or month" })]
    Window {
        /// What is counted.
        measure: Measure,
        /// The span.
        window: Window,
    },
    /// A price has a part that cannot be stored.
    #[error("{0}")]
    Price(String),
    /// Nodes of the last release would ignore it.
    #[error(
        "a budget for one user on one model needs feature level {level}, which an operator enables after upgrading all nodes"
    )]
    FeatureLevel {
        /// The level that it needs.
        level: u32,
    },
    /// A call would use more than a budget has.
    #[error("the budget {name} {}", shortage(retry_after))]
    UsedUp {
        /// The budget.
        name: String,
        /// When another try may succeed; `None`: never with so much at once.
        retry_after: Option<Duration>,
    },
    /// A budget has enough left for a call, but other calls or nodes hold it.
    #[error(
        "the rest of the budget {name} is reserved by calls in progress or by other nodes; try again in a moment"
    )]
    Reserved {
        /// The budget.
        name: String,
    },
    /// A budget of money takes only what it can count.
    #[error("the budget {name} refuses models without a price, and {target} has none")]
    Unpriced {
        /// The budget.
        name: String,
        /// The `provider/model`.
        target: String,
    },
    /// The ledger was asked whether a budget has enough, and has not answered in time.
    #[error("the balance of the budget {name} is unavailable; try again in a moment")]
    Silent {
        /// The budget.
        name: String,
    },
    /// Others change the same thing all the time.
    #[error(
        "the budget, price or team was changed concurrently; check its current state and try again"
    )]
    Contended,
    /// An answer would be too long.
    #[error("too much usage data for one response; ask for fewer days")]
    TooMuch,
    /// The cluster cannot say or do it.
    #[error(transparent)]
    Cluster(aiex_coordinator::Error),
}

fn shortage(retry_after: &Option<Duration>) -> String {
    let Some(wait) = retry_after else {
        return "is smaller than this request: ask for less, or for a larger budget".to_owned();
    };
    let seconds = wait.as_millis().div_ceil(1_000).max(1);
    let (number, unit) = match seconds {
        0..120 => (seconds, "s"),
        120..7_200 => (seconds.div_ceil(60), "min"),
        7_200..172_800 => (seconds.div_ceil(3_600), "h"),
        _ => (seconds.div_ceil(86_400), "days"),
    };
    format!("is used up; try again in {number} {unit}")
}

impl From<aiex_coordinator::Error> for Error {
    fn from(error: aiex_coordinator::Error) -> Self {
        match error {
            aiex_coordinator::Error::LimitReached { key, retry_after } => {
                let name = String::from_utf8_lossy(&key).into_owned();
                match retry_after {
                    Some(Duration::ZERO) => Self::Silent { name },
                    retry_after => Self::UsedUp { name, retry_after },
                }
            }
            other => Self::Cluster(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_are_told_in_the_unit_that_fits_and_never_too_short() {
        for (ms, expected) in [
            (0, "1 s"),
            (1_001, "2 s"),
            (119_000, "119 s"),
            (120_001, "3 min"),
            (7_200_001, "3 h"),
            (15 * 86_400_000 + 1, "16 days"),
        ] {
            let text = shortage(&Some(Duration::from_millis(ms)));
            assert_eq!(text, format!("is used up; try again in {expected}"), "{ms}");
        }
        assert!(shortage(&None).starts_with("is smaller than this request"));
    }
}
