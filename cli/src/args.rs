//! The command line: verb, then noun. `-h` is short, `--help` explains with examples.

mod budget;
mod code_and_cluster;
mod create;
mod help;
mod ignored_options;
mod implied_verb;
mod inspection;
mod integration;
mod keys_and_templates;
mod refactor;
mod security;
mod session;
mod team;
mod test;
mod time_travel;
mod tools;
mod turn_terms;
mod update;
pub(crate) mod workers;

use aiex_executor::Mode;
pub(crate) use budget::{
    BudgetSubject, CreateBudget, CreatePrice, CreateTeam, ImportPrices, ListRefusals, ReleaseWhat,
    RemoveWhat, ShowUsage, UsageBy, micro_dollars,
};
use clap::{Args, CommandFactory as _, Parser, Subcommand, ValueHint};
pub(crate) use code_and_cluster::{
    AnalyzeCode, AnalyzeTests, AnalyzeWhat, Complete, DecommissionNode, DecommissionWhat,
    DrainNode, DrainWhat, ExplainCode, ExplainWhat, ListWhat, Local, Man, RevokeWhat, ServeWhat,
    SetCluster, SetWhat, ShowContext, ShowWhat, Switch,
};
pub(crate) use create::{
    CreateBackup, CreateConfig, CreateIndex, CreateMemory, CreateModule, CreateNote, CreateProject,
    CreateTests, CreateToken, CreateWhat, ModuleKind,
};
pub(crate) use implied_verb::with_implied_verb;
pub(crate) use inspection::{OpenWhat, ReportWhat, ShowMetrics, ShowNode};
pub(crate) use integration::{CreateIntegration, GuestAgent, RemoveIntegration, ServeHook};
pub(crate) use keys_and_templates::{CreateKey, RotateKeys, RotateWhat, SetTemplate, ShowTemplate};
pub(crate) use refactor::{AliasStyle, Refactor, RefactorArguments, RefactorHow, RefactorWhat};
pub(crate) use security::{
    EraseSessions, EraseWhat, ListAudit, ProveWhat, SetPolicy, VerifyAudit, VerifyWhat,
};
pub(crate) use session::{
    ArchiveWhat, CompactSession, CompactStrategy, CompactWhat, ExportSession, ExportWhat,
    ForkSession, ForkWhat, ImportSession, ImportWhat, ListSessions, ResumeSession, ResumeWhat,
    SessionId, ShowSession, UnarchiveWhat,
};
use std::ffi::OsString;
pub(crate) use team::{
    AttachSession, AttachWhat, CancelWhat, DecideWhat, RenameWhat, RequestWhat, ShareSession,
    ShareWhat, SharedRole, ShowConflicts, SteerWhat, WatchWhat,
};
pub(crate) use time_travel::{
    CompareWhat, CreateCheckpoint, ReplayWhat, RestoreWhat, RewindSession, RewindWhat, Rewound,
    TagWhat,
};
pub(crate) use tools::{CreateGrant, CreateRule, CreateServer, GrantKind, GrantWords, RunWhat};
pub(crate) use update::{
    ReviewChanges, ReviewTests, ReviewWhat, UpdateTests, UpdateWhat, VerifyChanges,
};

/// Reads the command line. Help and versions come back as errors, as `clap` does it.
pub(crate) fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
    let arguments = help::as_option(arguments.into_iter().collect());
    let arguments = test::with_mix_options_last(arguments, Cli::command);
    help::of_program(&arguments).map_or_else(|| Cli::try_parse_from(arguments), Err)
}

/// Ask, explain, change and test Elixir code, together with your team's cluster
///
/// aiex talks to a cluster of nodes. With no endpoint configured it starts a private node on this machine and uses that. Only
/// this program reads and changes files, inside the project, at the cluster's request.
#[derive(Debug, Parser)]
#[command(
    name = "aiex",
    version,
    propagate_version = true,
    disable_help_subcommand = true,
    subcommand_required = true,
    arg_required_else_help = true,
    max_term_width = 100,
    after_help = "Run 'aiex help VERB' for details and examples.",
    after_long_help = AFTER_LONG_HELP,
)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

const AFTER_LONG_HELP: &str = "\
Examples:
  aiex test                               in place of mix test
  aiex explain code lib/shop/cart.ex      what a file is for and what looks risky
  aiex ask \"why does this GenServer block?\"
  aiex create tests Shop.Cart             write tests and keep those that pass
  aiex refactor code rename-function Shop.Cart.sum/1 total --dry-run
  aiex undo                               revert the last change

