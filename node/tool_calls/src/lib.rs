//! Tool calls as values: what each tool takes, what it may do and what it would touch; and the edit engine.
//!
//! Pure. The agent, the policy and the executor all ask the parsed [`Tool`], so they cannot read a call differently.

mod byte_ranges;
mod command_parts;
mod definition;
pub mod edit;
mod error;
mod file_request;
mod folder_listing;
pub mod git_words;
mod lenient;
mod schema;
mod sequence;
mod shell_script;
mod test_report;
mod tool;

pub use byte_ranges::ByteRanges;
pub use command_parts::{is_filter, plain_commands, redirection_targets, starts_others};
pub use definition::{Access, Effect, TERMS, Terms, ToolSpec};
pub use error::{Error, Result};
pub use file_request::{FileRequest, NewText, PLAN_FILES_MAX, content_hash};
pub use folder_listing::folder_listing;
pub use lenient::understood;
pub use sequence::{CallGroup, leading_group};
pub use test_report::{RunStatus, TestReport, TestResult, TestRun};
pub use tool::*;
