//! Claude Code's command hooks, once granted. They come with a repository, so they run in the sandbox.

use std::{path::Path, sync::Arc, time::Duration};

use aiex_policy::claude_tool_name;
use aiex_tool_calls::{RunCommand, Tool};
use aiex_verification::{
    obstacles::{GrantStanding, HostMachine},
    output_sanitizing::clip,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    super::Executor, changed_files::Sources, exchange::Exchange, mix_in_scripts,
    sandbox_job_builder::Start,
};
use crate::{
    FileChange, Grant, Restrictions, ToolCall, ToolOutcome, ToolStatus,
    access_log::AccessLog,
    error::{Error, Result},
    lock::Lock,
    path::WorkspacePath,
    sandbox::{Access, Finished, Mount},
};

const TIME_DEFAULT: Duration = Duration::from_secs(60);
const SAID_BYTES_MAX: usize = 4 << 10;
/// 2 objects; the others are the shell's for a program that cannot start.
const OBJECTING: [i32; 3] = [2, 126, 127];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum HookEvent {
    PreToolUse,
    PostToolUse,
    Stop,
}

/// One command of the `hooks` in a settings file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    pub event: HookEvent,
    /// A regular expression for Claude Code's name of the tool; one that is not valid matches all.
    pub matcher: String,
    pub script: String,
    pub timeout_ms: Option<u64>,
}

/// A hook that did not simply pass.
#[derive(Debug)]
pub struct HookReport {
    /// False when it failed instead.
    pub objects: bool,
    pub said: String,
}

impl Executor {
    /// Fails when a hook objects to the call, or cannot run.
    pub(in crate::executor) fn hooks_before(
        &self,
        call: &ToolCall,
        changes: &[FileChange],
        trail: &mut AccessLog,
    ) -> Result<()> {
        for hook in self.hooks(HookEvent::PreToolUse, &call.name) {
            for input in self.hook_inputs(call, changes) {
                if let Some(HookReport { said, .. }) = self.run_hook(hook, input, false, trail) {
                    return Err(Error::Blocked { said });
                }
            }
        }
        Ok(())
    }

    /// What they change, such as formatting, is part of the call.
    pub(in crate::executor) fn hooks_after(&self, call: &ToolCall, outcome: &mut ToolOutcome) {
        let hooks = self.hooks(HookEvent::PostToolUse, &call.name);
        if hooks.is_empty() || outcome.status != ToolStatus::Ok && outcome.changes.is_empty() {
            return;
        }
        let before = (!outcome.changes.is_empty()).then(|| Sources::take(self.workspace.project()));
        let (mut trail, mut said) = (AccessLog::default(), Vec::new());
        for mut input in self.hook_inputs(call, &outcome.changes) {
            input["tool_response"] =
                json!({"stdout": outcome.output, "filePath": input["tool_input"]["file_path"]});
            said.extend(
                hooks
                    .iter()
                    .filter_map(|it| self.run_hook(it, input.clone(), before.is_some(), &mut trail))
                    .map(|it| it.said),
            );
        }
        let writers = self.take_writers();
        let effects = before
            .map(|it| self.effects_since(it, None))
            .filter(|it| !it.changes.is_empty());
        *self.last_writers() = writers.filter(|_| effects.is_none());

        for change in effects.into_iter().flat_map(|it| it.changes) {
            said.push(format!("a hook changed {} after this check", change.path));
            // the turn's last check looks at it again
            outcome.verdict.iter_mut().for_each(|it| it.warm = true);
            match outcome.changes.iter_mut().find(|it| it.path == change.path) {
                Some(known) => known.after = change.after,
                None => {
                    trail.allowed_with(
                        "write",
                        &change.path,
                        aiex_contract::DURING_COMMAND.into(),
                        0,
                    );
                    outcome.changes.push(change);
                }
            }
        }
        outcome.accesses.extend(trail.into_records());
        if aiex_contract::text_and_image(&outcome.output).is_none()
            && !outcome.output.starts_with('{')
        {
            outcome
                .output
                .extend(said.iter().map(|it| format!("\n[{it}]")));
        }
    }

    /// Runs a hook at the end of a turn, and gives its objection.
    #[must_use]
    pub fn stop_hook(
        &self,
        hook: &Hook,
        restrictions: &Restrictions,
        is_repeated: bool,
    ) -> Option<HookReport> {
        let executor = self.under(restrictions);
        executor
            .hooks(HookEvent::Stop, "")
            .contains(&hook)
            .then(|| {
                executor.run_hook(
                    hook,
                    json!({"stop_hook_active": is_repeated}),
                    false,
                    &mut AccessLog::default(),
                )
            })?
    }

    fn hooks(&self, event: HookEvent, tool: &str) -> Vec<&Hook> {
        let matches = |hook: &Hook| {
            let pattern = regex::bytes::Regex::new(&format!("(?-u)^(?:{})$", hook.matcher)).ok();
            tool.is_empty()
                || hook.matcher.is_empty()
                || pattern.is_none_or(|it| it.is_match(claude_tool_name(tool).as_bytes()))
        };
        let hooks =
            self.config.policy.hooks.iter().filter(|it| {
                it.event == event && tool != aiex_tool_calls::Verify::NAME && matches(it)
            });
        hooks
            .filter(|it| self.standing(&Grant::Hook(it.script.clone())) == GrantStanding::Granted)
            .collect()
    }

