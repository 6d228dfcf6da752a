//! The last check of a turn: what no new VM has passed yet is verified once more, all together.
//!
//! The executor knows whether the session's work has passed. It asks for the check with a warm verdict, or in the
//! request. Executors before 0.5.0 do neither after a command, and verify only the paths that they are given.

use crate::offline_fallback::speaker;
use crate::turn::executor_call_id;
use aiex_llm::OFFLINE;
use aiex_session::StepStatus;
use aiex_session::{FinishedToolCall, SessionId, ToolCallIntent, Turn, Verdict, VerdictStep};
use aiex_tool_calls::{RunCommand, RunTests, Verify};
use serde_json::json;
use std::collections::BTreeSet;

const TOOL: &str = Verify::NAME;
/// Only for calls without a verdict, from executors before 0.5.0.
const SOURCES: [&str; 4] = [".ex", ".exs", ".heex", ".eex"];

/// The call that a turn needs before it ends. None while nothing has run since the last change failed.
pub(crate) fn wanted(turn: &Turn, session: SessionId) -> Option<ToolCallIntent> {
    let call_id = executor_call_id(TOOL, session, turn, 0);
    due_check(turn, call_id)
}

/// Returns the same check for a moment within a reply, right before the call that commits or pushes. If nothing
/// changes afterwards, the turn ends without another check.
pub(crate) fn wanted_before(turn: &Turn, publishing_call_id: &str) -> Option<ToolCallIntent> {
    let call_id = id_of_check_before(publishing_call_id);
    let mut finished = turn.finished_tool_calls.iter();
    if finished.any(|call| call.call_id == call_id) {
        return None;
    }

    due_check(turn, call_id)
}

/// Returns the id of the check that runs before a call. Every node derives the same id.
pub(crate) fn id_of_check_before(publishing_call_id: &str) -> String {
    let digest = blake3::hash(publishing_call_id.as_bytes()).to_hex();
    format!("{TOOL}_{}", &digest.as_str()[..24])
}

fn due_check(turn: &Turn, call_id: String) -> Option<ToolCallIntent> {
    let must_pass = must_pass(turn);
    let open = paths_due(turn)?;
    let mut arguments = json!({ "paths": open, "confirm": true });
    if !must_pass.is_empty() {
        arguments["must_pass"] = must_pass.into();
    }
    (speaker(turn) != OFFLINE).then(|| ToolCallIntent {
        call_id,
        tool_use_id: None,
        name: TOOL.to_owned(),
        arguments: arguments.to_string(),
    })
}

/// True when the last verdict is outdated: another one follows the answer.
pub(crate) fn is_due(turn: &Turn) -> bool {
    paths_due(turn).is_some()
}

fn paths_due(turn: &Turn) -> Option<BTreeSet<&String>> {
    let is_inherited = turn
        .task
        .ask_options()
        .is_some_and(|options| options.has_unchecked_work);
    unconfirmed(&turn.finished_tool_calls).filter(|open| {
        !open.is_empty()
            || !must_pass(turn).is_empty()
            || is_asked_for(&turn.finished_tool_calls, is_inherited)
    })
}

fn must_pass(turn: &Turn) -> &[String] {
    turn.task
        .ask_options()
        .map_or(&[], |options| &options.must_pass)
}

/// Also for work that has no path in this turn: a binary file, a merge, an earlier turn.
fn is_asked_for(calls: &[FinishedToolCall], is_inherited: bool) -> bool {
    let last = calls
        .iter()
        .rfind(|call| verdict(call).is_some() || is_postponed(call) || is_confirmation(call));
    last.map_or(is_inherited, |call| {
        call.verdict
            .as_ref()
            .is_some_and(|verdict| verdict.warm || is_confirmation(call) && !holds(verdict))
    })
}

fn is_postponed(call: &FinishedToolCall) -> bool {
    call.verdict == Some(Verdict::POSTPONED)
}

fn unconfirmed(calls: &[FinishedToolCall]) -> Option<BTreeSet<&String>> {
    let decides = |call: &FinishedToolCall| {
        verdict(call).is_some()
            || is_postponed(call)
            || !call.changed_paths.is_empty()
            || is_confirmation(call)
    };
    if let Some(at) = calls.iter().rposition(decides) {
        // a command may have removed the cause, as a migration does
        let has_run_since = calls[at + 1..]
            .iter()
            .any(|it| [RunCommand::NAME, RunTests::NAME].contains(&&*it.name) && it.status == "ok");
        if !has_run_since
            && (is_confirmation(&calls[at]) || verdict(&calls[at]).is_some_and(is_final_failure))
        {
            return None;
        }
    }
    let mut open: BTreeSet<&String> = BTreeSet::new();
    for call in calls {
        let changed = call.changed_paths.iter();
        match verdict(call) {
            Some(verdict) if is_confirmation(call) && !holds(verdict) => {}
            // also when it was denied: asking again would not end
            _ if is_confirmation(call) => open.clear(),
            Some(verdict) if holds(verdict) && !verdict.warm => {
                open.retain(|path| !call.changed_paths.contains(path));
            }
            Some(_) => open.extend(changed),
            None if is_postponed(call) => open.extend(changed),
            None => open.extend(changed.filter(|path| SOURCES.iter().any(|it| path.ends_with(it)))),
        }
    }
    Some(open)
}

