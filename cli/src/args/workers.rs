//! The verbs of sessions on workers.

use super::{ChangeOptions, SessionId};
use clap::{Args, Subcommand, ValueEnum};

// The options of `ask --background`.
#[derive(Debug, Default, Args)]
pub(crate) struct InBackground {
    /// Run on a worker and return at once; get the changes with 'aiex take session'
    #[arg(long, short, conflicts_with_all = ["dry_run", "accept_edits", "auto", "allow_unchecked"])]
    pub(crate) background: bool,
    /// Run the task this many times; 'aiex take session' takes the one that passes the most tests
    #[arg(long, value_name = "N", requires = "background", conflicts_with_all = ["branch", "pull_request", "add_to"], value_parser = clap::value_parser!(u8).range(2..=8))]
    pub(crate) best_of: Option<u8>,
    #[command(flatten)]
    pub(crate) terms: WorkerOptions,
}

#[derive(Debug, Default, PartialEq, Eq, Args)]
pub(crate) struct WorkerOptions {
    /// Worker pool; defaults to the first one with the project's Elixir version
    #[arg(long, value_name = "NAME")]
    pub(crate) pool: Option<String>,
    /// Wait for an approval of every edit and command
    #[arg(long, conflicts_with = "yes")]
    pub(crate) approve_each: bool,
    /// Push the result to the branch aiex/SESSION
    #[arg(long)]
    pub(crate) branch: bool,
    /// Also open a pull request
    #[arg(long)]
    pub(crate) pull_request: bool,
    /// Publish your untracked files, too; by default the worker gets them, but the branch does not
    #[arg(long)]
    pub(crate) include_untracked: bool,
    /// Send this ignored file too, such as config/test.secret.exs; it is never committed
    #[arg(long, value_name = "FILE")]
    pub(crate) include_ignored: Vec<std::path::PathBuf>,
    /// The pull request's target; defaults to the remote branch that HEAD comes from
    #[arg(long, value_name = "BRANCH")]
    pub(crate) base: Option<String>,
    /// Add commits to this open pull request
    #[arg(long, value_name = "NUMBER", conflicts_with_all = ["base", "branch"])]
    pub(crate) add_to: Option<u64>,
    /// Let this team's members read and pick up the task; in CI, your team by default
    #[arg(long, value_name = "NAME")]
    pub(crate) team: Option<String>,
    /// Call this URL when the task ends or waits for an approval
    #[arg(long, value_name = "URL")]
    pub(crate) webhook: Option<String>,
    /// Also call it when the pull request is merged, reviewed, or changes otherwise
    #[arg(long, requires = "webhook")]
    pub(crate) webhook_on_pull_request: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum SendWhat {
    /// Move a session to a worker, even in the middle of a turn
    ///
    /// The files are uploaded as they are, uncommitted ones included. Edits, and commands without network access, are approved in
    /// advance.
    Session(SendSession),
}

#[derive(Debug, Args)]
pub(crate) struct SendSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    #[command(flatten)]
    pub(crate) terms: WorkerOptions,
    /// Also approve commands that the policy gives network access
    #[arg(long, short)]
    pub(crate) yes: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TakeWhat {
    /// Merge a worker's changes into this project, verify them, and continue the session here
    Session(TakeSession),
}

#[derive(Debug, Args)]
pub(crate) struct TakeSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// Wait until the turn has ended
    #[arg(long, short)]
    pub(crate) wait: bool,
    /// Stop the worker in the middle of the turn; 'aiex resume session' then finishes it here
    #[arg(long, conflicts_with = "wait")]
    pub(crate) now: bool,
    /// Write conflict markers instead of asking
    #[arg(long)]
    pub(crate) markers: bool,
    /// Resolve every conflict in favour of this side
    #[arg(long, value_name = "SIDE", conflicts_with = "markers")]
    pub(crate) prefer: Option<PreferredSide>,
    /// Merge this --best-of attempt instead of the best one
    #[arg(long)]
    pub(crate) this_attempt: bool,
    /// Also bring the uncommitted work that was sent with the task, for another checkout
    #[arg(long)]
    pub(crate) with_sent_work: bool,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum PreferredSide {
    Mine,
    Worker,
}

#[derive(Debug, Subcommand)]
pub(crate) enum PublishWhat {
    /// Push a worker's changes to the branch aiex/SESSION
    Session(PublishSession),
}

#[derive(Debug, Args)]
pub(crate) struct PublishSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// Also open a pull request
    #[arg(long)]
    pub(crate) pull_request: bool,
    /// Also push changed CI files, which then run with the repository's secrets
    #[arg(long)]
    pub(crate) allow_ci_changes: bool,
}

/// Show the state of a session on a worker, and why it waits
#[derive(Debug, Args)]
pub(crate) struct ShowWorker {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// Wait until the work has ended; exit 6 if its checks failed, 8 if unchecked, 9 if it needs an answer, 1 if it broke off
    #[arg(long, short)]
    pub(crate) wait: bool,
}
