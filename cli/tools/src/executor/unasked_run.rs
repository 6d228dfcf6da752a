//! One run of a call that auto mode answered in the user's place.
//!
//! Auto mode may only do what undo can revert, and the words of a script do not say what it will do. So the command runs
//! without access to anything that cannot be reverted. If it reaches for such a thing, that is an [`Objection`]: the run
//! is reverted, and the call is planned again with a question that gives the reason.

use std::{fmt, path::PathBuf};

use aiex_checkpoints::named;

/// What the checkpoint around a call and the call itself tell each other.
#[derive(Debug, Default)]
pub(super) struct UnaskedRun {
    /// The files and directories of which the checkpoint has no copy, by their paths in the project.
    pub(super) unheld_paths: Vec<PathBuf>,
    /// Why the run must be reverted; empty if it may stand.
    pub(super) objections: Vec<Objection>,
    /// True once the run has been reverted whole.
    pub(super) is_reverted: bool,
}

/// Something that a call would do, and that needs the user's yes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Objection {
    /// A program other than a test connected to a granted service.
    ReachesService {
        port: u16,
    },
    /// A program connected to a background command, which may use the development database.
    ReachesBackgroundCommand {
        port: u16,
    },
    ChangesUnheldFiles(Vec<PathBuf>),
    /// The sandbox cannot protect this many paths.
    TooManyUnheldFiles {
        count: usize,
    },
    /// Each stash is described as in `git stash list`.
    DropsStashes(Vec<String>),
    /// Each commit is described by its id and subject.
    AbandonsCommits(Vec<String>),
    /// The files have uncommitted changes that are not this session's.
    CommitsOthersChanges(Vec<String>),
    UnknownGitChange {
        cause: String,
    },
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ReachesService { port } => write!(
                f,
                "It connects to localhost:{port} outside of a test run. Your development database is at stake, and undo cannot restore it."
            ),
            Self::ReachesBackgroundCommand { port } => write!(
                f,
                "It connects to the background command on localhost:{port}. Your development database is at stake, and undo cannot restore it."
            ),
            Self::ChangesUnheldFiles(paths) => write!(
                f,
                "It changes {}. No checkpoint has a copy, so undo cannot restore that.",
                named(paths)
            ),
            Self::TooManyUnheldFiles { count } => write!(
                f,
                "No checkpoint has a copy of {count} ignored files and folders, which are too many to protect from it."
            ),
            Self::DropsStashes(stashes) => {
                write!(f, "It drops from Git's stash: {}.", named(stashes))
            }
            Self::AbandonsCommits(commits) => write!(
                f,
                "It leaves these commits on no branch or tag: {}.",
                named(commits)
            ),
            Self::CommitsOthersChanges(files) => write!(
                f,
                "It commits changes that this session did not make, in {}.",
                named(files)
            ),
            Self::UnknownGitChange { cause } => {
                write!(f, "Aiex could not tell what it changes in Git: {cause}.")
            }
        }
    }
}
