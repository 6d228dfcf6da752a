//! Carries out tool calls beneath one project root, each effect once.
//!
//! Blocking; the caller gives it a thread. The VMs that it keeps for verdicts end when its last clone is dropped. Several
//! executors of one project, in one process or more, may share a state directory.

mod agent_settings;
mod apply;
mod background_guard;
mod background_writes;
mod built_directories;
mod checkpointing;
mod code_graph;
mod commands;
mod compact_edits;
mod external_tools;
mod finish_write;
mod folder_rules;
mod forbidden_files;
mod guards;
mod guess_path;
mod ignored_files;
mod inner_repositories;
mod inner_settings;
mod interrupted_calls;
mod options;
mod outcome_builder;
mod plan_writes;
mod prepared_call;
mod private_excerpts;
mod private_files;
mod read_list_search;
mod restricted;
mod seen_versions;
mod session_base;
mod session_record;
mod sight;
mod unasked_run;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use aiex_project::{Cancellation, FileRules, Lock, ProjectError, Workspace};
use aiex_sandbox::{Finished, Job, Sandbox, SandboxSite, Tier, output_sanitizing::bounded};
use aiex_tool_calls::{Effect, Evaluate, Tool, ToolSpec, effect_of, specs};

use crate::{
    BackgroundCommands, CodeAnalysis, Grant, SyntaxCheck, ToolCall, ToolOutcome,
    access_log::AccessLog,
    compiled_modules::ReadFiles,
    content_store::Contents,
    database_numbers::DatabaseNumbers,
    error::{Error, Result},
    ledger::{CallKey, CallRecord, Intent, Ledger},
    policy::Policy,
    toolchain::Toolchain,
};
use commands::{Copy, KeptSurvey, TrialVm, TurnMemory, check};
use outcome_builder::OutcomeBuilder;
use read_list_search::read;

pub(crate) use background_writes::BackgroundWrites;
pub use commands::{
    CheckupLine, GitUndo, GuestChanges, GuestWork, Hook, HookAnswer, HookEvent, HookReport,
    ProjectGit, ServerLaunch, shell_line,
};
pub(crate) use commands::{EvaluationVm, ProjectVm};
pub(crate) use ignored_files::IgnoredFiles;
pub use prepared_call::{PreparedCall, planned_changes};
pub use private_files::may_hold_secrets;

/// Locks for call ids; two ids of one lock wait for each other, which is rare and harmless.
const CALL_LOCKS: u64 = 1024;

/// What an executor needs to know.
#[derive(Clone)]
pub struct Config {
    pub project_root: PathBuf,
    /// Of this project alone, readable by its owner only; tools do not see it, even where it lies in the project.
    pub state_dir: PathBuf,
    pub policy: Policy,
    /// The parse step of verification; skipped when absent.
    pub syntax: Option<Arc<dyn SyntaxCheck>>,
    /// `PATH` of the caller, where Elixir is looked for.
    pub search_path: String,
    /// The caller's environment. It says where Mix keeps things; commands get of it only what is granted.
    pub variables: BTreeMap<String, String>,
}

/// Asks the person for grants, all or none; `None` when nobody answers. May block.
type Offer = dyn Fn(&[Grant]) -> Option<bool> + Send + Sync;

/// What the person has said of grants, before this executor and since.
#[derive(Debug)]
struct GrantAnswers {
    granted: BTreeSet<Grant>,
    declined: BTreeSet<Grant>,
}

/// What this executor can do, to be announced when it attaches.
#[derive(Debug, Clone, PartialEq)]
pub struct Capabilities {
    pub tools: Vec<ToolSpec>,
    pub elixir_available: bool,
    pub sandbox_tier: Tier,
    /// Why the tier is not the best one; empty when it is.
    pub sandbox_note: String,
    pub sandbox_remedy: &'static str,
}

