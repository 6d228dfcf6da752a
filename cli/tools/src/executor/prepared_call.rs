//! A call worked out before anybody is asked, and carried out exactly so or not at all.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use aiex_contract::{ExtraAccess, Need, PlannedChange, PlannedEffect, Restrictions};
use aiex_tool_calls::{Commit, Effect, RunCommand, Tool, content_hash, edit::unified_diff};

use super::{
    Executor,
    commands::{DATABASE_AT_STAKE, format_plan, is_meant_for_database, is_repeatable},
    guards::GuardNotes,
    outcome_builder::OutcomeBuilder,
    plan_writes::{PlannedFile, RefactoringNotes, WritePlan},
    unasked_run::UnaskedRun,
};
use crate::{
    Attendance, FileChange, ToolCall, ToolOutcome,
    access_log::AccessLog,
    error::{Error, Result},
    ledger::{CallKey, CallRecord},
};

/// Bytes of all diffs of one plan; the files beyond are only named.
const DIFFS_BYTES_MAX: usize = 4 << 20;
/// Stands below the notes that give the reasons.
const NEEDS_A_YES: &str = "auto mode does not do this without your yes";

/// What a call would do now.
#[derive(Debug, Clone)]
pub struct PreparedCall {
    pub effect: PlannedEffect,
    /// Running it a second time does no harm.
    pub is_repeatable: bool,
    /// Why it takes a yes of its own, which no mode, rule or `--yes` gives.
    pub cautions: Vec<String>,
    /// The sandbox confines it, and a checkpoint or Git can take it back.
    pub is_confined: bool,
    /// The notes of its plan that say why auto mode asks about it. A yes to the rest of a turn does not cover it either.
    pub reasons_to_ask: Vec<String>,
    /// True if the call was planned by [`Executor::prepare_for_auto_mode`].
    pub(super) is_for_auto_mode: bool,
    call_id: String,
    /// See [`Self::unasked`].
    unasked_run: Option<Arc<Mutex<UnaskedRun>>>,
    pub(super) for_model: Vec<String>,
    files: Vec<PlannedFile>,
    refactoring: Option<RefactoringNotes>,
    not_applied: String,
    trail: AccessLog,
}

impl PreparedCall {
    /// The plan of a command that the person typed, which runs as theirs.
    #[must_use]
    pub fn of_own_command(argv: Vec<String>) -> Self {
        let access = ExtraAccess {
            needs: vec![Need::Outside],
            ..ExtraAccess::default()
        };
        let effect = PlannedEffect::Command {
            argv,
            env: Default::default(),
            background: false,
            port: None,
            read_only: false,
            access,
        };
        Self {
            effect,
            is_repeatable: false,
            ..Self::of_files(Vec::new(), AccessLog::default())
        }
    }

    /// The same for running without anybody's yes: a command sees no private file, and changes only what undo can revert.
    #[must_use]
    pub fn unasked(&self) -> Self {
        Self {
            unasked_run: Some(Arc::default()),
            ..self.clone()
        }
    }

    /// Returns true if the call ran unasked, needed a yes after all, and was reverted. It must then be prepared again.
    pub fn was_reverted(&self) -> bool {
        self.unasked_run().is_some_and(|run| run.is_reverted)
    }

    pub(super) const fn is_unasked(&self) -> bool {
        self.unasked_run.is_some()
    }

    pub(super) fn unasked_call_id(&self) -> Option<&str> {
        self.is_unasked().then_some(&self.call_id)
    }

