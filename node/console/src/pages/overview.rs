//! What is wrong, what waits, what it costs. Each card is read by itself.

use super::ConsolePage;
use super::spend::{self, DailySpend};
use super::{approvals, cluster, next_actions, sessions};
use crate::Topic;
use crate::html::format::{counted, days_from, dollars, today};
use crate::html::widgets::{card_of, cells, figure, heading, table};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_proto::v1;
use maud::{Markup, html};
use std::collections::BTreeSet;

const EXPENSIVE_SHOWN: u32 = 5;
const ACTIVE_COUNTED_MAX: u32 = 200;

pub(super) async fn page(viewer: &Viewer) -> ConsolePage {
    let yesterday = days_from(today(), -1).to_string();
    let find = |wanted| viewer.card("session.list", viewer.sessions(wanted));
    let (status, metrics, usage, inbox, tasks, active, expensive) = tokio::join!(
        viewer.card("cluster.read", viewer.show_cluster(Default::default())),
        viewer.card("cluster.read", viewer.show_metrics(Default::default())),
        viewer.card("budget.read", spend::read(viewer)),
        viewer.card("session.write", approvals::inbox(viewer)),
        find(next_actions::wanted()),
        find(v1::FindSessionsRequest {
            state: "active".to_owned(),
            limit: ACTIVE_COUNTED_MAX,
            ..Default::default()
        }),
        find(v1::FindSessionsRequest {
            cost_day: yesterday.clone(),
            include_archived: true,
            limit: EXPENSIVE_SHOWN,
            ..Default::default()
        }),
    );
    let spent = if viewer.may_for_all("budget.read") {
        "Spent"
    } else {
        "You spent"
    };
    let body = html! {
        (heading("Overview", html! { small { (today().strftime("%A %-d %B, UTC")) } (super::new_task::button(viewer)) }))
        (next_actions::card(viewer, tasks.as_ref()))
        @if let Some(Ok(status)) = &status { (cluster::health(status)) }
        dl.card.figures {
            (figure_of("Waiting for you", &inbox, waiting))
            (figure_of("Active sessions", &active, |it| (
                html! { a href="/console/sessions?state=active" { (it.sessions.len()) @if !it.next_cursor.is_empty() { "+" } } },
                counted(BTreeSet::from_iter(it.sessions.iter().map(|it| &it.project)).len(), "project"),
            )))
            (figure_of(&format!("{spent} today"), &usage, |it| {
                let daily = DailySpend::of(&it.rows);
                (html! { (dollars(daily.on(today()))) }, format!("Yesterday {}", dollars(daily.on(days_from(today(), -1)))))
            }))
            (figure_of(&format!("{spent} in {}", today().strftime("%B")), &usage, month))
        }
        div.two {
            (card_of("Nodes and shards", &status, cluster::map))
            (card_of("Write latency", &metrics, cluster::latency))
            (card_of("Spend by day", &usage, |it| spend::by_day_plot(&it.rows)))
            (card_of("Most expensive yesterday", &expensive, |it| html! {
                small.legend { a href="/console/sessions?order=cost" { "All sessions by cost" } }
                (table(
                    "Most expensive yesterday",
                    ["Session", "Owner", ">Cost"],
                    it.sessions.iter().map(|it| cells![sessions::name(viewer, it), it.owner, sessions::cost(it, &yesterday)]),
                    "No session has a recorded cost for yesterday.",
                ))
            }))
        }
    };
    ConsolePage::new("Overview", body).live(&[Topic::Sessions, Topic::Usage, Topic::Cluster])
}

fn figure_of<T>(
    name: &str,
    data: &Option<Fetched<T>>,
    show: impl FnOnce(&T) -> (Markup, String),
) -> Markup {
    match data.as_ref().map(|it| it.as_ref().map(show)) {
        None => html! {},
        Some(Ok((value, note))) => figure(name, value, note),
        Some(Err(error)) => figure(name, "–", error.title()),
    }
}

fn waiting(inbox: &approvals::Inbox) -> (Markup, String) {
    let url = match &inbox.calls[..] {
        [(session, only)] => approvals::url_of(session, only),
        _ => PageUrl::new("/console/approvals", ""),
    };
    let note = inbox
        .calls
        .first()
        .map(|(session, _)| format!("From {} in {}", session.owner, session.project));
    (
        html! { a href=(url) { @if inbox.is_partial { "≥ " } (counted(inbox.calls.len(), "approval")) } },
        note.unwrap_or_default(),
    )
}

fn month(usage: &v1::ShowUsageReply) -> (Markup, String) {
    let daily = DailySpend::of(&usage.rows);
    let spent = daily.month_until(today());
    let forecast = daily
        .forecast(today())
        .pop()
        .map(|(_, more)| format!("About {} by the end of the month", dollars(spent + more)));
    let first = today().first_of_month().to_string();
    let has_unpriced = usage
        .rows
        .iter()
        .any(|it| it.day >= first && it.calls > 0 && it.micro_usd == 0);
    let notes = forecast
        .into_iter()
        .chain(has_unpriced.then(|| "Some calls have no price".to_owned()));
    (html! { (dollars(spent)) }, Vec::from_iter(notes).join(". "))
}