/// See the module's description. A clone is the same executor.
#[derive(Clone)]
pub struct Executor {
    config: Config,
    workspace: Workspace,
    /// Those of the present call; the workspace is under them.
    rules: Arc<FileRules>,
    contents: Arc<Contents>,
    ledger: Arc<Ledger>,
    session: Arc<OnceLock<seen_versions::FollowedSession>>,
    /// Or why Elixir does not start.
    toolchain: Arc<OnceLock<std::result::Result<Toolchain, String>>>,
    sandbox: Arc<OnceLock<Sandbox>>,
    shell_programs: Arc<OnceLock<Vec<PathBuf>>>,
    verdict_memory: Arc<Mutex<aiex_verify::VerdictMemory>>,
    cancellation: Cancellation,
    progress: Arc<dyn Fn(&str) + Send + Sync>,
    command_output: Arc<dyn Fn(&str) + Send + Sync>,
    /// Gets what the present request to Mix prints.
    echo: Option<crate::Echo>,
    memory: Arc<Mutex<TurnMemory>>,
    read_files: Arc<Mutex<ReadFiles>>,
    kept_survey: KeptSurvey,
    /// Without them, a session's work has no base.
    checkpoints: Option<aiex_checkpoints::Config>,
    /// By Mix environment.
    vms: Arc<Mutex<BTreeMap<String, ProjectVm>>>,
    trial_vm: Arc<Mutex<Option<TrialVm>>>,
    warms_up: bool,
    /// False until the first yes: the project's code then sees the tree read-only.
    may_write: Arc<AtomicBool>,
    /// What the present call was agreed to do.
    prepared: Option<Arc<PreparedCall>>,
    /// Where the present call runs the project's code, if not in the tree.
    check_copy: Option<Arc<Copy>>,
    /// Of the last command.
    writers: Arc<Mutex<Option<aiex_contract::Writers>>>,
    grants: Arc<Mutex<GrantAnswers>>,
    offer: Arc<Offer>,
    analysis: Option<Arc<dyn CodeAnalysis>>,
    background: BackgroundCommands,
    tunnel: Option<crate::Tunnel>,
    database_numbers: DatabaseNumbers,
}

impl Executor {
    /// Opens the project and the state, and completes writes that a crash left half-done.
    ///
    /// # Errors
    /// When a directory cannot be opened or made, the project lies inside the state, or the ledger is damaged.
    pub fn new(mut config: Config) -> Result<Self> {
        create_private(&config.state_dir)?;
        config.state_dir = config.state_dir.canonicalize().map_err(|error| {
            Error::io(format!("resolving {}", config.state_dir.display()), error)
        })?;
        let policy = &mut config.policy;
        policy.hidden.push(config.state_dir.clone());
        let workspace = Workspace::open(&config.project_root, &policy.outside, &policy.hidden)?;
        config.project_root = workspace.project().location().to_owned();
        if config.project_root.starts_with(&config.state_dir) {
            return Err(ProjectError::PathRefused {
                path: config.project_root.display().to_string(),
                reason: "it is internal to aiex",
            }
            .into());
        }
        create_private(&config.state_dir.join("calls"))?;
        let executor = Self {
            contents: Arc::new(Contents::open(&config.state_dir)?),
            ledger: Arc::new(Ledger::open(&config.state_dir)?),
            rules: Arc::new(FileRules {
                project: config.project_root.clone(),
                ..FileRules::default()
            }),
            session: Arc::default(),
            grants: Arc::new(Mutex::new(GrantAnswers {
                granted: config.policy.grants.iter().cloned().collect(),
                declined: config.policy.declined.iter().cloned().collect(),
            })),
            offer: Arc::new(|_| None),
            analysis: None,
            tunnel: None,
            database_numbers: database_numbers(&config)?,
            echo: None,
            background: BackgroundCommands::default(),
            memory: Arc::default(),
            read_files: Arc::default(),
            kept_survey: KeptSurvey::default(),
            checkpoints: None,
            vms: Arc::default(),
            trial_vm: Arc::default(),
            warms_up: false,
            may_write: Arc::new(true.into()),
            prepared: None,
            check_copy: None,
            writers: Arc::default(),
            workspace,
            config,
            toolchain: Arc::default(),
            sandbox: Arc::default(),
            shell_programs: Arc::default(),
            verdict_memory: Arc::default(),
            cancellation: Cancellation::new()?,
            progress: Arc::new(|_| {}),
            command_output: Arc::new(|_| {}),
        };
        executor.worktrees().enter();
        // whoever holds the lock is alive and completes its own write
        if let Some(lock) = Lock::attempt(&executor.tree_lock())? {
            executor.recover(&lock)?;
        }
        Ok(executor)
    }

    /// The real paths of the files that a write would change; none for other calls, and for one that would fail.
    pub fn paths_to_write(&self, call: &ToolCall) -> Vec<String> {
        let planned = Tool::of(call)
            .ok()
            .and_then(|tool| self.plan(tool, &mut AccessLog::default()).ok());
        let files = planned.into_iter().flat_map(|plan| plan.files);
        files.map(|file| file.path).collect()
    }

    /// Carries out a call, or gives the recorded answer when the id was carried out before.
    ///
    /// Never fails as such: what goes wrong is the outcome.
    pub fn run(&self, call: &ToolCall) -> ToolOutcome {
        match self.answer_once(call) {
            Ok(outcome) => outcome,
            // the ledger itself failed or refused: nothing was recorded and nothing done
            Err(error) => OutcomeBuilder::error(&error, AccessLog::default()),
        }
    }

