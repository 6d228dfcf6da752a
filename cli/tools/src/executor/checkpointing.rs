//! Puts a checkpoint around every call that may change the tree. A store that fails costs the checkpoint, not the call.

use std::{collections::BTreeSet, path::PathBuf};

use aiex_checkpoints::{
    BegunCommand, Checkpoint, Checkpoints, Config, Error, Evidence, GitReport, Overwritten,
    TakeBackScope, WorkStep, named,
};
use aiex_contract::{
    BY_COMMAND_ALONE, DURING_COMMAND, FileAccess, IGNORED_KEPT, NO_COPY_KEPT, Need, PlannedEffect,
};
use aiex_project::clock::today_ms;
use aiex_tool_calls::{
    Commit, Effect, Evaluate, FetchPage, RunCommand, RunTests, Tool, effect_of, headline,
};
use aiex_verify::obstacles::HostMachine as _;

use super::{Executor, PreparedCall, commands::SiblingsAtStart, session_record::SessionRecord};
use crate::{FileChange, ToolCall, ToolOutcome, Verdict, VerdictOutcome, ledger::CallKey};

/// Access records of one command for kept files, and for lost ones.
const RECORDED_MAX: usize = 100;

/// One call with its checkpoint.
struct CheckpointedCall<'c> {
    tools: &'c Executor,
    store: &'c Config,
    call: &'c ToolCall,
    prepared: Option<&'c PreparedCall>,
    /// Of the session whose work the call is.
    record: Option<&'c SessionRecord>,
}

/// With whether the tree has changed.
type CheckpointedOutcome = (ToolOutcome, Result<bool, Error>);

impl Executor {
    #[must_use]
    pub fn keeping_checkpoints_in(mut self, store: Option<Config>) -> Self {
        self.checkpoints = store;
        self
    }

    /// Gives the outcome, and a warning when no checkpoint could be made or files changed beside the call.
    pub fn with_checkpoint(
        &self,
        call: &ToolCall,
        prepared: Option<&PreparedCall>,
        run: impl FnOnce() -> ToolOutcome,
    ) -> (ToolOutcome, Option<String>) {
        let tool = Tool::of(call).ok();
        let has_written_before = self.record_background_writes();
        if matches!(&tool, Some(Tool::RunCommand(wanted)) if wanted.background) {
            self.background.writes().mark(&call.call_id);
        }
        let is_step = may_write_tree(call, prepared.map(|prepared| &prepared.effect));
        let (mut outcome, warning) = if is_step {
            self.as_step(call, prepared, run)
        } else {
            (run(), None)
        };
        if effect_of(&call.name) == Some(Effect::Write) {
            self.background.writes().accept(&outcome);
        }
        let has_written = self
            .background
            .writes()
            .record_after(is_step.then_some(&call.call_id));
        let may_write_later = is_step && self.background.writes().is_active();
        let is_last_check = matches!(&tool, Some(Tool::Verify(wanted)) if wanted.confirm);
        if (has_written_before || has_written || may_write_later) && !is_last_check {
            self.ask_for_last_check(&mut outcome);
        }
        let breaches = self.background.writes().take_breaches();
        breaches.add_to(&mut outcome);
        let mut notices =
            Vec::from_iter(warning.or_else(|| self.background.writes().take_notice()));
        notices.extend(
            self.background
                .ignored()
                .take_notices("the check of an edit"),
        );
        notices.append(&mut self.memory().notices);
        notices.extend(self.take_sandbox_remark());
        (outcome, (!notices.is_empty()).then(|| notices.join("; ")))
    }

    pub(super) fn record_background_writes(&self) -> bool {
        let (Some(store), Some(record)) = (&self.checkpoints, self.session_record()) else {
            return false;
        };
        let mut writes = self.background.writes();
        writes.follow(store, &record);
        writes.record()
    }

