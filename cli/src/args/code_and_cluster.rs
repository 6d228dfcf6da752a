//! The verbs about code, the cluster and this machine.

use super::keys_and_templates::{SetTemplate, ShowTemplate};
use super::session::{ListSessions, ShowSession};
use super::{ShowNode, ShowUsage, TurnOptions};
use clap::{Args, Subcommand, ValueEnum, ValueHint};
use clap_complete::Shell;
use std::path::{Path, PathBuf};

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Explain {
    #[command(subcommand)]
    pub(crate) what: ExplainWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ExplainWhat {
    Code(ExplainCode),
}

/// Explain a file, a module or a function
///
/// Says what it is for, what it offers, who uses it, which processes, messages and schemas it has, and what looks
/// risky. Works without any model.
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

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Analyze {
    #[command(subcommand)]
    pub(crate) what: AnalyzeWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AnalyzeWhat {
    Code(AnalyzeCode),
    Tests(AnalyzeTests),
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
    /// The same as the argument PATH
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath, conflicts_with = "target")]
    path: Option<PathBuf>,
    /// Summarize by folder, this many levels deep
    #[arg(long, value_name = "NUMBER", conflicts_with = "findings")]
    pub(crate) depth: Option<u8>,
    /// Findings only
    #[arg(long)]
    pub(crate) findings: bool,
    /// Also write the report as one page for a browser, with a picture of the dependencies
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) html: Option<PathBuf>,
    /// Also report the speed, beside plain parsing of the same files
    #[arg(long)]
    pub(crate) stats: bool,
    /// Threads to use; as many as the machine has if absent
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

/// Show what the tests prove: the lines they reach and the mistakes they notice
///
/// Runs the project's own tests in a copy of it, in the sandbox. Then small mistakes are made in the code, one at a time: a
/// test that still passes does not look there. Needs no cluster and sends nothing anywhere.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex analyze tests
  aiex analyze tests Shop.Cart
  aiex analyze tests apps/shop --seconds 300 --json
  aiex analyze tests --coverage")]
