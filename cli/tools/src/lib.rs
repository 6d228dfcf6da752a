//! Tools that touch a working tree: files, edits, commands, and the sandbox they run in.
//!
//! Knows no session and no model, and of the network only what it
//! relays for commands.

mod access_log;
mod background_commands;
mod build_seed;
mod code_analysis_trait;
mod compiled_modules;
mod content_store;
mod database_numbers;
mod egress;
mod error;
mod executor;
mod fake_environment;
mod git_quarantine;
mod git_setup;
mod git_steps;
pub mod images;
mod ledger;
mod policy;
mod search;
mod test_report;
mod toolchain;

pub use aiex_checkpoints::BaseTree;
use aiex_tool_calls::git_words;

pub use aiex_contract::{
    FileAccess, GrantRule, Obstacle, PathRule, PutBack, Restrictions, StepStatus, ToolCall,
    ToolOutcome, ToolStatus, UNCHANGED, Verdict, VerdictOutcome, VerdictStep,
};
pub use aiex_project::{
    Cancellation, OutsideDirectory, PATH_BYTES_MAX, ProjectError, Root, SCRATCH, TEXT_BYTES_MAX,
    TextFile, TreeWatch, WorkspacePath,
    git::{CommitBase, UnmergedCommits, main_checkout, other_worktrees},
};
pub use aiex_sandbox::{
    self as sandbox, CommandLimits, Grant, output_sanitizing::OUTPUT_BYTES_MAX,
};
pub use aiex_verify::{
    Caller, Deadline, Echo, FileChange, SyntaxCheck, SyntaxProblem, TEST_MAPS, TestOptions,
    VerdictPurpose, VerdictRequest, blame::is_refused_option, describe, migrations::Rehearsal,
    outside_files::SURROUNDINGS, suite_projects, test_changes::TestChangeRule,
};
pub use background_commands::BackgroundCommands;
pub use code_analysis_trait::{BuildFacts, CodeAnalysis, PlannedRefactoring, SourceTexts};
pub use egress::Tunnel;
pub use error::{Error, Result};
pub use executor::{
    Capabilities, CheckupLine, Config, Executor, GitUndo, GuestChanges, GuestWork, Hook,
    HookAnswer, HookEvent, HookReport, PreparedCall, ProjectGit, ServerLaunch, may_hold_secrets,
    planned_changes, shell_line,
};
pub use policy::{Attendance, Policy, SharedRepository};
