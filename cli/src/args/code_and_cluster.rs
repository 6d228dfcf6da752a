//! The verbs about code, the cluster and this machine.

use super::keys_and_templates::{SetTemplate, ShowTemplate};
use super::session::{ListSessions, ShowSession};
use super::{ShowNode, ShowUsage, TurnOptions};
use clap::{Args, Subcommand, ValueEnum, ValueHint};
use clap_complete::Shell;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum ExplainWhat {
    Code(ExplainCode),
}

/// Explain a file, a module or a function
///
/// Describes its purpose, its public API, its callers, its processes, messages and schemas, and what looks risky. Works
/// without a model.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex explain code lib/shop/cart.ex
  aiex explain code Shop.Cart
  aiex explain code Shop.Cart.total/1")]
pub(crate) struct ExplainCode {
    /// File, module or function with its arity
    #[arg(value_name = "TARGET", value_hint = ValueHint::FilePath)]
    pub(crate) target: String,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AnalyzeWhat {
    Code(AnalyzeCode),
    Tests(AnalyzeTests),
    /// Run all Ecto migrations on a scratch database, and report locks, rewrites and scans
    ///
    /// Uses the PostgreSQL server of the test configuration, and none of your databases. Needs no cluster and sends nothing
    /// anywhere. For new migrations alone, use: aiex verify changes
    #[command(after_long_help = "\
Examples:
  aiex analyze migrations
  aiex analyze migrations --json")]
    Migrations,
}

/// Show structure, metrics and findings of Elixir sources
///
/// Needs no cluster and sends nothing anywhere. Files that do not parse are still read, by a simpler scanner.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex analyze code lib
  aiex analyze code --path ./lib --depth 3
  aiex analyze code lib/shop/cart.ex --json
  aiex analyze code . --findings --stats
  aiex analyze code lib --html report.html")]
pub(crate) struct AnalyzeCode {
    /// File or directory
    #[arg(value_name = "PATH", value_hint = ValueHint::AnyPath, required_unless_present = "path")]
    target: Option<PathBuf>,
    /// Same as the PATH argument
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath, conflicts_with = "target")]
    path: Option<PathBuf>,
    /// Summarize by folder, this many levels deep
    #[arg(long, value_name = "NUMBER", conflicts_with = "findings")]
    pub(crate) depth: Option<u8>,
    /// Findings only
    #[arg(long)]
    pub(crate) findings: bool,
    /// Also write the report as an HTML page with a dependency diagram
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) html: Option<PathBuf>,
    /// Also report analysis speed, compared with only parsing the same files
    #[arg(long)]
    pub(crate) stats: bool,
    /// Number of threads; defaults to the number of CPUs
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) threads: Option<u16>,
}

impl AnalyzeCode {
    pub(crate) fn path(&self) -> &Path {
        self.target
            .as_deref()
            .or(self.path.as_deref())
            .unwrap_or(Path::new("."))
    }
}

/// Measure line coverage and run mutation tests
///
/// Runs the project's tests in a sandboxed copy of it. Then makes small changes to the code (mutations), one at a time, and
/// reports those that no test catches. Needs no cluster and sends nothing anywhere.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex analyze tests
  aiex analyze tests Shop.Cart
  aiex analyze tests apps/shop --seconds 300 --json
  aiex analyze tests --coverage")]
