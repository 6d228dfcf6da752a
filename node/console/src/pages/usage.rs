//! Usage, budgets, refusals and providers.

use super::ConsolePage;
use super::spend::{self, DailySpend, grouped};
use crate::Topic;
use crate::html::format::{days_from, dollars, number, percent, time, today};
use crate::html::widgets::{card, card_of, cells, choices, figure, heading, table};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_proto::v1;
use maud::{Markup, html};

const ROWS_MAX: usize = 100;

pub(super) async fn page(viewer: &Viewer, url: &PageUrl) -> Fetched<ConsolePage> {
    let (all, budgets, metrics) = tokio::join!(
        spend::read(viewer),
        viewer.card("budget.read", viewer.list_budgets(Default::default())),
        viewer.card("cluster.read", viewer.show_metrics(Default::default())),
    );
    let all = all?;
    let period = in_period(&all, url);
    let daily = DailySpend::of(&all.rows);
    let sees_all = viewer.may_for_all("budget.read");
    let mut limits = budgets
        .iter()
        .flatten()
        .flat_map(|it| &it.budgets)
        .flat_map(|it| &it.budget);
    let monthly = limits
        .find(|it| sees_all && it.name == spend::MONTHLY_BUDGET)
        .map(|it| it.amount);
    let refusals = period
        .refusals
        .iter()
        .rev()
        .take(ROWS_MAX)
        .map(|it| cells![it.day, it.user, it.model, it.by_budget, it.by_policy]);
    let title = if sees_all {
        "Usage and budgets"
    } else {
        "Your usage and budgets"
    };
    let body = html! {
        (heading(title, html! {
            small { "Days are UTC" }
            (choices(url, "period", &[("", "This month"), ("week", "7 days"), ("today", "Today")]))
            a.button href=(PageUrl::new("/console/usage/csv", "").with("period", url.get("period"))) { "Export CSV" }
        }))
        (figures(&period, &daily))
        div.two {
            (card("The month so far", spend::month_plot(&daily, monthly)))
            (card("By day and model", spend::by_day_plot(&all.rows)))
        }
        (card_of("Budgets", &budgets, |it| table(
            "Budgets",
            ["Budget", "Used?", ">Amount", "Outlook"],
            it.budgets.iter().map(|it| budget(viewer, it, &all.rows)),
            "No budget is set. A lead sets one with: aiex create budget",
        )))
        div.two {
            (card("Who spends", breakdown(&period.rows, url)))
            (card_of("Providers, last hour", &metrics, |it| html! { (providers(it)) (super::cluster::silent_nodes(it)) }))
        }
        (card("Latest refused calls", table(
            "Refused calls", ["Day", "Person", "Model?", ">By a budget", ">By the policy"], refusals, "No refusal was counted in this period.",
        )))
    };
    Ok(ConsolePage::new(title, body).live(&[Topic::Usage, Topic::Cluster]))
}

pub(super) fn in_period(all: &v1::ShowUsageReply, url: &PageUrl) -> v1::ShowUsageReply {
    let first = match url.get("period") {
        "today" => today(),
        "week" => days_from(today(), -6),
        _ => today().first_of_month(),
    }
    .to_string();
    let mut period = all.clone();
    period.rows.retain(|it| it.day >= first);
    period.refusals.retain(|it| it.day >= first);
    period
}

fn figures(period: &v1::ShowUsageReply, daily: &DailySpend) -> Markup {
    let (_, sum) = grouped(&period.rows, |_| "").pop().unwrap_or_default();
    let by_budget: u64 = period.refusals.iter().map(|it| it.by_budget).sum();
    let by_policy: u64 = period.refusals.iter().map(|it| it.by_policy).sum();
    let free: u64 = period
        .rows
        .iter()
        .filter(|it| it.micro_usd == 0)
        .map(|it| it.calls)
        .sum();
    let (forecast, method) = match daily.forecast(today()).pop() {
        Some((_, more)) => (
            format!("≈ {}", dollars(daily.month_until(today()) + more)),
            "Based on the same weekdays in up to four past weeks",
        ),
        None => ("–".to_owned(), "A forecast needs a full day of usage"),
    };
    html! { dl.card.figures {
        (figure("Spent", dollars(sum.micro_usd), html! {
            (dollars(sum.uncertain_micro_usd)) " of it estimated" @if free > 0 { "; calls without a price: " (number(free)) }
        }))
        (figure(&today().last_of_month().strftime("By %-d %B").to_string(), forecast, method))
        (figure("Model calls", number(sum.calls), format!("Tokens from a cache: {}", percent(sum.cached_tokens, sum.input_tokens))))
        (figure("Refused", number(by_budget + by_policy), format!("{by_budget} by a budget, {by_policy} by the policy")))
    } }
}

