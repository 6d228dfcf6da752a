//! The verbs that go back in time: checkpoints, rewinding, comparing, replaying.

use super::{ChangeOptions, SessionId};
use clap::{Args, Subcommand, ValueEnum, ValueHint};
use std::path::PathBuf;

/// Save a checkpoint of the project's files
///
/// Every step of a turn that changes files creates a checkpoint automatically. Checkpoints are stored on this machine,
/// outside the project and outside of Git.
#[derive(Debug, Args)]
pub(crate) struct CreateCheckpoint {
    /// A label to show in lists
    #[arg(default_value = "made by hand")]
    pub(crate) label: String,
    /// A tag for it; tagged checkpoints are never removed
    #[arg(long, value_name = "NAME")]
    pub(crate) tag: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TagWhat {
    /// Tag a checkpoint, which also keeps it from being removed
    Checkpoint {
        /// Number or tag
        checkpoint: String,
        /// The tag; if another checkpoint has it, it is moved
        tag: String,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum CompareWhat {
    /// Print the diff between two checkpoints, or between one and the current files
    #[command(alias = "checkpoints")]
    Checkpoint {
        /// Number or tag
        from: String,
        /// Number or tag; defaults to the current files
        to: Option<String>,
    },
    /// Compare two forks since they diverged: outcome, cost and code
    #[command(alias = "sessions")]
    Session {
        /// Id of a session
        first: String,
        /// Id of the other session; defaults to the last one of this project
        second: Option<String>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum RestoreWhat {
    /// Restore the project's files from a checkpoint
    ///
    /// Restores the whole tree, which also reverts your own changes; those are listed separately. The current files are saved
    /// first, so this can be undone.
    Checkpoint {
        /// Number or tag
        checkpoint: String,
        /// Restore the files as they were before the checkpoint's change, not after it
        #[arg(long)]
        before: bool,
        #[command(flatten)]
        change: ChangeOptions,
    },
    /// Bring back shards whose majority is lost for good
    ///
    /// Removes the lost nodes permanently, and continues each such shard from a surviving replica. Writes that only the lost
    /// nodes had are gone. If one of them can be started, do that instead. Needs the role operator.
    Quorum {
        /// All nodes that do not answer, as n2,n4
        #[arg(long, value_name = "ID", value_delimiter = ',', required = true)]
        lost: Vec<String>,
        /// Do not ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum RewindWhat {
    /// Rewind the files and the conversation to before a turn
    ///
    /// Only the session's changes are reverted; changes by you and others are kept. The conversation continues in a fork, and
    /// the current files are saved as a checkpoint, so nothing is lost.
    Session(RewindSession),
}

#[derive(Debug, Args)]
pub(crate) struct RewindSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// The first turn to revert; defaults to the last one
    #[arg(long, value_name = "NUMBER")]
    pub(crate) turn: Option<u32>,
    /// Rewind only the code or only the conversation
    #[arg(long, value_name = "WHAT")]
    pub(crate) only: Option<Rewound>,
    /// Also revert file changes of unknown origin made during a tool call; they may be yours
    #[arg(long, conflicts_with = "undo")]
    pub(crate) also_unknown: bool,
    /// Restore all files, including those that you or others changed
    #[arg(long, conflicts_with = "also_unknown")]
    pub(crate) whole_tree: bool,
    /// Undo the last rewind
    #[arg(long, conflicts_with_all = ["turn", "only", "id"])]
    pub(crate) undo: bool,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Rewound {
    Code,
    Conversation,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReplayWhat {
    /// Run the edits and commands of an exported session in a copy of this project
    ///
    /// Needs no model and no cluster. Exit 6 when a status, a changed file or a verdict differs from the recorded one.
    Session {
        /// A file written by 'aiex export session'
        #[arg(value_hint = ValueHint::FilePath)]
        file: PathBuf,
    },
}
