//! Tools that touch a working tree: files, edits, commands, and the sandbox they run in.
//!
//! Linked by the node and by the terminal program. Knows no session and no model, and of the network only what it
//! relays for commands.

mod access_log;
mod allowed_roots;
mod arguments;
mod build_seed;
mod byte_ranges;
mod cancellation;
mod clock;
mod confined_directory;
mod content_store;
mod digest;
pub mod edit;
mod egress;
mod error;
mod executor;
mod fake_environment;
mod file_copy;
mod file_rules;
mod git_directory;
mod grant;
mod ledger;
mod lock;
mod output_sanitizing;
mod path;
mod policy;
mod project_vm;
pub mod sandbox;
mod search;
mod syntax_check_trait;
mod test_report;
mod tool_schemas;
mod toolchain;
mod verification_plan;
mod walk;

pub use aiex_contract::{
    FileAccess, GrantRule, Obstacle, PathRule, PutBack, Restrictions, ToolCall, ToolOutcome,
    ToolStatus, UNCHANGED, Verdict, VerdictStep,
};
pub use arguments::{TERMS, understood};
pub use byte_ranges::ByteRanges;
pub use cancellation::Cancellation;
pub use confined_directory::{Root, TEXT_BYTES_MAX, TextFile};
pub use digest::content_hash;
pub use error::{Error, Result};
pub use executor::{Capabilities, CheckupLine, Config, Executor};
pub use grant::Grant;
pub use path::{PATH_BYTES_MAX, WorkspacePath};
pub use policy::{OutsideDirectory, Policy};
pub use sandbox::CommandLimits;
pub use syntax_check_trait::{SyntaxCheck, SyntaxProblem};
pub use test_report::{RunStatus, TestReport, TestResult, TestRun};
pub use tool_schemas::{Effect, ToolSpec, effect_of, few_specs, needs_approval, specs};

/// A file before and after, as texts.
pub type FileChange = aiex_contract::FileChange<String>;

/// Most bytes of one tool output a model sees.
pub const OUTPUT_BYTES_MAX: usize = 64 << 10;
