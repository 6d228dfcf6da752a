//! The tools that run programs: `run_command` here, the others in a file each.

mod background;
mod build_facts;
mod build_tools;
mod builds;
mod changed_files;
mod checkup;
mod command_history;
mod commit;
mod downloads;
mod earlier_siblings;
mod evaluation;
mod exchange;
mod fake_environment_run;
mod fetch_page;
mod fetched_dependencies;
mod git_inspector;
mod git_questions;
mod git_undo;
mod git_write;
mod guest_work;
mod hex_keys;
mod hook_answers;
mod hook_inputs;
mod hook_selection;
mod hook_sources;
mod hooks;
mod ignore_rules;
mod installed_docs;
mod lent_surroundings;
mod machine;
mod mix;
mod mix_in_scripts;
mod needs;
mod online;
mod outside;
mod outside_notes;
mod own_files;
mod planted_files;
mod private_tmp;
mod project_check;
mod project_copy;
mod read_git;
mod read_only;
mod replaced_dependencies;
mod sandbox_job_builder;
mod server;
mod sibling_work;
mod situation;
mod test_databases;
mod tests_run;
mod trial_vm;
mod unasked_commands;
mod unasked_commit;
mod unasked_git;
mod verification;
mod warm_up;
mod worktrees;

use std::{
    path::Path,
    sync::{MutexGuard, PoisonError},
    time::Duration,
};

use aiex_contract::{ExtraAccess, Need, Writers};
use aiex_graph::mix_file::read_mix_file;
use aiex_project::{Lock, WorkspacePath};
use aiex_sandbox::{Access, Finished, Job, Mount, Tier, WriteWatch, output_sanitizing::clip};
use aiex_tool_calls::RunCommand;
use aiex_verify::obstacles;

use super::{Executor, outcome_builder::OutcomeBuilder};
use crate::{
    ToolOutcome, ToolStatus, Verdict,
    access_log::AccessLog,
    error::{Error, Result},
    ledger::{CallKey, Intent},
};
use changed_files::{Effects, Sources};
use command_history::CommandHistory;
use exchange::Exchange;
use sandbox_job_builder::Start;
use unasked_commands::Refusals;

pub use checkup::CheckupLine;
pub(crate) use evaluation::EvaluationVm;
pub use git_undo::GitUndo;
pub use guest_work::{GuestChanges, GuestWork};
pub use hook_answers::{HookAnswer, HookReport};
pub use hook_inputs::shell_line;
pub use hook_selection::{Hook, HookEvent};
pub(super) use lent_surroundings::KeptSurvey;
pub(crate) use mix::ProjectVm;
pub(super) use private_tmp::is_in_tmp_dir;
pub(super) use project_copy::Copy;
pub use read_git::ProjectGit;
pub use server::ServerLaunch;
pub(super) use sibling_work::SiblingsAtStart;
pub(super) use trial_vm::TrialVm;
pub(super) use unasked_commands::{DATABASE_AT_STAKE, is_meant_for_database};
pub(super) use verification::{TurnMemory, format_plan};

/// Time a command gets unless the call says otherwise.
const COMMAND_DEFAULT: Duration = Duration::from_secs(120);
/// Of a command's output, about 8,000 tokens.
const OUTPUT_SHOWN_MAX: usize = 32 << 10;
/// Most words in `argv`, and bytes in them together.
const ARGV_WORDS_MAX: usize = 200;
const ARGV_BYTES_MAX: usize = 64 << 10;
/// Mix tasks that may be run again after an interruption: they change only what they can make anew.
const REPEATABLE_TASKS: [&str; 6] = ["test", "compile", "format", "xref", "help", "deps.tree"];

/// Answers with what a check has found. It needs no intent: an interrupted one simply runs again.
pub(super) fn check(
    run: impl FnOnce(&mut AccessLog) -> Result<(ToolStatus, String, Option<Verdict>)>,
) -> ToolOutcome {
    let mut trail = AccessLog::default();
    match run(&mut trail) {
        Ok((status, output, verdict)) => {
            OutcomeBuilder::with(status, output, trail, Vec::new(), verdict)
        }
        Err(error) => OutcomeBuilder::error(&error, trail),
    }
}

