//! The calls that wait for the viewer, and a page for each. Nothing of a plan is cut or folded.

use super::ConsolePage;
use super::event_window::EventWindow;
use super::sessions::link;
use crate::Topic;
use crate::heavy_work::heavy;
use crate::html::code::{block, diff, line_counts};
use crate::html::format::{person, time};
use crate::html::widgets::{action, heading};
use crate::live::Follows;
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_contract::{OpenApproval, PlannedEffect};
use aiex_display::{PendingCall, joined_words, one_line};
use aiex_proto::v1;
use futures_util::future::join_all;
use maud::{Markup, html};

const SESSIONS_MAX: u32 = 200;
/// Sessions that are read for their calls: first those with a request.
const READ_MAX: usize = 25;

/// The calls that the viewer can answer.
pub(super) struct Inbox {
    pub(super) calls: Vec<(v1::SessionSummary, PendingCall)>,
    pub(super) is_partial: bool,
}

pub(super) async fn waiting_sessions(viewer: &Viewer) -> Fetched<v1::FindSessionsReply> {
    viewer
        .sessions(v1::FindSessionsRequest {
            relation: v1::find_sessions_request::Relation::Involved.into(),
            only_waiting: true,
            limit: SESSIONS_MAX,
            ..Default::default()
        })
        .await
}

pub(super) async fn inbox(viewer: &Viewer) -> Fetched<Inbox> {
    let v1::FindSessionsReply {
        mut sessions,
        missing,
        ..
    } = waiting_sessions(viewer).await?;
    sessions.sort_by_key(|it| it.awaited_calls.is_empty());
    let mut inbox = Inbox {
        calls: Vec::new(),
        is_partial: sessions.len() > READ_MAX || !missing.is_empty(),
    };
    let reads = Vec::from_iter(
        sessions
            .iter()
            .take(READ_MAX)
            .map(|it| EventWindow::last_step(viewer, &it.session_id)),
    );
    for window in join_all(reads).await {
        let Ok(window) = window.inspect_err(|error| viewer.note(error)) else {
            inbox.is_partial = true;
            continue;
        };
        let (mut calls, access) = window.pending();
        calls.retain(|it| {
            access.waits_for(&window.summary.owner, &it.call.call_id, &viewer.person())
        });
        inbox
            .calls
            .extend(calls.into_iter().map(|it| (window.summary.clone(), it)));
    }
    Ok(inbox)
}

pub(super) fn url_of(session: &v1::SessionSummary, pending: &PendingCall) -> PageUrl {
    PageUrl::new(&format!("/console/approvals/{}", session.session_id), "")
        .with("call", &pending.call.call_id)
}

pub(super) fn headline(pending: &PendingCall) -> String {
    one_line(&aiex_tool_calls::headline(
        &pending.call.name,
        &pending.call.arguments,
    ))
}

pub(super) async fn list(viewer: &Viewer, url: &PageUrl) -> Fetched<ConsolePage> {
    viewer.needs("session.write")?;
    let inbox = inbox(viewer).await?;
    let body = html! {
        (heading("Approvals", ""))
        @match url.get("done") {
            "approve" => { p.card.fine role="status" { "Your approval is recorded. If the files change before the call runs, it is listed here again." } }
            "deny" => { p.card role="status" { "You denied the call." } }
            _ => {}
        }
        @for (session, pending) in &inbox.calls {
            div.card.stack {
                h2 { a href=(url_of(session, pending)) { code { (headline(pending)) } } }
                p.faint { (person(&session.owner)) " in " (session.project) ": " (link(session)) }
                @if let Some(open) = &pending.approval { (terms(open)) }
            }
        }
        @if inbox.is_partial {
            p.card { "Not every waiting session was checked. For all on the available shards, run " code { "aiex list approvals" } "." }
        } @else if inbox.calls.is_empty() {
            p.card { "No approvals are pending. A tool call appears here as soon as it needs your approval." }
        }
    };
    Ok(ConsolePage::new("Approvals", body).live(&[Topic::Sessions]))
}