    pub(super) fn unasked_run(&self) -> Option<MutexGuard<'_, UnaskedRun>> {
        let run = self.unasked_run.as_ref()?;
        Some(run.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The whole texts of the files that it would change.
    pub fn changes(&self) -> Vec<FileChange> {
        let change = |file: &PlannedFile| FileChange {
            path: file.path.clone(),
            before: file.before.clone(),
            after: file.after.clone(),
        };
        self.files.iter().map(change).collect()
    }

    /// The same with only a part of its changes.
    #[must_use]
    pub fn reduced_to(&self, changes: Vec<FileChange>) -> Self {
        let file = |change: FileChange| PlannedFile {
            path: change.path,
            before: change.before,
            after: change.after,
            grades: Vec::new(),
        };
        Self {
            not_applied: self.not_applied.clone(),
            ..Self::of_files(changes.into_iter().map(file).collect(), self.trail.clone())
        }
    }

    fn of_files(files: Vec<PlannedFile>, trail: AccessLog) -> Self {
        let texts = files
            .iter()
            .map(|it| (&*it.path, it.before.as_deref(), it.after.as_deref()));
        Self {
            effect: planned_changes(texts),
            // the files tell whether it was done
            is_repeatable: true,
            cautions: Vec::new(),
            is_confined: false,
            reasons_to_ask: Vec::new(),
            is_for_auto_mode: false,
            call_id: String::new(),
            unasked_run: None,
            for_model: Vec::new(),
            files,
            refactoring: None,
            not_applied: String::new(),
            trail,
        }
    }
}

/// True for joined edits of one file each. An `edit_files` promises all of its files or none.
fn is_divisible(call: &ToolCall) -> bool {
    let Ok(Tool::EditFiles(joined)) = Tool::of(call) else {
        return false;
    };
    !joined.calls.is_empty()
        && !joined
            .calls
            .iter()
            .any(|part| matches!(part, Tool::EditFiles(_)))
}

/// Describes changes, each given as a path with the text before and after.
pub fn planned_changes<'t>(
    changes: impl Iterator<Item = (&'t str, Option<&'t str>, Option<&'t str>)>,
) -> PlannedEffect {
    let mut room = DIFFS_BYTES_MAX;
    let files = changes.map(|(path, before, after)| {
        let diff = unified_diff("", before, after);
        let diff = diff.splitn(3, '\n').nth(2).unwrap_or_default();
        let left = room.checked_sub(diff.len());
        room = left.unwrap_or(room);
        PlannedChange {
            path: path.to_owned(),
            before: before.map(content_hash),
            after: after.map(content_hash),
            diff: left.map(|_| diff.to_owned()),
        }
    });
    PlannedEffect::Change {
        files: files.collect(),
    }
}

impl Executor {
    /// Works out what a call would do: real paths, formatted texts, the exact command. Changes nothing.
    ///
    /// # Errors
    /// The outcome of a call that would be refused or fail.
    pub fn prepare(
        &self,
        call: &ToolCall,
        restrictions: &Restrictions,
    ) -> std::result::Result<PreparedCall, Box<ToolOutcome>> {
        self.prepare_as(call, restrictions, false)
    }

    /// Does the same for a call that auto mode may answer. A commit then takes only the session's own files.
    ///
    /// # Errors
    /// As [`Self::prepare`].
    pub fn prepare_for_auto_mode(
        &self,
        call: &ToolCall,
        restrictions: &Restrictions,
    ) -> std::result::Result<PreparedCall, Box<ToolOutcome>> {
        self.prepare_as(call, restrictions, true)
    }

    fn prepare_as(
        &self,
        call: &ToolCall,
        restrictions: &Restrictions,
        is_for_auto_mode: bool,
    ) -> std::result::Result<PreparedCall, Box<ToolOutcome>> {
        let mut trail = AccessLog::default();
        let executor = self.for_call(restrictions);
        let allowed = executor
            .check_private(call)
            .inspect_err(|error| trail.refused("execute", &call.name, error));
        let prepared = allowed.and_then(|()| {
            let guarded = executor.guarded_for(call);
            match Tool::of(call) {
                Ok(Tool::Commit(wanted)) => guarded.prepared_commit(&wanted, is_for_auto_mode),
                _ => guarded.prepared_past_ask_list(call, &mut trail),
            }
        });
        let prepared = prepared.and_then(|prepared| {
            let (prepared, notes) = executor.guarded_plan(call, prepared, &mut trail)?;
            Ok(PreparedCall {
                cautions: if notes.cautions.is_empty() {
                    prepared.cautions.clone()
                } else {
                    notes.cautions
                },
                for_model: notes.for_model,
                is_confined: executor.confines(call, &prepared),
                call_id: call.call_id.clone(),
                ..prepared
            })
        });
        prepared.map_err(|error| Box::new(OutcomeBuilder::error(&error, trail)))
    }

    /// Of a reply's joined edits, a guard stops only those that it objects to, as if they had come one by one.
    fn guarded_plan(
        &self,
        call: &ToolCall,
        prepared: PreparedCall,
        trail: &mut AccessLog,
    ) -> Result<(PreparedCall, GuardNotes)> {
        let mut pass =
            |changes: &[FileChange]| self.pass_guards(call, changes, Some(&prepared.effect), trail);
        let mut changes = prepared.changes();
        let refusal = match pass(&changes) {
            Ok(notes) => return Ok((prepared, notes)),
            Err(refusal @ Error::Blocked { .. }) if changes.len() > 1 && is_divisible(call) => {
                refusal
            }
            Err(error) => return Err(error),
        };
        let mut not_applied = String::new();
        changes.retain(|change| {
            let Err(error) = pass(std::slice::from_ref(change)) else {
                return true;
            };
            not_applied += &format!(
                "{}the edit of {}: {error}\nhint: {}\n",
                aiex_contract::NOT_APPLIED,
                change.path,
                error.hint()
            );
            false
        });
        // a hook that has changed its mind is held to its objection
        if changes.is_empty() || not_applied.is_empty() {
            return Err(refusal);
        }
        let notes = pass(&changes)?;
        let mut rest = prepared.reduced_to(changes);
        rest.not_applied += &not_applied;
        rest.cautions.clone_from(&prepared.cautions);
        Ok((rest, notes))
    }

