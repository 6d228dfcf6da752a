//! The verbs about what runs in this project: commands, rules that allow them, MCP servers.

use super::create::lifetime_ms;
use clap::{Args, Subcommand, ValueEnum};

#[derive(Debug, Subcommand)]
pub(crate) enum RunWhat {
    /// Run a program in the project, in the sandbox, and keep a checkpoint of what it changes
    ///
    /// With --session, the end of its output is added to that session as a note for the next question.
    Command {
        /// Run it as you, outside of the sandbox, as ! does in the chat
        #[arg(long)]
        outside: bool,
        /// The program and its arguments
        #[arg(required = true, trailing_var_arg = true)]
        argv: Vec<String>,
    },
}

/// Allow a command to run in this project without approval
///
/// 'mix test', 'mix compile' and 'mix format' are allowed with any arguments; others must match exactly, or by --prefix.
#[derive(Debug, Args)]
pub(crate) struct CreateRule {
    /// Also allow it with any further arguments
    #[arg(long)]
    pub(crate) prefix: bool,
    /// How long it is valid: 90m, 12h, 30d; never expires by default
    #[arg(long, value_name = "TIME", value_parser = lifetime_ms)]
    pub(crate) expires_in: Option<u64>,
    /// The command, or the name of one MCP tool: mcp__SERVER__TOOL
    #[arg(required = true, trailing_var_arg = true)]
    pub(crate) argv: Vec<String>,
}

/// Add an MCP server, whose tools the agent can use in this project
///
/// Its tools are pinned as they are now: when their descriptions change, calls are refused until you run this again.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create server tidewave                       in the Phoenix application on port 4000
  aiex create server docs -- node tools/docs.mjs    runs in the sandbox
  aiex create server tracker --url https://mcp.example.com/mcp
  aiex create server NAME                           as .mcp.json describes it")]
pub(crate) struct CreateServer {
    /// Letters, digits and '-'
    pub(crate) name: String,
    /// Its URL; if it asks for a login, your browser opens
    #[arg(long, conflicts_with = "argv")]
    pub(crate) url: Option<String>,
    /// An HTTP header; ${NAME} in it is read from your shell when the server is used
    #[arg(long, value_name = "NAME: VALUE", conflicts_with = "argv")]
    pub(crate) header: Vec<String>,
    /// The OAuth client that you registered there; its secret, if any, is read from MCP_CLIENT_SECRET
    #[arg(long, value_name = "ID", conflicts_with_all = ["argv", "header"])]
    pub(crate) client_id: Option<String>,
    /// The port of that client's redirect address, which is localhost:PORT/callback
    #[arg(long, value_name = "PORT", conflicts_with_all = ["argv", "header"])]
    pub(crate) callback_port: Option<u16>,
    /// A variable for its command; without a value, that of your shell
    #[arg(long, value_name = "NAME[=VALUE]", conflicts_with = "url")]
    pub(crate) env: Vec<String>,
    /// A host that its command may connect to
    #[arg(long, value_name = "HOST[:PORT]", conflicts_with = "url")]
    pub(crate) host: Vec<String>,
    /// The command that starts a stdio server
    #[arg(last = true)]
    pub(crate) argv: Vec<String>,
}

/// Let this project's code reach a service or read a variable when it is checked
///
/// A grant applies to this checkout and its worktrees, for verification, tests and commands. The cluster's policy can forbid it.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create grant service localhost:5432              PostgreSQL
  aiex create grant variable DATABASE_URL
  aiex create grant prefix docker compose exec -T web   Elixir lives in a container
  aiex create grant check mix credo --strict            runs when a change is verified")]
pub(crate) struct CreateGrant {
    #[command(flatten)]
    pub(crate) grant: GrantWords,
}

#[derive(Debug, Args)]
pub(crate) struct GrantWords {
    pub(crate) kind: GrantKind,
    /// localhost:PORT, a name, a path or a command
    #[arg(value_name = "WHAT", trailing_var_arg = true)]
    pub(crate) words: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum GrantKind {
    /// A TCP port on localhost
    Service,
    /// An environment variable of your shell
    Variable,
    /// A command prefix that runs programs where Elixir is installed; it replaces the sandbox
    Prefix,
    /// A command that must also pass when a change is verified
    Check,
    /// A hook of .claude/settings.json, by its command
    Hook,
    /// An ignored file whose name suggests secrets
    File,
    /// A host, for commands that name it as a need
    Host,
    /// A folder outside of the project, for commands that name it as a need
    Folder,
    /// Git's index and references, for Git commands
    Git,
    /// Your Hex repositories, for mix deps.get
    Hex,
    /// A test as 'FILE: NAME', or a test file, that an agent's change may skip; needs a terminal
    Skip,
}
