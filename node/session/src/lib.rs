//! The session: a pure, event-sourced aggregate.
//!
//! Commands are decided into events, events evolve the state, projections read them. Nothing here
//! knows a clock, a file, a runtime or the wire.

mod append_rules;
mod codec;
mod command;
mod decide;
mod error;
mod event_store;
mod export;
mod fork;
mod memory_store;
mod projections;
mod session_query;
mod shared_past;
mod snapshot;
mod state;
#[cfg(any(test, feature = "store-suite"))]
pub mod store_suite;
mod time_travel;
mod undo;
mod unified_diff;

pub use aiex_audit::AuditRecord;
pub use aiex_contract::{
    ApprovalTerms, CLOSED_FILES_PATH, COMPACTION_LEVEL, ClosedFiles, Compaction,
    CompactionStrategy, Content, ContentBlock, EVENT_TYPES, EXTERNAL_TOOL_PREFIX, ErrorCode, Event,
    ExternalTool, FileAccess, FileChange, ForkPoint, FrontMatter, GRANTS_TERM, INLINE_BYTES_MAX,
    KnownModel, Message, ModelDescription, ModelName, Obstacle, Operation, Participant, PathRule,
    RESTRICTIONS_TERM, RULE_FILE_NAMES, RULE_FILES_PATH, RULES_SHORTENED, Recorded, Refactoring,
    Restrictions, Role, RuleFile, RuleFiles, SKILL_FOLDERS, Seq, SessionAccess, SessionChange,
    SessionId, SessionRole, Shown, StepStatus, StopReason, Task, TurnEnd, TurnNumber, Usage,
    Verdict, VerdictStep, given_call_id, schema_version, with_given_call_id,
};
pub use append_rules::{appends_of, encode_append, request_digest};
pub use codec::{decode, encode};
pub use command::{Actor, Command, Rejection, ToolCallIntent, ToolCallOutcome};
pub use decide::{
    NAME_BYTES_MAX, NOTE_BYTES_MAX, TITLE_CHARS_MAX, TOOL_CALLS_PER_REPLY_MAX, check_assigned,
    check_not_sent, decide, decide_background, decide_change, decide_plan, need_role,
};
pub use error::Error;
pub use event_store::{
    Append, Appended, EventStore, ExpectedSeq, LostFuture, OwnerEpoch, PAGE_BYTES, RETRY_WINDOW,
    StoreError, StoreFuture, UNCLAIMED, UNNAMED,
};
pub use export::{
    EXPORT_FORMAT, EXPORT_LINE_BYTES_MAX, EXPORT_VERSION, ImportError, SessionDocument, export,
    export_header, export_lines, import,
};
pub use fork::{Forking, Recorder, fork, is_header};
pub use memory_store::MemoryStore;
pub use projections::{
    ChangeKind, ChangedFile, FileChanges, ModelUsage, Projection, SessionSummary, Spending, Step,
    TokenUsage, Transcript, TranscriptNote, TurnChanges, TurnTranscript, TurnUsage, project,
};
pub use session_query::{ListOrder, ListPlace, SessionPage, SessionQuery, SummaryFilter};
pub use shared_past::{FIRST_SHARED, SharedPast, SharingStore};
pub use snapshot::{SNAPSHOT_SCHEMA, restore_snapshot, take_snapshot};
pub use state::{
    AbandonedCall, Approval, FinishedToolCall, KeptConversation, KeptForForks, KeptPart,
    NOTE_REQUESTS_MAX, NoteRequest, Notes, OpenModelCall, OpenToolCall, REMEMBERED_MIN,
    RecordedPlan, STANDING_KINDS, State, Status, Turn, TurnRequest,
};
pub use time_travel::{At, events_until, state_at};
pub use undo::{UndoStep, undo_plan};
pub use unified_diff::{LineDiff, line_diff};

/// Most events of one append.
pub const APPEND_EVENTS_MAX: usize = 256;
/// Most bytes of one append, encoded, beside what models and tools produce.
pub const APPEND_BYTES_MAX: usize = 1 << 20;
/// Requests of a session whose results are kept to answer repeats.
pub const DEDUPE_REQUESTS_MAX: usize = 256;