    /// Carries out a call as it was prepared. `None`, and nothing was done, when a file is no longer as it was then.
    pub fn run_prepared(
        &self,
        call: &ToolCall,
        restrictions: &Restrictions,
        prepared: Arc<PreparedCall>,
    ) -> Option<ToolOutcome> {
        let executor = Self {
            prepared: Some(prepared),
            ..self.for_call(restrictions)
        };
        match executor.answer_once(call) {
            Ok(outcome) => Some(outcome),
            Err(Error::Outdated) => None,
            Err(error) => Some(OutcomeBuilder::error(&error, AccessLog::default())),
        }
    }

    /// True when the call was started with this state directory.
    pub fn has_started(&self, call: &ToolCall) -> bool {
        let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
        !matches!(self.ledger.look_up(&key), Ok(CallRecord::Nothing))
    }

    /// The texts that a write is to put in place. Needs the tree lock.
    pub(super) fn write_plan(&self, tool: Tool, trail: &mut AccessLog) -> Result<WritePlan> {
        let Some(prepared) = &self.prepared else {
            let plan = self.with_deny_list(Vec::new()).plan(tool, trail)?;
            return Ok(format_plan(self, plan, trail));
        };
        for file in &prepared.files {
            let present = self.workspace.place(&file.path).and_then(|place| {
                place.check_writable()?;
                place.root.read_text_if_any(&place.path)
            });
            if !present.is_ok_and(|it| it.map(|it| it.content) == file.before) {
                return Err(Error::Outdated);
            }
        }
        trail.clone_from(&prepared.trail);
        Ok(WritePlan {
            files: prepared.files.clone(),
            verify: !tool.terms().unverified,
            refactoring: prepared.refactoring.clone(),
            not_applied: prepared.not_applied.clone(),
        })
    }

    /// Only working a change out shows which files it reads, and its failure may quote them.
    fn prepared_past_ask_list(
        &self,
        call: &ToolCall,
        trail: &mut AccessLog,
    ) -> Result<PreparedCall> {
        let asked = &self.config.policy.ask_list.unreadable;
        if asked.is_empty() || aiex_tool_calls::effect_of(&call.name) != Some(Effect::Write) {
            return self.prepared(call, trail);
        }
        let without = self
            .with_rules(asked.iter().cloned(), &[])
            .prepared(call, &mut AccessLog::default());
        let prepared = self.prepared(call, trail);
        match (without, prepared) {
            (Ok(_), prepared) => prepared,
            (Err(refusal), Ok(prepared)) => Ok(PreparedCall {
                cautions: vec![refusal.to_string()],
                ..prepared
            }),
            (Err(refusal), Err(_)) => Err(refusal),
        }
    }

    fn prepared(&self, call: &ToolCall, trail: &mut AccessLog) -> Result<PreparedCall> {
        let as_it_came = |access| PlannedEffect::Call {
            access,
            name: call.name.clone(),
            arguments: call.arguments.clone(),
        };
        let (effect, is_repeatable) = match Tool::of(call)? {
            tool @ (Tool::WriteFile(_)
            | Tool::EditFile(_)
            | Tool::EditFiles(_)
            | Tool::Refactor(_)) => {
                let plan = self.write_plan(tool, trail)?;
                return Ok(PreparedCall {
                    refactoring: plan.refactoring,
                    not_applied: plan.not_applied,
                    ..PreparedCall::of_files(plan.files, std::mem::take(trail))
                });
            }
            Tool::RunCommand(wanted) => {
                return self
                    .prepared_command(&wanted)
                    .inspect_err(|error| trail.refused("execute", &wanted.argv.join(" "), error));
            }
            Tool::Commit(wanted) => return self.prepared_commit(&wanted, false),
            Tool::FetchPage(wanted) => {
                let access = self
                    .plan_page(&wanted)
                    .inspect_err(|error| trail.refused("connect", &wanted.url, error))?;
                (as_it_came(access), true)
            }
            Tool::External(_) => (as_it_came(ExtraAccess::default()), false),
            Tool::ReadFile(_)
            | Tool::ListFiles(_)
            | Tool::SearchText(_)
            | Tool::ReadGit(_)
            | Tool::QueryCode(_)
            | Tool::ReadDocs(_)
            | Tool::ReadOutput(_)
            | Tool::UpdateSteps(_)
            | Tool::RunSubtask(_)
            | Tool::Verify(_)
            | Tool::Evaluate(_)
            | Tool::RunTests(_) => (as_it_came(ExtraAccess::default()), true),
        };
        Ok(PreparedCall {
            effect,
            is_repeatable,
            ..PreparedCall::of_files(Vec::new(), AccessLog::default())
        })
    }

