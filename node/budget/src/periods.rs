//! Keeps every daily and monthly budget in the period that the cluster's time is in.
//!
//! That is mostly the step to the next period at midnight. It is also the way back from a period in the future, which a
//! wrong clock has begun under an earlier release, or which all clocks were in before they were corrected.

use std::time::Duration;

use aiex_coordinator::{CLOCK_TOLERANCE_MS, LimitKind, LimitUsage};
use futures_util::{StreamExt as _, stream};

use crate::{
    Budgets, Error, Name, UsageRow, Window,
    calendar::{day_number, period},
    day_text,
    price_book::Book,
    usage::used_by,
};

/// How often a node looks whether a day is over.
const LOOK_EVERY: Duration = Duration::from_secs(15);
/// Budgets whose entries are on their way to the ledger at the same time.
const MOVED_AT_ONCE: usize = 32;
/// A period that begins this soon is not taken back: just before midnight, another right clock may have begun it.
const EARLY_MS_MAX: i64 = 5 * CLOCK_TOLERANCE_MS;

/// What a budget needs to be in the present period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PeriodChange {
    /// It has just been created, and counts from now on.
    First,
    Advance,
    /// It is in the future, and must forget every period after `latest`.
    TakeBack {
        latest: u64,
    },
}

/// A budget that is not in the present period.
struct DueBudget {
    name: Name,
    usage: LimitUsage,
    change: PeriodChange,
    /// The number of the present period, which is that of its first day.
    present: u64,
}

impl Budgets {
    /// Moves the budgets into each new period while this node keeps the cluster's calendar. Runs until it is dropped.
    pub(crate) async fn follow_calendar(&self) {
        let mut clock_changes = self.inner.clock.changes();
        loop {
            if self.inner.cluster.keeps_calendar()
                && let Err(error) = self.begin_periods().await
            {
                tracing::info!(%error, "could not start a budget's next period");
            }
            let _changed_or_due = tokio::time::timeout(LOOK_EVERY, clock_changes.changed()).await;
        }
    }

    /// Begins the present period of every budget that is in another, if this node's time is confirmed. Safe to repeat.
    pub(crate) async fn begin_periods(&self) -> Result<(), Error> {
        let limits = self.inner.cluster.quota().limits().await?;
        // Read after the limits, which may take long: by an older time, a period that has just begun would be in the future.
        let Some(now_unix_ms) = self.inner.clock.confirmed_unix_ms() else {
            return Ok(());
        };
        let due: Vec<_> = limits
            .into_iter()
            .filter_map(|(key, usage)| DueBudget::of(&key, usage, now_unix_ms))
            .collect();
        let Some(first_day) = due.iter().map(|budget| budget.present).min() else {
            return Ok(());
        };

        let first_day = u32::try_from(first_day).unwrap_or(u32::MAX);
        let history = match self.usage_between(first_day, day_number(now_unix_ms)).await {
            Ok(rows) => Some(rows),
            Err(Error::TooMuch) => None,
            Err(error) => return Err(error),
        };
        let book = self.book().await;

        // The ledger takes only one report of earlier spending at a time. Most budgets need none, and move side by side.
        let with_spent = due.into_iter().map(|budget| {
            let spent = budget.spent(history.as_deref(), &book);
            (budget, spent)
        });
        let (unused, used): (Vec<_>, Vec<_>) = with_spent.partition(|(_, spent)| *spent == 0);
        let moves: Vec<_> = unused
            .iter()
            .map(|(budget, _)| self.move_budget(budget, 0))
            .collect();
        let outcomes: Vec<_> = stream::iter(moves)
            .buffer_unordered(MOVED_AT_ONCE)
            .collect()
            .await;
        for (budget, spent) in &used {
            self.move_budget(budget, *spent).await?;
        }
        outcomes.into_iter().collect()
    }

