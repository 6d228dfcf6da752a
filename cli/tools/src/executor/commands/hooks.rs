//! Claude Code's command hooks, once granted. They may run the project's code, so they run in the sandbox.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use aiex_project::{Lock, WorkspacePath};
use aiex_sandbox::{Access, Finished, Job, Mount, Tier, output_sanitizing::clip};
use aiex_tool_calls::{RunCommand, Verify};
use aiex_verify::obstacles::{GrantStanding, HostMachine};
use serde_json::{Value, json};

use super::{
    super::{Executor, create_private, guards::GuardNotes, outcome_builder::OutcomeBuilder},
    changed_files::Sources,
    exchange::Exchange,
    hook_answers::{HookAnswer, HookReport, answer_of},
    hook_inputs::hook_inputs,
    hook_selection::{Hook, HookEvent},
    hook_sources::HookSources,
    mix_in_scripts,
    planted_files::PlantedFileGuard,
    sandbox_job_builder::Start,
};
use crate::{
    FileChange, Grant, Restrictions, ToolCall, ToolOutcome, ToolStatus,
    access_log::AccessLog,
    error::{Error, Result},
};

const TIME_DEFAULT: Duration = Duration::from_secs(60);
const SAID_BYTES_MAX: usize = 4 << 10;

impl Executor {
    pub(in crate::executor) fn has_hooks(&self, event: HookEvent, call: &ToolCall) -> bool {
        !self.hook_calls(event, call, &[]).is_empty()
    }

    /// Fails when a hook objects. One that fails or asks leaves the decision to the person.
    pub(in crate::executor) fn hooks_before(
        &self,
        call: &ToolCall,
        changes: &[FileChange],
        trail: &mut AccessLog,
    ) -> Result<GuardNotes> {
        let mut notes = GuardNotes::default();
        for (hook, input) in self.hook_calls(HookEvent::PreToolUse, call, changes) {
            let Some(HookReport { answer, said }) = self.run_hook(hook, input, false, trail) else {
                continue;
            };
            match answer {
                HookAnswer::Objects => return Err(Error::Blocked { said }),
                HookAnswer::Asks | HookAnswer::Fails if notes.cautions.contains(&said) => {}
                HookAnswer::Asks | HookAnswer::Fails => notes.cautions.push(said),
                HookAnswer::FailsSilently => self.note_once(said),
                HookAnswer::Adds => notes.for_model.push(said),
            }
        }
        Ok(self.cancellation.check().map(|()| notes)?)
    }

