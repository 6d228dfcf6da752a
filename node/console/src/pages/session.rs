//! One session: as it goes on, or as it was at an event.

use super::ConsolePage;
use super::event_window::EventWindow;
use super::timeline::{step_cost, timeline};
use super::{approvals, changes, conflicts, sessions, task};
use crate::heavy_work::heavy;
use crate::html::format::{counted, number, percent, person};
use crate::html::widgets::{action, card, select};
use crate::live::Follows;
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_contract::{Event, SessionAccess, Usage};
use aiex_proto::v1;
use maud::{Markup, html};

const EVENTS: usize = 200;
const PLAN_HTML_BYTES_MAX: usize = 12 << 10;
const FILES_LISTED_MAX: usize = 12;

pub(super) async fn page(viewer: &Viewer, url: &PageUrl, id: &str) -> Fetched<ConsolePage> {
    let at = url.number("at");
    let window = EventWindow::read(viewer, id, at, EVENTS, |_| false).await?;
    let session = &window.summary;
    let (pending, access) = window.pending();
    let plans = pending.iter().map(approvals::plan);
    let ((entries, before), plans) = heavy(|| (timeline(&window), Vec::from_iter(plans))).await;
    let title = sessions::title(session);
    let is_in_turn = at == 0 && ["running", "waiting"].contains(&&*session.state);
    let drives = viewer.may("session.write") && access.driver(&session.owner) == viewer.me.user;
    let owns = viewer.may("session.write") && session.owner == viewer.me.user;
    let conflicts = conflicts::card(viewer, id).await;
    let task = task::status(viewer, session).await?.filter(|_| at == 0);
    let tools = tools(
        viewer,
        session,
        at,
        is_in_turn && (owns || drives) && task.is_none(),
    );
    let body = html! {
        div.row.top {
            div { small { (session.project) } div.row { h1 { (title) } (sessions::state_pill(session)) } }
            @if task.is_none() { (tools) }
        }
        @if let Some(status) = &task {
            (task::card(viewer, session, status, pending.first().map(|it| approvals::url_of(session, it).to_string())))
            (tools)
        }
        div.work {
            div.card.stack {
                @if before > 0 { p { a href={ (url.with("at", before)) "#end" } { "Earlier events" } } }
                ol.talk id="talk" { (entries) }
                @if at > 0 { p { "Shown up to event " (number(at)) ". " a href={ (url.with("at", "")) "#end" } { "Go to the latest" } } }
                @for (call, plan) in pending.iter().zip(&plans).filter(|_| at == 0) {
                    div.notice.stack {
                        h2 { "Waiting for approval" }
                        @if let Some(open) = &call.approval { (approvals::terms(open)) }
                        @if plan.0.len() * pending.len() <= PLAN_HTML_BYTES_MAX { (plan) } @else { code { (approvals::headline(call)) } }
                        p { a.button.primary href=(approvals::url_of(session, call)) { "Review and answer" } }
                    }
                }
                @if drives && at == 0 {
                    // stays when the turn ends, so that what is being typed is not lost
                    form.stack.idle[!is_in_turn] id="steer" method="post" {
                        label { "Add to the running turn" textarea name="text" rows="2" required {} }
                        p { (action("steer", "Steer")) }
                    }
                }
                div id="end" {}
            }
            div.rail {
                @if at == 0 { (conflicts) }
                (card("Cost by step", cost(&window, at)))
                (card(if window.before > 0 { "Files changed in these steps" } else { "Changed files" }, files(&window, viewer)))
                (card("People", people(session, &access, url, owns)))
                (card("Continue in a terminal", html! { code.command { "aiex " @if task.is_some() { "take" } @else { "attach" } " session " (id) } }))
            }
        }
    };
    Ok(ConsolePage {
        follows: (at == 0).then(|| {
            if task.is_some_and(|it| it.is_turn_running && it.needs.is_some()) {
                Follows::Clock
            } else {
                Follows::Session(id.to_owned(), session.head_seq)
            }
        }),
        ..ConsolePage::new(&title, body)
    })
}

