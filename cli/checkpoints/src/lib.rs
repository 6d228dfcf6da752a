//! Checkpoints of a working tree: what it was before and after each step, and whose each change is.
//!
//! Contents and directories are stored once under their hash, outside the tree. `.git` is never written.
//! Blocking; processes that share a store take turns.

mod authors;
mod background_step;
mod base_tree;
mod deltas;
mod described_change;
mod draft;
mod error;
mod git_moves;
mod history;
mod ignored_copies;
mod ignored_files;
mod object_store;
mod packs;
mod records;
mod restore;
mod retention;
mod scan;
mod sent_tree;
mod session_work;
mod stat_cache;
mod take_back;
#[cfg(test)]
mod tests;
mod tree;
mod unasked_command;

pub use authors::{Author, Authors, Evidence};
pub use base_tree::{BaseTree, Blob, Overlay};
pub use described_change::DescribedChange;
pub use error::Error;
pub use git_moves::{GitAction, GitEvent, GitMove, GitPatch, GitReport};
pub use history::{Checkpoint, Checkpoints, Config};
pub use ignored_copies::IgnoredCopies;
pub use ignored_files::{BegunCommand, Overwritten};
pub use object_store::ObjectId;
pub use retention::Retention;
pub use sent_tree::is_reserved;
pub use session_work::SessionWork;
pub use take_back::{
    HeadMoved, Left, MergeConflict, MergeSide, Plan, Planned, Reason, Restored, Reverts,
    TakeBackScope, WorkStep, is_merge_reverted, merge_label, without_edits,
};
pub use tree::{PathChange, TreeEntry, named};