    fn prepared_command(&self, wanted: &RunCommand) -> Result<PreparedCall> {
        let mut access = self.plan_needs(wanted)?;
        self.check_command(wanted, &access)?;
        if !access.is_outside() {
            self.check_sandbox()?;
        }

        let read_only = self.runs_read_only(wanted);
        let objections = self.memory().objections.get(&wanted.words()).cloned();
        let mut cautions = Vec::new();
        let mut reasons_to_ask = Vec::new();
        if let Some(objections) = objections {
            if self.config.policy.attendance == Attendance::Nobody {
                // The state may have changed when the model tries it again.
                self.memory().objections.remove(&wanted.words());
            }
            cautions.push(self.ask_or_refuse(&objections.join(" "))?);
            reasons_to_ask = objections;
        } else if !read_only && is_meant_for_database(wanted, &wanted.commands()) {
            reasons_to_ask.push(DATABASE_AT_STAKE.to_owned());
        }
        access.notes.extend(reasons_to_ask.clone());
        // The words of any other script do not say in which environment a task starts. Auto mode tries such a script
        // and lets the sandbox decide, but a question about it still names the risk.
        if reasons_to_ask.is_empty() && !read_only && is_meant_for_database(wanted, &wanted.parts())
        {
            access.notes.push(DATABASE_AT_STAKE.to_owned());
        }

        let effect = PlannedEffect::Command {
            argv: wanted.argv.clone(),
            env: wanted.env.clone(),
            background: wanted.background,
            port: wanted.port,
            access,
            read_only,
        };
        Ok(PreparedCall {
            effect,
            is_repeatable: is_repeatable(wanted),
            cautions,
            reasons_to_ask,
            ..PreparedCall::of_files(Vec::new(), AccessLog::default())
        })
    }

    fn prepared_commit(&self, wanted: &Commit, is_for_auto_mode: bool) -> Result<PreparedCall> {
        let choice = self.git().plan_commit(wanted, is_for_auto_mode)?;
        let mut cautions = Vec::new();
        if let Some(objection) = choice.objection.map(|objection| objection.to_string()) {
            self.ask_or_refuse(&objection)?;
            // The question puts "Asked because" in front of it.
            cautions.push(objection.replacen("It ", "it ", 1));
        }

        Ok(PreparedCall {
            effect: PlannedEffect::Commit(choice.plan),
            is_repeatable: false,
            cautions,
            is_for_auto_mode,
            ..PreparedCall::of_files(Vec::new(), AccessLog::default())
        })
    }

    /// Returns the caution for a call that auto mode may not answer, or refuses the call if nobody can be asked.
    fn ask_or_refuse(&self, reasons: &str) -> Result<String> {
        if self.config.policy.attendance == Attendance::Nobody {
            let said = format!("this needs the user's yes, and nobody can be asked. {reasons}");
            return Err(Error::Blocked { said });
        }
        Ok(NEEDS_A_YES.to_owned())
    }

    /// Says whether auto mode may try the call without a question.
    fn confines(&self, call: &ToolCall, prepared: &PreparedCall) -> bool {
        let effect = &prepared.effect;
        if self.checkpoints.is_none()
            || !prepared.reasons_to_ask.is_empty()
            || effect.access().is_some_and(ExtraAccess::is_outside)
        {
            return false;
        }

        match (effect, Tool::of(call)) {
            (PlannedEffect::Change { .. }, _) => true,
            (PlannedEffect::Command { access, .. }, Ok(Tool::RunCommand(wanted))) => {
                !wanted.background
                    && self.sandbox().tier().can_hide_files()
                    && !(access.needs.contains(&Need::Git)
                        && self.may_show_private_history(&wanted))
            }
            (PlannedEffect::Commit(_), _) => {
                prepared.is_for_auto_mode && self.check_policy_on(&Need::Git).is_ok()
            }
            (PlannedEffect::Command { .. } | PlannedEffect::Call { .. }, _) => false,
        }
    }

    /// Says why no command can start here.
    fn check_sandbox(&self) -> Result<()> {
        self.project_masks()?;
        Ok(self.sandbox().check()?)
    }
}
