//! The program at the working tree: it attaches to a session, plans and runs its calls, answers, and recovers.
//!
//! It knows no terminal and no command line. Whoever shows a turn and answers its questions is a [`Frontend`].

pub mod agent_setup;
mod approver;
mod calls;
mod clock;
mod code_analysis;
pub mod compiler_facts;
mod declare_files;
mod driver;
mod error;
mod excluded_files;
pub mod footprint;
mod frontend;
pub mod grants;
pub mod hunks;
mod interrupted_calls;
mod left_turns;
pub mod mcp_servers;
mod mode;
pub mod project_state;
mod radar_link;
pub mod recent_sessions;
mod rule_files;
pub mod rules;
mod rules_for;
mod skills;
pub mod source_hashes;
mod tasks;
pub mod tool_host;
mod turn_state;
pub mod upload_sources;

pub use approver::{Approver, Decision, PersonChoice};
pub use clock::{now_unix_ms, request_id};
pub use driver::{Beginning, Config, Driver, SUBTASK_TITLE, Stop, SubtaskTree, subtask_session};
pub use error::Error;
pub use excluded_files::ExcludedFiles;
pub use frontend::{Asking, CallQuestion, Frontend, Notice, PersonInput};
pub use interrupted_calls::EarlierCalls;
pub use left_turns::{forget_left_turn, left_turns};
pub use mode::{Mode, SharedMode};
pub use rule_files::{PersonalPlaces, repository_top};
pub use rules_for::RulesFor;
pub use skills::{named_skills, skill_folders, skills_beyond_limit};
pub use turn_state::{Ending, Progress, Replies, ToolUse, TurnReport};

/// A project's own settings, at its top.
pub const PROJECT_FILE: &str = ".aiex.toml";