    /// Ends a call early, from another thread: its programs are killed, and it is answered. What it wrote is put back if
    /// the call says so, else the answer has it. The executor then runs no program any more.
    pub fn cancellation(&self) -> Cancellation {
        self.cancellation.clone()
    }

    /// Says what this executor can do. The first call proves the sandbox, which takes some 100 ms.
    pub fn capabilities(&self) -> Capabilities {
        let sandbox = self.sandbox();
        Capabilities {
            tools: specs(),
            elixir_available: self.has_elixir(),
            sandbox_tier: sandbox.tier(),
            sandbox_note: sandbox.note().to_owned(),
            sandbox_remedy: sandbox.remedy(),
        }
    }

    fn answer_once(&self, call: &ToolCall) -> Result<ToolOutcome> {
        let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
        let _call = Lock::wait(&self.call_lock(&key))?;
        self.note_yes(call);
        let outcome = match self.ledger.look_up(&key)? {
            CallRecord::Answered(outcome) => return Ok(*outcome),
            CallRecord::OtherArguments => {
                return Err(Error::CallIdReused {
                    call_id: call.call_id.clone(),
                });
            }
            CallRecord::Forgotten => {
                return Err(Error::Forgotten {
                    call_id: call.call_id.clone(),
                });
            }
            CallRecord::Nothing => self.carry_out(call, &key)?,
            CallRecord::Intended(Intent::Command {
                repeatable: true, ..
            }) => self.carry_out(call, &key)?,
            CallRecord::Intended(Intent::Command {
                repeatable: false, ..
            }) => OutcomeBuilder::error(
                &Error::Interrupted {
                    call_id: call.call_id.clone(),
                },
                AccessLog::default(),
            ),
            CallRecord::Intended(intent @ Intent::Write { .. }) => {
                let lock = Lock::wait(&self.tree_lock())?;
                self.complete_write(&key, &intent, &lock)?;
                drop(lock);
                match self.ledger.look_up(&key)? {
                    CallRecord::Answered(outcome) => return Ok(*outcome),
                    _ => self.conclude_again(call, &key, &intent)?,
                }
            }
            CallRecord::Applied(intent) => self.conclude_again(call, &key, &intent)?,
        };
        self.ledger.answer(&key, &outcome)?;
        Ok(outcome)
    }

    fn note_yes(&self, call: &ToolCall) {
        let is_read_only =
            || matches!(Tool::of(call), Ok(Tool::RunCommand(it)) if self.runs_read_only(&it));
        self.may_write.fetch_or(
            aiex_tool_calls::needs_approval(&call.name) && !is_read_only(),
            Ordering::Relaxed,
        );
    }

    /// The end of a write that another executor began.
    fn conclude_again(
        &self,
        call: &ToolCall,
        key: &CallKey,
        intent: &Intent,
    ) -> Result<ToolOutcome> {
        let terms = Tool::of(call).map(|tool| tool.terms()).unwrap_or_default();
        let mut outcome = self.conclude(&terms, key, intent, AccessLog::default())?;
        let told = "(completed after an interruption; applied once)\n";
        outcome.output = bounded(outcome.output + told);
        Ok(outcome)
    }

    fn carry_out(&self, call: &ToolCall, key: &CallKey) -> Result<ToolOutcome> {
        let mut trail = AccessLog::default();
        // a prepared call has passed these before its question
        let guarded = match &self.prepared {
            Some(prepared) => Ok(prepared.for_model.clone()),
            None => self.pass_guards_unasked(call, &mut trail),
        };
        let for_model = match guarded {
            Ok(for_model) => for_model,
            Err(error) => {
                trail.refused("execute", &call.name, &error);
                return Ok(OutcomeBuilder::error(&error, trail));
            }
        };
        self.git().settle_left_quarantine();
        if call.name != Evaluate::NAME && effect_of(&call.name).is_some_and(|it| it != Effect::Read)
        {
            self.end_evaluation();
        }
        let mut outcome = self.guarded_for(call).run_tool(call, key)?;
        outcome.accesses.extend(trail.into_records());
        OutcomeBuilder::add_remarks(&mut outcome, &for_model);
        self.hooks_after(call, &mut outcome);

        self.with_deny_list(Vec::new())
            .add_folder_rules(&mut outcome);
        self.warm_up(&mut outcome);
        Ok(outcome)
    }

