//! The head of a task's page: its result, the pull request, the answer, the files, and what can be done next.

use crate::html::format::counted;
use crate::html::markdown::{is_web_link, markdown};
use crate::html::widgets::action;
use crate::problem::Fetched;
use crate::viewer::Viewer;
use aiex_contract::background::{
    BackgroundPhase as Phase, BackgroundStatus, NextAction, SentWork, TaskResult,
};
use aiex_display::{one_line, visible};
use aiex_proto::v1;
use maud::{Markup, html};

const FILES_NAMED_MAX: usize = 3;
/// Of a reply that is being written.
const TAIL_BYTES_MAX: usize = 16 << 10;

/// `None` for a session that is no task.
pub(super) async fn status(
    viewer: &Viewer,
    session: &v1::SessionSummary,
) -> Fetched<Option<BackgroundStatus>> {
    if session.task_state.is_empty() {
        return Ok(None);
    }
    let reply = viewer
        .show_worker(v1::ShowWorkerRequest {
            session_id: session.session_id.clone(),
        })
        .await?;
    Ok(serde_json::from_str(&reply.status_json).ok())
}

pub(super) fn card(
    viewer: &Viewer,
    session: &v1::SessionSummary,
    status: &BackgroundStatus,
    approval: Option<String>,
) -> Markup {
    let Some(work) = status.work() else {
        return html! {};
    };
    let (id, written) = (&session.session_id, &status.answer_so_far);
    let report = work
        .present_report()
        .map(|it| &it.1)
        .filter(|_| !status.is_turn_running);
    let answer = if written.is_empty() {
        work.answer()
    } else {
        &written[written.ceil_char_boundary(written.len().saturating_sub(TAIL_BYTES_MAX))..]
    };
    let may_act = viewer.may("session.write")
        && session.state != "archived"
        && status.is_open_to(&viewer.person());
    html! {
        section.card.stack id="task" aria-label="Task" {
            div role="status" {
                (headline(status))
                @if !status.reason.is_empty() { p.said { (visible(&status.reason)) } }
                @if status.phase.is_at_rest() {
                    @if let Some(pull) = status.pull().filter(|it| !it.words().is_empty()) { p { b { "Pull request: " (pull.words().join(", ")) } } }
                    @for remark in status.remarks() { p { small { (visible(&remark)) } } }
                }
                @if status.phase == Phase::Failed {
                    small { (visible(&status.hint.replace("--continue", &format!("--session {id}")))) }
                }
            }
            div.row {
                @if let Some(url) = approval { a.button.primary href=(url) { "Review the call" } }
                @if may_act && status.next_action().is_some_and(|it| it.request().is_some() || it == NextAction::CheckWithBase) {
                    (super::next_actions::button(session))
                }
                (published(status, work))
                @if work.tree != work.base() {
                    a.button href={ "/console/sessions/" (id) "/changes" } {
                        "Diff" @if let Some(it) = report { " of " (counted(it.file_count, "file")) }
                    }
                }
            }
            @if !answer.is_empty() {
                section.answer.writing[status.is_turn_running] id="answer" aria-label="Answer" tabindex="0" { (markdown(answer)) }
            }
            @if let Some(it) = report.filter(|it| it.file_count > 0) {
                ul {
                    @for path in it.files.iter().take(FILES_NAMED_MAX) { li { code { (one_line(path)) } } }
                    @if it.file_count > FILES_NAMED_MAX { li { small { "and " (it.file_count - FILES_NAMED_MAX) " more" } } }
                }
            }
            @if may_act { (next(status, work)) }
            @if let Some(it) = report.filter(|it| it.verdict.applies()) {
                div.call {
                    (super::timeline::steps(&it.verdict))
                    @for tests in it.verdict.steps.iter().flat_map(|it| &it.tests).filter(|it| !it.untested.is_empty()) {
                        p.title { "Changed, and run by no test: " code { (one_line(&tests.untested.join(", "))) } }
                    }
                }
            }
        }
    }
}

fn headline(status: &BackgroundStatus) -> Markup {
    let (class, words) = match (status.phase, status.result()) {
        (Phase::Done, Some(TaskResult::Passed)) => ("fine", "Result: passed"),
        (Phase::Done, Some(TaskResult::Failed)) => ("bad", "Result: failed"),
        (Phase::Done, Some(TaskResult::Unchanged)) => ("faint", "Result: unchanged"),
        (Phase::Done, Some(TaskResult::NeedsAnswer)) => ("warn", "Result: needs an answer"),
        (Phase::Done, Some(TaskResult::Unchecked) | None) => ("warn", "Result: unchecked"),
        (Phase::Failed, _) => ("bad", "Stopped by an error"),
        (Phase::Cancelled, _) => ("faint", "Cancelled"),
        (Phase::WaitingForApproval, _) => ("warn", "Waiting"),
        (Phase::Queued, _) => ("faint", "Queued"),
        (Phase::Starting, _) => ("faint", "Starting…"),
        (Phase::Working, _) => ("faint", "Working…"),
        (Phase::Publishing, _) => ("faint", "Publishing…"),
        (Phase::Recalled | Phase::Local, _) => ("faint", "Stopped"),
    };
    html! { h2 class=(class) { (words) } }
}

fn published(status: &BackgroundStatus, work: &SentWork) -> Markup {
    html! {
        @if let Some(it) = &work.publication {
            @if let Some(url) = it.pull_request.as_ref().filter(|it| is_web_link(it)) {
                a.button.primary[status.next_action() == Some(NextAction::Merge)] href=(url) rel="noreferrer" {
                    @if it.is_draft { "Draft pull request" } @else { "Pull request" }
                    @if let Some(number) = it.number { " #" (number) }
                }
            } @else { span { "Pushed to " code { (one_line(&it.branch)) } } }
            @if status.phase.is_at_rest() && is_unpublished(work) { small { "It lacks the latest changes." } }
        }
    }
}

fn is_unpublished(work: &SentWork) -> bool {
    work.branch
        .anchor
        .as_ref()
        .is_none_or(|it| it.tree != work.tree || it.merged_tree.is_some())
}

fn next(status: &BackgroundStatus, work: &SentWork) -> Markup {
    let is_at_rest = status.phase.is_at_rest();
    let has_pull = work
        .publication
        .as_ref()
        .is_some_and(|it| it.pull_request.is_some());
    let can_publish = work.request.remote.is_some()
        && work.tree != work.base()
        && (!has_pull || is_unpublished(work) || work.failure.is_some());
    html! {
        @if !is_at_rest { form id="cancel" method="post" { (action("cancel", "Cancel task")) } }
        @if is_at_rest && can_publish {
            form.row id="publish" method="post" {
                @if status.hint.contains("--allow-ci-changes") {
                    label.row { input type="checkbox" name="allow_ci" required; "Let the changed CI files run with the repository's secrets" }
                }
                (action("publish", "Publish as a pull request"))
            }
        }
        @if !work.tree.is_empty() {
            // stays while a draft is in it
            form.filters.idle[!is_at_rest] id="follow-up" method="post" {
                input type="hidden" name="key" value=(status.turns);
                label {
                    @if status.result() == Some(TaskResult::NeedsAnswer) { "Your answer" } @else { "Follow-up" }
                    textarea name="text" rows="2" required {}
                }
                (action("ask", "Send"))
            }
        }
    }
}
