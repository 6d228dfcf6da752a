//! The files of a project: paths that cannot leave it, confined reads and writes, listings, hashes and locks.
//!
//! This crate starts no program, and knows nothing of sessions or verdicts.

mod allowed_roots;
mod cancellation;
pub mod clock;
mod confined_directory;
pub mod digest;
mod error;
pub mod file_copy;
mod file_rules;
pub mod listing;
mod lock;
mod mix_projects;
pub mod mixfile;
mod path;
mod surroundings;
mod text_stream;
mod tree_watch;
mod walk;

pub use allowed_roots::*;
pub use cancellation::Cancellation;
pub use confined_directory::*;
pub use error::ProjectError;
pub use file_rules::*;
pub use lock::Lock;
pub use mix_projects::MixProjects;
pub use path::*;
pub use surroundings::*;
pub use text_stream::*;
pub use tree_watch::TreeWatch;
pub use walk::*;
