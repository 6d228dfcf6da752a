//! The facts of a session. An event is past tense, never changed, and carries all that a replay needs.

use crate::background::BackgroundEvent;
use crate::compaction::Compaction;
use crate::error_code::ErrorCode;
use crate::ids::{Seq, SessionId, TurnNumber};
use crate::message::{ContentBlock, StopReason, Usage};
use crate::session_access::{ApprovalTerms, SessionRole};
use crate::session_change::ExternalTool;
use crate::task::Task;
use crate::verdict::Verdict;
use serde::{Deserialize, Serialize};

/// Contents above this many bytes go to the blob store.
pub const INLINE_BYTES_MAX: usize = 8 << 10;

/// Bytes that are either here or in the blob store under their BLAKE3 hash.
///
/// The journal moves contents above 8 KiB out before the event is proposed, and back in on read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Content {
    /// The text itself.
    Inline(String),
    /// Lower-case hex BLAKE3 of the plain bytes, and their length.
    Blob { hash: String, size_bytes: u64 },
}

impl Content {
    /// The text, unless it is still in the blob store.
    pub fn text(&self) -> Option<&str> {
        match self {
            Content::Inline(text) => Some(text),
            Content::Blob { .. } => None,
        }
    }

    /// True for a text that the journal moves out.
    pub fn is_large(&self) -> bool {
        self.text()
            .is_some_and(|text| text.len() > INLINE_BYTES_MAX)
    }

    /// Lower-case hex BLAKE3 of the plain bytes: equal for the same content inline and in a blob.
    pub fn hash(&self) -> String {
        match self {
            Content::Inline(text) => blake3::hash(text.as_bytes()).to_hex().to_string(),
            Content::Blob { hash, .. } => hash.clone(),
        }
    }

    /// The text, or one line that names the missing blob.
    pub fn shown(&self) -> String {
        match self {
            Content::Inline(text) => text.clone(),
            Content::Blob { hash, size_bytes } => {
                format!("[{size_bytes} bytes unavailable, BLAKE3 {hash}]")
            }
        }
    }
}

/// One file operation of a tool, as the executor recorded it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileAccess {
    /// "read", "list", "search", "write", "create", "delete", "execute", "connect".
    pub operation: String,
    /// Relative to the project root, or the command line of an execute.
    pub path: String,
    /// "allowed" or "denied".
    pub decision: String,
    /// Why it was denied, or the rule that allowed it.
    pub reason: String,
    pub size_bytes: u64,
}

/// One file before and after a tool changed it. `None` means it did not exist. An executor sends plain texts: tools refuse
/// to change binary files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileChange<T = Content> {
    pub path: String,
    pub before: Option<T>,
    pub after: Option<T>,
}

impl FileChange {
    /// The same with plain texts; see [`Content::shown`].
    pub fn shown(&self) -> FileChange<String> {
        FileChange {
            path: self.path.clone(),
            before: self.before.as_ref().map(Content::shown),
            after: self.after.as_ref().map(Content::shown),
        }
    }
}

/// What a prompt shows beside what people, models and tools said: a file as it was, facts, rules.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shown {
    /// "system", "rules", "files", "file", "changes" or "task".
    pub kind: String,
    /// A path, or what else it is from.
    pub source: String,
    /// Lower-case hex BLAKE3 of the whole file; empty for what is none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// Why it is there, and in which form.
    pub reason: String,
    /// Whether `text` is all of the file. Nodes before 0.4.0 leave it out; see [`Self::is_whole`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<bool>,
    pub text: Content,
}

impl Shown {
    /// True for a file that is shown from its first line to its last.
    pub fn is_whole(&self) -> bool {
        self.whole.unwrap_or_else(|| self.reason.ends_with("whole"))
    }
}

/// How a turn ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "end", rename_all = "snake_case")]
pub enum TurnEnd {
    Completed,
    Failed {
        code: ErrorCode,
        message: String,
        hint: String,
    },
    Cancelled {
        reason: String,
    },
    /// A named limit: "model_calls", "tool_calls", "tokens", "time", "cost", "repeated_calls".
    LimitReached {
        limit: String,
    },
}