    fn run_tool(&self, call: &ToolCall, key: &CallKey) -> Result<ToolOutcome> {
        Ok(match Tool::of(call) {
            Ok(Tool::ReadFile(wanted)) if wanted.images => self.read_image(&wanted.path),
            Ok(Tool::ReadFile(wanted)) => read(|trail| self.read_file(&wanted, trail)),
            Ok(Tool::ListFiles(wanted)) => read(|trail| self.list_files(&wanted, trail)),
            Ok(Tool::SearchText(wanted)) => read(|trail| self.search_text(&wanted, trail)),
            Ok(Tool::ReadGit(wanted)) => read(|trail| self.git().read_git(&wanted, trail)),
            Ok(Tool::QueryCode(wanted)) => read(|trail| self.query_code(&wanted, trail)),
            Ok(Tool::ReadDocs(wanted)) => read(|trail| self.read_docs(&wanted, trail)),
            Ok(Tool::ReadOutput(wanted)) => read(|_| {
                let output = self.background.read(&wanted, &self.cancellation)?;
                Ok(self.without_private_excerpts(&output))
            }),
            Ok(Tool::UpdateSteps(_)) => read(|_| Ok("the user can see the steps".to_owned())),
            Ok(Tool::FetchPage(wanted)) => read(|trail| self.fetch_page(&wanted, trail)),
            Ok(Tool::Commit(wanted)) => self.git().commit(&wanted, key)?,
            Ok(
                tool @ (Tool::WriteFile(_)
                | Tool::EditFile(_)
                | Tool::EditFiles(_)
                | Tool::Refactor(_)),
            ) => self.write(tool, key)?,
            // it needs a session, so whoever drives one carries it out
            Ok(Tool::RunSubtask(_)) => unreadable(aiex_tool_calls::Error::UnknownTool {
                name: call.name.clone(),
            }),
            Ok(Tool::RunCommand(wanted)) => self.run_command(&wanted, key)?,
            Ok(Tool::Evaluate(wanted)) => check(|trail| self.evaluate_code(&wanted, trail)),
            Ok(Tool::Verify(wanted)) => check(|trail| self.verify_paths(&wanted, trail)),
            Ok(Tool::RunTests(wanted)) if wanted.content.is_empty() => {
                check(|trail| self.run_existing_tests(&wanted, trail))
            }
            Ok(Tool::RunTests(wanted)) => check(|trail| self.run_tests(&wanted, trail)),
            // no server of this project has it
            Ok(Tool::External(call)) => {
                unreadable(aiex_tool_calls::Error::UnknownTool { name: call.name })
            }
            Err(error) => unreadable(error),
        })
    }

    /// Runs a job, and tells its name with the last line that it wrote.
    fn run_job(&self, name: &str, job: &Job) -> Result<Finished> {
        (self.progress)(name);
        self.run_masked(job, &|lines| self.tell_output(name, job, lines))
    }

    fn tell_output(&self, name: &str, job: &Job, lines: &str) {
        (self.progress)(&format!(
            "{name}: {:.200}",
            lines.lines().next_back().unwrap_or_default()
        ));
        if job.is_command {
            (self.command_output)(lines);
        }
    }

    fn sandbox(&self) -> &Sandbox {
        self.sandbox.get_or_init(|| {
            let bubblewrap = self.search_path().find("bwrap");
            let site = SandboxSite {
                project: &self.config.project_root,
                state: &self.config.state_dir,
                bubblewrap: bubblewrap.as_deref(),
                variables: &self.config.variables,
            };
            Sandbox::prove(
                &site,
                &self.config.policy.for_sandbox(),
                self.cancellation.clone(),
            )
        })
    }

    /// On a limit that stopped nothing, so that no output names it. Proves no sandbox.
    fn take_sandbox_remark(&self) -> Option<String> {
        self.sandbox.get()?.take_remark()
    }

    fn read_files(&self) -> MutexGuard<'_, ReadFiles> {
        self.read_files
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn call_lock(&self, key: &CallKey) -> PathBuf {
        let number = u64::from_str_radix(&key.id()[..8], 16).unwrap_or(0) % CALL_LOCKS;
        self.config.state_dir.join("calls").join(number.to_string())
    }

    /// Held from intent to applied by every write; a write intent met under it belongs to the dead.
    fn tree_lock(&self) -> PathBuf {
        self.config.state_dir.join("tree.lock")
    }
}

fn unreadable(error: aiex_tool_calls::Error) -> ToolOutcome {
    OutcomeBuilder::error(&error.into(), AccessLog::default())
}

fn database_numbers(config: &Config) -> Result<DatabaseNumbers> {
    let shared = config.policy.database_numbers.clone();
    let directory = shared.unwrap_or_else(|| config.state_dir.join("test-databases"));
    create_private(&directory)?;
    DatabaseNumbers::of(&config.project_root, &directory)
}

/// Makes a directory that only its owner can enter.
fn create_private(directory: &Path) -> Result<()> {
    use std::os::unix::fs::DirBuilderExt;
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
        .map_err(|error| Error::io(format!("creating {}", directory.display()), error))
}

#[cfg(test)]
mod tests;
