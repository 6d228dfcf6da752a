//! Money by UTC day: sums, the forecast, and their plots.

use crate::html::format::{days_from, today};
use crate::html::plot::{Stroke, plot, series};
use crate::problem::Fetched;
use crate::viewer::Viewer;
use aiex_proto::v1;
use jiff::civil::Date;
use maud::{Markup, html};
use std::cmp::Reverse;
use std::collections::BTreeMap;

const MODELS_DRAWN_MAX: usize = 3;
pub(super) const MONTHLY_BUDGET: &str = "money/month/all";

/// A month, and four weeks for the forecast.
pub(super) async fn read(viewer: &Viewer) -> Fetched<v1::ShowUsageReply> {
    viewer.show_usage(v1::ShowUsageRequest { days: 31 }).await
}

/// Millionths of a dollar by day.
pub(super) struct DailySpend(BTreeMap<Date, u64>);

impl DailySpend {
    pub(super) fn of<'a>(rows: impl IntoIterator<Item = &'a v1::UsageRow>) -> Self {
        let mut days = BTreeMap::new();
        for row in rows {
            if let Ok(day) = row.day.parse() {
                *days.entry(day).or_default() += row.micro_usd;
            }
        }
        Self(days)
    }

    pub(super) fn on(&self, day: Date) -> u64 {
        *self.0.get(&day).unwrap_or(&0)
    }

    pub(super) fn month_until(&self, day: Date) -> u64 {
        self.0
            .range(day.first_of_month()..=day)
            .map(|(_, cost)| cost)
            .sum()
    }

    /// How much more will be spent by the end of each day left in the month. A day is expected to cost the mean of its
    /// weekday in the last four weeks since use began, or of all days where that weekday was not seen. Empty without a
    /// whole day to go by.
    pub(super) fn forecast(&self, today: Date) -> Vec<(Date, u64)> {
        let first = self
            .0
            .keys()
            .next()
            .map_or(today, |it| days_from(today, -28).max(*it));
        let past = days(first, days_from(today, -1));
        let mean = |of: &dyn Fn(&&Date) -> bool| {
            past.iter()
                .filter(of)
                .map(|it| self.on(*it))
                .sum::<u64>()
                .checked_div(past.iter().filter(of).count() as u64)
        };
        let mut more = 0;
        let ahead = days(today, today.last_of_month())
            .into_iter()
            .map_while(|day| {
                let usual =
                    mean(&|it| it.weekday() == day.weekday()).or_else(|| mean(&|_| true))?;
                more += usual.saturating_sub(self.on(day));
                Some((day, more))
            });
        ahead.collect()
    }
}

/// Rows added up by a key, the most expensive first.
pub(super) fn grouped<'a>(
    rows: &'a [v1::UsageRow],
    key: impl Fn(&'a v1::UsageRow) -> &'a str,
) -> Vec<(&'a str, v1::UsageRow)> {
    let mut groups: BTreeMap<_, v1::UsageRow> = BTreeMap::new();
    for row in rows {
        let sum = groups.entry(key(row)).or_default();
        sum.calls += row.calls;
        sum.input_tokens += row.input_tokens;
        sum.cached_tokens += row.cached_tokens;
        sum.micro_usd += row.micro_usd;
        sum.uncertain_micro_usd += row.uncertain_micro_usd;
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, sum)| Reverse(sum.micro_usd));
    groups
}

pub(super) fn by_day_plot(rows: &[v1::UsageRow]) -> Markup {
    if rows.iter().all(|it| it.micro_usd == 0) {
        return nothing_priced();
    }
    let shown = days(
        today().first_of_month().min(days_from(today(), -13)),
        today(),
    );
    let models = Vec::from_iter(
        grouped(rows, |it| &it.model)
            .into_iter()
            .map(|(model, _)| model),
    );
    let (named, others) = models.split_at(models.len().min(MODELS_DRAWN_MAX));
    let stacks = named
        .chunks(1)
        .chain(Some(others).filter(|it| !it.is_empty()))
        .map(|models| {
            let spend =
                DailySpend::of(rows.iter().filter(|it| models.contains(&it.model.as_str())));
            series(
                if let [only] = models { only } else { "others" },
                Stroke::Bars,
                shown.iter().map(|it| Some(usd(spend.on(*it)))),
            )
        });
    plot("by-day", "$", &labels(&shown), &Vec::from_iter(stacks))
}

pub(super) fn month_plot(spend: &DailySpend, budget: Option<u64>) -> Markup {
    if spend.0.values().all(|it| *it == 0) {
        return nothing_priced();
    }
    let today = today();
    let shown = days(today.first_of_month(), today.last_of_month());
    let ahead = BTreeMap::from_iter(spend.forecast(today));
    let mut lines = vec![
        series(
            "spent",
            Stroke::Line,
            shown
                .iter()
                .map(|it| (*it <= today).then(|| usd(spend.month_until(*it)))),
        ),
        series(
            "forecast",
            Stroke::Dashed,
            shown
                .iter()
                .map(|it| Some(usd(spend.month_until(today) + ahead.get(it)?))),
        ),
    ];
    lines.extend(budget.map(|amount| {
        series(
            "budget",
            Stroke::Dashed,
            shown.iter().map(|_| Some(usd(amount))),
        )
    }));
    plot("month", "$", &labels(&shown), &lines)
}

fn nothing_priced() -> Markup {
    html! { p.faint { "No cost is recorded yet. Calls count once their model has a price: " code { "aiex create price" } } }
}

fn usd(micro: u64) -> f64 {
    micro as f64 / 1e6
}

fn days(first: Date, last: Date) -> Vec<Date> {
    (0..32)
        .map(|it| days_from(first, it))
        .take_while(|it| *it <= last)
        .collect()
}

fn labels(days: &[Date]) -> Vec<(String, Option<&'static str>)> {
    days.iter()
        .map(|it| (it.strftime("%-d %b").to_string(), None))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn weekends_are_forecast_as_weekends() {
        let friday = date(2026, 12, 25);
        let workdays = days(date(2026, 12, 14), friday)
            .into_iter()
            .filter(|it| it.weekday().to_monday_one_offset() <= 5);
        let spend = DailySpend(
            workdays
                .map(|it| (it, if it == friday { 4 } else { 10 }))
                .collect(),
        );
        assert_eq!(
            Vec::from_iter(spend.forecast(friday).iter().map(|it| it.1)),
            [6, 6, 6, 16, 26, 36, 46]
        );
        assert_eq!(DailySpend([(friday, 4)].into()).forecast(friday), []);
    }
}
