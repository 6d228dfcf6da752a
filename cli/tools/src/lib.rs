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
mod compiled_modules;
mod confined_directory;
mod content_store;
mod database_numbers;
mod digest;
mod egress;
mod error;
mod executor;
mod fake_environment;
mod file_copy;
mod file_rules;
mod git_directory;
mod git_events;
mod git_quarantine;
mod git_query;
mod git_setup;
mod git_steps;
mod git_tips;
pub mod images;
mod ledger;
mod lock;
mod mixfile;
mod path;
mod policy;
pub mod sandbox;
mod search;
mod test_options;
mod test_report;
mod text_stream;
mod toolchain;
mod tree_watch;
mod unmerged_commits;
mod walk;

pub use aiex_checkpoints::BaseTree;
use aiex_tool_calls::git_words;

pub use aiex_contract::{
    FileAccess, GrantRule, Obstacle, PathRule, PutBack, Restrictions, StepStatus, ToolCall,
    ToolOutcome, ToolStatus, UNCHANGED, Verdict, VerdictOutcome, VerdictStep,
};
pub use aiex_verification::{
    FileChange, Grant, SyntaxCheck, SyntaxProblem, VerdictPurpose, blame::is_refused_option,
    describe, migrations::Rehearsal, output_sanitizing::OUTPUT_BYTES_MAX, suite_projects,
    test_changes::TestChangeRule,
};
pub use allowed_roots::SCRATCH;
pub use background_commands::BackgroundCommands;
pub use cancellation::Cancellation;
pub use code_analysis_trait::{BuildFacts, CodeAnalysis, PlannedRefactoring, SourceTexts};
pub use confined_directory::{Root, TEXT_BYTES_MAX, TextFile};
pub use egress::Tunnel;
pub use error::{Error, Result};
pub use executor::{
    Capabilities, CheckupLine, Config, Executor, GitUndo, GuestWork, Hook, HookAnswer, HookEvent,
    HookReport, PreparedCall, ProjectGit, Requested, ServerLaunch, may_hold_secrets,
    planned_changes, shell_line,
};
pub use git_directory::{main_checkout, other_worktrees};
pub use path::{PATH_BYTES_MAX, WorkspacePath};
pub use policy::{Attendance, OutsideDirectory, Policy, SharedRepository};
pub use sandbox::CommandLimits;
pub use test_options::{Echo, TestOptions};
pub use tree_watch::TreeWatch;
pub use unmerged_commits::UnmergedCommits;

/// The directory of the test maps, in the state directory.
pub const TEST_MAPS: &str = "test-maps";