Exit codes:
  0 done   1 failed   2 wrong usage   3 not authenticated or not allowed   4 limit or budget
  5 denied at an approval   6 verification failed   7 cluster not reachable
  8 could not be checked   9 a task needs an answer   130 interrupted

Environment: AIEX_ENDPOINT, AIEX_TOKEN, AIEX_CA_FILE, AIEX_MODEL, AIEX_CONFIG, AIEX_DATA_DIR, AIEX_NODE_BINARY, NO_COLOR";

/// Options of every verb.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Global {
    /// Print JSON: one document, or one object per line while streaming
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// Cluster to use: host:port, several separated by commas
    #[arg(long, global = true, value_name = "ADDRESS", value_hint = ValueHint::Hostname)]
    pub(crate) endpoint: Option<String>,
    /// Session to use
    #[arg(long, global = true, value_name = "ID")]
    pub(crate) session: Option<String>,
    /// Print results and errors only
    #[arg(long, short, global = true)]
    pub(crate) quiet: bool,
    /// Print without colours
    #[arg(long, global = true)]
    pub(crate) no_color: bool,
}

// The verbs, in the order of the help.
#[derive(Debug, Subcommand)]
// only the verb that was typed gets its options built
#[command(defer = true)]
pub(crate) enum Command {
    /// Start an interactive chat in the terminal
    Chat(Chat),
    /// Ask a question or give an instruction
    Ask(Ask),
    /// Run the tests that have not passed with the present code
    Test(test::Test),
    /// Explain code
    Explain(ExplainWhat),
    /// Analyze code on this machine
    Analyze(AnalyzeWhat),
    /// Refactor code without changing its behaviour
    Refactor(Refactor),
    /// Create a project, module, tests, index, checkpoint, token, budget, backup and more
    Create(CreateWhat),
    /// Update recorded test values after a code change
    Update(UpdateWhat),
    /// Review changes, or the tests of a file
    Review(ReviewWhat),
    /// Run a program in the sandbox
    Run(RunWhat),
    /// Move a session and its files to a worker
    Send(workers::SendWhat),
    /// Merge a worker's changes into this project
    Take(workers::TakeWhat),
    /// Push a worker's changes as a branch or pull request
    Publish(workers::PublishWhat),
    /// Revert the last change to the files
    Undo(Undo),
    /// Rewind a session to an earlier turn
    Rewind(RewindWhat),
    /// Restore files from a checkpoint, or a shard's quorum
    Restore(RestoreWhat),
    /// Compare two checkpoints or two sessions
    Compare(CompareWhat),
    /// Tag a checkpoint
    Tag(TagWhat),
    /// List sessions, models, nodes, tokens, budgets and more
    List(ListWhat),
    /// Show details of a session, a node, a budget, the cluster and more
    Show(ShowWhat),
    /// Open the web console
    Open(OpenWhat),
    /// Follow a session read-only
    Watch(WatchWhat),
    /// Join a session, from any machine
    Attach(AttachWhat),
    /// Share a session with other users
    Share(ShareWhat),
    /// Add instructions to the running turn
    Steer(SteerWhat),
    /// Cancel the running turn
    Cancel(CancelWhat),
    /// Approve a pending tool call
    Approve(DecideWhat),
    /// Deny a pending tool call, which ends its turn
    Deny(DecideWhat),
    /// Request approval from another user
    Request(RequestWhat),
    /// Resume a session, from any machine
    Resume(ResumeWhat),
    /// Rename a session
    Rename(RenameWhat),
    /// Replay a recorded session as a test
    Replay(ReplayWhat),
    /// Fork a session at a given event
    Fork(ForkWhat),
    /// Export a session, a checkpoint or the audit log
    Export(ExportWhat),
    /// Import a session or prices from a file
    Import(ImportWhat),
    /// Archive a session
    Archive(ArchiveWhat),
    /// Reopen an archived session
    Unarchive(UnarchiveWhat),
    /// Compact a conversation to use less of the model's context
    Compact(CompactWhat),
    /// Erase a session permanently
    Erase(EraseWhat),
    /// Remove a budget, a legal hold, a team member, a tag or an MCP server
    Remove(RemoveWhat),
    /// Revoke a token, a provider key, an approval rule or a sandbox grant
    Revoke(RevokeWhat),
    /// Rotate the cluster's encryption key
    Rotate(RotateWhat),
    /// Move work off a node before it is stopped or upgraded
    Drain(DrainWhat),
    /// Remove a node from the cluster permanently
    Decommission(DecommissionWhat),
    /// Change cluster settings, a prompt template or the policy
    Set(SetWhat),
    /// Release the budget reserved by a dead node
    Release(ReleaseWhat),
    /// Log in to the cluster with your company account (SSO)
    ///
    /// The login is stored on this machine and renewed automatically.
    Login {
        /// Show a code for a browser on another machine
        #[arg(long)]
        device: bool,
        /// Read a CI job's OIDC token from standard input
        #[arg(long, conflicts_with = "device")]
        id_token_stdin: bool,
    },
    /// Log out on this machine
    Logout,
    /// Verify changes, or an audit log
    Verify(VerifyWhat),
    /// Prove that a record is in the audit log
    Prove(ProveWhat),
    /// Write a diagnostics or compliance report
    Report(ReportWhat),
    /// Run an ACP, MCP or stdio server, or a worker
    Serve(ServeWhat),
    /// Start the private node, Aiex's server on this machine
    Start(Local),
    /// Stop the private node, Aiex's server on this machine
    Stop(Local),
    /// Check this machine, the configuration and the cluster
    ///
    /// Each line is ok, warn or fail, with a hint. The private node is not started. Exit 1 when a check fails.
    Doctor {
        /// For a bug report: add the version and the system; leave out secrets, addresses and your names
        #[arg(long)]
        report: bool,
    },
    /// Print a completion script for a shell
    Complete(Complete),
    /// Print the version
    Version {
        /// Compare with the nodes' versions; exit 1 if any two are more than one release apart
        #[arg(long)]
        check: bool,
    },
    #[command(hide = true)]
    Man(Man),
}

