//! The verbs that put Aiex's verdict into another agent.

use clap::{Args, ValueEnum};

/// Have Claude Code, Codex or opencode verify its changes to this project with Aiex
///
/// Shows the entries for hooks and MCP, and writes them to your personal settings. Then asks for the grants that the tests
/// need, and records the test map. Needs no node, model or key, and can be repeated.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create integration claude
  aiex create integration codex --dry-run    only show the entries
  aiex remove integration claude")]
pub(crate) struct CreateIntegration {
    /// The agent to set up
    pub(crate) agent: GuestAgent,
    /// Write the entries without asking; grants are still asked for
    #[arg(long, short)]
    pub(crate) yes: bool,
    /// Only show the entries
    #[arg(long, conflicts_with = "yes")]
    pub(crate) dry_run: bool,
}

/// Stop verifying another agent's changes to this project
///
/// With the last project, the entries in the agent's settings are removed.
#[derive(Debug, Args)]
pub(crate) struct RemoveIntegration {
    /// The agent that was set up
    pub(crate) agent: GuestAgent,
    /// For every project
    #[arg(long)]
    pub(crate) all: bool,
}

/// Answer one hook event of Claude Code or Codex, read from stdin; see 'aiex create integration'
#[derive(Debug, Args)]
pub(crate) struct ServeHook {
    /// The agent that calls it
    pub(crate) agent: GuestAgent,
    /// The hook's timeout in the agent's settings; verification stops before it
    #[arg(long, value_name = "SECONDS", default_value_t = GuestAgent::TIMEOUT_S)]
    pub(crate) timeout: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum GuestAgent {
    /// Claude Code: hooks and MCP
    #[value(alias = "claude-code")]
    Claude,
    /// Codex: hooks and MCP
    Codex,
    /// opencode: MCP
    Opencode,
}

impl GuestAgent {
    /// How long each is told to wait for a verdict.
    pub(crate) const TIMEOUT_S: u32 = 900;

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Claude => "claude",
            Self::Codex => "codex",
            Self::Opencode => "opencode",
        }
    }
}