    fn as_step(
        &self,
        call: &ToolCall,
        prepared: Option<&PreparedCall>,
        run: impl FnOnce() -> ToolOutcome,
    ) -> (ToolOutcome, Option<String>) {
        let effect = effect_of(&call.name);
        let planned = prepared.map(|prepared| &prepared.effect);
        let is_work = effect != Some(Effect::Check)
            && !matches!(
                planned,
                Some(PlannedEffect::Command {
                    read_only: true,
                    ..
                })
            );
        let record = self.session_record().filter(|_| is_work);
        let was_unchecked = record.as_ref().is_some_and(SessionRecord::is_unchecked);
        let was_interrupted = was_unchecked && self.has_started(call);
        record.iter().for_each(|record| record.set_unchecked(true));

        let step = self.checkpoints.as_ref().map(|store| CheckpointedCall {
            tools: self,
            store,
            call,
            prepared,
            record: record.as_ref(),
        });
        let (mut outcome, kept) = match step {
            Some(step) if matches!(effect, Some(Effect::Write | Effect::Check)) => {
                step.of_edit(run)
            }
            Some(step) => step.of_command(run),
            None => (run(), Ok(false)),
        };
        if let Some(record) = &record {
            let has_changed = !matches!(kept, Ok(false)) || !outcome.changes.is_empty();
            if kept.is_err() {
                record.note_gap();
            }
            // a hook may have written after the verdict
            if outcome.verdict.as_ref().is_some_and(|verdict| verdict.warm) {
                record.set_unchecked(true);
            }
            // a refactoring that breaks nothing leaves the work as checked as it was
            let is_proven =
                !was_unchecked && outcome.verdict.as_ref().is_some_and(has_passed_whole);
            if has_changed && !is_proven || was_interrupted {
                self.ask_for_last_check(&mut outcome);
            } else if !was_unchecked {
                record.set_unchecked(false);
            }
        }
        (
            outcome,
            kept.err()
                .map(|error| format!("no checkpoint was made: {error}; {}", error.hint())),
        )
    }
}

