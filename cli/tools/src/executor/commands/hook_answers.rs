//! What a hook means by its exit code and output.

use aiex_sandbox::Finished;
use serde_json::Value;

/// What a hook had to say.
#[derive(Debug)]
pub struct HookReport {
    pub answer: HookAnswer,
    pub said: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HookAnswer {
    Objects,
    Asks,
    Fails,
    /// Exit code 1 without output. `grep -q … && exit 2` ends so when all is well, so it stops nothing; the person is told.
    FailsSilently,
    /// It passes, with something for the model.
    Adds,
}

/// `None` when it simply passes.
pub(super) fn answer_of(finished: &Finished) -> Option<(HookAnswer, String)> {
    let answer: Value = serde_json::from_str(&finished.stdout).unwrap_or_default();
    let specific = &answer["hookSpecificOutput"];
    let decision = specific["permissionDecision"]
        .as_str()
        .or(answer["decision"].as_str());
    let reasons = [
        &specific["permissionDecisionReason"],
        &answer["reason"],
        &answer["stopReason"],
    ];
    let reason = reasons
        .into_iter()
        .find_map(Value::as_str)
        .unwrap_or_default();
    Some(match finished.exit {
        Some(0) if matches!(decision, Some("deny" | "block")) || answer["continue"] == false => {
            (HookAnswer::Objects, format!("objects: {reason}"))
        }
        Some(0) if decision == Some("ask") => (HookAnswer::Asks, format!("asks: {reason}")),
        Some(0) if specific["updatedInput"].is_object() => (
            HookAnswer::Asks,
            "wants to change the call, which Aiex does not do".to_owned(),
        ),
        Some(0) => (
            HookAnswer::Adds,
            format!("adds: {}", specific["additionalContext"].as_str()?),
        ),
        Some(2) => (
            HookAnswer::Objects,
            format!("objects: {}", finished.combined()),
        ),
        Some(1) if finished.combined().is_empty() => (
            HookAnswer::FailsSilently,
            "exited with 1 and printed nothing, which counts as a pass; if it is meant as one, end the hook with `exit 0`".to_owned(),
        ),
        _ if finished
            .combined()
            .to_lowercase()
            .contains("read-only file system") =>
        {
            (
                HookAnswer::Fails,
                format!(
                    "failed, as only a hook after an edit may change the project's files: {:.500}",
                    finished.combined()
                ),
            )
        }
        _ => (
            HookAnswer::Fails,
            format!(
                "failed in the sandbox, {}: {}",
                finished.end(),
                finished.combined()
            ),
        ),
    })
}
