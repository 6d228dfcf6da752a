//! The command line: verb, then noun. `-h` is short, `--help` explains with examples.

mod budget;
mod code_and_cluster;
mod create;
mod help;
mod ignored_options;
mod inspection;
mod keys_and_templates;
mod refactor;
mod security;
mod session;
mod team;
mod time_travel;
mod tools;
mod update;

pub(crate) use budget::{
    BudgetSubject, CreateBudget, CreatePrice, CreateTeam, Release, ReleaseWhat, Remove, RemoveWhat,
    ShowUsage, UsageBy, micro_dollars,
};
use clap::{Args, Parser, Subcommand, ValueHint};
pub(crate) use code_and_cluster::{
    Analyze, AnalyzeCode, AnalyzeTests, AnalyzeWhat, Complete, Decommission, DecommissionNode,
    DecommissionWhat, Drain, DrainNode, DrainWhat, Explain, ExplainCode, ExplainWhat, List,
    ListWhat, Local, Man, Revoke, RevokeWhat, Serve, ServeWhat, Set, SetCluster, SetWhat, Show,
    ShowContext, ShowWhat, Switch,
};
pub(crate) use create::{
    Create, CreateBackup, CreateIndex, CreateModule, CreateNote, CreateProject, CreateTests,
    CreateToken, CreateWhat, ModuleKind,
};
pub(crate) use inspection::{BugReport, ReportWhat, ShowNode};
pub(crate) use keys_and_templates::{
    CreateKey, Rotate, RotateKeys, RotateWhat, SetTemplate, ShowTemplate,
};
pub(crate) use refactor::{AliasStyle, Refactor, RefactorArguments, RefactorHow, RefactorWhat};
pub(crate) use security::{EraseWhat, ListAudit, ProveWhat, SetPolicy, VerifyAudit, VerifyWhat};
pub(crate) use session::{
    Archive, ArchiveWhat, CompactSession, CompactStrategy, CompactWhat, Export, ExportSession,
    ExportWhat, Fork, ForkSession, ForkWhat, Import, ImportSession, ImportWhat, ListSessions,
    Resume, ResumeSession, ResumeWhat, SessionId, ShowSession, UnarchiveWhat,
};
use std::ffi::OsString;
pub(crate) use team::{
    AttachSession, AttachWhat, CancelWhat, DecideWhat, RenameWhat, RequestWhat, ShareSession,
    ShareWhat, SharedRole, SteerWhat,
};
pub(crate) use time_travel::{
    CompareWhat, CreateCheckpoint, ReplayWhat, RestoreWhat, RewindSession, RewindWhat, Rewound,
    TagWhat,
};
pub(crate) use tools::{CreateRule, CreateServer, RunWhat};
pub(crate) use update::{Review, ReviewTests, ReviewWhat, Update, UpdateTests, UpdateWhat};

/// Reads the command line. Help and versions come back as errors, as `clap` does it.
pub(crate) fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
    let arguments = help::as_option(arguments.into_iter().collect());
    help::of_program(&arguments).map_or_else(|| Cli::try_parse_from(arguments), Err)
}

/// Ask, explain, change and test Elixir code, together with your team's cluster
///
/// aiex talks to a cluster of nodes. With no endpoint configured it starts a private node on this machine and uses
/// that. Files are read and changed only here, inside the project, by this program; the cluster asks for it.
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
  aiex explain code lib/shop/cart.ex      what a file is for and what looks risky
  aiex ask \"why does this GenServer block?\"
  aiex create tests Shop.Cart             tests that were run before you see them
  aiex refactor code rename-function Shop.Cart.sum/1 total --dry-run
  aiex undo                               put the files back