fn budget(viewer: &Viewer, standing: &v1::BudgetStanding, rows: &[v1::UsageRow]) -> [Markup; 4] {
    let v1::Budget { name, amount, .. } = standing.budget.clone().unwrap_or_default();
    let show = if name.starts_with("money/") {
        dollars
    } else {
        number
    };
    // a forecast needs all rows of the budget's subject
    let subject = name
        .strip_prefix("money/month/")
        .filter(|it| it.starts_with("user:") || viewer.may_for_all("budget.read"));
    let binds = |row: &&v1::UsageRow| {
        subject.is_some_and(|it| {
            it.split(',').all(|part| match part.split_once(':') {
                Some(("user", user)) => row.user.eq_ignore_ascii_case(user),
                Some(("team", team)) => row.team == team,
                Some(("model", model)) => row.model == model || row.target == model,
                _ => part == "all",
            })
        })
    };
    let ahead = DailySpend::of(rows.iter().filter(binds)).forecast(today());
    let resets = match standing.resets_unix_ms {
        0 => "Refills steadily".to_owned(),
        at => format!("Resets {}", time(at)),
    };
    let (class, outlook) = match (
        ahead
            .iter()
            .find(|(_, more)| standing.used + more >= amount),
        ahead.last(),
    ) {
        _ if standing.used >= amount => ("bad", format!("Used up. {resets}")),
        (Some((day, _)), _) => ("warn", day.strftime("Runs out about %-d %B").to_string()),
        (None, Some((_, more))) => (
            "faint",
            format!("Lasts: about {}", dollars(standing.used + more)),
        ),
        (None, None) => ("faint", resets),
    };
    [
        html! { code { (name) } },
        html! { progress class=(class) value=(standing.used.min(amount)) max=(amount.max(1)) aria-label="Used" {} },
        html! { (show(standing.used)) " " span.faint { "of " (show(amount)) } },
        html! { span class=(class) { (outlook) } },
    ]
}

fn breakdown(rows: &[v1::UsageRow], url: &PageUrl) -> Markup {
    let groups = grouped(rows, |it| match url.get("by") {
        "team" if it.team.is_empty() => "No team",
        "team" => &it.team,
        "model" => &it.model,
        _ => &it.user,
    });
    let most = groups.first().map_or(1, |(_, it)| it.micro_usd.max(1));
    let rows = groups.iter().take(ROWS_MAX).map(|(name, it)| {
        cells![
            name,
            html! { progress value=(it.micro_usd) max=(most) aria-label="Share" {} },
            percent(it.cached_tokens, it.input_tokens),
            html! { @if it.uncertain_micro_usd > 0 { "≈ " } (dollars(it.micro_usd)) },
        ]
    });
    html! {
        (choices(url, "by", &[("", "Person"), ("team", "Team"), ("model", "Model")]))
        (table("Who spends", ["Name", "Share?", ">Cached", ">Cost"], rows, "No model was called in this period."))
        @if groups.len() > ROWS_MAX { p.faint { "The CSV has all " (groups.len()) "." } }
    }
}

fn providers(metrics: &v1::ShowMetricsReply) -> Markup {
    let rows = metrics.providers.iter().map(|it| {
        let state = match it.outcome.as_str() {
            "" => html! { "–" },
            "ok" => html! { span.dot.ok { "answered" } },
            failure => {
                html! { span.dot.warn { "failed: " (failure) @if it.paused_ms > 0 { ", paused" } } }
            }
        };
        cells![
            html! { code { (it.target) } },
            state,
            it.first_output_ms
                .map_or("–".to_owned(), |ms| format!("{} ms", number(ms))),
            percent(it.failures, it.calls)
        ]
    });
    table(
        "Providers",
        ["Target", "Last call", ">First output?", ">Failed"],
        rows,
        "No model call was recorded in the last hour.",
    )
}
