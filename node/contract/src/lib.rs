//! What people's programs, nodes and executors say to each other about a session, each type once.
//!
//! All of it travels as JSON inside the protobuf messages of `aiex-proto`, and events are stored in the same form: a name or
//! a field that changes here breaks programs and data of earlier versions.

mod ask_options;
pub mod background;
mod call_ids;
mod call_plan;
mod closed_files;
mod compaction;
mod error_code;
mod event;
mod event_size;
mod event_type_versions;
pub mod forge_text;
mod front_matter;
mod ids;
mod known_models;
mod mentions;
mod message;
mod moved_files;
mod needs;
mod own_calls;
mod path_pattern;
mod refactoring;
mod restrictions;
mod rule_files;
mod session_access;
mod session_change;
mod step_findings;
mod task;
mod test_standings;
mod tool_outcome;
mod unknown_events;
mod verdict;
mod writers;

pub use ask_options::{
    AskOptions, AttachedImage, EFFORTS, IMAGE_TYPES, IMAGES_BYTES_MAX, IMAGES_MAX, PIPED_INPUT,
    TurnLimits, image_of, text_and_image,
};
pub use call_ids::{given_call_id, with_given_call_id};
pub use call_plan::{
    CallPlan, OWN_ANSWERS_TERM, PLAN_DIGITS, PLANS_LEVEL, PLANS_TERM, PlannedChange, PlannedCommit,
    PlannedEffect, names_plan,
};
pub use closed_files::{CLOSED_FILES_PATH, ClosedFiles};
pub use compaction::{COMPACTION_LEVEL, Compaction, CompactionStrategy};
pub use error_code::ErrorCode;
pub use event::{
    Content, Event, FileAccess, FileChange, ForkPoint, INLINE_BYTES_MAX, Recorded, Shown, TurnEnd,
};
pub use event_type_versions::{EVENT_TYPES, known_schema_version, schema_version};
pub use front_matter::FrontMatter;
pub use ids::{Seq, SessionId, TurnNumber};
pub use known_models::{KNOWN_MODELS, KnownModel, ModelDescription, ModelName};
pub use mentions::{MENTIONS_MAX, mentioned};
pub use message::{ContentBlock, Message, Role, StopReason, Usage, text_of};
pub use moved_files::pair_moves;
pub use needs::{ExtraAccess, NEEDS_TERM, Need};
pub use own_calls::{
    JOINED_EDIT, JOINED_EDITS_TERM, NOT_APPLIED, NOTICE, RETRYING, is_bookkeeping,
};
pub use path_pattern::{Star, class_at_start, path_matches, with_stars_only};
pub use refactoring::{Operands, Refactoring, RefactoringDescription};
pub use restrictions::{
    GRANTS_TERM, GrantRule, PathRule, RESTRICTIONS_TERM, Restrictions, SERVICES_TERM,
    wildcard_matches,
};
pub use rule_files::{
    MENTIONS_CUT, OutsideSkill, RULE_FILE_NAMES, RULE_FILES_PATH, RULES_KIND, RULES_SHORTENED,
    RuleFile, RuleFiles, SKILL_FOLDERS,
};
pub use session_access::{ApprovalTerms, OpenApproval, Participant, SessionAccess, SessionRole};
pub use session_change::{EXTERNAL_TOOL_PREFIX, ExternalTool, SessionChange, TOOL_NAME_CHARS_MAX};
pub use step_findings::{MIGRATIONS_STEP, NO_NEW_FAILURES, TEST_CHANGES_STEP};
pub use task::{Operation, Task};
pub use test_standings::{TestFiles, TestStandings};
pub use tool_outcome::{PutBack, ToolCall, ToolOutcome, ToolStatus, UNCHANGED, UNCHECKED};
pub use verdict::{Obstacle, StepStatus, Verdict, VerdictOutcome, VerdictStep};
pub use writers::{BY_COMMAND_ALONE, DURING_COMMAND, IGNORED_KEPT, NO_COPY_KEPT, Writers};
