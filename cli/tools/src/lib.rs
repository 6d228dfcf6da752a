//! Tools that touch a working tree: files, edits, commands, and the sandbox they run in.
//!
//! Knows no session and no model, and of the network only what it
//! relays for commands.

mod access_log;
mod allowed_roots;
mod background_commands;
mod build_seed;
mod cancellation;
mod clock;
mod code_analysis_trait;
mod confined_directory;
mod content_store;
mod digest;
mod egress;
mod error;
mod executor;
mod fake_environment;
mod file_copy;
mod file_rules;
mod git_directory;
mod git_query;
mod grant;
pub mod images;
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
mod text_stream;
mod toolchain;
mod verification_plan;
mod walk;

pub use aiex_contract::{
    FileAccess, GrantRule, Obstacle, PathRule, PutBack, Restrictions, ToolCall, ToolOutcome,
    ToolStatus, UNCHANGED, Verdict, VerdictStep,
};
pub use background_commands::BackgroundCommands;
pub use cancellation::Cancellation;
pub use code_analysis_trait::{CodeAnalysis, PlannedRefactoring, SourceTexts};
pub use confined_directory::{Root, TEXT_BYTES_MAX, TextFile};
pub use egress::Tunnel;
pub use error::{Error, Result};
pub use executor::{Capabilities, CheckupLine, Config, Executor, PreparedCall, planned_changes};
pub use grant::Grant;
pub use path::{PATH_BYTES_MAX, WorkspacePath};
pub use policy::{OutsideDirectory, Policy};
pub use sandbox::CommandLimits;
pub use syntax_check_trait::{SyntaxCheck, SyntaxProblem};

/// A file before and after, as texts.
pub type FileChange = aiex_contract::FileChange<String>;

/// Most bytes of one tool output a model sees.
pub const OUTPUT_BYTES_MAX: usize = 64 << 10;