pub(crate) struct AnalyzeTests {
    /// Module, file or directory; defaults to the whole project
    #[arg(value_name = "TARGET", value_hint = ValueHint::AnyPath)]
    pub(crate) target: Option<String>,
    /// Time limit for mutation testing, per application
    #[arg(long, value_name = "NUMBER", default_value_t = 60, value_parser = clap::value_parser!(u16).range(1..=480))]
    pub(crate) seconds: u16,
    /// Only measure line and function coverage
    #[arg(long)]
    pub(crate) coverage: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ListWhat {
    Sessions(ListSessions),
    /// List tool calls waiting for your approval, in any session
    Approvals,
    /// List the checkpoints of this project
    Checkpoints,
    /// List this project's approval rules: what runs without asking
    Rules,
    /// List the services and environment variables granted to this project's code
    Grants,
    /// List the MCP servers of this project
    Servers {
        /// Connect to each, and show its state; also list those of .mcp.json that are not in use
        #[arg(long)]
        check: bool,
    },
    /// List the available models
    Models,
    Refusals(super::ListRefusals),
    /// List the nodes of the cluster
    Nodes,
    /// List the shards and their leaders
    Shards,
    /// List tokens, without their secrets
    Tokens,
    /// List budgets and their usage
    Budgets,
    /// List model prices
    Prices {
        /// Include earlier prices
        #[arg(long)]
        history: bool,
    },
    /// List teams and their members
    Teams,
    /// List the provider keys stored in the cluster, without their values
    Keys,
    /// List prompt templates
    Templates,
    Audit(super::ListAudit),
}

#[derive(Debug, Subcommand)]
pub(crate) enum ShowWhat {
    Session(ShowSession),
    Context(ShowContext),
    Worker(super::workers::ShowWorker),
    /// Show the tokens and the cost of a session, turn by turn
    Cost {
        /// List each model call instead of each turn
        #[arg(long)]
        steps: bool,
    },
    Conflicts(super::ShowConflicts),
    Metrics(super::ShowMetrics),
    /// Show the changes recorded in a checkpoint
    Checkpoint {
        /// Number or tag
        checkpoint: String,
    },
    /// Show your model, your tightest budget, cluster lag and pending approvals
    Status(TurnOptions),
    Node(ShowNode),
    /// Show cluster health
    ///
    /// Prints the status, its reasons, the nodes and data moves in progress. Exit 7 when work is blocked because nodes are
    /// missing.
    Cluster,
    /// Show one budget and its usage
    Budget {
        /// Its name, as shown by 'aiex list budgets'
        #[arg(value_name = "NAME")]
        name: String,
    },
    Usage(ShowUsage),
    /// Show the versions of the cluster key, and how much data each encrypts
    ///
    /// More than one version means that a rotation is in progress. Scans every session.
    Keys,
    Template(ShowTemplate),
    /// Show the private node, Aiex's server on this machine
    Local,
    /// Show the size of the audit log, its public keys and the legal holds
    Audit {
        /// Print only the keys, as 'aiex verify audit' reads them
        #[arg(long)]
        keys: bool,
    },
    /// Print the team's policy
    Policy {
        /// An earlier version
        #[arg(long, value_name = "VERSION")]
        at: Option<u32>,
    },
    /// Print a fresh access token for your login, for use in other tools
    Token,
}

/// Show the context that would be sent to the model, item by item
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex show context \"why does Shop.Cart block?\"
  aiex show context --session 0199c1d2-…")]
pub(crate) struct ShowContext {
    /// The question; defaults to the session's last prompt
    #[arg(value_name = "TEXT")]
    pub(crate) text: Option<String>,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
    /// The project's last session is not meant.
    #[arg(skip)]
    pub(crate) is_of_new_chat: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RevokeWhat {
    /// Revoke an approval rule, so that its command needs approval again
    Rule {
        /// Its id, as shown by 'aiex list rules'
        id: String,
    },
    /// Revoke this project's grant of a local port, an environment variable, a command prefix or a check command
    Grant(super::GrantWords),
    /// Revoke a token immediately
    Token {
        /// Id of the token, as shown by 'aiex list tokens'
        #[arg(value_name = "ID")]
        id: String,
    },
    /// Revoke all tokens and logins of one person
    Tokens {
        /// The user, as shown by 'aiex list tokens'
        #[arg(long, value_name = "NAME")]
        user: String,
    },
    /// Remove a provider's key from the cluster
    Key {
        /// Name of the key, as shown by 'aiex list keys'
        #[arg(value_name = "NAME")]
        name: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum DrainWhat {
    Node(DrainNode),
}

/// Move shard leadership off a node until you run this with --off
///
/// Other nodes take over immediately; sessions continue after a short pause. The node keeps its replicas. Needs the role
/// operator.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex drain node n3                      before an upgrade or a reboot
  aiex drain node n3 --off                afterwards")]
pub(crate) struct DrainNode {
    /// Id of the node, as shown by 'aiex list nodes', or the name of its pod
    #[arg(value_name = "ID")]
    pub(crate) id: String,
    /// Stop draining: let the node lead shards again
    #[arg(long)]
    pub(crate) off: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DecommissionWhat {
    Node(DecommissionNode),
}

/// Move all data off a node, then remove it from the cluster
///
/// The node keeps running until its data is replicated elsewhere; then its id is retired permanently and the process can be
/// stopped. This cannot be undone. To stop a node temporarily, drain it instead. Needs the role operator.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex decommission node n3 --wait        returns when the node may be stopped")]
pub(crate) struct DecommissionNode {
    /// Id of the node, as shown by 'aiex list nodes', or the name of its pod
    #[arg(value_name = "ID")]
    pub(crate) id: String,
    /// Wait until all data has moved off the node
    #[arg(long)]
    pub(crate) wait: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum SetWhat {
    Cluster(SetCluster),
    Template(SetTemplate),
    Policy(super::SetPolicy),
}

/// Set the number of replicas, pause data moves, or finalize an upgrade
///
/// With moves off, every replica stays where it is, even on a node being decommissioned. Raise the feature level once every
/// node runs the new release and you will not roll back: older releases can no longer join. Needs the role operator.
#[derive(Debug, Args)]
#[command(
    arg_required_else_help = true,
    after_long_help = "\
Examples:
  aiex set cluster --moves off            before work on the network
  aiex set cluster --feature-level 3      after an upgrade; 'aiex show cluster' prints the current level"
)]
pub(crate) struct SetCluster {
    /// Whether replicas move between nodes automatically
    #[arg(long, value_name = "on|off")]
    pub(crate) moves: Option<Switch>,
    /// Raise the cluster's feature level, which enables a new release's features; this cannot be undone
    #[arg(long, value_name = "N")]
    pub(crate) feature_level: Option<u32>,
    /// Replicas of each shard; with 5, five or more nodes tolerate two failures
    #[arg(long, value_name = "3|5")]
    pub(crate) replicas: Option<u32>,
}

/// On or off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Switch {
    On,
    Off,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ServeWhat {
    /// Serve Mix, IEx or an editor over stdin and stdout
    ///
    /// One JSON object per line in both directions; see docs/serve-stdio.md. Exits when stdin is closed and the last request
    /// has finished.
    #[command(after_long_help = "\
Examples:
  echo '{\"id\":1,\"method\":\"explain_code\",\"params\":{\"target\":\"Shop.Cart\"}}' | aiex serve stdio")]
    Stdio,
    /// Run a background worker for a session; started by a node, not by hand
    Worker {
        /// Launch file written by the node; '-' reads one line from stdin and exits when stdin closes
        #[arg(value_name = "FILE")]
        launch: std::path::PathBuf,
    },
    /// Run as an editor's agent over the Agent Client Protocol (ACP)
    Acp,
    /// Serve this project's code graph and verified edits to another agent over the Model Context Protocol (MCP)
    Mcp {
        /// Disable tools that change files or run code
        #[arg(long)]
        read_only: bool,
        /// As set up for this agent: no tools that edit, and verify covers its whole session
        #[arg(long, value_name = "AGENT")]
        integration: Option<crate::args::GuestAgent>,
    },
    Hook(crate::args::ServeHook),
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Local {
    #[command(subcommand)]
    pub(crate) what: LocalWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum LocalWhat {
    /// The private node, Aiex's server on this machine
    Local,
}

#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex complete bash > ~/.local/share/bash-completion/completions/aiex
  aiex complete zsh > \"${fpath[1]}/_aiex\"
  aiex complete fish > ~/.config/fish/completions/aiex.fish")]
pub(crate) struct Complete {
    /// Shell
    #[arg(value_enum)]
    pub(crate) shell: Shell,
}

/// Write the man pages
#[derive(Debug, Args)]
pub(crate) struct Man {
    /// Directory to write to, one page per verb
    #[arg(value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) directory: PathBuf,
}
