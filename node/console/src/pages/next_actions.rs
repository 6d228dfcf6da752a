//! The tasks that need their sender, each with one button.

use super::sessions;
use crate::html::markdown::is_web_link;
use crate::html::widgets;
use crate::problem::Fetched;
use crate::viewer::Viewer;
use aiex_contract::background::NextAction;
use aiex_proto::v1;
use maud::{Markup, html};

const TITLE: &str = "Tasks that need you";
const SHOWN_MAX: usize = 8;
const READ_MAX: u32 = 100;

pub(super) fn wanted() -> v1::FindSessionsRequest {
    v1::FindSessionsRequest {
        relation: v1::find_sessions_request::Relation::Involved.into(),
        state: "needs_action".to_owned(),
        limit: READ_MAX,
        ..Default::default()
    }
}

fn action_of(session: &v1::SessionSummary) -> Option<NextAction> {
    serde_json::from_value(session.task_next_action.clone().into()).ok()
}

/// Nothing while no task needs the viewer.
pub(super) fn card(viewer: &Viewer, found: Option<&Fetched<v1::FindSessionsReply>>) -> Markup {
    let found = match found.filter(|_| viewer.may("session.write")) {
        Some(Ok(found)) if !found.sessions.is_empty() => found,
        Some(Err(error)) => return widgets::card(TITLE, error.explained()),
        Some(Ok(_)) | None => return html! {},
    };
    let mut tasks = Vec::from_iter(&found.sessions);
    tasks.sort_by_key(|it| action_of(it));
    html! {
        section.card id="next-actions" {
            h2 { (TITLE) }
            @for task in tasks.iter().take(SHOWN_MAX) {
                div.row.task id={ "task-" (task.session_id) } {
                    div { (sessions::link(task)) " " small { (task.project) } }
                    (sessions::state_pill(task))
                    div.end { (button(task)) }
                }
            }
            @if tasks.len() > SHOWN_MAX { p { a href="/console/sessions?state=needs_action" { "All tasks that need an action" } } }
        }
    }
}

pub(super) fn button(task: &v1::SessionSummary) -> Markup {
    let Some(action) = action_of(task) else {
        return html! {};
    };
    let page = format!("/console/sessions/{}", task.session_id);
    let pull = task
        .task_pull_request
        .as_ref()
        .filter(|it| is_web_link(&it.url));
    let label = match action {
        NextAction::Answer => "Answer",
        NextAction::SeeError => "See the error",
        NextAction::SeeUnchecked => "See what was not checked",
        NextAction::ResolveConflicts => "Resolve the conflicts",
        NextAction::FixFailure => "Fix the failure",
        NextAction::FixChecks => "Fix the checks",
        NextAction::AddressReview => "Address the review",
        NextAction::CheckWithBase => "Merge the base and check",
        NextAction::Merge => "Review and merge",
    };
    html! {
        @if let Some(request) = action.request() {
            form method="post" action=(page) {
                input type="hidden" name="key" value=(task.turns);
                input type="hidden" name="text" value=(request);
                button.primary type="submit" name="do" value="ask" { (label) }
            }
        } @else if action == NextAction::CheckWithBase {
            form method="post" action=(page) { button.primary type="submit" name="do" value="publish" { (label) } }
        } @else if let Some(pull) = pull.filter(|_| action == NextAction::Merge) {
            a.button href=(pull.url) rel="noreferrer" { (label) }
        } @else { a.button href=(page) { (label) } }
    }
}
