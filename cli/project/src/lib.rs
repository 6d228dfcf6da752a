//! This crate handles the files of a project: paths that cannot leave it, confined reads and writes, listings, hashes
//! and locks.
//!
//! It is also the door to Git. It leaves running Git's scripts to its caller, and knows nothing of sessions or verdicts.

mod allowed_roots;
mod cancellation;
pub mod clock;
mod confined_directory;
pub mod digest;
mod error;
pub mod file_copy;
mod file_rules;
pub mod git;
pub mod listing;
mod lock;
mod mix_projects;
pub mod mixfile;
mod path;
mod scratch_directory;
mod surroundings;
mod text_stream;
mod tree_watch;
mod walk;

pub use allowed_roots::{OutsideDirectory, ResolvedPath, SCRATCH, Workspace};
pub use cancellation::Cancellation;
pub use confined_directory::{FileOwner, HEX_KEYS_FILE, Root, TEXT_BYTES_MAX, TextFile, translate};
pub use error::ProjectError;
pub use file_rules::FileRules;
pub use lock::Lock;
pub use mix_projects::MixProjects;
pub use path::{PATH_BYTES_MAX, WorkspacePath};
pub use scratch_directory::ScratchDirectory;
pub use surroundings::{SiblingEntry, SurroundingTree, Survey, is_outside_name, name_from};
pub use text_stream::TextStream;
pub use tree_watch::TreeWatch;
pub use walk::{WALK_ENTRIES_MAX, Walk, WalkFilter, walk};