impl CheckpointedCall<'_> {
    fn of_edit(&self, run: impl FnOnce() -> ToolOutcome) -> CheckpointedOutcome {
        // what an edit writes is kept also when it is ignored
        let paths = self.prepared.map_or_else(
            || self.tools.paths_to_write(self.call),
            |prepared| {
                prepared
                    .changes()
                    .into_iter()
                    .map(|file| file.path)
                    .collect()
            },
        );
        let paths = paths.into_iter().map(Into::into).collect();
        // its hooks and its verdict's tests may write any other
        let begun = self.open().and_then(|mut store| {
            self.tools.background.ignored().copy(&mut store)?;
            store.begin(&self.label(), &self.call.call_id, &paths)
        });
        begun
            .iter()
            .for_each(|begun| self.note(begun, Some(TakeBackScope::AlsoUnknown)));
        let outcome = self
            .refusal_without(begun.as_ref().err())
            .unwrap_or_else(run);
        let writers = self.tools.take_writers();
        let kept = begun.and_then(|begun| {
            let evidence = Evidence {
                writers: writers.as_ref(),
                ..evidence(&outcome)
            };
            let kept = self.open()?.finish(&begun, evidence)?;
            let has_hook_written = outcome
                .accesses
                .iter()
                .any(|access| access.reason == DURING_COMMAND);
            let scope = if has_hook_written {
                TakeBackScope::AlsoUnknown
            } else {
                TakeBackScope::Own
            };
            self.note(&begun, kept.as_ref().map(|_| scope));
            self.keep_ignored(&paths, &outcome)?;
            Ok(kept.is_some())
        });
        (outcome, kept)
    }

    /// `own` are in the edit's checkpoint.
    fn keep_ignored(&self, own: &BTreeSet<PathBuf>, outcome: &ToolOutcome) -> Result<(), Error> {
        let mut known = self.tools.background.writes().written_by_commands();
        known.extend(own.iter().cloned());
        known.extend(
            outcome
                .changes
                .iter()
                .map(|change| PathBuf::from(&change.path)),
        );
        let mut store = self.open()?;
        let mut ignored = self.tools.background.ignored();
        ignored.keep(&mut store, &self.call.call_id, |path| !known.contains(path))
    }

    fn of_command(&self, run: impl FnOnce() -> ToolOutcome) -> CheckpointedOutcome {
        let watch = if self.may_write_git() {
            self.tools.git().watch(None)
        } else {
            Ok(None)
        };
        let head = watch
            .iter()
            .flatten()
            .next()
            .map(|watch| watch.before.head());
        let siblings = self.note_siblings(head.unwrap_or("HEAD"));

        let begun = self.begin_command();
        begun
            .iter()
            .for_each(|begun| self.note(&begun.checkpoint, Some(TakeBackScope::AlsoUnknown)));
        let mut outcome = self
            .refusal_without(begun.as_ref().err())
            .unwrap_or_else(run);
        let writers = self.tools.take_writers();
        let git = watch.and_then(|watch| {
            let may_apply_stash = self.call.arguments.contains("stash");
            watch.map_or(Ok(None), |watch| watch.finish(may_apply_stash))
        });
        let git = admit_doubt(git, &mut outcome);
        let kept = begun.and_then(|begun| {
            let mut store = self.open()?;
            let evidence = Evidence {
                writers: writers.as_ref(),
                git: git.as_ref(),
                ..evidence(&outcome)
            };
            let overwritten = store.finish_command(&begun, evidence)?;
            record(&mut outcome, &overwritten, self.store);
            let kept = store.read(begun.checkpoint.number).ok();
            let is_reverted = self.revert_if_objected(&mut store, kept.as_ref(), &mut outcome)?;
            let Some(kept) = kept.filter(|_| !is_reverted) else {
                self.note(&begun.checkpoint, None);
                return Ok(false);
            };
            store
                .keep_own_texts(&kept, &mut outcome.changes)
                .map(|()| true)
        });

        // Checkpoints hold only the project, so the session's base cannot have a sibling's earlier version.
        let has_edited_sibling =
            siblings.is_some_and(|siblings| siblings.were_edited(self.tools, git.as_ref()));
        if let Some(record) = self.record.filter(|_| has_edited_sibling) {
            record.note_gap();
        }
        (
            outcome,
            kept.map(|has_changed| has_changed || has_edited_sibling),
        )
    }

    /// Notes the files around the project before a command that can write them, which no sandboxed command can.
    fn note_siblings(&self, head: &str) -> Option<SiblingsAtStart> {
        let access = self.prepared.and_then(|prepared| prepared.effect.access());
        let is_unconfined = self.call.name == RunCommand::NAME
            && (access.is_some_and(|access| access.is_outside()) || self.tools.has_network());

        let surroundings = is_unconfined.then(|| self.tools.surroundings())??;
        Some(SiblingsAtStart::now(&surroundings, &self.tools.git(), head))
    }

    fn begin_command(&self) -> Result<BegunCommand, Error> {
        let mut store = self.open()?;
        let Some(mut run) = self.prepared.and_then(PreparedCall::unasked_run) else {
            return store.begin_command(&self.label(), &self.call.call_id);
        };

        let begun = store.begin_unasked_command(&self.label(), &self.call.call_id)?;
        run.unheld_paths = Vec::from_iter(store.unheld_paths(&begun)?);
        Ok(begun)
    }

    /// Reverts an unasked command that turned out to need a yes, so that it can run again from its start once the user
    /// has answered. Returns false if there is no such command, or if its changes cannot be told from those of others.
    fn revert_if_objected(
        &self,
        store: &mut Checkpoints<'_>,
        checkpoint: Option<&Checkpoint>,
        outcome: &mut ToolOutcome,
    ) -> Result<bool, Error> {
        let run = self.prepared.and_then(PreparedCall::unasked_run);
        let Some(mut run) = run.filter(|run| !run.objections.is_empty()) else {
            return Ok(false);
        };
        if let Some(checkpoint) = checkpoint
            && !store.revert_command(checkpoint)?
        {
            return Ok(false);
        }

        for change in std::mem::take(&mut outcome.changes) {
            self.tools.note_command_change(&FileChange {
                path: change.path,
                before: change.after,
                after: change.before,
            });
        }

        let key = CallKey::new(&self.call.call_id, &self.call.name, &self.call.arguments);
        match self.tools.ledger.revert(&key) {
            Ok(()) => run.is_reverted = true,
            Err(error) => outcome.output += &format!("\n[its changes were reverted; {error}]\n"),
        }
        Ok(true)
    }

    /// What nobody was asked about runs only with a checkpoint.
    fn refusal_without(&self, failure: Option<&Error>) -> Option<ToolOutcome> {
        let error =
            failure.filter(|_| self.prepared.is_some_and(|prepared| prepared.is_unasked()))?;
        let said = format!(
            "not run in auto mode, as no checkpoint could be made: {error}; the user can choose another mode"
        );
        Some(super::OutcomeBuilder::error(
            &crate::Error::Blocked { said },
            Default::default(),
        ))
    }

    /// For any other command, `.git` is read-only.
    fn may_write_git(&self) -> bool {
        let access = self.prepared.and_then(|prepared| prepared.effect.access());
        self.call
            .name
            .starts_with(aiex_contract::EXTERNAL_TOOL_PREFIX)
            || access.is_some_and(|access| access.is_outside() || access.needs.contains(&Need::Git))
    }

    /// Without a scope, the checkpoint is gone.
    fn note(&self, checkpoint: &Checkpoint, scope: Option<TakeBackScope>) {
        let step = scope.map(|scope| WorkStep {
            number: checkpoint.number,
            call_id: checkpoint.call_id.clone(),
            scope,
        });
        if let Some(record) = self.record {
            record.set_step(checkpoint.number, step);
        }
    }

    fn open(&self) -> Result<Checkpoints<'_>, Error> {
        Checkpoints::open(self.store, today_ms())
    }

    fn label(&self) -> String {
        headline(&self.call.name, &self.call.arguments)
    }
}

