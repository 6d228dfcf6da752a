//! Every task the agent starts: its name, its owner and its end.

use crate::agent::{Agent, Dependencies};
use crate::error::Error;
use crate::frames::AttachmentId;
use crate::grounding::{Doubts, Reading};
use crate::prompt::{Call, prepare};
use crate::session_actor::{ActorParts, Message, ModelFailure, SessionActor};
use aiex_llm::{ErrorKind, ModelRequest, Reply, StreamEvent};
use aiex_session::ErrorCode;
use futures_util::{FutureExt, StreamExt};
use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{Instrument, Span};

/// Runs one session's actor. Owner: the agent's table. Ends: idle, refused by the log, or shutdown.
pub(crate) fn session_actor(
    agent: Agent,
    parts: ActorParts,
    mailbox: (mpsc::Sender<Message>, mpsc::Receiver<Message>),
) {
    let (sender, receiver) = mailbox;
    let session = parts.session;
    // a root: the session outlives the call that woke it
    let span = tracing::info_span!(parent: None, "session", session = %session, shard = tracing::field::Empty);
    if let Some(shard) = parts.dependencies.shard_of(session) {
        span.record("shard", shard);
    }
    let tracker = parts.tracker.clone();
    tracker.spawn(
        async move {
            match SessionActor::load(parts, receiver).await {
                Ok(actor) => actor.run().await,
                Err(failed) => refuse_waiting(failed.mailbox, failed.error).await,
            }
            agent.forget(session, &sender);
        }
        .instrument(span),
    );
}

/// Tells everyone who was waiting for the session why it could not be loaded.
async fn refuse_waiting(mut mailbox: mpsc::Receiver<Message>, error: Error) {
    mailbox.close();
    while let Some(message) = mailbox.recv().await {
        match message {
            Message::Attach { reply, .. } => {
                let _ = reply.send(Err(error.clone()));
            }
            Message::Archive { reply, .. } => {
                let _ = reply.send(Err(error.clone()));
            }
            Message::Note(note) => {
                let _ = note.reply.send(Err(error.clone()));
            }
            _ => {}
        }
    }
}

/// Carries a piece of work to its end although the caller may go away in the middle. Owner: the agent.
/// Ends: with the work, which must be bounded.
///
/// # Errors
/// The work's, or [`Error::Unavailable`] when it panicked.
pub(crate) async fn to_the_end<T: Send + 'static>(
    tracker: &TaskTracker,
    work: impl Future<Output = Result<T, Error>> + Send + 'static,
) -> Result<T, Error> {
    let done = tracker.spawn(work.in_current_span()).await;
    done.map_err(|error| Error::Unavailable(error.to_string()))?
}

/// Runs work that computes for long off the async workers. Owner: the caller. Ends: with the work.
///
/// # Errors
/// The work's, or [`Error::Unavailable`] when it panicked.
pub(crate) async fn computing<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Error::Unavailable(error.to_string()))?
}

/// What a task of a model call tells its actor with, and what ends it.
pub(crate) struct ModelTask {
    pub(crate) call_id: String,
    pub(crate) mailbox: mpsc::Sender<Message>,
    pub(crate) cancel: CancellationToken,
    /// The span of the turn.
    pub(crate) turn: Span,
}

/// Assembles a call's prompt off the async workers: it reads files and counts tokens. Owner: the session's actor,
/// by `cancel`. Ends: with the prompt.
pub(crate) fn model_preparation(
    tracker: &TaskTracker,
    task: ModelTask,
    dependencies: Arc<Dependencies>,
    call: Call,
) {
    let span = tracing::info_span!(parent: &task.turn, "model_prompt", call = %task.call_id);
    tracker.spawn(
        async move {
            let work = tokio::task::spawn_blocking(move || prepare(&dependencies, call));
            let prepared = tokio::select! {
                () = task.cancel.cancelled() => return,
                prepared = work => prepared,
            };
            let prepared = prepared.unwrap_or_else(|error| Err(defect(&error.to_string())));
            let call_id = task.call_id;
            let message = Message::ModelPrepared { call_id, prepared };
            let _ = task.mailbox.send(message).await;
        }
        .instrument(span),
    );
}

/// Reads one answer of a model. Owner: the session's actor, by `cancel`. Ends: with the answer.
pub(crate) fn model_call(
    tracker: &TaskTracker,
    task: ModelTask,
    dependencies: Arc<Dependencies>,
    request: ModelRequest,
) {
    let span = tracing::info_span!(parent: &task.turn, "model_call", call = %task.call_id, model = %request.model);
    tracker.spawn(
        async move {
            let work = read_answer(&dependencies, request, &task.call_id, &task.mailbox);
            // without a word from here the turn would wait for ever
            let work = AssertUnwindSafe(work).catch_unwind();
            let outcome = tokio::select! {
                () = task.cancel.cancelled() => return,
                outcome = work => outcome.unwrap_or_else(|_| Err(defect("the provider panicked"))),
            };
            if let Err(failure) = outcome {
                let call_id = task.call_id;
                let message = Message::ModelFailed { call_id, failure };
                let _ = task.mailbox.send(message).await;
            }
        }
        .instrument(span),
    );
}