    /// As Claude Code writes them; one for each file of an edit.
    fn hook_inputs(&self, call: &ToolCall, changes: &[FileChange]) -> Vec<Value> {
        let absolute = |path: &str| self.config.project_root.join(path).display().to_string();
        let inputs = match Tool::of(call) {
            Ok(Tool::RunCommand(command)) => vec![match &command.argv[..] {
                [shell, option, script] if shell.ends_with("sh") && option == "-c" => json!({"command": script}),
                words => json!({"command": words.join(" ")}),
            }],
            Ok(Tool::Commit(commit)) => vec![json!({"command": commit.message.map_or_else(|| "git switch -c".to_owned(), |it| format!("git commit -m {it:?}"))})],
            Ok(Tool::ReadFile(read)) => vec![json!({"file_path": absolute(&read.path)})],
            _ if changes.is_empty() => vec![serde_json::from_str(&call.arguments).unwrap_or_default()],
            _ => changes.iter().map(|it| json!({"file_path": absolute(&it.path), "content": it.after, "old_string": it.before, "new_string": it.after})).collect(),
        };
        inputs
            .into_iter()
            .map(|it| json!({"tool_name": claude_tool_name(&call.name), "tool_input": it}))
            .collect()
    }

    /// Gives its objection, or why it failed.
    fn run_hook(
        &self,
        hook: &Hook,
        mut input: Value,
        may_write: bool,
        trail: &mut AccessLog,
    ) -> Option<HookReport> {
        (input["hook_event_name"], input["cwd"]) = (
            json!(hook.event),
            self.config.project_root.to_string_lossy().into(),
        );
        let executor = Self {
            may_write: Arc::new(may_write.into()),
            prepared: None,
            ..self.clone()
        };
        trail.allowed_with("execute", &hook.script, executor.tier_note(), 0);
        let (objects, said) = match executor.hook_run(hook, &input) {
            Ok(finished) => objection(hook.event, &finished)?,
            Err(error) => (false, format!("cannot run: {error}")),
        };
        Some(HookReport {
            objects,
            said: format!(
                "the {:?} hook `{:.200}` {}",
                hook.event,
                hook.script,
                clip(said.trim().to_owned(), SAID_BYTES_MAX)
            ),
        })
    }

    fn hook_run(&self, hook: &Hook, input: &Value) -> Result<Finished> {
        let exchange = Exchange::new(self.sandbox().place())?;
        let file = format!("{}/input.json", exchange.shown());
        std::fs::write(&file, input.to_string())
            .map_err(|error| Error::io("preparing a hook", error))?;
        let shell = self.path_inside().find("bash").map_or("sh", |_| "bash");
        let words = [
            "-c",
            r#"exec "$0" -c "$1" <"$2""#,
            shell,
            &hook.script,
            &file,
        ]
        .map(str::to_owned);
        let limit = self
            .config
            .policy
            .command_limit(hook.timeout_ms, TIME_DEFAULT);
        let mut job = self.project_job(&Start {
            project: &WorkspacePath::root(),
            program: Path::new("sh"),
            words: &words,
            environment: "dev",
            limit,
        })?;
        job.mounts.push(Mount::same(exchange.shown(), Access::Read));
        job.env.push((
            "CLAUDE_PROJECT_DIR".to_owned(),
            self.config.project_root.display().to_string(),
        ));
        let parts =
            RunCommand::of_words(["sh", "-c", &hook.script].map(str::to_owned).to_vec()).parts();
        let mut locks = Vec::new();
        if self.may_start_mix(&parts) {
            for environment in mix_in_scripts::ENVIRONMENTS {
                locks.push(Lock::wait_unless(
                    &self.build_lock(environment),
                    &self.cancellation,
                )?);
            }
            self.lend_mix(
                &mut job,
                &exchange,
                &mix_in_scripts::test_tasks(&parts, &self.top_mixfile()),
            )?;
        }
        self.run_job("hook", &job)
    }
}

fn objection(event: HookEvent, finished: &Finished) -> Option<(bool, String)> {
    let answer: Value = serde_json::from_str(&finished.stdout).unwrap_or_default();
    let specific = &answer["hookSpecificOutput"];
    let decision = specific["permissionDecision"]
        .as_str()
        .or(answer["decision"].as_str());
    match finished.exit {
        Some(0)
            if matches!(decision, Some("deny" | "block" | "ask"))
                || answer["continue"] == false =>
        {
            let reasons = [
                &specific["permissionDecisionReason"],
                &answer["reason"],
                &answer["stopReason"],
            ];
            Some((
                true,
                format!(
                    "objects: {}",
                    reasons
                        .into_iter()
                        .find_map(Value::as_str)
                        .unwrap_or_default()
                ),
            ))
        }
        Some(0) => None,
        Some(2) => Some((true, format!("objects: {}", finished.combined()))),
        // `grep -q … && exit 2` ends with 1 when all is well
        Some(code)
            if event == HookEvent::PreToolUse && !OBJECTING.contains(&code)
                || code == 1 && finished.combined().is_empty() =>
        {
            None
        }
        _ => Some((
            false,
            format!(
                "failed in the sandbox, {}: {}",
                finished.end(),
                finished.combined()
            ),
        )),
    }
}
