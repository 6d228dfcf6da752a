//! The verbs for working together in a session: attach, share, steer, approve.

use super::SessionId;
use super::create::lifetime_ms;
use clap::{Args, Subcommand, ValueEnum};

/// Join a session, from any machine
#[derive(Debug, Subcommand)]
pub(crate) enum AttachWhat {
    /// See a session live and take part in it
    ///
    /// On a terminal this opens the chat. Elsewhere it prints what happens until it is interrupted. Leaving ends nothing.
    Session(AttachSession),
}

#[derive(Debug, Args)]
pub(crate) struct AttachSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// Print, also on a terminal, and begin with the last NUMBER events
    #[arg(long, value_name = "NUMBER")]
    pub(crate) tail: Option<u64>,
}

/// Let others into a session
#[derive(Debug, Subcommand)]
pub(crate) enum ShareWhat {
    /// Give somebody a role in your session, or hand it over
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
    /// A user, or everybody with a role: role:lead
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

/// Give a session another title
#[derive(Debug, Subcommand)]
pub(crate) enum RenameWhat {
    /// Rename the last session of this project, or --session
    Session {
        /// The new title
        #[arg(required = true)]
        title: Vec<String>,
    },
}

/// Tell the running turn more
#[derive(Debug, Subcommand)]
pub(crate) enum SteerWhat {
    /// Add to the request; the model reads it with its next step
    Turn {
        /// What to add
        #[arg(required = true)]
        text: Vec<String>,
    },
}

/// End the running turn
#[derive(Debug, Subcommand)]
pub(crate) enum CancelWhat {
    /// End the turn of the last session of this project, or of --session
    Turn,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DecideWhat {
    /// A tool call that waits
    Call {
        /// Its id, as shown by 'aiex list approvals', or the beginning of it
        id: String,
        /// The plan that you read, as shown by 'aiex list approvals'; a yes to another one is refused
        #[arg(long, value_name = "DIGEST")]
        plan: Option<String>,
        /// Why; it is recorded with your name
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
}

/// Have somebody else approve
#[derive(Debug, Subcommand)]
pub(crate) enum RequestWhat {
    /// Send the calls that wait in your session to a person or a role
    ///
    /// They see the session until they have answered. Your own yes is no longer enough.
    Approval {
        /// A user, or everybody with a role: role:lead; may be repeated
        #[arg(long, required = true, value_name = "WHO", value_parser = subject)]
        from: Vec<String>,
        /// After this long, silence is a denial
        #[arg(long, value_name = "TIME", default_value = "30m", value_parser = lifetime_ms)]
        within: u64,
    },
}

fn subject(text: &str) -> Result<String, String> {
    match text.split_once(':') {
        _ if text.is_empty() => Err("name a user, or a role as role:lead".to_owned()),
        Some(("user" | "role", _)) => Ok(text.to_owned()),
        _ => Ok(format!("user:{text}")),
    }
}
