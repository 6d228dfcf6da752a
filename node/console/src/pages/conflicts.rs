//! What the conflict radar says of a session: a card beside it, and a page with the other side's lines.

use super::ConsolePage;
use crate::Topic;
use crate::html::code::diff;
use crate::html::format::time;
use crate::html::widgets::{card_of, heading};
use crate::problem::Fetched;
use crate::viewer::Viewer;
use aiex_display::one_line;
use aiex_proto::v1::{ConflictReport, ShowConflictsRequest, TreeConflict};
use maud::{Markup, html};

const ON_CARD_MAX: usize = 3;

async fn read(viewer: &Viewer, id: &str) -> Fetched<ConflictReport> {
    viewer
        .show_conflicts(ShowConflictsRequest {
            session_id: id.to_owned(),
        })
        .await
}

pub(super) async fn card(viewer: &Viewer, id: &str) -> Markup {
    let report = viewer.card("session.read", read(viewer, id)).await;
    card_of("Conflicts", &report, |it| {
        html! {
            div.stack {
                p.faint[it.conflicts.is_empty()] { (it.summary()) }
                @for conflict in it.conflicts.iter().take(ON_CARD_MAX) { div.notice { (sentence(conflict)) } }
                @if it.compared_trees > 0 { p { a href={ "/console/sessions/" (id) "/conflicts" } { "Conflicts in detail" } } }
            }
        }
    })
}

/// For whoever is asked to approve; nothing when there is no conflict.
pub(super) async fn warning(viewer: &Viewer, id: &str) -> Markup {
    match viewer.card("session.read", read(viewer, id)).await {
        Some(Ok(report)) if !report.conflicts.is_empty() => html! {
            p { b { "This session's changes conflict with other work. " } a href={ "/console/sessions/" (id) "/conflicts" } { "Conflicts in detail" } }
            @for it in report.conflicts.iter().take(ON_CARD_MAX) { (sentence(it)) }
        },
        Some(Err(_)) => html! { p { "Conflicts with other sessions could not be checked." } },
        Some(Ok(_)) | None => html! {},
    }
}

pub(super) async fn page(viewer: &Viewer, id: &str) -> Fetched<ConsolePage> {
    let report = read(viewer, id).await?;
    let lists = [
        ("Would break the merge", &report.conflicts),
        ("Overlaps", &report.overlaps),
        ("Callers", &report.callers),
    ];
    let body = html! {
        (heading("Conflicts", html! { a.button href={ "/console/sessions/" (id) } { "Back to the session" } }))
        p {
            (report.summary())
            @if report.not_checked.is_empty() { " This session's files were last read: " (time(report.reported_unix_ms)) }
        }
        p { small { "Large files and some types of files are not compared; " code { "aiex show conflicts" } " in the checkout names them." } }
        @for (title, list) in lists.iter().filter(|it| !it.1.is_empty()) {
            section.card.stack { h2 { (title) } @for it in *list { (with_other_side(it)) } }
        }
    };
    Ok(ConsolePage::new("Conflicts", body).live(&[Topic::Conflicts, Topic::Sessions]))
}

fn sentence(it: &TreeConflict) -> Markup {
    html! { p { code { (one_line(&it.path)) ":" (it.line) } ": " (one_line(&it.message)) (one_line(&it.provenance())) } }
}

fn with_other_side(it: &TreeConflict) -> Markup {
    html! {
        (sentence(it))
        @if let Some(other) = &it.other {
            p {
                a href={ "/console/sessions/" (other.session_id) } { (other.user) ": " (one_line(&other.title)) }
                " · " code { (one_line(&other.path)) } " · " (time(other.reported_unix_ms))
            }
            @if !other.diff.is_empty() { (diff(&other.path, &other.diff)) }
        } @else {
            small { "That session is not shared with you." }
        }
    }
}