Exit codes:
  0 done   1 failed   2 wrong usage   3 not authenticated or not allowed   4 limit or budget
  5 denied at an approval   6 verification failed   7 cluster not reachable
  8 could not be checked   130 interrupted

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
    /// Session to work in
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
    /// Talk in a conversation that fills the terminal
    Chat(Chat),
    /// Ask a question or give an instruction
    Ask(Ask),
    /// Explain code
    Explain(Explain),
    /// Analyze code on this machine
    Analyze(Analyze),
    /// Change code without changing what it does
    Refactor(Refactor),
    /// Create a project, a module, tests, an index, a checkpoint, a token, a budget, a backup and more
    Create(Create),
    /// Update recorded tests after a change of the code
    Update(Update),
    /// Review changes, or the tests of a file
    Review(Review),
    #[command(subcommand)]
    Run(RunWhat),
    /// Put the files of the last change back
    Undo(Undo),
    #[command(subcommand)]
    Rewind(RewindWhat),
    #[command(subcommand)]
    Restore(RestoreWhat),
    #[command(subcommand)]
    Compare(CompareWhat),
    #[command(subcommand)]
    Tag(TagWhat),
    /// List what the cluster or this project has
    List(List),
    /// Show one thing in full
    Show(Show),
    #[command(subcommand)]
    Attach(AttachWhat),
    #[command(subcommand)]
    Share(ShareWhat),
    #[command(subcommand)]
    Steer(SteerWhat),
    #[command(subcommand)]
    Cancel(CancelWhat),
    /// Agree to a call that waits
    #[command(subcommand)]
    Approve(DecideWhat),
    /// Refuse a call that waits, which ends its turn
    #[command(subcommand)]
    Deny(DecideWhat),
    #[command(subcommand)]
    Request(RequestWhat),
    /// Go on with a session, from any machine
    Resume(Resume),
    #[command(subcommand)]
    Rename(RenameWhat),
    #[command(subcommand)]
    Replay(ReplayWhat),
    /// Make a new session from a point of another
    Fork(Fork),
    /// Write a session, a checkpoint or the audit log out
    Export(Export),
    /// Read a session from a file
    Import(Import),
    /// Put something away
    Archive(Archive),
    #[command(subcommand)]
    Unarchive(UnarchiveWhat),
    #[command(subcommand)]
    Compact(CompactWhat),
    #[command(subcommand)]
    Erase(EraseWhat),
    /// Remove a budget, a hold, or a person from their team
    Remove(Remove),
    /// Take a right away
    Revoke(Revoke),
    /// Replace the key that everything in the cluster is sealed with
    Rotate(Rotate),
    /// Make a node hand its work over, before it is stopped or upgraded
    Drain(Drain),
    /// Take a node out of the cluster for good
    Decommission(Decommission),
    /// Change what holds for all nodes
    Set(Set),
    /// Free what a dead node holds
    Release(Release),
    /// Sign on to the cluster with your company's account
    ///
    /// The login is kept on this machine and renewed silently.
    Login {
        /// Show a code for a browser on another machine
        #[arg(long)]
        device: bool,
    },
    /// End the login of this machine
    Logout,
    #[command(subcommand)]
    Verify(VerifyWhat),
    #[command(subcommand)]
    Prove(ProveWhat),
    /// Collect what a bug report or an auditor needs
    Report(BugReport),
    /// Serve another program
    Serve(Serve),
    /// Start the private node of this machine
    Start(Local),
    /// Stop the private node of this machine
    Stop(Local),
    /// Check this machine, the configuration and the cluster
    ///
    /// Each line is ok, warn or fail, with a hint. The private node is not started. Exit 1 when a check fails.
    Doctor,
    /// Print a completion script for a shell
    Complete(Complete),
    /// Print the version
    Version {
        /// Compare it with the nodes' versions; exit 1 when two are more than one release apart
        #[arg(long)]
        check: bool,
    },
    #[command(hide = true)]
    Man(Man),
}

/// Ask a question or give an instruction
///
/// Sends the sources of the project that the cluster does not have yet, then runs one turn. The answer goes to
/// stdout, everything else to stderr. Tools run on this machine, inside the project.
#[derive(Debug, Default, Args)]
#[command(after_long_help = "\
Examples:
  aiex ask \"why does Shop.Cart block?\"
  aiex ask --continue \"and how would you fix it?\"
  aiex ask \"what is this?\" < error.log    what is piped in belongs to the question
  mix test | aiex ask \"what fails?\" -     the same, and waits for the end of a slow command
  aiex ask --dry-run \"remove the unused aliases\"")]
pub(crate) struct Ask {
    /// What to ask; '-' stands for all of stdin
    #[arg(required = true, num_args = 1.., value_name = "TEXT")]
    pub(crate) text: Vec<String>,
    /// Go on in the last session of this project
    #[arg(long, short, conflicts_with = "session")]
    pub(crate) r#continue: bool,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
    #[command(flatten)]
    pub(crate) way: WayOfWork,
    /// Show the model an image: PNG, JPEG, GIF or WebP
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) image: Vec<std::path::PathBuf>,
    /// Images that came as bytes.
    #[arg(skip)]
    pub(crate) attached: Vec<aiex_contract::AttachedImage>,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

/// The mode and the effort of a free request.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct WayOfWork {
    /// Answer with a plan, and change nothing
    #[arg(long, conflicts_with = "accept_edits")]
    pub(crate) plan: bool,
    /// Change files without asking; deletions and commands still ask
    #[arg(long)]
    pub(crate) accept_edits: bool,
    /// How hard the model is to reason
    #[arg(long, value_name = "LEVEL", value_parser = aiex_contract::EFFORTS)]
    pub(crate) effort: Option<String>,
}

/// Talk in a conversation that fills the terminal
///
/// What 'aiex' alone does on a terminal. Answers and changes appear as they come, changes are asked for, and every verb
/// works with a '/' before it. Leaving ends nothing: the session stays in the cluster.
#[derive(Debug, Default, Args)]
#[command(after_long_help = "\
Examples:
  aiex chat
  aiex \"fix the cart\"                       begin with this request
  aiex chat --continue                      go on in the last session of this project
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
    /// Go on in the last session of this project
    #[arg(long, short, conflicts_with = "session")]
    pub(crate) r#continue: bool,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
}

/// Put the files of the last change back
///
/// Works on the last session of this project, or on --session. Takes back only Aiex's work: what you changed since, or
/// while a command ran, stays.
#[derive(Debug, Default, Args)]
#[command(after_long_help = "\
Examples:
  aiex undo
  aiex undo --turn 3 --yes")]
pub(crate) struct Undo {
    /// Turn to undo; the last one that changed files if absent
    #[arg(
        long,
        value_name = "NUMBER",
        default_value_t = 0,
        hide_default_value = true
    )]
    pub(crate) turn: u32,
    /// Also take back what changed while a step ran and may be yours
    #[arg(long)]
    pub(crate) also_unknown: bool,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

/// Options of every verb that runs a turn.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct TurnOptions {
    /// Model to ask, as shown by 'aiex list models'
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
    /// Keep a change that cannot be compiled or tested on this machine, and end with 0
    #[arg(long)]
    pub(crate) allow_unchecked: bool,
    /// See [`WayOfWork::accept_edits`].
    #[arg(skip)]
    pub(crate) accepts_edits: bool,
}

#[cfg(test)]
mod tests;
