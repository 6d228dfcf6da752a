//! What a model gets to see: workspaces and their indexes, retrieval, token budgets, assembly.
//!
//! Deterministic: equal input gives equal bytes on every node, which keeps provider caches warm.
//! The only crate that knows a tokenizer.

mod analysis_cache;
mod assemble;
mod compaction_summary;
mod content_store;
mod error;
mod file_excerpt;
mod history_truncation;
mod index_cache;
mod locks;
mod manifest;
mod manifest_store;
mod metrics;
mod postings;
mod project_index;
mod project_rules;
mod query_symbols;
mod ranking;
mod search_terms;
mod text_cache;
mod tokens;
mod worker_threads;
mod workspace_store;

pub use aiex_graph::TRACED_CALLS_PATH;
pub use assemble::{
    AssembleInput, Assembled, Budget, Item, ItemKind, Rules, asked_compaction, assemble, begins,
    due_compaction, fitted_rules, prepare_compaction, whole_tokens,
};
pub use compaction_summary::{Earlier, JOINED_EDIT_ANSWER};
pub use content_store::{ContentHash, FILE_BYTES_MAX, FileSealer};
pub use error::Error;
pub use file_excerpt::FileView;
pub use manifest::{FILES_MAX, ManifestEntry};
pub use project_index::{Hit, IndexSize, ProjectIndex};
pub use project_rules::ProjectRules;
pub use ranking::{FEATURES, Features, HITS_MAX, LEVELS, Question, Tree, VALUE_ONE};
pub use tokens::Tokenizer;
pub use workspace_store::{
    Config, Elsewhere, StoreSize, SyncResult, WorkspaceFiles, WorkspaceStore,
};
