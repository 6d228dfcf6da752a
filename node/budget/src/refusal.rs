//! What whoever asked a model is told when a budget is used up: in words, and in figures that programs can read.

use std::time::Duration;

use aiex_coordinator::{LimitKind, LimitUsage};
use aiex_dialect::{RateLimit, Refusal, RefusalKind, Scope};
use aiex_llm::ErrorKind;

use crate::{Error, Measure, Name, budgets::standing};

/// Clients should not wait by themselves for longer.
const WORTH_WAITING: Duration = Duration::from_secs(60);
/// When to try again while the ledger cannot be asked.
const LEDGER_WAIT_MS: u64 = 1_000;
/// When to try again while others hold the rest of a budget.
const RESERVED_WAIT: Duration = Duration::from_secs(1);

/// Which budget refused an attempt.
#[derive(Debug)]
pub(crate) struct Limited {
    pub(crate) name: Name,
    /// As this node knows it.
    pub(crate) used: Option<LimitUsage>,
    /// How much of it the attempt needs.
    pub(crate) needed: u64,
    pub(crate) retry_after: Option<Duration>,
    /// Whether it binds one `provider/model` alone, so that another may answer.
    pub(crate) is_targets_own: bool,
    pub(crate) now_unix_ms: i64,
}

impl Limited {
    /// Tells whether the attempt would fit if nodes gave back what they hold and have not spent.
    pub(crate) fn is_only_reserved(&self) -> bool {
        let (Some(used), Some(retry_after)) = (self.used, self.retry_after) else {
            return false;
        };
        match used.limit.kind {
            LimitKind::Budget { cap } => cap.saturating_sub(used.spent) >= self.needed,
            // Busy nodes always hold a little of a rate, and a rate that refills at once needs no other explanation.
            LimitKind::Rate { .. } => {
                retry_after > RESERVED_WAIT && used.free.saturating_add(used.held) >= self.needed
            }
            LimitKind::InFlight { .. } => false,
        }
    }
}

/// The error of the models' room; `limited` is there when a budget is used up.
pub(crate) fn to_llm(error: &Error, limited: Option<Limited>) -> aiex_llm::Error {
    let Some(limited) = limited else {
        let retry_after_ms = LEDGER_WAIT_MS;
        let kind = ErrorKind::Unavailable { retry_after_ms };
        return aiex_llm::Error::new(kind, error.to_string());
    };
    let standing = limited
        .used
        .map(|used| standing(limited.name.clone(), &used, limited.now_unix_ms));
    let resets_ms = standing.as_ref().and_then(|it| it.resets_unix_ms);
    // What is used up for the day comes back tomorrow, however soon the ledger would look again.
    let is_only_reserved = limited.is_only_reserved();
    let wait = match (limited.retry_after, resets_ms) {
        _ if is_only_reserved => Some(RESERVED_WAIT),
        (None, _) => None,
        (Some(_), Some(ends)) => u64::try_from(ends.saturating_sub(limited.now_unix_ms))
            .ok()
            .map(Duration::from_millis),
        (Some(wait), None) => Some(wait),
    };
    let name = limited.name.to_string();
    let told = match is_only_reserved {
        true => Error::Reserved { name },
        false => Error::UsedUp {
            name,
            retry_after: wait,
        },
    };
    let retry_after_ms = wait.and_then(|wait| u64::try_from(wait.as_millis()).ok());
    let limits = standing.iter().map(|it| RateLimit {
        name: header_name(limited.name.measure()).to_owned(),
        limit: Some(it.amount),
        remaining: Some(it.amount.saturating_sub(it.used)),
        reset_ms: retry_after_ms,
    });
    let refusal = Refusal {
        code: (resets_ms.is_some() && !is_only_reserved).then(|| "insufficient_quota".to_owned()),
        retryable: wait.is_some_and(|wait| wait <= WORTH_WAITING),
        retry_after_ms,
        limits: limits.collect(),
        scope: standing.as_ref().map(|it| Scope {
            name: it.name.to_string(),
            unit: unit(it.name.measure()).to_owned(),
            limit: it.amount,
            used: it.used,
            resets_at_s: resets_ms.and_then(|ends| u64::try_from(ends / 1_000).ok()),
        }),
        ..Refusal::new(RefusalKind::RateLimited, told.to_string())
    };
    let kind = ErrorKind::Budget {
        retry_after_ms,
        elsewhere: limited.is_targets_own,
    };
    let mut error = aiex_llm::Error::new(kind, told.to_string());
    error.refusal = Some(Box::new(refusal));
    error
}

