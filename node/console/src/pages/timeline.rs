//! A session's events as a conversation. Reads are folded; edits and failures are open.

use super::changes::hunks;
use super::event_window::EventWindow;
use crate::html::code::{block, diff, line_counts};
use crate::html::format::{counted, dollars, person, time};
use crate::html::markdown::markdown;
use crate::html::widgets::{CHECK, WARNING, icon};
use aiex_contract::StepStatus;
use aiex_contract::{ErrorCode, Event, Recorded, TurnEnd, Usage, Verdict, text_of};
use aiex_display::{one_line, visible};
use maud::{Markup, html};

const FIELD_BYTES_MAX: usize = 8 << 10;
/// Of a call that only read, or whose diff says more.
const FOLDED_BYTES_MAX: usize = 1 << 10;
const HTML_BYTES_MAX: usize = 64 << 10;
const FOLDED_MIN: usize = 3;
const FILES_SHOWN_MAX: usize = 5;

/// Also returns the last event that is not shown; 0 when all are.
pub(super) fn timeline(window: &EventWindow) -> (Markup, u64) {
    let mut entries = Vec::new();
    let mut bytes = 0;
    let mut before = window.before;
    for recorded in window.events.iter().rev() {
        let Some(entry) = entry(window, recorded) else {
            continue;
        };
        bytes += entry.0.len();
        if bytes > HTML_BYTES_MAX && !entries.is_empty() {
            before = recorded.seq;
            break;
        }
        entries.push((recorded, entry));
    }
    entries.reverse();
    let list = |run: &[(&Recorded, Markup)]| html! { @for (it, entry) in run { li id={ "e" (it.seq) } { (entry) } } };
    let runs = html! {
        @for run in entries.chunk_by(|one, next| is_routine(&one.0.event) && is_routine(&next.0.event)) {
            @let reads = run.iter().filter(|it| matches!(it.0.event, Event::ToolCallFinished { .. })).count();
            @if run.len() < FOLDED_MIN { (list(run)) } @else {
                li id={ "r" (run[0].0.seq) } { details {
                    summary { @if reads > 0 { (counted(reads, "read")) } @else { (counted(run.len(), "routine step")) } }
                    ol.talk { (list(run)) }
                } }
            }
        }
    };
    (runs, before)
}

/// Calls that only read, replies without words, and what a worker says of itself.
fn is_routine(event: &Event) -> bool {
    use aiex_contract::background::BackgroundEvent as Step;
    match event {
        Event::ModelReplied { content, .. } => text_of(content).trim().is_empty(),
        Event::ToolCallFinished {
            status,
            changes,
            accesses,
            verdict: None,
            ..
        } => {
            status == "ok"
                && changes.is_empty()
                && accesses
                    .iter()
                    .all(|it| ["read", "list", "search"].contains(&&*it.operation))
        }
        Event::ApprovalDecided {
            granted: true,
            reason,
            ..
        } => reason.starts_with("approved in advance"),
        // "not kept", "not published", "was not fetched"
        Event::Background(Step::Waiting { reason, .. }) => !reason.contains("not "),
        Event::Background(step) => matches!(
            step,
            Step::WorkerRequested { .. }
                | Step::SourceFetched { .. }
                | Step::ExecutorAssigned { .. }
                | Step::ExecutorReleased { .. }
        ),
        _ => false,
    }
}

pub(super) fn step_cost(usage: &Usage) -> String {
    match usage.micro_usd {
        Some(cost) if usage.has_tokens() => dollars(cost),
        Some(cost) => format!("about {}", dollars(cost)),
        None => "cost unknown".to_owned(),
    }
}

