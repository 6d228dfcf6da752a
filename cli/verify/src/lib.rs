//! What a verdict consists of, which tests it needs, and the scripts of the VM that runs them.
//!
//! Decides and starts nothing: `aiex-tools` has the sandbox and the files.

pub mod beam;
pub mod blame;
pub mod inputs;
pub mod kept_tests;
pub mod layout;
pub mod migrations;
pub mod obstacles;
pub mod project_vm;
mod purpose;
pub mod recording;
pub mod scripts;
pub mod selection;
mod steps;
pub mod suite_report;
pub mod suite_request;
mod syntax_check_trait;
pub mod tally;
pub mod test_changes;
pub mod test_id;
pub mod test_map;
pub mod warnings;

pub use purpose::VerdictPurpose;
pub use steps::*;
pub use syntax_check_trait::{SyntaxCheck, SyntaxProblem};

/// A file before and after, as texts.
pub type FileChange = aiex_contract::FileChange<String>;
