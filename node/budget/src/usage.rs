//! What was used on one day by one user, with one model: a row of the cluster's sums.

use std::ops::AddAssign;

use aiex_coordinator::Sum;
use serde::{Deserialize, Serialize};

use crate::{Measure, Name, Subject, folded_user, price_book::Book};

/// What the figures of a row belong to.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Row {
    /// Days since 1970, UTC.
    pub day: u32,
    /// Who pays.
    pub user: String,
    /// The user's first team at that time; empty: none.
    pub team: String,
    /// The route that was asked for.
    pub model: String,
    /// The `provider/model` that was asked.
    pub target: String,
}

/// What was used. Money is in millionths of a dollar.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figures {
    /// Attempts that providers may charge for.
    pub calls: u64,
    /// Tokens that models read, cached ones too.
    pub input_tokens: u64,
    /// The part of them that the provider still had.
    pub cached_tokens: u64,
    /// Tokens that models wrote, thinking too.
    pub output_tokens: u64,
    /// What it cost, by the prices of the moment.
    pub micro_usd: u64,
    /// Calls whose cost is an estimate: no provider told the usage, or the price does not cover all of it.
    pub uncertain_calls: u64,
    /// The part of `micro_usd` that is an estimate for those.
    pub uncertain_micro_usd: u64,
    /// What they may have cost beyond the estimate, at most.
    pub margin_micro_usd: u64,
    /// Calls that were never sent. They have rows of their own, without a target.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub refused_by_budget: u64,
    #[serde(default, skip_serializing_if = "is_zero")]
    pub refused_by_policy: u64,
}

const fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// One row of what was used.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UsageRow {
    /// By whom, of what, when.
    pub row: Row,
    /// How much.
    pub figures: Figures,
}

impl Row {
    /// The key of the cluster's sum: the days stand in order.
    pub(crate) fn key(&self) -> Vec<u8> {
        let rest = (&self.user, &self.team, &self.model, &self.target);
        // Texts into memory cannot fail.
        let rest = postcard::to_stdvec(&rest).unwrap_or_default();
        [&day_key(self.day)[..], &rest].concat()
    }

    fn of_key(key: &[u8]) -> Option<Self> {
        let (day, rest) = key.split_first_chunk()?;
        let (user, team, model, target) = postcard::from_bytes(rest).ok()?;
        Some(Self {
            day: u32::from_be_bytes(*day),
            user,
            team,
            model,
            target,
        })
    }
}

/// Returns how much of a budget the calls from `first_day` on have used; `None` for a token's budget, as rows name no token.
pub(crate) fn used_by(name: &Name, rows: &[UsageRow], first_day: u64, book: &Book) -> Option<u64> {
    if matches!(name.subject(), Subject::Token(_)) {
        return None;
    }
    let is_bound = |row: &Row| {
        let is_user = |user| folded_user(user) == folded_user(&row.user);
        let is_model = |model: &str| model == row.model || model == row.target;
        match name.subject() {
            Subject::Everybody => true,
            Subject::Team(team) => book.teams.teams_of(&row.user).any(|own| own == team),
            Subject::User(user) => is_user(user),
            Subject::Model(model) => is_model(model),
            Subject::UserOnModel { user, model } => is_user(user) && is_model(model),
            Subject::Token(_) => false,
        }
    };

    let counted = rows
        .iter()
        .filter(|usage| u64::from(usage.row.day) >= first_day && is_bound(&usage.row));
    let amounts = counted.map(|usage| usage.figures.of(name.measure()));
    Some(amounts.fold(0, u64::saturating_add))
}

/// Where the sums of a day begin.
pub(crate) const fn day_key(day: u32) -> [u8; 4] {
    day.to_be_bytes()
}

impl Figures {
    /// Returns the figure that a budget of this measure counts.
    pub(crate) const fn of(&self, measure: Measure) -> u64 {
        match measure {
            Measure::Requests | Measure::InFlight => self.calls,
            Measure::InputTokens => self.input_tokens,
            Measure::OutputTokens => self.output_tokens,
            Measure::Money => self.micro_usd,
        }
    }

    pub(crate) fn to_sum(self, row: &Row) -> Sum {
        let figures = [
            self.calls,
            self.input_tokens,
            self.cached_tokens,
            self.output_tokens,
            self.micro_usd,
            self.uncertain_calls,
            self.uncertain_micro_usd,
            self.margin_micro_usd,
            self.refused_by_budget,
            self.refused_by_policy,
        ];
        (row.key(), figures.to_vec())
    }

    fn of_sum(sum: &[u64]) -> Self {
        let figure = |index: usize| sum.get(index).copied().unwrap_or_default();
        Self {
            calls: figure(0),
            input_tokens: figure(1),
            cached_tokens: figure(2),
            output_tokens: figure(3),
            micro_usd: figure(4),
            uncertain_calls: figure(5),
            uncertain_micro_usd: figure(6),
            margin_micro_usd: figure(7),
            refused_by_budget: figure(8),
            refused_by_policy: figure(9),
        }
    }
}

impl AddAssign for Figures {
    fn add_assign(&mut self, more: Self) {
        for (sum, figure) in [
            (&mut self.calls, more.calls),
            (&mut self.input_tokens, more.input_tokens),
            (&mut self.cached_tokens, more.cached_tokens),
            (&mut self.output_tokens, more.output_tokens),
            (&mut self.micro_usd, more.micro_usd),
            (&mut self.uncertain_calls, more.uncertain_calls),
            (&mut self.uncertain_micro_usd, more.uncertain_micro_usd),
            (&mut self.margin_micro_usd, more.margin_micro_usd),
            (&mut self.refused_by_budget, more.refused_by_budget),
            (&mut self.refused_by_policy, more.refused_by_policy),
        ] {
            *sum = sum.saturating_add(figure);
        }
    }
}

impl UsageRow {
    /// Reads a sum of the cluster; `None` for one that a newer release wrote.
    pub(crate) fn of_sum((key, figures): &Sum) -> Option<Self> {
        Some(Self {
            row: Row::of_key(key)?,
            figures: Figures::of_sum(figures),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_survives_the_clusters_sums_and_days_stand_in_order() {
        let row = |day, user: &str| Row {
            day,
            user: user.to_owned(),
            team: String::new(),
            model: "large".to_owned(),
            target: "openai/gpt".to_owned(),
        };
        let figures = Figures {
            calls: 1,
            input_tokens: 2,
            cached_tokens: 3,
            output_tokens: 4,
            micro_usd: 5,
            uncertain_calls: 6,
            uncertain_micro_usd: 7,
            margin_micro_usd: 8,
            refused_by_budget: 9,
            refused_by_policy: 10,
        };
        let usage = UsageRow {
            row: row(20_439, "ana"),
            figures,
        };
        assert_eq!(
            UsageRow::of_sum(&figures.to_sum(&usage.row)),
            Some(usage.clone())
        );
        let keys = [row(255, "zoe"), row(256, "ana"), row(65_536, "")].map(|row| row.key());
        assert!(keys.is_sorted());
        let mut sum = figures;
        sum += figures;
        assert_eq!((sum.calls, sum.margin_micro_usd), (2, 16));
    }
}
