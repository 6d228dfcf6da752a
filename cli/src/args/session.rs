//! The verbs of sessions.

use super::ChangeOptions;
use clap::{Args, Subcommand, ValueEnum, ValueHint};
use std::path::PathBuf;

/// Which session a verb is about.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct SessionId {
    /// Session id; defaults to --session or the last session of this project
    #[arg(value_name = "ID")]
    pub(crate) id: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ResumeWhat {
    /// Finish the running turn, or print the transcript
    ///
    /// If a turn is waiting for this project's tools, they run here and the turn continues. Otherwise the transcript is
    /// printed. 'aiex ask --continue' adds a question.
    Session(ResumeSession),
}

#[derive(Debug, Args)]
pub(crate) struct ResumeSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ForkWhat {
    /// Create a session from another session's events, up to a given event
    Session(ForkSession),
}

#[derive(Debug, Args)]
pub(crate) struct ForkSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// Last event to include; 0, the default, means all
    #[arg(
        long,
        value_name = "SEQ",
        default_value_t = 0,
        hide_default_value = true
    )]
    pub(crate) at: u64,
    /// Title of the new session
    #[arg(
        long,
        value_name = "TEXT",
        default_value = "",
        hide_default_value = true
    )]
    pub(crate) title: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ExportWhat {
    /// Write all events as NDJSON
    Session(ExportSession),
    /// Write the files of a checkpoint into a new directory
    Checkpoint {
        /// Number or tag
        checkpoint: String,
        /// Directory to create
        #[arg(long, short, value_name = "DIR", value_hint = ValueHint::DirPath)]
        output: PathBuf,
    },
    /// Write the whole audit log with signed checkpoints; needs the role auditor
    Audit {
        /// The directory to create
        #[arg(value_name = "DIRECTORY", value_hint = ValueHint::DirPath)]
        directory: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ExportSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// File to write; defaults to stdout. An existing file is not overwritten
    #[arg(long, short, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) output: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ImportWhat {
    /// Create a session from an export
    Session(ImportSession),
    Prices(super::ImportPrices),
}

#[derive(Debug, Args)]
pub(crate) struct ImportSession {
    /// File to read; '-' reads stdin
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) file: PathBuf,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ArchiveWhat {
    /// Archive a session; it can still be read
    Session(SessionId),
}

#[derive(Debug, Subcommand)]
pub(crate) enum UnarchiveWhat {
    /// Reopen an archived session, so that it accepts questions
    Session(SessionId),
}

#[derive(Debug, Subcommand)]
pub(crate) enum CompactWhat {
    /// Replace the conversation so far with a summary in later prompts
    ///
    /// The session keeps every message, and 'aiex show session' shows them. A conversation is also compacted automatically
    /// when it fills 80% of the model's context window.
    Session(CompactSession),
}

#[derive(Debug, Args)]
pub(crate) struct CompactSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// What later prompts keep of the conversation
    #[arg(long, value_enum, default_value_t)]
    pub(crate) strategy: CompactStrategy,
}

#[derive(Debug, Clone, Copy, Default, ValueEnum)]
pub(crate) enum CompactStrategy {
    /// What you and the model said, and the state of files and tests
    #[default]
    Summary,
    /// Like summary, but without the model's answers
    Requests,
    /// Only the newest messages and tool results, unsummarized
    Window,
}

/// List the sessions of this project
#[derive(Debug, Args)]
pub(crate) struct ListSessions {
    /// Only sessions with all of these words in their title, last request, owner or project
    #[arg(value_name = "WORD")]
    pub(crate) search: Vec<String>,
    /// Sessions of every project
    #[arg(long)]
    pub(crate) everywhere: bool,
    /// Include archived sessions
    #[arg(long)]
    pub(crate) archived: bool,
    /// The most expensive first
    #[arg(long)]
    pub(crate) by_cost: bool,
    /// Sort by cost on this UTC day, highest first; for example 2026-12-17
    #[arg(long, value_name = "DATE")]
    pub(crate) day: Option<String>,
    /// Maximum number of sessions
    #[arg(long, value_name = "NUMBER", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub(crate) limit: u32,
    /// Show the next page, using the cursor printed by the previous one
    #[arg(long, value_name = "CURSOR")]
    pub(crate) after: Option<String>,
}

/// Show a session's transcript
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex show session
  aiex show session 0199c1d2-… --at 12      as it was after event 12
  aiex show session --events --json         every event, as stored")]
pub(crate) struct ShowSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// Show the session as of this event
    #[arg(
        long,
        value_name = "SEQ",
        default_value_t = 0,
        hide_default_value = true
    )]
    pub(crate) at: u64,
    /// List every event
    #[arg(long)]
    pub(crate) events: bool,
}
