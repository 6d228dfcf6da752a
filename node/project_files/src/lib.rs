//! Which paths belong to a project: one answer for the upload, the tools and the checkpoints.
//!
//! It is Git's answer, what is tracked or not ignored, without the directories that are fetched or built. Git is asked only
//! for its settings: anything else may start a program that they name, and a command may have written them.

mod directory;
mod index;
mod installed_git;
mod repository;
#[cfg(test)]
mod tests;

pub use directory::{Directory, is_fetched_or_built, walker, walker_without};
pub use installed_git::{GitSetting, IgnoreSettings, InstalledGit};
pub use repository::Head;
