//! What flows between an attached client and its session, in no wire's terms.

use aiex_session::{ErrorCode, Recorded, RecordedPlan, Restrictions, Seq, SessionRole, Task};

/// Names one attachment while it lasts.
pub type AttachmentId = u64;

/// From the session to a client.
#[derive(Debug, Clone, PartialEq)]
pub enum Outgoing {
    /// A committed event.
    Event(Recorded),
    /// Text of the answer being written; not committed.
    Delta {
        turn: u32,
        kind: DeltaKind,
        text: String,
    },
    /// A call whose intent is committed.
    ToolCall {
        call_id: String,
        name: String,
        arguments: String,
        deadline_ms: u64,
        restrictions: Restrictions,
    },
    ApprovalRequest {
        call_id: String,
        name: String,
        arguments: String,
        reason: String,
        plan: Option<RecordedPlan>,
        /// For the executor that plans the call.
        planning: Option<Planning>,
    },
    /// Only for clients that asked for it.
    Presence(Presence),
    /// The replay reached the head.
    CaughtUp { seq: Seq },
    /// Deltas shown so far were lost with a node; the answer starts again.
    AnswerRestarted { turn: u32 },
    /// A request of this client was refused; the session is whole.
    Refused {
        code: ErrorCode,
        message: String,
        hint: String,
        retryable: bool,
    },
}

/// What an executor needs to know to plan a call.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Planning {
    pub restrictions: Restrictions,
    /// The cluster can record its plan, and asks others only then.
    pub is_recorded: bool,
}

/// The session as it stands, and who is attached to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Presence {
    pub title: String,
    pub project: String,
    pub driver: String,
    /// 0 while none runs.
    pub running_turn: u32,
    /// Whom this is sent to.
    pub you: String,
    pub clients: Vec<PresentClient>,
}

/// One attached client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PresentClient {
    pub user: String,
    pub role: SessionRole,
    pub has_tools: bool,
}

/// What a delta is a part of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeltaKind {
    Text,
    Thinking,
    /// One line about what is being done, for a progress display.
    Progress,
}

/// From a client to the session.
#[derive(Debug, Clone, PartialEq)]
pub enum Incoming {
    Prompt(Prompt),
    /// Asks for [`Presence`], now and at every change.
    FollowPresence,
    ToolResult {
        call_id: String,
        /// JSON of [`aiex_contract::ToolOutcome`].
        outcome: String,
    },
    ApprovalAnswer {
        call_id: String,
        granted: bool,
        reason: String,
    },
    PlanOffer {
        call_id: String,
        /// JSON of [`aiex_contract::CallPlan`].
        plan: String,
    },
    /// A yes to the plan with this digest.
    PlanApproval {
        call_id: String,
        plan: String,
        reason: String,
    },
    CancelTurn {
        reason: String,
    },
}

/// One request for a turn.
#[derive(Debug, Clone, PartialEq)]
pub struct Prompt {
    pub request_id: String,
    pub task: Task,
    /// Empty: the default route.
    pub model: String,
    /// Empty: the executor's snapshot.
    pub workspace_id: String,
}

/// A client that carries tools.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ExecutorInfo {
    pub executor_id: String,
    pub tools: Vec<String>,
    pub workspace_id: String,
    pub elixir_available: bool,
    pub sandbox_tier: String,
    /// Those of [`aiex_tool_calls::TERMS`] that it understands.
    pub terms: Vec<String>,
}

/// Numbers attachments; the newest executor is the one with the highest number.
#[derive(Debug, Default)]
pub(crate) struct AttachmentNumbers(std::sync::atomic::AtomicU64);

impl AttachmentNumbers {
    pub(crate) fn next(&self) -> AttachmentId {
        self.0.fetch_add(1, std::sync::atomic::Ordering::Relaxed)
    }
}
