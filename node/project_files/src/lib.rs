//! Which paths belong to a project: one answer for the upload, the tools and the checkpoints.
//!
//! It is Git's answer, what is tracked or not ignored, without the directories that are fetched or built. Git's files are
//! read and Git is never started: its configuration can name programs, and a command may have written it.

mod directory;
mod index;
mod repository;
#[cfg(test)]
mod tests;

pub use directory::{Directory, is_fetched_or_built, walker};
pub use repository::Head;
