//! The verbs that go back in time: checkpoints, rewinding, comparing, replaying.

use super::{ChangeOptions, SessionId};
use clap::{Args, Subcommand, ValueEnum, ValueHint};
use std::path::PathBuf;

/// Keep the project's files as they are now
///
/// Every step of a turn that changes files makes a checkpoint by itself. They are stored on this machine, outside the
/// project and outside of Git.
#[derive(Debug, Args)]
pub(crate) struct CreateCheckpoint {
    /// What lists call it
    #[arg(default_value = "made by hand")]
    pub(crate) label: String,
    /// A name for it; one with a tag is never removed
    #[arg(long, value_name = "NAME")]
    pub(crate) tag: Option<String>,
}

/// Name a checkpoint
#[derive(Debug, Subcommand)]
pub(crate) enum TagWhat {
    /// Give a checkpoint a name, which also keeps it from being removed
    Checkpoint {
        /// Number or tag
        checkpoint: String,
        /// The name; it moves here from another checkpoint that has it
        tag: String,
    },
}

/// Show how two things differ
#[derive(Debug, Subcommand)]
pub(crate) enum CompareWhat {
    /// Print the diff of two checkpoints, or of one and the files as they are
    #[command(alias = "checkpoints")]
    Checkpoint {
        /// Number or tag
        from: String,
        /// Number or tag; the present files if absent
        to: Option<String>,
    },
    /// Compare what two forks did since they parted: outcome, cost and code
    #[command(alias = "sessions")]
    Session {
        /// Id of a session
        first: String,
        /// Id of the other; the last one of this project if absent
        second: Option<String>,
    },
}

/// Put the project's files back
#[derive(Debug, Subcommand)]
pub(crate) enum RestoreWhat {
    /// Make the files what they were at a checkpoint
    ///
    /// That is the whole tree, with your own changes; they are listed apart. What the files are now is kept first,
    /// so this can be taken back.
    Checkpoint {
        /// Number or tag
        checkpoint: String,
        /// As they were before its step, not after it
        #[arg(long)]
        before: bool,
        #[command(flatten)]
        change: ChangeOptions,
    },
}

/// Go back to an earlier turn
#[derive(Debug, Subcommand)]
pub(crate) enum RewindWhat {
    /// Put files and conversation back to where they were before a turn
    ///
    /// Only the session's work is taken out of the files; what you and others changed stays.
    /// The conversation goes on in a fork, and the present files become a checkpoint: nothing is lost.
    Session(RewindSession),
}

#[derive(Debug, Args)]
pub(crate) struct RewindSession {
    #[command(flatten)]
    pub(crate) session: SessionId,
    /// The first turn to take back; the last one if absent
    #[arg(long, value_name = "NUMBER")]
    pub(crate) turn: Option<u32>,
    /// Leave the other as it is
    #[arg(long, value_name = "WHAT")]
    pub(crate) only: Option<Rewound>,
    /// Also take back what changed while a step ran and may be yours
    #[arg(long, conflicts_with = "undo")]
    pub(crate) also_unknown: bool,
    /// Put all files back, also those that you or others changed
    #[arg(long, conflicts_with = "also_unknown")]
    pub(crate) whole_tree: bool,
    /// Take the last rewind back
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

/// Do a recorded session again, as a test
#[derive(Debug, Subcommand)]
pub(crate) enum ReplayWhat {
    /// Run the edits and commands of an exported session in a copy of this project
    ///
    /// Needs no model and no cluster. Exit 6 when a status, a changed file or a verdict differs from the recorded one.
    Session {
        /// What 'aiex export session' wrote
        #[arg(value_hint = ValueHint::FilePath)]
        file: PathBuf,
    },
}