impl Executor {
    pub(super) fn run_command(&self, wanted: &RunCommand, key: &CallKey) -> Result<ToolOutcome> {
        let mut trail = AccessLog::default();
        let line = wanted.argv.join(" ");
        let access = self.approved();
        if let Err(error) = self
            .claim_needs(&mut trail)
            .and_then(|_| self.check_command(wanted, &access))
        {
            trail.refused("execute", &line, &error);
            return Ok(OutcomeBuilder::error(&error, trail));
        }
        if self.runs_read_only(wanted) {
            return Ok(check(|trail| self.run_read_only(wanted, trail)));
        }
        // a hook may have come or changed while the person read the question
        if (access.is_outside() || access.needs.contains(&Need::Git))
            && self.session_record().is_some()
            && self.plan_needs(wanted).is_ok_and(|now| now != access)
        {
            return Err(Error::Outdated);
        }
        self.forget_runs();
        self.memory().objections.remove(&wanted.words());
        self.session_record()
            .inspect(|record| record.note_command());
        let repeatable = is_repeatable(wanted);
        self.ledger.intend(key, &Intent::command(repeatable))?;
        if wanted.background {
            let started = self.start_in_background(wanted, &mut trail);
            return Ok(match started {
                Ok((status, output)) => {
                    OutcomeBuilder::with(status, output, trail, Vec::new(), None)
                }
                Err(error) => {
                    trail.refused("execute", &line, &error);
                    OutcomeBuilder::error(&error, trail)
                }
            });
        }
        let watch = WriteWatch::start(&self.config.project_root)
            .ok()
            .filter(|_| !access.is_outside());
        let before = Sources::take(self.workspace.project());
        let tree =
            (access.needs.is_empty() && wanted.argv == ["mix", "test"] && wanted.env.is_empty())
                .then(|| self.tree_signature());
        let projects = self.note_dependencies();
        let replaced = replaced_dependencies::ReplacedDependencies { tools: self };
        let kept = downloads::fetches_dependencies(&wanted.parts())
            .then(|| replaced.keep(projects.iter()));
        let finished = if access.is_outside() {
            self.run_outside(wanted, &line)
        } else {
            self.run_sandboxed(wanted, watch.as_ref(), &mut trail)
        };
        self.mark_changed_dependencies();
        kept.into_iter().for_each(|kept| replaced.settle(kept));
        self.memory().verified.suite = tree
            .flatten()
            .filter(|_| finished.as_ref().is_ok_and(has_passed_tests));
        let effects = self.effects_since(before, watch.and_then(WriteWatch::finish));
        Ok(self.command_outcome(&line, finished, effects, trail))
    }

    /// What has changed in the project.
    fn effects_since(&self, before: Sources, writers: Option<Writers>) -> Effects {
        let mut effects = before.compare(self.workspace.project());

        let policy = &self.config.policy;
        effects.withhold(|path| {
            let lists = [&policy.deny_list, &policy.ask_list];
            let mut rules = lists.iter().flat_map(|list| &list.unreadable);
            rules.any(|rule| rule.covers(path))
        });
        effects.attribute(writers.as_ref());
        self.note_ignore_rules(&effects.changes);

        for change in effects.own_changes() {
            self.note_command_change(change);
        }
        *self.last_writers() = writers;
        effects
    }

    fn command_outcome(
        &self,
        line: &str,
        finished: Result<Finished>,
        effects: Effects,
        mut trail: AccessLog,
    ) -> ToolOutcome {
        match finished {
            Ok(mut finished) => {
                let access = self.approved();
                if !finished.succeeded() && !access.is_outside() {
                    access.notes.iter().for_each(|it| finished.remark(it));
                }
                let text = self.fitted_output(&finished);
                trail.allowed_with("execute", line, self.tier_note(), text.len() as u64);
                trail.extend(&finished.accesses);
                effects.record(&mut trail);
                let output = format!("{}\n{}{text}", finished.end(), effects.summary());
                let status = if finished.succeeded() {
                    ToolStatus::Ok
                } else if finished.broke_rules {
                    ToolStatus::Denied
                } else {
                    ToolStatus::Failed
                };
                OutcomeBuilder::with(status, output, trail, effects.changes, None)
            }
            Err(error) => {
                trail.refused("execute", line, &error);
                OutcomeBuilder::error(&error, trail)
            }
        }
    }

    /// One that is too long for an answer is also put into a file.
    fn fitted_output(&self, finished: &Finished) -> String {
        let text = self.without_private_excerpts(&finished.combined());
        if text.len() <= OUTPUT_SHOWN_MAX {
            return text;
        }
        let name = format!(
            "{}output-{:.8}.txt",
            aiex_project::SCRATCH,
            aiex_project::digest::content_hash(&text)
        );
        let kept = self.workspace.place(&name).and_then(|place| {
            place
                .root
                .write_text(&place.path, &text, None, ".aiex-output.tmp")
        });
        match kept {
            Ok(()) => format!(
                "{}\n[the middle is cut; read or search it in {name}]\n",
                clip(text, OUTPUT_SHOWN_MAX).trim_end()
            ),
            Err(_) => text,
        }
    }

