//! The list of sessions, with every filter in the address.

use super::ConsolePage;
use crate::Topic;
use crate::html::format::{dollars, time};
use crate::html::widgets::{cells, field, heading, select, table};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_proto::v1;
use maud::{Markup, html};

const PAGE_SESSIONS: u32 = 50;
const STATES: [(&str, &str); 6] = [
    ("", "Any"),
    ("active", "Running or waiting"),
    ("waiting", "Waiting"),
    ("needs_action", "Tasks that need an action"),
    ("idle", "Idle"),
    ("archived", "Archived"),
];

pub(super) async fn page(viewer: &Viewer, url: &PageUrl) -> Fetched<ConsolePage> {
    let [owner, state, cost_day, cursor, project] =
        ["person", "state", "day", "after", "project"].map(|it| url.get(it).to_owned());
    let wanted = v1::FindSessionsRequest {
        words: url.get("q").split_whitespace().map(str::to_owned).collect(),
        projects: Vec::from_iter(Some(project).filter(|it| !it.is_empty())),
        by_cost: url.get("order") == "cost",
        include_archived: true,
        limit: PAGE_SESSIONS,
        owner,
        state,
        cost_day,
        cursor,
        ..Default::default()
    };
    let found = viewer.sessions(wanted).await?;
    let rows = found.sessions.iter().map(|it| {
        cells![
            name(viewer, it),
            it.owner,
            it.project,
            state_pill(it),
            time(it.updated_unix_ms),
            cost(it, url.get("day"))
        ]
    });
    let columns = [
        "Session",
        "Owner?",
        "Project?",
        "State",
        ">Changed?",
        ">Cost",
    ];
    let body = html! {
        (heading("Sessions", super::new_task::button(viewer)))
        form.filters.terse id="filters" hx-morph-skip {
            (field(url, "Search", "q", "search"))
            (field(url, "Owner", "person", "text"))
            (field(url, "Project", "project", "text"))
            (select(url, "State", "state", &STATES))
            (select(url, "Order", "order", &[("", "Last changed"), ("cost", "Cost")]))
            (field(url, "Sort by cost on day", "day", "date"))
            button type="submit" { "Search" }
        }
        div.card { (table("Sessions", columns, rows, "No session was found. To start one, run aiex in a project.")) }
        @if !found.next_cursor.is_empty() { p { a href=(url.with("after", &found.next_cursor)) { "Next page" } } }
    };
    Ok(ConsolePage::new("Sessions", body).live(&[Topic::Sessions]))
}

pub(super) fn title(session: &v1::SessionSummary) -> String {
    match session.title.trim() {
        "" => "Untitled session".to_owned(),
        title => aiex_display::one_line(title),
    }
}

pub(super) fn link(session: &v1::SessionSummary) -> Markup {
    html! { a href={ "/console/sessions/" (session.session_id) } { (title(session)) } }
}

/// Operators and auditors list sessions that they cannot open.
pub(super) fn name(viewer: &Viewer, session: &v1::SessionSummary) -> Markup {
    if viewer.may("session.read") {
        link(session)
    } else {
        html! { (title(session)) }
    }
}

pub(super) fn state_pill(session: &v1::SessionSummary) -> Markup {
    let state = session.shown_state();
    let is_fine = ["passed", "approved"].contains(&state);
    let is_bad = ["failed", "error", "conflicting", "checks failed"].contains(&state);
    let is_warning = [
        "unchecked",
        "needs an answer",
        "changes requested",
        "behind its base",
        "state unknown",
    ]
    .contains(&state);
    html! {
        @if session.awaited_calls.is_empty() {
            span.pill.fine[is_fine].bad[is_bad].warn[is_warning] {
                @if let Some(pull) = &session.task_pull_request { "#" (pull.number) " " }
                (state)
            }
        } @else { span.pill.warn { "waiting for you" } }
    }
}

/// Of one day, or of all for none. Unknown is not zero.
pub(super) fn cost(session: &v1::SessionSummary, day: &str) -> String {
    match &session.cost {
        None => "–".to_owned(),
        Some(cost) if cost.unpriced_calls == cost.calls => "unknown".to_owned(),
        Some(cost) => format!(
            "{}{}",
            if cost.unpriced_calls > 0 { "≥ " } else { "" },
            dollars(*cost.days.get(day).unwrap_or(&cost.micro_usd))
        ),
    }
}
