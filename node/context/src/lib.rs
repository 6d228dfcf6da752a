//! What a model gets to see: workspaces and their indexes, retrieval, token budgets, assembly.
//!
//! Deterministic: equal input gives equal bytes on every node, which keeps provider caches warm.
//! The only crate that knows a tokenizer.

mod analyses;
mod assemble;
mod compaction_summary;
mod contents;
mod error;
mod file_view;
mod history;
mod manifest;
mod metrics;
mod postings;
mod project_index;
mod ranking;
mod search_terms;
mod symbols;
mod text_cache;
mod tokens;
mod worker_threads;
mod workspace_store;

pub use assemble::{AssembleInput, Assembled, Budget, Item, ItemKind, Rules, assemble, begins};
pub use contents::{ContentHash, FILE_BYTES_MAX};
pub use error::Error;
pub use file_view::FileView;
pub use manifest::{FILES_MAX, ManifestEntry};
pub use project_index::{Hit, IndexSize, ProjectIndex};
pub use ranking::{FEATURES, Features, HITS_MAX, LEVELS, Question, Tree, VALUE_ONE};
pub use tokens::Tokenizer;
pub use workspace_store::{
    Config, Elsewhere, StoreSize, SyncResult, WorkspaceFiles, WorkspaceStore,
};
