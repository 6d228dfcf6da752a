//! The verdict: checks whether a tree is green, and what a change did to it.
//!
//! [`verify`] takes a [`VerdictRequest`] and decides which steps and tests are needed. It starts no program itself, but asks a
//! [`Runner`], so the steps can be tested without a VM. This crate knows nothing of models, tool calls or sessions.

mod attempt;
pub mod beam;
pub mod blame;
mod builds;
mod environment_leak;
pub mod failure_report;
mod file_roles;
mod formatter;
pub mod inputs;
pub mod kept_tests;
pub mod layout;
mod memory;
pub mod migrations;
mod mix_request;
pub mod obstacles;
pub mod outside_files;
pub mod project_vm;
mod purpose;
pub mod recording;
mod request;
mod runner;
pub mod scripts;
pub mod selection;
mod state_files;
mod steps;
mod suite;
mod suite_failure;
pub mod suite_report;
pub mod suite_request;
mod syntax_check_trait;
pub mod tally;
pub mod test_changes;
pub mod test_id;
pub mod test_map;
mod test_options;
mod verify;
mod vm_message;
mod vm_request;
pub mod warnings;

pub use attempt::changed_texts;
pub use environment_leak::EnvironmentLeak;
pub use formatter::{FileText, FormatProblem, format_texts};
pub use memory::VerdictMemory;
pub use mix_request::{COMPILE_LIMIT, MixAnswer, MixRequest, ResultFiles};
pub use purpose::VerdictPurpose;
pub use request::{Caller, Deadline, VerdictRequest};
pub use runner::{CopyKind, Runner, VerdictSettings, with_offers};
pub use state_files::TEST_MAPS;
pub use steps::{checks::required_step, migrations::rehearse_history, *};
pub use suite_failure::SuiteFailure;
pub use syntax_check_trait::{SyntaxCheck, SyntaxProblem};
pub use test_options::{Echo, TestOptions};
pub use verify::{VerifiedTree, has_no_objection, has_steps_for, verify};
pub use vm_request::{CompileRequest, MigrationsRequest, TextToFormat, VmRequest};

/// A file's text before and after a change.
pub type FileChange = aiex_contract::FileChange<String>;