/// Its stream names the call and the plan, so an update never puts another one under the reader's finger.
pub(super) async fn page(viewer: &Viewer, url: &PageUrl, id: &str) -> Fetched<ConsolePage> {
    let window = EventWindow::last_step(viewer, id).await?;
    let (calls, access) = window.pending();
    let session = &window.summary;
    let Some(pending) = calls
        .iter()
        .find(|it| ["", &it.call.call_id].contains(&url.get("call")))
    else {
        let body = html! {
            (heading("Nothing to approve", ""))
            p.card role="status" { "This call was answered, cancelled or not approved in time. See " (link(session)) "." }
        };
        return Ok(ConsolePage::new("Nothing to approve", body));
    };
    let digest = pending.plan.as_ref().map(|it| it.digest.as_str());
    let here = url_of(session, pending);
    let pin = digest.unwrap_or("none");
    let plan = heavy(|| plan(pending)).await;
    let conflicts = super::conflicts::warning(viewer, id).await;
    let body = html! {
        div { small { (session.project) " / " (link(session)) } h1 { "Approve this call?" } }
        @if ["", pin].contains(&url.get("plan")) {
            form.notice.stack method="post" action=(here) {
                @if let Some(open) = &pending.approval { (terms(open)) }
                @if window.was_planned_again(&pending.call.call_id, u64::MAX) {
                    p { b { "The files changed after this call was first shown. " } "It has not run, and earlier approvals no longer count." }
                }
                (conflicts)
                (plan)
                @if session.task_state.is_empty() {
                    p { "It runs on the machine of " b { (person(access.driver(&session.owner))) } "." }
                } @else { p { "It runs on a worker." } }
                @if viewer.may("session.write") && access.waits_for(&session.owner, &pending.call.call_id, &viewer.person()) {
                    input type="hidden" name="call" value=(pending.call.call_id);
                    input type="hidden" name="plan" value=[digest];
                    // in a textarea, Enter submits nothing
                    label id="reason" { "Reason (optional, kept in the session)" textarea name="text" rows="2" {} }
                    div.answers id="answers" { (action("deny", "Deny")) (action("approve", "Approve")) }
                } @else { p { b { "This call is waiting for someone else's approval." } } }
            }
        } @else {
            p.notice role="alert" { "The change is no longer the one that you were reading. " a href=(here) { "Review the new one" } "." }
        }
    };
    Ok(ConsolePage {
        follows: Some(Follows::Session(id.to_owned(), session.head_seq)),
        pinned: Some(
            url.with("call", &pending.call.call_id).with(
                "plan",
                Some(url.get("plan"))
                    .filter(|it| !it.is_empty())
                    .unwrap_or(pin),
            ),
        ),
        ..ConsolePage::new("Approve this call?", body)
    })
}

pub(super) fn terms(OpenApproval { terms, grants }: &OpenApproval) -> Markup {
    let from = Vec::from_iter(terms.from.iter().map(|it| person(it))).join(" or ");
    html! {
        p {
            b {
                "Needs " (terms.people) @if terms.people == 1 { " approval" } @else { " approvals" }
                @if !from.is_empty() { @if terms.people > 1 { ", one" } " from " (from) }
                ". "
            }
            "Reason: " (one_line(&terms.reason)) ". "
            @for by in grants.keys() { b { (person(by)) } " has approved. " }
            span.faint { "Without an answer it is denied at " (time(terms.expires_unix_ms)) " UTC." }
        }
    }
}

pub(super) fn plan(pending: &PendingCall) -> Markup {
    let access = pending
        .plan
        .as_ref()
        .and_then(|it| it.effect.as_ref()?.access());
    html! {
        (effect(pending))
        @if let Some(access) = access.filter(|it| !it.lines().is_empty()) {
            div.call {
                @for line in access.lines() { p.title.warn { (one_line(&line)) } }
                @if !access.hooks_diff.is_empty() { (diff("", &access.hooks_diff)) }
                @if !access.needs.is_empty() { p.title { "Only the owner of the machine can allow that, at their own terminal." } }
            }
        }
    }
}

fn effect(pending: &PendingCall) -> Markup {
    let part = |title: Markup, body: Markup| html! { div.call { p.title { (title) } (body) } };
    match pending.plan.as_ref().and_then(|it| it.effect.as_ref()) {
        Some(PlannedEffect::Change { files }) => html! { @for file in files {
            div.call {
                p.title {
                    @if file.before.is_none() { "Create " } @else if file.after.is_none() { "Delete " } @else { "Change " }
                    code { (one_line(&file.path)) }
                    @if let Some(hunks) = &file.diff { " " (line_counts(hunks)) }
                }
                @if let Some(hunks) = &file.diff { (diff(&file.path, hunks)) }
                @else { p.title.warn { "This diff is too large to be recorded, so you cannot read it here." } }
            }
        } },
        Some(PlannedEffect::Command {
            argv,
            env,
            background,
            port,
            ..
        }) => part(
            html! { "Run" @if *background { " in the background" } @if let Some(port) = port { ", opening port " (port) } },
            block(&joined_words(argv, env, "\n│ "), false),
        ),
        Some(PlannedEffect::Commit(commit)) => part(
            html! {
                @if commit.message.is_some() { "Commit as " (one_line(&commit.author)) " on " } @else { "Switch to " }
                @if commit.is_new_branch { "the new branch " }
                code { @if commit.branch.is_empty() { "HEAD" } (one_line(&commit.branch)) }
            },
            html! { @if let Some(message) = &commit.message {
                (block(message, false)) (block(&commit.files.join("\n"), false)) (diff("", &commit.diff))
            } },
        ),
        Some(PlannedEffect::Call {
            name, arguments, ..
        }) => part(
            html! { "Call " code { (one_line(name)) } },
            block(arguments, false),
        ),
        None => part(
            html! { "Call " code { (one_line(&pending.call.name)) } " (no plan was recorded)" },
            block(&pending.call.arguments, false),
        ),
    }
}
