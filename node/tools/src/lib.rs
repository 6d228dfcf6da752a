//! Tools that touch a working tree: files, edits, commands, and the sandbox they run in.
//!
//! Linked by the node and by the terminal program. Knows no session, no model and no network.

mod access_log;
mod arguments;
mod byte_ranges;
mod cancellation;
mod clock;
mod confined_directory;
mod content_store;
mod digest;
pub mod edit;
mod error;
mod executor;
mod fake_environment;
mod ledger;
mod lock;
mod output;
mod path;
mod policy;
pub mod sandbox;
mod search;
mod specs;
mod syntax;
mod test_run;
mod toolchain;
mod verification_plan;
mod walk;
mod workspace;

pub use aiex_contract::{
    FileAccess, PutBack, ToolCall, ToolOutcome, ToolStatus, Verdict, VerdictStep,
};
pub use arguments::{TERMS, understood};
pub use byte_ranges::ByteRanges;
pub use cancellation::Cancellation;
pub use confined_directory::{Root, TEXT_BYTES_MAX, TextFile};
pub use digest::content_hash;
pub use error::{Error, Result};
pub use executor::{Capabilities, Config, Executor};
pub use path::{PATH_BYTES_MAX, WorkspacePath};
pub use policy::{OutsideDirectory, Policy};
pub use specs::{Effect, ToolSpec, effect_of, few_specs, needs_approval, specs};
pub use syntax::{SyntaxCheck, SyntaxProblem};
pub use test_run::{RunStatus, TestReport, TestResult, TestRun};

/// A file before and after, as texts.
pub type FileChange = aiex_contract::FileChange<String>;

/// Most bytes of one tool output a model sees.
pub const OUTPUT_BYTES_MAX: usize = 64 << 10;
