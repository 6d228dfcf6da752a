//! The agent: takes a session's turns from prompt to answer.
//!
//! [`turn`](self) decides purely, the session's actor carries out, clients attach and detach as they like. This crate
//! knows no wire and no disk: it sees the event store, the model gateway and the workspaces through their ports.

mod agent;
mod answer_checks;
mod attachment;

mod check_against_project;
mod client_frames;
mod clock;
mod config;
mod confirmation;
mod error;
mod frame_queue;
mod invalid_or_repeated_calls;
mod learned_context_windows;
mod learned_token_ratios;
mod lost_caches;
mod lost_premise;
mod metrics;
mod names_in_text;
mod offline_engine;
mod offline_fallback;
mod policy_enforcer;
mod prompt;
mod prompt_context;
mod prompt_facts;
mod prompt_notes;
mod proposed_tests;
mod publishing;
mod session_actor;
mod session_copies;
mod session_forks;
mod session_memory;
mod session_operations;
mod session_reads;
mod small_model;
mod tasks;
mod tool_outcome;
mod turn;
mod turn_limits;
mod turn_logging;
mod undo;

#[cfg(test)]
mod tests;

pub use agent::{Agent, Dependencies, SESSIONS_AT_WORK_MAX, ShardOf};
pub use aiex_tool_calls::{is_tool, specs as tool_specs};
pub use attachment::{Attachment, AttachmentSender};
pub use client_frames::{
    AttachmentId, DeltaKind, ExecutorInfo, Incoming, Outgoing, Presence, PresentClient, Prompt,
};
pub use clock::{Clock, SystemClock};
pub use config::{Config, RouteLimits, Tools};
pub use error::Error;
pub use learned_token_ratios::TokenRatios;
pub use metrics::describe_metrics;
pub use offline_engine::{AnalysisEngine, IndexedSources};
pub use policy_enforcer::PolicyEnforcer;
pub use session_actor::{ATTACHMENTS_PER_SESSION_MAX, Note, NoteAdded};
pub use session_operations::{ContextQuestion, participant};
pub use session_reads::{EventRange, LIST_SESSIONS_MAX, SessionView};