/// Makes a verb's nouns its arguments: `defer` has no effect on a variant with `#[command(subcommand)]`.
macro_rules! nouns_as_args {
    ($($nouns:ty),*) => {$(
        impl Args for $nouns {
            fn augment_args(verb: clap::Command) -> clap::Command {
                Self::augment_subcommands(verb.subcommand_required(true).arg_required_else_help(true))
            }

            fn augment_args_for_update(verb: clap::Command) -> clap::Command {
                Self::augment_subcommands_for_update(verb)
            }
        }
    )*};
}

nouns_as_args! {
    ExplainWhat, AnalyzeWhat, CreateWhat, UpdateWhat, ReviewWhat, RunWhat, workers::SendWhat,
    workers::TakeWhat, workers::PublishWhat, RewindWhat, RestoreWhat, CompareWhat, TagWhat,
    ListWhat, ShowWhat, OpenWhat,
    WatchWhat, AttachWhat, ShareWhat, SteerWhat, CancelWhat,
    DecideWhat, RequestWhat, ResumeWhat, RenameWhat, ReplayWhat, ForkWhat, ExportWhat, ImportWhat,
    ArchiveWhat, UnarchiveWhat, CompactWhat, EraseWhat, RemoveWhat, RevokeWhat, RotateWhat,
    DrainWhat, DecommissionWhat, SetWhat, ReleaseWhat, VerifyWhat, ProveWhat, ReportWhat, ServeWhat
}

/// Ask a question or give an instruction
///
/// Uploads the project's source files that the cluster does not have yet, then runs one turn. The answer goes to stdout,
/// everything else to stderr. Tools run on this machine, inside the project.
#[derive(Debug, Default, Args)]
#[command(after_long_help = "\
Examples:
  aiex ask \"why does Shop.Cart block?\"
  aiex ask --continue \"and how would you fix it?\"
  aiex ask \"what is this?\" < error.log    piped input is added to the question
  mix test | aiex ask \"what fails?\" -     the same, but waits for a slow command to finish
  aiex ask --dry-run \"remove the unused aliases\"")]
pub(crate) struct Ask {
    /// The question; '-' reads all of stdin
    #[arg(required = true, num_args = 1.., value_name = "TEXT")]
    pub(crate) text: Vec<String>,
    /// Continue the last session of this project
    #[arg(long, short, conflicts_with = "session")]
    pub(crate) r#continue: bool,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
    #[command(flatten)]
    pub(crate) way: WayOfWork,
    #[command(flatten)]
    pub(crate) terms: turn_terms::TurnTerms,
    /// Attach an image: PNG, JPEG, GIF or WebP
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) image: Vec<std::path::PathBuf>,
    /// Images that came as bytes.
    #[arg(skip)]
    pub(crate) attached: Vec<aiex_contract::AttachedImage>,
    /// Of commands that the person ran before there was a session.
    #[arg(skip)]
    pub(crate) notes: Vec<String>,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
    #[command(flatten)]
    pub(crate) away: workers::InBackground,
}