    async fn move_budget(&self, budget: &DueBudget, spent: u64) -> Result<(), Error> {
        let (quota, key) = (self.inner.cluster.quota(), budget.name.key());
        if let PeriodChange::TakeBack { latest } = budget.change {
            tracing::warn!(
                budget = %budget.name,
                period = day_text(budget.usage.period.try_into().unwrap_or(u32::MAX)),
                spent,
                "a wrong clock has moved a budget into a future period; moving it back to the present one"
            );
            quota.forget_period_after(&key, latest).await?;
        }
        Ok(quota.begin_period(&key, budget.present, spent).await?)
    }

    /// Begins the first period of a budget that has none yet. A wrong time does no harm here, because nothing is spent.
    pub(crate) async fn begin_first_period(&self, name: &Name) -> Result<(), Error> {
        let Some(present) = period(name.window(), self.inner.clock.now_unix_ms()) else {
            return Ok(());
        };
        let (quota, key) = (self.inner.cluster.quota(), name.key());
        let usage = quota.usage(&key).await?;
        if usage.is_some_and(|usage| usage.period == 0) {
            quota.begin_period(&key, present.number, 0).await?;
        }
        Ok(())
    }
}

impl DueBudget {
    fn of(key: &[u8], usage: LimitUsage, now_unix_ms: i64) -> Option<Self> {
        let name: Name = str::from_utf8(key).ok()?.parse().ok()?;
        // A budget has another kind only if its node died while it took the budget back.
        let is_interrupted = !matches!(usage.limit.kind, LimitKind::Budget { .. });
        let stored = if is_interrupted {
            u64::MAX
        } else {
            usage.period
        };
        Some(Self {
            change: needed_change(name.window(), stored, now_unix_ms)?,
            present: period(name.window(), now_unix_ms)?.number,
            name,
            usage,
        })
    }

    /// Returns how much of the budget the calls of the present period have used so far.
    fn spent(&self, history: Option<&[UsageRow]>, book: &Book) -> u64 {
        let recorded = history.and_then(|rows| used_by(&self.name, rows, self.present, book));
        match self.change {
            PeriodChange::First => 0,
            PeriodChange::Advance => recorded.unwrap_or(0),
            PeriodChange::TakeBack { .. } => {
                recorded.unwrap_or_else(|| self.spent_at_most(history))
            }
        }
    }

    /// The history names no tokens. So what a token has spent stays spent, up to what everybody has used in the period.
    fn spent_at_most(&self, history: Option<&[UsageRow]>) -> u64 {
        let Some(rows) = history else {
            return self.usage.spent;
        };
        let present = rows
            .iter()
            .filter(|usage| u64::from(usage.row.day) >= self.present);
        let amounts = present.map(|usage| usage.figures.of(self.name.measure()));
        amounts.fold(0, u64::saturating_add).min(self.usage.spent)
    }
}

fn needed_change(window: Window, stored: u64, now_unix_ms: i64) -> Option<PeriodChange> {
    let present = period(window, now_unix_ms)?.number;
    let latest = period(window, now_unix_ms + EARLY_MS_MAX)?.number;
    match stored {
        0 => Some(PeriodChange::First),
        _ if stored < present => Some(PeriodChange::Advance),
        _ if stored > latest => Some(PeriodChange::TakeBack { latest }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_is_taken_back_unless_it_is_about_to_begin() {
        let (today, noon_ms) = (20_000, 20_000 * 86_400_000 + 43_200_000);
        let almost_midnight_ms = noon_ms + 43_200_000 - CLOCK_TOLERANCE_MS;
        let take_back = |latest| Some(PeriodChange::TakeBack { latest });
        for (stored, now_unix_ms, expected) in [
            (0, noon_ms, Some(PeriodChange::First)),
            (today - 1, noon_ms, Some(PeriodChange::Advance)),
            (today, noon_ms, None),
            (today + 1, noon_ms, take_back(today)),
            (today, almost_midnight_ms, None),
            (today + 1, almost_midnight_ms, None),
            (today + 2, almost_midnight_ms, take_back(today + 1)),
        ] {
            let change = needed_change(Window::Day, stored, now_unix_ms);
            assert_eq!(change, expected, "{stored} at {now_unix_ms}");
        }
    }
}