    /// Who wrote to the project while the last command ran, if the sandbox could watch it. Told once.
    pub fn take_writers(&self) -> Option<Writers> {
        self.last_writers().take()
    }

    fn last_writers(&self) -> MutexGuard<'_, Option<Writers>> {
        self.writers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run_sandboxed(
        &self,
        wanted: &RunCommand,
        watch: Option<&WriteWatch>,
        trail: &mut AccessLog,
    ) -> Result<Finished> {
        let guard = planted_files::PlantedFileGuard::start(self);
        let finished = self.run_checked(wanted, watch, trail);
        let writers = watch.and_then(WriteWatch::peek);
        let has_fetched = downloads::fetches_dependencies(&wanted.parts());
        let planted = guard.finish(has_fetched, writers.as_ref());
        let mut finished = finished?;
        finished.broke_rules |= !planted.settings.is_empty();
        for remark in &planted.remarks() {
            finished.remark(remark);
        }
        if let Some(remark) = self.remark_on_test_database(wanted, &finished.stdout) {
            finished.remark(remark);
        }
        Ok(finished)
    }

    fn run_checked(
        &self,
        wanted: &RunCommand,
        watch: Option<&WriteWatch>,
        trail: &mut AccessLog,
    ) -> Result<Finished> {
        let root = WorkspacePath::root();
        let (mixfile, parts) = (self.top_mixfile(), wanted.parts());
        let starts_mix = self.may_start_mix(&parts);
        let environment = if starts_mix {
            mix_in_scripts::ENVIRONMENTS[0].to_owned()
        } else {
            mix_environment(wanted, &mixfile)
        };
        let lock =
            |environment| Lock::wait_unless(&self.build_lock(environment), &self.cancellation);
        let _build = lock(&environment)?;
        let _test_build = starts_mix
            .then(|| lock(mix_in_scripts::ENVIRONMENTS[1]))
            .transpose()?;
        let mut argv = wanted.words();
        let is_task =
            matches!(&argv[..], [mix, task, ..] if mix == "mix" && !task.starts_with('-'));
        if is_task {
            argv.splice(..1, ["elixir", "-S", "mix", "aiex.run"].map(str::to_owned));
        }
        let start = Start {
            project: &root,
            program: Path::new(&argv[0]),
            words: &argv[1..],
            environment: &environment,
            limit: self
                .config
                .policy
                .command_limit(wanted.timeout_ms, COMMAND_DEFAULT),
        };
        let mut job = self.project_job(&start)?;
        job.is_command = true;
        job.services.extend(self.background.ports());
        let is_test_task = is_task && environment == "test";
        let limits = self.limit_if_unasked(wanted, is_test_task, watch, &mut job)?;
        self.lend_scratch(&mut job);
        self.lend_needs(&mut job);
        job.write_watch = watch.map(WriteWatch::socket);
        let exchange = Exchange::new(self.sandbox().place())?;
        if is_task {
            self.follow_build(&root, &environment)?;
            self.load_scripts(&mut job, &exchange)?;
        } else if starts_mix {
            self.lend_mix(
                &mut job,
                &exchange,
                &mix_in_scripts::test_tasks(&parts, &mixfile),
            )?;
        }
        job.env.extend(wanted.harmless_variables());
        let history = CommandHistory::lend(self, wanted, &mut job)?;
        let finished = if self.hosts().is_empty() {
            self.run_job(&wanted.argv.join(" "), &job)
        } else {
            self.run_online(&wanted.argv, job, trail)
        };
        let mut refusals = Refusals::default();
        if let (Some((services, files)), Ok(finished)) = (limits, &finished) {
            services.finish(finished, &mut refusals);
            files.finish(finished, &mut refusals);
        }
        let mut finished = history.finish(finished, &mut refusals.objections)?;
        self.note_refusals(wanted, refusals, &mut finished);
        self.remark_on_programs(&parts, &mut finished);
        if (is_task || starts_mix) && !finished.succeeded() {
            self.remark_on_obstacle(&exchange, &mut finished);
        }
        Ok(finished)
    }

