//! What a session's model replies cost, in all and by day.

use aiex_contract::Usage;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Days with a cost that a summary keeps, the newest.
const DAYS_MAX: usize = 35;
const DAY_MS: i64 = 86_400_000;

/// Money is in millionths of a dollar.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spending {
    pub micro_usd: u64,
    pub calls: u64,
    /// Calls whose cost is unknown, and missing from the sums.
    pub unpriced_calls: u64,
    /// By days since 1970, UTC.
    pub days: BTreeMap<i64, u64>,
}

impl Spending {
    pub(crate) const fn is_empty(&self) -> bool {
        self.calls == 0
    }

    pub(crate) fn add(&mut self, at_unix_ms: i64, usage: &Usage) {
        self.calls += 1;
        let Some(cost) = usage.micro_usd else {
            self.unpriced_calls += 1;
            return;
        };
        self.micro_usd = self.micro_usd.saturating_add(cost);
        let day = self.days.entry(at_unix_ms.div_euclid(DAY_MS)).or_default();
        *day = day.saturating_add(cost);
        if self.days.len() > DAYS_MAX {
            self.days.pop_first();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_days_stay_in_the_total_and_unknown_is_not_free() {
        let priced = Usage {
            input_tokens: 1,
            micro_usd: Some(5),
            ..Usage::default()
        };
        let unpriced = Usage {
            micro_usd: None,
            ..priced
        };
        let mut spending = Spending::default();
        (0..80).for_each(|half_day| spending.add(half_day * DAY_MS / 2, &priced));
        spending.add(0, &unpriced);
        assert_eq!(
            (spending.micro_usd, spending.calls, spending.unpriced_calls),
            (400, 81, 1)
        );
        assert_eq!(spending.days, (5..40).map(|day| (day, 10)).collect());
        assert_eq!(
            Usage::default().plus(priced).plus(priced).micro_usd,
            Some(10)
        );
        assert_eq!(priced.plus(unpriced).plus(priced).micro_usd, None);
    }
}