/// As the headers of providers call it.
const fn header_name(measure: Measure) -> &'static str {
    match measure {
        Measure::Requests => "requests",
        Measure::InputTokens => "input-tokens",
        Measure::OutputTokens => "output-tokens",
        Measure::Money => "micro-usd",
        Measure::InFlight => "in-flight",
    }
}

const fn unit(measure: Measure) -> &'static str {
    match measure {
        Measure::Requests => "requests",
        Measure::InputTokens => "input_tokens",
        Measure::OutputTokens => "output_tokens",
        Measure::Money => "micro_usd",
        Measure::InFlight => "calls",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_coordinator::{IsolationPolicy, Limit};

    fn limited(name: &str, retry_after: Option<Duration>) -> Limited {
        let name: Name = name.parse().unwrap();
        let (kind, policy) = name.limit(1_000);
        let limit = Limit {
            kind,
            policy,
            version: 1,
        };
        let used = LimitUsage {
            limit,
            free: 100,
            held: 0,
            owned: 0,
            period: 1,
            spent: 900,
            stranded: 0,
            possible_overshoot: 0,
        };
        Limited {
            name,
            used: Some(used),
            needed: 200,
            retry_after,
            is_targets_own: false,
            now_unix_ms: 86_400_000 - 3_600_000,
        }
    }

    #[test]
    fn a_silent_ledger_is_no_empty_budget() {
        let error = |retry_after| {
            Error::from(aiex_coordinator::Error::LimitReached {
                key: b"money/day/all".to_vec(),
                retry_after,
            })
        };
        let silent = to_llm(&error(Some(Duration::ZERO)), None);
        assert!(silent.retryable(), "{silent:?}");
        let used_up = error(Some(Duration::from_secs(1)));
        assert!(matches!(used_up, Error::UsedUp { .. }), "{used_up}");
    }

    #[test]
    fn what_other_nodes_hold_is_not_used_up() {
        for name in ["money/day/all", "requests/hour/all"] {
            for (held, is_only_reserved) in [(100, true), (99, false)] {
                let mut limited = limited(name, Some(Duration::from_secs(90)));
                limited.used = limited.used.map(|used| LimitUsage {
                    held,
                    spent: 900 - held,
                    ..used
                });
                let error = to_llm(&Error::Contended, Some(limited));
                assert_eq!(
                    error.message.contains("is used up"),
                    !is_only_reserved,
                    "{error}"
                );
                assert_eq!(
                    error.retry_after_ms() == Some(1_000),
                    is_only_reserved,
                    "{error}"
                );
            }
        }
    }

    #[test]
    fn the_wait_is_the_true_one() {
        assert_eq!(
            IsolationPolicy::FLOOR,
            IsolationPolicy::Floor { percent: 20 }
        );
        for (name, ledger_ms, told_ms, retryable) in [
            ("money/day/user:ana", Some(5_000), Some(3_600_000), false),
            ("requests/minute/all", Some(5_000), Some(5_000), true),
            ("requests/hour/all", Some(90_000), Some(90_000), false),
            ("output-tokens/minute/all", None, None, false),
        ] {
            let limited = limited(name, ledger_ms.map(Duration::from_millis));
            let error = to_llm(&Error::Contended, Some(limited));
            let refusal = error.refusal.as_ref().unwrap();
            assert_eq!(error.retry_after_ms(), told_ms, "{name}");
            assert_eq!(refusal.retry_after_ms, told_ms, "{name}");
            assert_eq!(refusal.retryable, retryable, "{name}");
            let scope = refusal.scope.as_ref().unwrap();
            assert_eq!((scope.limit, scope.used), (1_000, 900), "{name}");
            assert!(error.message.contains(name), "{}", error.message);
        }
    }
}