pub(crate) struct AnalyzeTests {
    /// Module, file or directory; the whole project if absent
    #[arg(value_name = "TARGET", value_hint = ValueHint::AnyPath)]
    pub(crate) target: Option<String>,
    /// How long to make mistakes, for each application
    #[arg(long, value_name = "NUMBER", default_value_t = 60, value_parser = clap::value_parser!(u16).range(1..=480))]
    pub(crate) seconds: u16,
    /// Lines and functions only
    #[arg(long)]
    pub(crate) coverage: bool,
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct List {
    #[command(subcommand)]
    pub(crate) what: ListWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ListWhat {
    Sessions(ListSessions),
    /// List the calls that wait for your word, in any session
    Approvals,
    /// List the checkpoints of this project
    Checkpoints,
    /// List what runs in this project without a question
    Rules,
    /// List the services and variables that this project's code gets
    Grants,
    /// List the MCP servers of this project
    Servers,
    /// List the models that can be asked
    Models,
    /// List the nodes of the cluster
    Nodes,
    /// List the shards and who leads them
    Shards,
    /// List tokens, without their secrets
    Tokens,
    /// List the limits of what may be used, and how they stand
    Budgets,
    /// List what models cost
    Prices {
        /// Also earlier prices, which count no more
        #[arg(long)]
        history: bool,
    },
    /// List the teams and who is in them
    Teams,
    /// List the providers' keys that the cluster keeps, without their values
    Keys,
    /// List the templates of prompts
    Templates,
    Audit(super::ListAudit),
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Show {
    #[command(subcommand)]
    pub(crate) what: ShowWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ShowWhat {
    Session(ShowSession),
    Context(ShowContext),
    /// Show the tokens and the cost of a session, turn by turn
    Cost,
    /// Show what the step of a checkpoint changed
    Checkpoint {
        /// Number or tag
        checkpoint: String,
    },
    /// Show your model, the tightest budget, the cluster's lag, and how many approvals wait for you
    Status(TurnOptions),
    Node(ShowNode),
    /// Show how the cluster is doing, and why
    ///
    /// One word, the reasons, the nodes and what moves. Exit 7 when work has to wait because nodes are missing.
    Cluster,
    /// Show one budget and how it stands
    Budget {
        /// Its name, as shown by 'aiex list budgets'
        #[arg(value_name = "NAME")]
        name: String,
    },
    Usage(ShowUsage),
    /// Show the versions of the cluster's key, and how much is sealed under each
    ///
    /// More than one version: a rotation is under way. Every session is looked at.
    Keys,
    Template(ShowTemplate),
    /// Show the private node of this machine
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
    /// Print a fresh token of your login, for other tools
    Token,
}

/// Show what the model would be given, item by item
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex show context \"why does Shop.Cart block?\"
  aiex show context --session 0199c1d2-…")]
pub(crate) struct ShowContext {
    /// What would be asked; the last prompt of the session if absent
    #[arg(value_name = "TEXT")]
    pub(crate) text: Option<String>,
    #[command(flatten)]
    pub(crate) turn: TurnOptions,
    /// The project's last session is not meant.
    #[arg(skip)]
    pub(crate) is_of_new_chat: bool,
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Revoke {
    #[command(subcommand)]
    pub(crate) what: RevokeWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RevokeWhat {
    /// Be asked about a command again
    Rule {
        /// Its id, as shown by 'aiex list rules'
        id: String,
    },
    /// Take a service, a variable or the prefix away from this project's code
    Grant(crate::commands::grants::GrantWords),
    /// Make a token useless at once
    Token {
        /// Id of the token, as shown by 'aiex list tokens'
        #[arg(value_name = "ID")]
        id: String,
    },
    /// Remove a provider's key from the cluster
    Key {
        /// Name of the key, as shown by 'aiex list keys'
        #[arg(value_name = "NAME")]
        name: String,
    },
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Drain {
    #[command(subcommand)]
    pub(crate) what: DrainWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DrainWhat {
    Node(DrainNode),
}

/// Make a node lead no shard until told otherwise
///
/// Others take its work over at once; sessions go on after a short pause. Its copies of the data stay where they are.
/// Needs the role operator.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex drain node n3                      before an upgrade or a reboot
  aiex drain node n3 --off                afterwards")]
pub(crate) struct DrainNode {
    /// Id of the node, as shown by 'aiex list nodes', or the name of its pod
    #[arg(value_name = "ID")]
    pub(crate) id: String,
    /// Let the node lead shards again
    #[arg(long)]
    pub(crate) off: bool,
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Decommission {
    #[command(subcommand)]
    pub(crate) what: DecommissionWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DecommissionWhat {
    Node(DecommissionNode),
}

/// Move everything off a node, then end its membership
///
/// The node keeps running until its data has copies elsewhere; then its id is gone for ever and the process can be
/// stopped. This cannot be taken back. To stop a node for a while, drain it instead. Needs the role operator.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex decommission node n3 --wait        returns when the node may be stopped")]
pub(crate) struct DecommissionNode {
    /// Id of the node, as shown by 'aiex list nodes', or the name of its pod
    #[arg(value_name = "ID")]
    pub(crate) id: String,
    /// Wait until the node holds nothing any more
    #[arg(long)]
    pub(crate) wait: bool,
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Set {
    #[command(subcommand)]
    pub(crate) what: SetWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum SetWhat {
    Cluster(SetCluster),
    Template(SetTemplate),
    Policy(super::SetPolicy),
}

/// Stop moves between nodes, or finish an upgrade
///
/// With moves off, every copy of the data stays where it is, also on a node that is to leave. Raise the feature level when
/// every node runs the new release and you will not go back: older releases can no longer join. Needs the role operator.
#[derive(Debug, Args)]
#[command(
    arg_required_else_help = true,
    after_long_help = "\
Examples:
  aiex set cluster --moves off            before work on the network
  aiex set cluster --feature-level 3      after an upgrade; 'aiex show cluster' prints the present one"
)]
pub(crate) struct SetCluster {
    /// Whether copies of the data move by themselves
    #[arg(long, value_name = "on|off")]
    pub(crate) moves: Option<Switch>,
    /// The next feature level; it cannot be taken back
    #[arg(long, value_name = "N")]
    pub(crate) feature_level: Option<u32>,
}

/// On or off.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Switch {
    On,
    Off,
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Serve {
    #[command(subcommand)]
    pub(crate) what: ServeWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ServeWhat {
    /// Serve Mix, IEx or an editor over stdin and stdout
    ///
    /// One JSON object a line in both directions; docs/serve-stdio.md describes them. Ends when stdin ends and the
    /// last request has.
    #[command(after_long_help = "\
Examples:
  echo '{\"id\":1,\"method\":\"explain_code\",\"params\":{\"target\":\"Shop.Cart\"}}' | aiex serve stdio")]
    Stdio,
    /// Be the agent of an editor, by the Agent Client Protocol
    Acp,
    /// Offer this project's code graph and verified edits to another agent, by the Model Context Protocol
    Mcp {
        /// Offer no tool that changes files or runs code
        #[arg(long)]
        read_only: bool,
    },
}

#[derive(Debug, Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct Local {
    #[command(subcommand)]
    pub(crate) what: LocalWhat,
}

#[derive(Debug, Subcommand)]
pub(crate) enum LocalWhat {
    /// The private node of this machine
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