/// True when the turn was about to end, and its last check found no failure that is news to the model.
pub(crate) fn is_given(turn: &Turn) -> bool {
    let Some((last, earlier)) = turn.finished_tool_calls.split_last() else {
        return false;
    };
    let mut failed = verdict(last)
        .into_iter()
        .flat_map(|it| &it.steps)
        .filter(|it| it.status == StepStatus::Failed);
    is_confirmation(last) && failed.all(|step| was_seen(step, earlier))
}

/// True when the step failed so the last time that it ran, and no source has changed since.
fn was_seen(step: &VerdictStep, earlier: &[FinishedToolCall]) -> bool {
    let names = |step: &VerdictStep| {
        BTreeSet::from_iter(step.tests.iter().flat_map(|it| it.counted().cloned()))
    };
    for call in earlier.iter().rev() {
        let mut steps = verdict(call).into_iter().flat_map(|it| &it.steps);
        if let Some(then) =
            steps.find(|it| it.name == step.name && it.status != StepStatus::Skipped)
        {
            return then.status == StepStatus::Failed && names(step).is_subset(&names(then));
        }
        if is_postponed(call)
            || call
                .changed_paths
                .iter()
                .any(|path| SOURCES.iter().any(|it| path.ends_with(it)))
        {
            break;
        }
    }
    false
}

/// The verdict on a change; that of `run_tests` only says why tests could not run.
pub(crate) fn verdict(call: &FinishedToolCall) -> Option<&Verdict> {
    call.verdict
        .as_ref()
        .filter(|_| call.name != RunTests::NAME && !is_postponed(call))
}

fn holds(verdict: &Verdict) -> bool {
    !verdict.has_failed() && verdict.obstacle().is_none()
}

/// A red test, perhaps an intended one, must not hide what the files that were left for later would show.
fn is_final_failure(verdict: &Verdict) -> bool {
    let mut tests = verdict.steps.iter().flat_map(|step| &step.tests);
    !holds(verdict) && tests.all(|tests| tests.files.deferred == 0)
}

/// The ids of a model's own calls begin otherwise.
fn is_confirmation(call: &FinishedToolCall) -> bool {
    call.call_id.starts_with(TOOL)
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_session::Content;

    /// `HOW PATH`, where `HOW` is a verdict, `none`, or `confirm-` and one of those.
    fn call(text: &str) -> FinishedToolCall {
        let (how, path) = text.split_once(' ').unzip();
        let how = how.unwrap_or(text);
        let own = how.strip_prefix("confirm-");
        let kind = own.unwrap_or(how);
        let status = if kind == "failed" { kind } else { "passed" };
        let step = json!({"name": "tests", "status": status, "detail": "", "duration_ms": 0});
        let verdict = json!({"steps": [step], "warm": kind == "warm"});
        FinishedToolCall {
            call_id: own.map_or("tool", |_| TOOL).to_owned(),
            name: own.map_or("edit_file", |_| TOOL).to_owned(),
            arguments: String::new(),
            status: "ok".to_owned(),
            output: Content::Inline(String::new()),
            changed_paths: Vec::from_iter(path.map(str::to_owned)),
            verdict: (kind != "none").then(|| serde_json::from_value(verdict).unwrap()),
        }
    }

    #[test]
    fn the_executor_asks_for_a_check_of_work_without_paths() {
        let postponed = || FinishedToolCall {
            verdict: Some(Verdict::POSTPONED),
            ..call("none")
        };
        for (calls, is_inherited, expected) in [
            (vec![call("none")], false, false),
            (vec![call("none")], true, true),
            (vec![call("fresh a.ex")], true, false),
            (vec![call("fresh a.ex"), postponed()], false, true),
            (vec![postponed(), call("confirm-fresh")], false, false),
            (vec![call("confirm-none")], true, false),
        ] {
            assert_eq!(is_asked_for(&calls, is_inherited), expected, "{calls:?}");
        }
    }

    #[test]
    fn files_that_a_red_edit_left_out_run_in_the_last_check() {
        let mut red = call("failed a.ex");
        red.verdict.as_mut().unwrap().steps[0].tests =
            serde_json::from_value(json!({"files": {"deferred": 1}})).unwrap();
        assert_eq!(unconfirmed(&[red]).unwrap().len(), 1);
    }

    #[test]
    fn what_no_new_vm_has_passed_is_confirmed_once() {
        for (calls, expected) in [
            ("fresh a.ex", ""),
            ("fresh a.ex, warm b.ex", "b.ex"),
            ("warm a.ex, fresh a.ex", ""),
            ("warm a.ex, failed b.ex", ""),
            ("failed a.ex, fresh b.ex", "a.ex"),
            ("none a.ex, none README.md", "a.ex"),
            ("warm a.ex, confirm-fresh", ""),
            ("warm a.ex, confirm-none", ""),
            ("warm a.ex, confirm-failed, warm b.ex", "a.ex b.ex"),
        ] {
            let finished: Vec<_> = calls.split(", ").map(call).collect();
            let open = unconfirmed(&finished).unwrap_or_default();
            let open: Vec<&str> = open.into_iter().map(String::as_str).collect();
            assert_eq!(open.join(" "), expected, "{calls}");
        }
    }
}