    /// Says what a failed Mix task lacked in the sandbox, and offers the user to grant it.
    fn remark_on_obstacle(&self, exchange: &Exchange, finished: &mut Finished) {
        let blocked = obstacles::explain(&exchange.needs(), &finished.combined(), self);
        if let Some(blocked) = blocked.filter(|blocked| blocked.is_certain) {
            let remedy = match self.is_granted_on_offer(&blocked.offers) {
                true => "the user has now granted that; run it again",
                false => &blocked.obstacle.remedy,
            };
            finished.remark(&format!("{}; {remedy}", blocked.obstacle.cause));
        }
    }

    fn remark_on_programs(&self, parts: &[Vec<String>], finished: &mut Finished) {
        let names = std::collections::BTreeSet::from_iter(parts.iter().map(|it| &it[0]));
        names
            .into_iter()
            .filter_map(|it| self.replaced_program(it))
            .for_each(|it| finished.remark(&it));
    }

    /// Says why a command may not start.
    pub(super) fn check_command(&self, wanted: &RunCommand, access: &ExtraAccess) -> Result<()> {
        let wrong = |reason: &str| Error::from(RunCommand::unusable(reason));
        let Some(name) = wanted.argv.first() else {
            return Err(wrong("`argv` is empty"));
        };
        let bytes: usize = wanted.argv.iter().map(String::len).sum();
        if wanted.argv.len() > ARGV_WORDS_MAX || bytes > ARGV_BYTES_MAX {
            return Err(wrong("`argv` is too long"));
        }
        let words = wanted.argv.iter().chain(wanted.env.values());
        if words
            .chain(wanted.env.keys())
            .any(|word| word.contains('\0'))
        {
            return Err(wrong("an argument contains a NUL byte"));
        }
        if wanted.background {
            self.check_background(wanted)?;
        }
        if !access.is_outside() {
            self.check_hosts()?;
        }
        if access.is_outside() && (name.contains('/') || self.search_path().find(name).is_some()) {
            return Ok(());
        }
        self.check_program(name)
    }

    /// What a container has, and what a path leads to, shows only when it is tried.
    fn check_program(&self, name: &str) -> Result<()> {
        let program = name.to_owned();
        match name {
            "mix" | "elixir" if self.has_elixir() => Ok(()),
            "mix" | "elixir" => Err(Error::ProgramMissing { program }),
            _ if name.contains('/') || self.sandbox().tier() == Tier::Container => Ok(()),
            _ if self.path_inside().find(name).is_some() => Ok(()),
            _ => Err(Error::ProgramNotLent { program }),
        }
    }

    /// A container does not see the state directory.
    fn lend_scratch(&self, job: &mut Job) {
        if let Some(record) = self
            .session_record()
            .filter(|_| self.sandbox().tier() != Tier::Container)
        {
            job.env
                .push(("SCRATCH".to_owned(), record.scratch().display().to_string()));
            job.mounts
                .push(Mount::same(record.scratch(), Access::Write));
        }
    }

    /// Empty without one.
    pub(super) fn top_mixfile(&self) -> String {
        let file = self
            .workspace
            .project()
            .read_text(&WorkspacePath::root().child("mix.exs"));
        file.map(|it| it.content).unwrap_or_default()
    }

    /// The tier, for the access record of a command.
    fn tier_note(&self) -> String {
        if self.approved().is_outside() {
            return "sandbox: none, as approved".to_owned();
        }
        format!("sandbox: {}", self.sandbox().tier().name())
    }
}

/// Mix also succeeds when there is no test to run.
fn has_passed_tests(run: &Finished) -> bool {
    run.succeeded() && run.stdout.contains("\nFinished in ") && !run.stdout.contains("\n0 ")
}

pub(super) fn is_repeatable(wanted: &RunCommand) -> bool {
    !wanted.background
        && matches!(&wanted.argv[..], [mix, task, ..] if mix == "mix" && REPEATABLE_TASKS.contains(&task.as_str()))
}

/// The Mix environment a command will use, which names its build directory.
fn mix_environment(wanted: &RunCommand, mixfile: &str) -> String {
    let asked = wanted.env.get("MIX_ENV").map(String::as_str);
    let parts = wanted.parts();
    let task = parts.iter().find_map(|words| match &words[..] {
        [mix, task, ..] if mix == "mix" => Some(task.as_str()),
        _ => None,
    });
    let preferred =
        task.and_then(|task| read_mix_file(mixfile).preferred_environments.remove(task));
    let is_test = matches!(task, Some("test" | "test.coverage"));
    let name = asked
        .or(preferred.as_deref())
        .unwrap_or(if is_test { "test" } else { "dev" });
    let plain = !name.is_empty()
        && name.len() <= 32
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if plain {
        name.to_owned()
    } else {
        "other".to_owned()
    }
}
