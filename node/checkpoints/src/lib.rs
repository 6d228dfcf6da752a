//! Checkpoints of a working tree: what it was before and after each step, whoever changed it.
//!
//! Contents and directories are stored once under their hash, outside the tree. `.git` is neither read nor written.
//! Blocking; processes that share a store take turns.

mod error;
mod history;
mod object_store;
mod restore;
mod retention;
mod scan;
mod stat_cache;
#[cfg(test)]
mod tests;
mod tree;

pub use error::Error;
pub use history::{Checkpoint, Checkpoints, Config, Restored};
pub use object_store::ObjectId;
pub use retention::Retention;
pub use tree::{PathChange, TreeEntry};
