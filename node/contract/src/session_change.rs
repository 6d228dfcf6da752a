//! What a person changes of a session without attaching to it. Travels as JSON in `UpdateSessionRequest.change_json`.

use crate::compaction::CompactionStrategy;
use crate::session_access::SessionRole;
use serde::{Deserialize, Serialize};

/// What the names of other programs' tools begin with, so that none can pass for one of ours.
pub const EXTERNAL_TOOL_PREFIX: &str = "mcp__";
/// What the strictest provider takes. A longer name of such a tool is cut.
pub const TOOL_NAME_CHARS_MAX: usize = 64;

/// One change; a repeat of it changes nothing more.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "change", rename_all = "snake_case")]
pub enum SessionChange {
    Rename {
        title: String,
    },
    /// Gives `user:NAME` or `role:NAME` a role; none takes it away.
    Share {
        with: String,
        role: Option<SessionRole>,
    },
    /// Adds to the request of the running turn.
    Steer {
        request_id: String,
        text: String,
    },
    /// Ends a turn, if it still runs.
    Cancel {
        turn: u32,
    },
    /// Has a waiting call approved by one of these subjects.
    RequestApproval {
        call_id: String,
        from: Vec<String>,
        within_ms: u64,
    },
    Decide {
        call_id: String,
        granted: bool,
        reason: String,
    },
    /// A yes to the plan with this digest, or with one that begins so.
    ApprovePlan {
        call_id: String,
        plan: String,
        reason: String,
    },
    /// Says which tools the driver's machine has beside ours.
    OfferTools {
        tools: Vec<ExternalTool>,
    },
    /// Compacts the conversation now; not while a turn runs.
    Compact {
        strategy: CompactionStrategy,
    },
    /// Opens an archived session again.
    Unarchive,
}

/// A tool of an MCP server, as a model is told of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalTool {
    pub name: String,
    pub description: String,
    pub input_schema: serde_json::Value,
}