/// The mode and the effort of a free request.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct WayOfWork {
    /// Answer with a plan, and change nothing
    #[arg(long, conflicts_with_all = ["accept_edits", "auto"])]
    pub(crate) plan: bool,
    /// Edit files without asking; deletions and commands still need approval
    #[arg(long)]
    pub(crate) accept_edits: bool,
    /// Edit files and run sandboxed commands without asking; the network, your database and a push still need approval
    #[arg(long, conflicts_with = "accept_edits")]
    pub(crate) auto: bool,
    /// The model's reasoning effort
    #[arg(long, value_name = "LEVEL", value_parser = aiex_contract::EFFORTS)]
    pub(crate) effort: Option<String>,
}

impl WayOfWork {
    pub(crate) fn of(mode: Mode, effort: Option<String>) -> Self {
        Self {
            plan: mode == Mode::Plan,
            accept_edits: mode == Mode::AcceptEdits,
            auto: mode == Mode::Auto,
            effort,
        }
    }

    /// `None` without an option.
    pub(crate) fn mode(&self) -> Option<Mode> {
        let options = [
            (self.plan, Mode::Plan),
            (self.accept_edits, Mode::AcceptEdits),
            (self.auto, Mode::Auto),
        ];
        options
            .into_iter()
            .find_map(|(is_given, mode)| is_given.then_some(mode))
    }
}

/// Start an interactive chat in the terminal
///
/// The default when 'aiex' runs on a terminal without arguments. Answers and changes are streamed, changes need your
/// approval, and every verb works with a '/' before it. The session stays in the cluster when you quit.
#[derive(Debug, Default, Args)]
#[command(after_long_help = "\
Examples:
  aiex chat
  aiex \"fix the cart\"                       begin with this request
  aiex chat --continue                      continue the last session of this project
  aiex chat --session 0199c1d2-…")]
pub(crate) struct Chat {
    /// The first request
    #[arg(value_name = "TEXT")]
    pub(crate) text: Vec<String>,
    #[command(flatten)]
    pub(crate) way: WayOfWork,
    /// Print line by line, for screen readers and simple terminals
    #[arg(long)]
    pub(crate) plain: bool,
    /// Continue the last session of this project
    #[arg(long, short, conflicts_with = "session")]
    pub(crate) r#continue: bool,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
}

/// Revert the last change to the files
///
/// Applies to the last session of this project, or to --session. Reverts only Aiex's changes: edits you made later, or while
/// a command ran, are kept.
#[derive(Debug, Default, Args)]
#[command(after_long_help = "\
Examples:
  aiex undo
  aiex undo --turn 3 --yes")]
pub(crate) struct Undo {
    /// Turn to undo; defaults to the last one that changed files
    #[arg(
        long,
        value_name = "NUMBER",
        default_value_t = 0,
        hide_default_value = true
    )]
    pub(crate) turn: u32,
    /// Also revert file changes of unknown origin made during a tool call; they may be yours
    #[arg(long)]
    pub(crate) also_unknown: bool,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

/// Options of every verb that runs a turn.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct TurnOptions {
    /// Model to use, as shown by 'aiex list models'
    #[arg(long, value_name = "NAME")]
    pub(crate) model: Option<String>,
}

/// Options of every verb that may change files.
#[derive(Debug, Clone, Copy, Default, Args)]
pub(crate) struct ChangeOptions {
    /// Show what would change and change nothing
    #[arg(long, short = 'n')]
    pub(crate) dry_run: bool,
    /// Approve every change of this command without asking
    #[arg(long, short)]
    pub(crate) yes: bool,
    /// Keep a change that cannot be compiled or tested on this machine, and exit 0
    #[arg(long)]
    pub(crate) allow_unchecked: bool,
    /// Only refactorings have the option.
    #[arg(skip)]
    pub(crate) keep_failed: bool,
    /// See [`WayOfWork`].
    #[arg(skip)]
    pub(crate) mode: Mode,
}

#[cfg(test)]
mod tests;