/// Everything that can have happened to a session.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Event {
    SessionCreated {
        title: String,
        project: String,
        owner: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        forked_from: Option<ForkPoint>,
    },
    SessionRetitled {
        title: String,
    },
    SessionArchived,
    SessionUnarchived,
    ConversationCompacted(Compaction),
    Background(BackgroundEvent),
    /// `user:NAME` or `role:NAME` got a role, or lost it. A new driver replaces the one before.
    SessionShared {
        with: String,
        role: Option<SessionRole>,
    },
    /// The tools that models are told of beside ours, from now on.
    ToolsOffered {
        tools: Vec<ExternalTool>,
    },
    /// A remark of a person or a program. It starts nothing; the next prompt carries it, marked as what it is.
    NoteAdded {
        /// Chosen by who left it; a repeat leaves no second one.
        request_id: String,
        text: String,
    },
    TurnStarted {
        turn: TurnNumber,
        request_id: String,
        task: Task,
        model: String,
        workspace_id: String,
    },
    /// An addition to the turn's request. The model reads it as soon as no call is open.
    TurnSteered {
        turn: TurnNumber,
        request_id: String,
        text: String,
    },
    /// Written before the provider is called.
    ModelCallIntended {
        turn: TurnNumber,
        call_id: String,
        model: String,
        prompt_tokens: u64,
        /// BLAKE3 of the assembled prompt, lower-case hex.
        prompt_digest: String,
        /// What stands with the turn's request from this call on, in every later prompt, too.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        shown: Vec<Shown>,
        /// How long the turn has worked so far. Waiting for a person or an executor is no work.
        #[serde(default, skip_serializing_if = "is_zero")]
        worked_ms: u64,
    },
    ModelReplied {
        turn: TurnNumber,
        call_id: String,
        provider: String,
        content: Vec<ContentBlock>,
        stop: StopReason,
        usage: Usage,
    },
    ModelCallFailed {
        turn: TurnNumber,
        call_id: String,
        code: ErrorCode,
        message: String,
        retryable: bool,
    },
    /// Written before the executor is asked. A call without outcome is asked again under the same id.
    ToolCallIntended {
        turn: TurnNumber,
        /// Unique in the session; the executor's ledger answers a repeat of it.
        call_id: String,
        /// The id in the model's `ToolUse` block when it is not `call_id`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        tool_use_id: Option<String>,
        name: String,
        arguments: String,
        /// Nobody is asked about it before the executor has planned it.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        awaits_plan: bool,
    },
    /// What the call would do, as the JSON of a [`crate::CallPlan`]. Every earlier yes to the call is void.
    CallPlanned {
        turn: TurnNumber,
        call_id: String,
        /// BLAKE3 of `plan`, lower-case hex.
        digest: String,
        plan: Content,
    },
    /// The first yes is not enough for this call.
    ApprovalRequested {
        turn: TurnNumber,
        call_id: String,
        terms: ApprovalTerms,
    },
    /// A yes that does not meet the terms yet; the one that does is the decision.
    ApprovalGiven {
        turn: TurnNumber,
        call_id: String,
        by: String,
        /// True when the request went to this person or their role.
        was_asked: bool,
        reason: String,
        /// The digest of the plan that was answered.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        plan: Option<String>,
    },
    ApprovalDecided {
        turn: TurnNumber,
        call_id: String,
        granted: bool,
        by: String,
        /// False for an answer that holds only at the terminal that gave it, such as `--yes`. `None` from peers before 0.4.0.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        counts_elsewhere: Option<bool>,
        reason: String,
        /// The digest of the plan that was answered.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        plan: Option<String>,
    },
    ToolCallFinished {
        turn: TurnNumber,
        call_id: String,
        /// "ok", "failed" or "denied".
        status: String,
        output: Content,
        accesses: Vec<FileAccess>,
        changes: Vec<FileChange>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        verdict: Option<Verdict>,
    },
    TurnFinished {
        turn: TurnNumber,
        end: TurnEnd,
    },
}

const fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Event {
    /// True for a note, which changes nothing of a session but its end.
    pub const fn is_note(&self) -> bool {
        matches!(self, Self::NoteAdded { .. })
    }

    /// True when a content is too large to stand in the log.
    pub fn has_large_content(&self) -> bool {
        match self {
            Event::ToolCallFinished {
                output, changes, ..
            } => {
                let changed = changes
                    .iter()
                    .flat_map(|change| change.before.iter().chain(&change.after));
                std::iter::once(output)
                    .chain(changed)
                    .any(Content::is_large)
            }
            Event::ModelCallIntended { shown, .. } => {
                shown.iter().any(|shown| shown.text.is_large())
            }
            Event::Background(
                BackgroundEvent::PackStored { pack } | BackgroundEvent::Checked { diff: pack, .. },
            ) => pack.is_large(),
            Event::CallPlanned { plan, .. } => plan.is_large(),
            Event::TurnStarted { task, .. } => task.images().iter().any(|it| it.data.is_large()),
            _ => false,
        }
    }

    /// Every content the event carries, in a fixed order: the places a blob can stand in for.
    pub fn contents_mut(&mut self) -> Vec<&mut Content> {
        match self {
            Event::ToolCallFinished {
                output, changes, ..
            } => {
                let changed = changes.iter_mut().flat_map(|change| {
                    let FileChange { before, after, .. } = change;
                    before.iter_mut().chain(after)
                });
                std::iter::once(output).chain(changed).collect()
            }
            Event::ModelCallIntended { shown, .. } => {
                shown.iter_mut().map(|shown| &mut shown.text).collect()
            }
            Event::Background(
                BackgroundEvent::PackStored { pack } | BackgroundEvent::Checked { diff: pack, .. },
            ) => vec![pack],
            Event::CallPlanned { plan, .. } => vec![plan],
            Event::TurnStarted {
                task: Task::Ask { options, .. },
                ..
            } => options.images.iter_mut().map(|it| &mut it.data).collect(),
            _ => Vec::new(),
        }
    }
}

/// Where a session was forked from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkPoint {
    pub session: SessionId,
    pub seq: Seq,
}

/// An event with its place, time and author.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Recorded {
    pub seq: Seq,
    /// Milliseconds since 1970, chosen by the node that proposed the event.
    pub at_unix_ms: i64,
    /// The user or part that caused it: "user:ana", "node".
    pub actor: String,
    #[serde(flatten)]
    pub event: Event,
}

impl Recorded {
    /// Gives events the numbers after `after`, one time and one author, as an append does.
    pub fn sequence(after: Seq, at_unix_ms: i64, actor: &str, events: Vec<Event>) -> Vec<Self> {
        let numbered = events.into_iter().zip(1..);
        numbered
            .map(|(event, offset): (Event, Seq)| Self {
                seq: after.saturating_add(offset),
                at_unix_ms,
                actor: actor.to_owned(),
                event,
            })
            .collect()
    }
}