    /// What they change, such as formatting, is part of the call.
    pub(in crate::executor) fn hooks_after(&self, call: &ToolCall, outcome: &mut ToolOutcome) {
        let calls = self.hook_calls(HookEvent::PostToolUse, call, &outcome.changes);
        if calls.is_empty() || outcome.status != ToolStatus::Ok && outcome.changes.is_empty() {
            return;
        }
        let before = (!outcome.changes.is_empty()).then(|| Sources::take(self.workspace.project()));
        let (mut trail, mut said) = (AccessLog::default(), Vec::new());
        for (hook, mut input) in calls {
            input["tool_response"] = json!({"stdout": outcome.output, "stderr": "", "filePath": input["tool_input"]["file_path"]});
            match self.run_hook(hook, input, before.is_some(), &mut trail) {
                Some(report) if report.answer == HookAnswer::FailsSilently => {
                    self.note_once(report.said);
                }
                report => said.extend(report.map(|report| report.said)),
            }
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
        OutcomeBuilder::add_remarks(outcome, &said);
    }

    /// Runs a hook at the end of a turn, and gives its objection.
    #[must_use]
    pub fn stop_hook(
        &self,
        hook: &Hook,
        restrictions: &Restrictions,
        session_id: &str,
        is_repeated: bool,
    ) -> Option<HookReport> {
        let executor = self.under(restrictions);
        session_id.clone_into(&mut executor.memory().session_id);
        let is_granted = executor
            .granted_hooks(HookEvent::Stop)
            .any(|granted| granted == hook);
        if !is_granted {
            return None;
        }
        let input = json!({"stop_hook_active": is_repeated});
        let report = executor.run_hook(hook, input, false, &mut AccessLog::default());
        // no later call would carry them
        let mut said = std::mem::take(&mut executor.memory().notices);
        let answer = report.as_ref().map_or(HookAnswer::Adds, |it| it.answer);
        said.extend(report.map(|it| it.said));
        (!said.is_empty()).then(|| HookReport {
            answer,
            said: said.join("\n"),
        })
    }

    fn note_once(&self, said: String) {
        let mut memory = self.memory();
        if memory.said_of_hooks.insert(said.clone()) {
            memory.notices.push(said);
        }
    }

    fn note_about(&self, hook: &Hook, remark: &str) {
        let (event, script) = (hook.event, &hook.script);
        self.note_once(format!("the {event:?} hook `{script:.200}`: {remark}"));
    }

    fn granted_hooks(&self, event: HookEvent) -> impl Iterator<Item = &Hook> {
        let hooks = self.config.policy.hooks.iter();
        hooks.filter(move |hook| {
            hook.event == event
                && self.standing(&Grant::Hook(hook.script.clone())) == GrantStanding::Granted
        })
    }

    /// Each hook with what it gets of the call.
    fn hook_calls(
        &self,
        event: HookEvent,
        call: &ToolCall,
        changes: &[FileChange],
    ) -> Vec<(&Hook, Value)> {
        let root = &self.config.project_root;
        let names = &self.config.policy.deny_list;
        let (own_name, name) = (
            names.whole_tool_name(&call.name),
            names.claude_tool_name(&call.name),
        );
        let inputs = std::cell::LazyCell::new(|| hook_inputs(call, &name, changes, root));
        let mut calls = Vec::new();
        for hook in self
            .granted_hooks(event)
            .filter(|_| call.name != Verify::NAME)
        {
            let wanted = inputs
                .iter()
                .filter(|input| hook.is_for(own_name, input, root));
            calls.extend(wanted.map(|(tool, input)| {
                (
                    hook,
                    json!({"tool_name": tool, "tool_input": input, "tool_use_id": call.call_id}),
                )
            }));
        }
        calls
    }

    fn run_hook(
        &self,
        hook: &Hook,
        mut input: Value,
        may_edit: bool,
        trail: &mut AccessLog,
    ) -> Option<HookReport> {
        input["hook_event_name"] = json!(hook.event);
        input["cwd"] = self.config.project_root.to_string_lossy().into();
        input["session_id"] = self.memory().session_id.clone().into();
        input["permission_mode"] = "default".into();
        input["transcript_path"] = "/dev/null".into();
        let executor = Self {
            may_write: Arc::new((may_edit || self.sandbox().can_cover_mounts()).into()),
            prepared: None,
            ..self.guarded_for_extension(self.may_start_mix(&script_parts(hook)))
        };
        trail.allowed_with("execute", &hook.script, executor.tier_note(), 0);
        // a model may have written the code that it runs
        let guard = PlantedFileGuard::start(self);
        let finished = executor.hook_run(hook, &input, may_edit);
        for remark in guard.finish(false, None).remarks() {
            self.note_about(hook, &remark);
        }
        let (answer, mut said) = match finished {
            Ok(finished) => answer_of(&finished)?,
            Err(error) => (HookAnswer::Fails, format!("cannot run: {error}")),
        };
        if answer == HookAnswer::Fails && executor.hides_history() {
            said = format!(
                "{}; .git is hidden from it, as files are unreadable by the policy or a deny list",
                said.trim()
            );
        }
        let said = format!(
            "the {:?} hook `{:.200}` {}",
            hook.event,
            hook.script,
            clip(said.trim().to_owned(), SAID_BYTES_MAX)
        );
        Some(HookReport { answer, said })
    }

    fn hook_run(&self, hook: &Hook, input: &Value, may_edit: bool) -> Result<Finished> {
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
        let mut job = self.project_job(&Start {
            project: &WorkspacePath::root(),
            program: Path::new("sh"),
            words: &words,
            environment: "dev",
            limit: self
                .config
                .policy
                .command_limit(hook.timeout_ms, TIME_DEFAULT),
        })?;
        let sources = (!may_edit && self.sandbox().can_cover_mounts())
            .then(|| HookSources::find(self.workspace.project()))
            .transpose()?;
        if let Some(sources) = &sources {
            // before those that hide a part of them
            let after_project = job
                .mounts
                .iter()
                .position(|mount| mount.to == self.config.project_root)
                .map_or(0, |at| at + 1);
            job.mounts
                .splice(after_project..after_project, sources.read_only());
        }
        self.lend_folders(hook, &mut job)?;
        job.mounts.push(Mount::same(exchange.shown(), Access::Read));
        let parts = script_parts(hook);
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
        let finished = self.run_job("hook", &job);
        for remark in sources.iter().flat_map(HookSources::changed_links) {
            self.note_about(hook, &remark);
        }
        finished
    }

    fn lend_folders(&self, hook: &Hook, job: &mut Job) -> Result<()> {
        let folder = hook
            .folder
            .canonicalize()
            .unwrap_or_else(|_| self.config.project_root.clone());
        job.env.push((
            "CLAUDE_PROJECT_DIR".to_owned(),
            folder.display().to_string(),
        ));
        if self.sandbox().tier() == Tier::Container {
            return Ok(());
        }
        let above = (folder != self.config.project_root).then_some(&folder);
        let mut first = Vec::from_iter(
            hook.lent
                .iter()
                .chain(above)
                .map(|place| Mount::same(place, Access::Read)),
        );
        if self.sandbox().can_cover_mounts() {
            let own = self
                .config
                .policy
                .hidden
                .iter()
                .flat_map(|place| place.canonicalize());
            let is_lent = |own: &PathBuf| {
                own.is_dir()
                    && hook
                        .lent
                        .iter()
                        .chain(above)
                        .any(|place| own.starts_with(place))
            };
            first.extend(
                own.filter(is_lent)
                    .map(|own| Mount::same(own, Access::Hidden)),
            );
        }
        // `~` has to lead to its scripts
        if let Some(home) = self
            .config
            .variables
            .get("HOME")
            .filter(|_| !hook.lent.is_empty())
        {
            job.env.push(("HOME".to_owned(), home.clone()));
            if self.sandbox().can_move_mounts() {
                let from = self.sandbox().place().join("hook-home");
                create_private(&from)?;
                first.insert(
                    0,
                    Mount {
                        from,
                        to: home.into(),
                        access: Access::Write,
                    },
                );
            }
        }
        job.mounts.splice(..0, first);
        job.directory = folder;
        Ok(())
    }
}

fn script_parts(hook: &Hook) -> Vec<Vec<String>> {
    RunCommand::of_words(["sh", "-c", &hook.script].map(str::to_owned).to_vec()).parts()
}
