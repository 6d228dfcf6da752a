//! What a session's actor finds in its mailbox.

use super::{BackgroundMessage, NewNote};
use crate::check_against_project::Doubts;
use crate::client_frames::{AttachmentId, ExecutorInfo, Incoming};
use crate::error::Error;
use crate::frame_queue::FrameSender;
use crate::prompt::PreparedCall;
use aiex_llm::{Reply, StreamEvent};
use aiex_session::{Actor, ErrorCode, Participant, Seq, SessionChange};
use tokio::sync::oneshot;
use tracing::Span;

/// What an actor is told.
pub(crate) enum ActorMessage {
    Attach {
        attachment: AttachmentId,
        person: Participant,
        executor: Option<ExecutorInfo>,
        frames: FrameSender,
        /// Answered with the head at the moment of attaching.
        reply: oneshot::Sender<Result<Seq, Error>>,
    },
    Detach {
        attachment: AttachmentId,
    },
    FromClient {
        attachment: AttachmentId,
        person: Participant,
        incoming: Incoming,
        /// The call the frame came with; a turn it starts belongs to the caller's trace.
        caller: Span,
    },
    Archive {
        actor: Actor,
        reply: oneshot::Sender<Result<(), Error>>,
    },
    Note(NewNote),
    Background(Box<BackgroundMessage>),
    Change {
        person: Participant,
        change: SessionChange,
        reply: oneshot::Sender<Result<Seq, Error>>,
    },
    ModelPrepared {
        call_id: String,
        prepared: Result<Box<PreparedCall>, ModelFailure>,
    },
    ModelSpoke {
        call_id: String,
        event: StreamEvent,
    },
    /// The whole answer, and what speaks against it.
    ModelReplied {
        call_id: String,
        reply: Reply,
        doubts: Doubts,
    },
    /// What the model has said of its answer is void, and it will be asked again.
    ModelRetries {
        call_id: String,
        why: String,
    },
    /// The prompt did not fit, and a smaller one may.
    PromptTooLong {
        call_id: String,
    },
    ModelFailed {
        call_id: String,
        failure: ModelFailure,
    },
}

/// A model call that came to nothing, in the contract's terms.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ModelFailure {
    pub(crate) code: ErrorCode,
    pub(crate) message: String,
    pub(crate) hint: String,
    pub(crate) retryable: bool,
}