fn may_write_tree(call: &ToolCall, planned: Option<&PlannedEffect>) -> bool {
    let is_outside = planned
        .and_then(PlannedEffect::access)
        .is_some_and(|access| access.is_outside());
    let leaves_tree = [
        RunTests::NAME,
        Evaluate::NAME,
        Commit::NAME,
        FetchPage::NAME,
    ]
    .contains(&&*call.name);
    effect_of(&call.name) != Some(Effect::Read) && (is_outside || !leaves_tree)
}

fn has_passed_whole(verdict: &Verdict) -> bool {
    !verdict.warm && verdict.outcome() == VerdictOutcome::Passed
}

fn evidence(outcome: &ToolOutcome) -> Evidence<'_> {
    Evidence {
        texts: &outcome.changes,
        accesses: &outcome.accesses,
        ..Evidence::default()
    }
}

/// Only names go into the session; contents stay on this machine.
fn record(outcome: &mut ToolOutcome, overwritten: &Overwritten, config: &Config) {
    for (paths, reason, fate) in [
        (
            &overwritten.kept,
            IGNORED_KEPT,
            "ignored files, which `aiex undo` can restore",
        ),
        (
            &overwritten.lost,
            NO_COPY_KEPT,
            "files that cannot be restored",
        ),
    ] {
        if !paths.is_empty() {
            outcome.output += &format!("\n[overwrote or deleted {fate}: {}]\n", named(paths));
        }
        outcome
            .accesses
            .extend(paths.iter().take(RECORDED_MAX).map(|path| {
                FileAccess {
                    operation: config
                        .root
                        .join(path)
                        .symlink_metadata()
                        .map_or("delete", |_| "write")
                        .to_owned(),
                    path: path.display().to_string(),
                    decision: "allowed".to_owned(),
                    reason: reason.to_owned(),
                    size_bytes: 0,
                }
            }));
    }
}

/// Where Git's part cannot be told from the command's, says so, and takes back the claim that the command made the changes.
fn admit_doubt(
    git: crate::error::Result<Option<GitReport>>,
    outcome: &mut ToolOutcome,
) -> Option<GitReport> {
    let (report, reason) = match git {
        Ok(Some(report)) if report.is_doubtful => (
            report,
            "a new commit may have been made here or elsewhere".to_owned(),
        ),
        Ok(report) => return report,
        Err(error) => (GitReport::doubtful(), error.to_string()),
    };

    for access in &mut outcome.accesses {
        if access.reason == BY_COMMAND_ALONE {
            DURING_COMMAND.clone_into(&mut access.reason);
        }
    }
    if !outcome.changes.is_empty() {
        outcome.output += &format!(
            "\n[Aiex cannot tell which of these changes Git brought in ({reason}). A verdict checks them all, and undo reverts them only with --also-unknown.]\n"
        );
    }
    Some(report)
}
