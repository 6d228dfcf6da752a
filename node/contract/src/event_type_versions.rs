//! The stored names of event types, with the version of their form.

use crate::background::{BackgroundEvent, RESULTS_LEVEL};
use crate::event::Event;

/// Every event type and the schema version this build writes.
pub const EVENT_TYPES: [(&str, u32); 21] = [
    ("session_created", 1),
    ("session_retitled", 1),
    ("session_archived", 1),
    ("note_added", 1),
    ("turn_started", 1),
    ("model_call_intended", 1),
    ("model_replied", 1),
    ("model_call_failed", 1),
    ("tool_call_intended", 1),
    ("approval_decided", 1),
    ("tool_call_finished", 1),
    ("turn_finished", 1),
    ("session_shared", 1),
    ("tools_offered", 1),
    ("turn_steered", 1),
    ("approval_requested", 1),
    ("approval_given", 1),
    ("call_planned", 1),
    ("conversation_compacted", 1),
    ("session_unarchived", 1),
    ("background", 1),
];

impl Event {
    /// The stored name of the event's type.
    pub const fn event_type(&self) -> &'static str {
        match self {
            Event::SessionCreated { .. } => "session_created",
            Event::SessionRetitled { .. } => "session_retitled",
            Event::SessionArchived => "session_archived",
            Event::NoteAdded { .. } => "note_added",
            Event::TurnStarted { .. } => "turn_started",
            Event::ModelCallIntended { .. } => "model_call_intended",
            Event::ModelReplied { .. } => "model_replied",
            Event::ModelCallFailed { .. } => "model_call_failed",
            Event::ToolCallIntended { .. } => "tool_call_intended",
            Event::ApprovalDecided { .. } => "approval_decided",
            Event::ToolCallFinished { .. } => "tool_call_finished",
            Event::TurnFinished { .. } => "turn_finished",
            Event::SessionShared { .. } => "session_shared",
            Event::ToolsOffered { .. } => "tools_offered",
            Event::TurnSteered { .. } => "turn_steered",
            Event::ApprovalRequested { .. } => "approval_requested",
            Event::ApprovalGiven { .. } => "approval_given",
            Event::CallPlanned { .. } => "call_planned",
            Event::ConversationCompacted(_) => "conversation_compacted",
            Event::SessionUnarchived => "session_unarchived",
            Event::Background(_) => "background",
        }
    }

    /// The feature level from which every node of a cluster can read it.
    pub fn feature_level(&self) -> u32 {
        match self {
            Event::SessionShared { with, .. } if with.starts_with("team:") => RESULTS_LEVEL,
            Event::Background(
                BackgroundEvent::BranchFollowed { .. } | BackgroundEvent::Checked { .. },
            ) => RESULTS_LEVEL,
            Event::Background(BackgroundEvent::PullRequestChanged { .. }) => {
                crate::background::FOLLOWING_LEVEL
            }
            Event::SessionShared { .. }
            | Event::ToolsOffered { .. }
            | Event::TurnSteered { .. }
            | Event::ApprovalRequested { .. }
            | Event::ApprovalGiven { .. } => 3,
            Event::CallPlanned { .. } => crate::PLANS_LEVEL,
            // an earlier node would go on with the turn without them
            Event::TurnStarted { task, .. }
                if task
                    .ask_options()
                    .is_some_and(|it| it.plan || !it.images.is_empty()) =>
            {
                crate::PLANS_LEVEL
            }
            Event::ConversationCompacted(_) | Event::SessionUnarchived => crate::COMPACTION_LEVEL,
            Event::Background(_) => crate::background::WORKERS_LEVEL,
            _ => 0,
        }
    }

    /// The schema version this build writes for this event.
    pub fn schema_version(&self) -> u32 {
        schema_version(self.event_type())
    }
}

/// The schema version this build writes for an event type; 0 for a type it does not know.
pub fn schema_version(event_type: &str) -> u32 {
    known_schema_version(event_type).unwrap_or(0)
}

/// The schema version this build writes for an event type, if it knows it.
pub fn known_schema_version(event_type: &str) -> Option<u32> {
    let mut known = EVENT_TYPES.iter();
    known
        .find(|(name, _)| *name == event_type)
        .map(|(_, version)| *version)
}