fn entry(window: &EventWindow, recorded: &Recorded) -> Option<Markup> {
    let who = person(&recorded.actor);
    let at = time(recorded.at_unix_ms);
    let field =
        |text: &str, show: fn(&str) -> Markup| cut(window, recorded, text, FIELD_BYTES_MAX, show);
    let plain = |text: &str| html! { p.said { (visible(text)) } };
    let said = |how: &str, text: &str| html! { p.speaker data-initial=(format!("{who:.1}")) { b { (who) } " " small { (at) (how) } } (field(text, plain)) };
    let remark = |text: String| html! { small { (at) " · " (one_line(&format!("{:.2000}", text.trim_end_matches([':', ' '])))) } };
    Some(match &recorded.event {
        Event::TurnStarted { turn, task, .. } => said(&format!(" · turn {turn}"), &task.asked()),
        Event::TurnSteered { text, .. } if recorded.actor == "node" => html! {
            details { summary { "What the model was told of the pull request" } (field(text, plain)) }
        },
        Event::TurnSteered { text, .. } => said(" · steering", text),
        Event::NoteAdded { text, .. } => said(" · note", text),
        Event::ModelReplied {
            content,
            usage,
            provider,
            ..
        } => html! {
            p.speaker.ai data-initial="A" { b { "Aiex" } " " small { (at) " · " (provider) @if provider != "offline" { " · " (step_cost(usage)) } } }
            (field(&text_of(content), markdown))
        },
        Event::ToolCallFinished { .. } => call(window, recorded)?,
        Event::ToolCallIntended {
            call_id,
            name,
            arguments,
            ..
        } => (!is_shown_later(window, recorded, call_id)).then(|| {
            remark(format!(
                "no result yet: {}",
                aiex_tool_calls::headline(name, arguments)
            ))
        })?,
        Event::ApprovalGiven { by, reason, .. }
        | Event::ApprovalDecided {
            granted: true,
            by,
            reason,
            ..
        } => remark(answered(by, "approved", reason)),
        Event::ApprovalDecided { by, reason, .. } => remark(answered(by, "denied", reason)),
        Event::ModelCallFailed { message, .. } => {
            html! { div.bad { (field(&format!("The model call failed: {message}"), plain)) } }
        }
        Event::TurnFinished {
            end:
                TurnEnd::Failed {
                    code,
                    message,
                    hint,
                },
            ..
        } if *code != ErrorCode::ApprovalDenied => {
            html! { div.bad { (field(&format!("The turn failed: {message}\n{hint}"), plain)) } }
        }
        Event::CallPlanned { call_id, .. } if window.was_planned_again(call_id, recorded.seq) => {
            remark("the plan changed, so earlier approvals no longer count".to_owned())
        }
        // an import records it again, so that erasure by age counts from then
        Event::SessionArchived if was_archived_before(window, recorded) => return None,
        other => remark(session_change(other, &who)?),
    })
}

fn was_archived_before(window: &EventWindow, recorded: &Recorded) -> bool {
    let mut newest_first = window.events.iter().rev();
    let last_change = newest_first.find(|earlier| {
        earlier.seq < recorded.seq
            && matches!(
                earlier.event,
                Event::SessionArchived | Event::SessionUnarchived
            )
    });
    last_change.is_some_and(|change| matches!(change.event, Event::SessionArchived))
}

fn is_shown_later(window: &EventWindow, recorded: &Recorded, call_id: &str) -> bool {
    let is_over = |it: &Recorded| {
        it.seq > recorded.seq
            && match &it.event {
                Event::ToolCallFinished { call_id: ended, .. } => ended == call_id,
                // shown as waiting for approval
                Event::CallPlanned {
                    call_id: planned, ..
                } => planned == call_id && !window.was_decided(call_id),
                other => matches!(other, Event::TurnFinished { .. }),
            }
    };
    window.events.iter().any(is_over)
}

fn session_change(event: &Event, who: &str) -> Option<String> {
    Some(match event {
        Event::SessionCreated {
            owner, forked_from, ..
        } => format!(
            "{owner} {} the session",
            forked_from.map_or("started", |_| "forked")
        ),
        Event::SessionShared { with, role } => format!(
            "{} may {}",
            person(with),
            role.map_or("no longer watch", |it| it.as_str())
        ),
        Event::TurnFinished { end, .. } => match end {
            TurnEnd::Completed => return None,
            TurnEnd::Failed { .. } => "the turn ended because a tool call was denied".to_owned(),
            TurnEnd::Cancelled { reason } => format!("turn cancelled: {reason}"),
            TurnEnd::LimitReached { limit } => format!("the turn reached a limit: {limit}"),
        },
        Event::SessionRetitled { title } => format!("renamed: {title}"),
        Event::SessionArchived => format!("archived by {who}"),
        Event::SessionUnarchived => format!("unarchived by {who}"),
        Event::Background(event) => event.line()?,
        Event::ConversationCompacted(_) => "the conversation was compacted".to_owned(),
        _ => return None,
    })
}

