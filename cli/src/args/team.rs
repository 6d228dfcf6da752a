//! The verbs for working together in a session: attach, share, steer, approve.

use super::SessionId;
use super::create::lifetime_ms;
use clap::{Args, Subcommand, ValueEnum};

#[derive(Debug, Subcommand)]
pub(crate) enum AttachWhat {
    /// Watch a session live and take part in it
    ///
    /// On a terminal this opens the chat. Otherwise it prints events until interrupted. The session continues when you quit.
    Session(AttachSession),
}

#[derive(Debug, Args)]
pub(crate) struct AttachSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// Print events instead of opening the chat, starting with the last NUMBER
    #[arg(long, value_name = "NUMBER")]
    pub(crate) tail: Option<u64>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ShareWhat {
    /// Give a user a role in your session, or hand the session over
    #[command(after_long_help = "\
Examples:
  aiex share session --with bob                      bob may watch
  aiex share session --with role:lead --role approve
  aiex share session --with bob --role drive         tools run on bob's machine from now on")]
    Session(ShareSession),
}

#[derive(Debug, Args)]
pub(crate) struct ShareSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// A user, or everyone with a role: role:lead
    #[arg(long, value_name = "WHO", value_parser = subject)]
    pub(crate) with: String,
    /// What they may do
    #[arg(long, default_value = "watch")]
    pub(crate) role: SharedRole,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SharedRole {
    Watch,
    Approve,
    Drive,
    None,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RenameWhat {
    /// Rename the last session of this project, or --session
    Session {
        /// The new title
        #[arg(required = true)]
        title: Vec<String>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum SteerWhat {
    /// Add instructions to the running turn; the model reads them at its next step
    Turn {
        /// What to add
        #[arg(required = true)]
        text: Vec<String>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum CancelWhat {
    /// Cancel the running turn of this project's last session, or of --session
    Turn,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DecideWhat {
    /// A pending tool call
    Call {
        /// Its id or an id prefix, as shown by 'aiex list approvals'
        id: String,
        /// Digest of the plan you reviewed, as shown by 'aiex list approvals'; the approval is refused if the plan has changed
        #[arg(long, value_name = "DIGEST")]
        plan: Option<String>,
        /// The reason; recorded with your name
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum RequestWhat {
    /// Send your session's pending tool calls to a user or a role for approval
    ///
    /// They can see the session until they have answered. Your own approval is no longer enough.
    Approval {
        /// A user, or everyone with a role: role:lead; may be repeated
        #[arg(long, required = true, value_name = "WHO", value_parser = subject)]
        from: Vec<String>,
        /// Deny the calls if there is no answer within this time
        #[arg(long, value_name = "TIME", default_value = "30m", value_parser = lifetime_ms)]
        within: u64,
    },
}

fn subject(text: &str) -> Result<String, String> {
    match text.split_once(':') {
        _ if text.is_empty() => Err("name a user, or a role as role:lead".to_owned()),
        Some(("user" | "role" | "team", _)) => Ok(text.to_owned()),
        _ => Ok(format!("user:{text}")),
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum WatchWhat {
    /// Print a session's events as they happen, until interrupted
    ///
    /// Unlike 'aiex attach session', this never resumes a waiting turn, so it never calls a model.
    Session {
        #[command(flatten)]
        session: SessionId,
        /// Earlier events to print first
        #[arg(long, value_name = "NUMBER", default_value_t = 20)]
        tail: u64,
    },
}

/// Show where your unmerged changes conflict with those of your team's other sessions
///
/// Unmerged commits and uncommitted changes both count. Compares this working tree; with --session, the one that the session last worked in.
#[derive(Debug, Args)]
pub(crate) struct ShowConflicts {
    /// Also list functions that one working tree changes and another calls
    #[arg(long)]
    pub(crate) callers: bool,
}
