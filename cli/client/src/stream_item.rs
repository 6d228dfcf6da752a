//! What an attached client hears from its session.

use aiex_proto::v1::{ApprovalRequest, Delta, Presence, SessionEvent, ToolCall};

/// What a session says, each event once and in order.
#[derive(Debug, Clone, PartialEq)]
pub enum StreamItem {
    /// Attached, for the first time or again.
    Attached {
        node_id: String,
        shard: u32,
        head_seq: u64,
        again: bool,
    },
    /// A committed event.
    Event(SessionEvent),
    /// Uncommitted text of the answer being written.
    Delta(Delta),
    /// A call to run; answered with [`crate::SessionStream::tool_result`].
    ToolCall(ToolCall),
    /// A question for a person; answered with [`crate::SessionStream::answer_approval`].
    ApprovalRequest(ApprovalRequest),
    /// Everything committed before the attach was handed over.
    CaughtUp { seq: u64 },
    /// The partial answer shown so far is void.
    AnswerRestarted { turn: u32 },
    /// The link is down; the next attempt follows. Comes once per attempt.
    Reconnecting {
        attempt: u32,
        waited_ms: u64,
        reason: String,
    },
}

/// What a stream says that also follows who is attached.
#[derive(Debug, Clone, PartialEq)]
pub enum StreamUpdate {
    Item(StreamItem),
    Presence(Presence),
}