fn defect(reason: &str) -> ModelFailure {
    ModelFailure {
        code: ErrorCode::Internal,
        message: format!("the model was not asked to the end: {reason}"),
        hint: "see the log of the node".to_owned(),
        retryable: false,
    }
}

async fn read_answer(
    dependencies: &Arc<Dependencies>,
    request: ModelRequest,
    call_id: &str,
    mailbox: &mpsc::Sender<Message>,
) -> Result<(), ModelFailure> {
    let reading = Reading::of(&request);
    let model = request.model.clone();
    let asked = request.prompt_tokens + u64::from(request.output_tokens_max);
    let mut stream = match dependencies.gateway.call(request).await {
        Ok(stream) => stream,
        Err(error) if fits_when_smaller(dependencies, &model, asked, &error) => {
            let call_id = call_id.to_owned();
            let _ = mailbox.send(Message::PromptTooLong { call_id }).await;
            return Ok(());
        }
        Err(error) => return Err(model_failure(error)),
    };
    while let Some(event) = stream.next().await {
        let call_id = call_id.to_owned();
        let message = match event.map_err(model_failure)? {
            StreamEvent::Finished(reply) => {
                let (reply, doubts) = read_through(reading, dependencies, reply).await;
                let message = Message::ModelReplied {
                    call_id,
                    reply,
                    doubts,
                };
                // an actor that is gone has left the turn to another node
                let _ = mailbox.send(message).await;
                return Ok(());
            }
            event => Message::ModelSpoke { call_id, event },
        };
        if mailbox.send(message).await.is_err() {
            return Ok(());
        }
    }
    Err(ModelFailure {
        code: ErrorCode::ProviderFailed,
        message: "the answer ended before it was whole".to_owned(),
        hint: "try again".to_owned(),
        retryable: true,
    })
}

/// True when a server refused the prompt and named its window, which is heeded from now on.
fn fits_when_smaller(
    dependencies: &Dependencies,
    model: &str,
    asked: u64,
    error: &aiex_llm::Error,
) -> bool {
    let ErrorKind::ContextTooLong {
        window_tokens: Some(window),
    } = error.kind
    else {
        return false;
    };
    let learnt = dependencies.windows.learn(model, window, asked);
    if learnt {
        tracing::info!(
            model,
            window,
            "the prompt was too long; a smaller one is made"
        );
    }
    learnt
}

/// Reads an answer against the project, off the async workers: what it means, and what it makes up.
async fn read_through(
    reading: Option<Reading>,
    dependencies: &Arc<Dependencies>,
    reply: Reply,
) -> (Reply, Doubts) {
    let Some(reading) = reading else {
        return (reply, Doubts::default());
    };
    let (workspaces, as_it_came) = (Arc::clone(&dependencies.workspaces), reply.clone());
    let work = tokio::task::spawn_blocking(move || reading.read(&workspaces, reply));
    work.await.unwrap_or_else(|error| {
        tracing::warn!(%error, "an answer is taken as it came");
        (as_it_came, Doubts::default())
    })
}

fn model_failure(error: aiex_llm::Error) -> ModelFailure {
    let code = match &error.kind {
        ErrorKind::UnknownModel => ErrorCode::NotFound,
        ErrorKind::Offline | ErrorKind::ContextTooLong { .. } | ErrorKind::Unsupported => {
            ErrorCode::InvalidArgument
        }
        ErrorKind::Quota | ErrorKind::Budget { .. } => ErrorCode::BudgetReached,
        ErrorKind::Limit { .. } => ErrorCode::LimitReached,
        ErrorKind::Config { .. } | ErrorKind::Template => ErrorCode::Internal,
        _ => ErrorCode::ProviderFailed,
    };
    ModelFailure {
        code,
        retryable: error.retryable(),
        message: error.message,
        hint: error.hint,
    }
}

/// Numbers attachments; the newest executor is the one with the highest number.
#[derive(Debug, Default)]
pub(crate) struct AttachmentNumbers(std::sync::atomic::AtomicU64);

impl AttachmentNumbers {
    pub(crate) fn next(&self) -> AttachmentId {
        self.0.fetch_add(1, std::sync::atomic::Ordering::Relaxed)
    }
}