fn call(window: &EventWindow, recorded: &Recorded) -> Option<Markup> {
    let Event::ToolCallFinished {
        turn,
        call_id,
        status,
        output,
        changes,
        verdict,
        ..
    } = &recorded.event
    else {
        return None;
    };
    let headline = window.events.iter().find_map(|it| match &it.event {
        Event::ToolCallIntended {
            call_id: asked,
            name,
            arguments,
            ..
        } if asked == call_id => Some(aiex_tool_calls::headline(name, arguments)),
        _ => None,
    });
    let has_failed = status != "ok"
        || verdict
            .as_ref()
            .is_some_and(|it| it.has_failed() || it.obstacle().is_some());
    let diffs = Vec::from_iter(
        changes
            .iter()
            .take(FILES_SHOWN_MAX)
            .map(|it| (&it.path, hunks(it))),
    );
    Some(html! {
        details.call open[has_failed || !changes.is_empty()] {
            summary {
                code { (one_line(headline.as_deref().unwrap_or("tool call"))) }
                @if let [(_, hunks)] = &diffs[..] { " " (line_counts(hunks)) }
                @if status != "ok" { " " span.bad { (status) } }
            }
            @for (path, hunks) in &diffs {
                @if diffs.len() > 1 || !headline.as_ref().is_some_and(|it| it.ends_with(*path)) {
                    p.title { code { (one_line(path)) } " " (line_counts(hunks)) }
                }
                (cut(window, recorded, hunks, FIELD_BYTES_MAX / diffs.len(), |it| diff(path, it)))
            }
            @if changes.len() > diffs.len() {
                p.title { a href={ "/console/sessions/" (window.summary.session_id) "/changes?turn=" (turn) "&at=" (recorded.seq) } {
                    "All " (changes.len()) " files"
                } }
            }
            @if status != "ok" || changes.is_empty() {
                (cut(window, recorded, &output.shown(), if has_failed { FIELD_BYTES_MAX } else { FOLDED_BYTES_MAX }, |it| block(it, false)))
            }
            @if let Some(verdict) = verdict { (steps(verdict)) }
        }
    })
}

pub(super) fn steps(verdict: &Verdict) -> Markup {
    html! {
        @if let Some(obstacle) = verdict.obstacle() {
            p.title.warn { (icon(WARNING)) " " b { "This change could not be checked: " } (format!("{:.500}", visible(&obstacle.cause))) }
        }
        ul.row.verdict { @for step in &verdict.steps { li {
            @match step.status {
                StepStatus::Passed if step.has_only_old_failures() => { span.warn { (icon(WARNING)) " " (step.name) ": no new failures" } }
                StepStatus::Passed if step.passed_with_warnings() => { span.warn { (icon(WARNING)) " " (step.name) } }
                StepStatus::Passed => { span.fine { (icon(CHECK)) } " " (step.name) span.sr { " passed" } }
                StepStatus::Failed => { b.bad { (icon(WARNING)) " " (step.name) " failed" } }
                _ if step.obstacle.is_some() => { span.warn { (step.name) " not checked" } }
                _ => { span.faint { (step.name) " skipped" } }
            }
            @if step.obstacle.is_none() && step.status != StepStatus::Failed {
                " " small { (format!("{:.120}", one_line(step.detail.lines().next().unwrap_or_default()))) }
            }
        } } }
        @for findings in verdict.steps_causes_first().into_iter().filter_map(|it| it.findings_within(4_000)) { (block(&findings, false)) }
    }
}

/// The terminal's reasons begin with the verb themselves.
fn answered(by: &str, verb: &str, reason: &str) -> String {
    match reason.strip_prefix(verb) {
        Some(rest) => format!(
            "{} {verb}{}",
            person(by),
            rest.trim_start_matches(" by the person")
        ),
        None => format!("{} {verb}: {reason}", person(by)),
    }
}

fn cut(
    window: &EventWindow,
    recorded: &Recorded,
    text: &str,
    bytes_max: usize,
    show: impl Fn(&str) -> Markup,
) -> Markup {
    html! {
        @if !text.is_empty() { (show(&text[..text.floor_char_boundary(bytes_max)])) }
        @if text.len() > bytes_max {
            p.title { "Truncated. " a href={ "/console/sessions/" (window.summary.session_id) "/events/" (recorded.seq) } { "Download all of it" } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_is_archived_once_until_it_is_unarchived() {
        use Event::{SessionArchived, SessionUnarchived};
        let events = [
            SessionArchived,
            SessionArchived,
            SessionUnarchived,
            SessionArchived,
        ];
        let recorded = |(seq, event)| Recorded {
            seq,
            at_unix_ms: 0,
            actor: "user:ana".to_owned(),
            event,
        };
        let window = EventWindow {
            summary: Default::default(),
            events: (1..).zip(events).map(recorded).collect(),
            before: 0,
        };
        let page = timeline(&window).0.into_string();
        let shown = [1, 2, 3, 4].map(|seq| page.contains(&format!(r#"id="e{seq}""#)));
        assert_eq!(shown, [true, false, true, true], "{page}");
    }
}