fn tools(viewer: &Viewer, session: &v1::SessionSummary, at: u64, may_stop: bool) -> Markup {
    let owns = viewer.may("session.write") && session.owner == viewer.me.user;
    let is_idle =
        session.state == "idle" && session.task_state.is_empty() == session.task_result.is_empty();
    html! {
        form.row.end method="post" {
            input type="hidden" name="at" value=(at);
            input type="hidden" name="turn" value=(session.turns);
            // not in the place of Stop, where a late click would hit it
            @if owns && is_idle { (action("archive", "Archive")) }
            a.button href="#end" { "Go to end" }
            @if viewer.may("session.export") { a.button href={ "/console/sessions/" (session.session_id) "/export" } { "Export" } }
            @if viewer.may("session.fork") { (action("fork", if at == 0 { "Fork" } else { "Fork here" })) }
            @if may_stop { (action("stop", "Stop")) }
            @if owns && session.state == "archived" { (action("unarchive", "Unarchive")) }
        }
    }
}

fn cost(window: &EventWindow, at: u64) -> Markup {
    let steps = Vec::from_iter(window.events.iter().filter_map(|it| match it.event {
        Event::ModelReplied { usage, .. } => Some(usage),
        _ => None,
    }));
    let most = steps
        .iter()
        .filter_map(|it| it.micro_usd)
        .max()
        .unwrap_or(0);
    let sum = steps.iter().copied().fold(Usage::default(), Usage::plus);
    let head = window.summary.head_seq;
    html! {
        @if most > 0 {
            svg.steps viewBox={ "0 0 " (steps.len().max(16) * 10) " 40" } preserveAspectRatio="none" role="img"
                aria-label="Cost of each step; the amounts are in the conversation" {
                @for (step, usage) in steps.iter().enumerate() {
                    @let height = usage.micro_usd.unwrap_or(0).saturating_mul(40).div_ceil(most);
                    rect x=(step * 10) y=(40 - height) width="7" height=(height) { title { (step_cost(usage)) } }
                }
            }
        }
        form.slider action={ "/console/sessions/" (window.summary.session_id) } {
            label { "Show up to this event" input type="range" name="at" min="1" max=(head) value=(if at == 0 { head } else { at }); }
            button type="submit" { "Show" }
        }
        dl.pairs {
            dt { "Whole session" } dd { b { (sessions::cost(&window.summary, "")) } }
            dt { "In this chart" } dd { (counted(steps.len(), "step")) }
            dt { "Tokens read" } dd { (number(sum.input_tokens)) }
            dt { "From a cache" } dd { (percent(sum.cache_read_tokens, sum.input_tokens)) }
            dt { "Tokens written" } dd { (number(sum.output_tokens)) }
        }
    }
}

fn files(window: &EventWindow, viewer: &Viewer) -> Markup {
    let id = &window.summary.session_id;
    let all = PageUrl::new(&format!("/console/sessions/{id}/changes"), "");
    html! {
        ul.links {
            @for path in changes::by_file(window, 0).keys().take(FILES_LISTED_MAX) {
                li { a href=(all.with("file", path)) { code { (aiex_display::one_line(path)) } } }
            }
            li { a href=(all) { "All changes" } }
            @if viewer.may("workspace.read") { li { a href={ "/console/code/" (id) } { "Code map and search" } } }
        }
    }
}

fn people(
    session: &v1::SessionSummary,
    access: &SessionAccess,
    url: &PageUrl,
    may_share: bool,
) -> Markup {
    html! {
        dl.pairs {
            dt { (person(&session.owner)) } dd { "owner" }
            @for (subject, role) in &access.members { dt { (person(subject)) } dd { "may " (role.as_str()) } }
        }
        @if may_share {
            details id="share" hx-morph-skip { summary { "Share" } form.stack method="post" {
                label { "User, or role:NAME" input type="text" name="with" required; }
                (select(url, "Access", "role", &[("watch", "Watch"), ("approve", "Approve"), ("drive", "Drive"), ("none", "None")]))
                (action("share", "Set access"))
            } }
        }
    }
}
