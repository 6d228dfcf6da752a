//! What a model call does beside its actor: assembling the prompt and reading the answer.

use super::model_retries::ModelRetries;
use crate::agent::Dependencies;
use crate::check_against_project::{Doubts, Reading};
use crate::prompt::{PromptInput, prepare};
use crate::session_actor::{ActorMessage, ModelFailure};
use crate::tasks;
use aiex_llm::{ErrorKind, ModelRequest, Reply, StreamEvent};
use aiex_session::ErrorCode;
use futures_util::{FutureExt, Stream, StreamExt};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::Span;

/// Deltas that come within this time after one was passed on go out together: each costs every client a frame.
const JOIN_WITHIN: Duration = Duration::from_millis(75);
const JOINED_MAX: usize = 1_000;

/// What a task of a model call tells its actor with, and what ends it.
pub(super) struct ModelTask {
    pub(super) call_id: String,
    pub(super) mailbox: mpsc::Sender<ActorMessage>,
    pub(super) cancel: CancellationToken,
    /// The span of the turn.
    pub(super) turn: Span,
}

/// Assembles a call's prompt off the async workers: it reads files and counts tokens. Owner: the session's actor,
/// by `cancel`. Ends: with the prompt.
pub(super) fn model_preparation(
    tracker: &TaskTracker,
    task: ModelTask,
    dependencies: Arc<Dependencies>,
    call: PromptInput,
) {
    let span = tracing::info_span!(parent: &task.turn, "model_prompt", call = %task.call_id);
    tasks::spawn(tracker, span, async move {
        let work = async {
            dependencies.gateway.describe(&call.model).await;
            tokio::task::spawn_blocking(move || prepare(&dependencies, call)).await
        };
        let prepared = tokio::select! {
            () = task.cancel.cancelled() => return,
            prepared = work => prepared,
        };
        let prepared = prepared
            .unwrap_or_else(|error| Err(defect(&error.to_string())))
            .map(Box::new);
        let call_id = task.call_id;
        let message = ActorMessage::ModelPrepared { call_id, prepared };
        let _ = task.mailbox.send(message).await;
    });
}

/// Reads one answer of a model. Owner: the session's actor, by `cancel`. Ends: with the answer.
pub(super) fn model_call(
    tracker: &TaskTracker,
    task: ModelTask,
    dependencies: Arc<Dependencies>,
    request: ModelRequest,
    reading: Option<Reading>,
    retries: ModelRetries,
) {
    let span = tracing::info_span!(parent: &task.turn, "model_call", call = %task.call_id, model = %request.model);
    tasks::spawn(tracker, span, async move {
        let work = read_answer(&dependencies, request, reading, retries, &task);
        // without a word from here the turn would wait for ever
        let work = AssertUnwindSafe(work).catch_unwind();
        let outcome = tokio::select! {
            () = task.cancel.cancelled() => return,
            outcome = work => outcome.unwrap_or_else(|_| Err(defect("internal error: the code that calls the model provider panicked"))),
        };
        if let Err(failure) = outcome {
            let call_id = task.call_id;
            let message = ActorMessage::ModelFailed { call_id, failure };
            let _ = task.mailbox.send(message).await;
        }
    });
}

fn defect(reason: &str) -> ModelFailure {
    ModelFailure {
        code: ErrorCode::Internal,
        message: format!("the model call was aborted: {reason}"),
        hint: "see the node's log".to_owned(),
        retryable: false,
    }
}

async fn read_answer(
    dependencies: &Arc<Dependencies>,
    mut request: ModelRequest,
    reading: Option<Reading>,
    mut retries: ModelRetries,
    task: &ModelTask,
) -> Result<(), ModelFailure> {
    let asked = request.prompt_tokens + u64::from(request.output_tokens_max);
    let message = loop {
        let call_id = task.call_id.clone();
        let error = match attempt(dependencies, request.clone(), task).await {
            Ok(reply) => {
                let (reply, doubts) =
                    read_through(reading, &request.model, dependencies, reply).await;
                break ActorMessage::ModelReplied {
                    call_id,
                    reply,
                    doubts,
                };
            }
            Err(error) => error,
        };
        if fits_when_smaller(dependencies, &request.model, asked, &error) {
            break ActorMessage::PromptTooLong { call_id };
        }
        let (wait, why) = retries
            .after(&error, &dependencies.gateway, &mut request)
            .ok_or_else(|| model_failure(error))?;
        let _ = task
            .mailbox
            .send(ActorMessage::ModelRetries { call_id, why })
            .await;
        tokio::time::sleep(wait).await;
    };
    // an actor that is gone has cancelled this task, and left the turn to another node
    let _ = task.mailbox.send(message).await;
    Ok(())
}

async fn attempt(
    dependencies: &Dependencies,
    request: ModelRequest,
    task: &ModelTask,
) -> Result<Reply, aiex_llm::Error> {
    let (mut stream, mut deltas) = (
        dependencies.gateway.call(request).await?,
        JoinedDeltas::default(),
    );
    while let Some(event) = deltas.next(&mut stream).await {
        match event? {
            StreamEvent::Finished(reply) => return Ok(reply),
            event => drop(
                task.mailbox
                    .send(ActorMessage::ModelSpoke {
                        call_id: task.call_id.clone(),
                        event,
                    })
                    .await,
            ),
        }
    }
    Err(aiex_llm::Error::new(ErrorKind::Cut, "the model's answer ended prematurely").billed())
}

/// Joins the deltas of an answer. The first goes out at once, and so does one after a pause.
#[derive(Default)]
struct JoinedDeltas {
    /// When the next delta may go out.
    due: Option<Instant>,
    /// What came behind a delta and could not be joined with it.
    held: Option<Option<Result<StreamEvent, aiex_llm::Error>>>,
}

impl JoinedDeltas {
    async fn next(
        &mut self,
        stream: &mut (impl Stream<Item = Result<StreamEvent, aiex_llm::Error>> + Unpin),
    ) -> Option<Result<StreamEvent, aiex_llm::Error>> {
        use StreamEvent::{TextDelta, ThinkingDelta};
        let first = match self.held.take() {
            Some(held) => held,
            None => stream.next().await,
        };
        let Some(Ok(mut joined @ (TextDelta(_) | ThinkingDelta(_)))) = first else {
            return first;
        };
        if let Some(due) = self.due {
            let mut is_due = std::pin::pin!(sleep_until(due));
            for _ in 0..JOINED_MAX {
                let next = tokio::select! {
                    biased;
                    next = stream.next() => next,
                    () = &mut is_due => break,
                };
                match (&mut joined, next) {
                    (TextDelta(text), Some(Ok(TextDelta(more))))
                    | (ThinkingDelta(text), Some(Ok(ThinkingDelta(more)))) => text.push_str(&more),
                    (_, other) => {
                        self.held = Some(other);
                        break;
                    }
                }
            }
        }
        self.due = Some(Instant::now() + JOIN_WITHIN);
        Some(Ok(joined))
    }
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
            "the prompt was too long; retrying with a shorter one"
        );
    }
    learnt
}

/// Reads an answer against the project, off the async workers: what it means, and what it makes up.
async fn read_through(
    reading: Option<Reading>,
    model: &str,
    dependencies: &Arc<Dependencies>,
    reply: Reply,
) -> (Reply, Doubts) {
    let Some(reading) = reading else {
        return (reply, Doubts::default());
    };
    let (workspaces, as_it_came) = (Arc::clone(&dependencies.workspaces), reply.clone());
    let tools = dependencies.usable_tools(model);
    let work = tokio::task::spawn_blocking(move || reading.read(&workspaces, tools, reply));
    work.await.unwrap_or_else(|error| {
        tracing::warn!(%error, "internal error: the check of the model's answer panicked; the answer is used unchecked");
        (as_it_came, Doubts::default())
    })
}

fn model_failure(error: aiex_llm::Error) -> ModelFailure {
    let code = match &error.kind {
        ErrorKind::Unrecorded | ErrorKind::OpenFiles => ErrorCode::Unavailable,
        ErrorKind::Forbidden => ErrorCode::PermissionDenied,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn deltas_are_joined_but_never_the_first_and_none_waits_for_long() {
        let text = |text: &str| StreamEvent::TextDelta(text.to_owned());
        let thought = StreamEvent::ThinkingDelta("hm".to_owned());
        let script = [
            (0, text("a")),
            (10, text("b")),
            (10, text("c")),
            (500, text("d")),
            (1, text("e")),
            (1, thought.clone()),
        ];
        let mut stream = std::pin::pin!(
            futures_util::stream::iter(script)
                .then(async |(ms, event)| {
                    sleep_until(Instant::now() + Duration::from_millis(ms)).await;
                    Ok(event)
                })
                .fuse()
        );
        let (began, mut deltas, mut heard) = (Instant::now(), JoinedDeltas::default(), Vec::new());
        while let Some(event) = deltas.next(&mut stream).await {
            heard.push((began.elapsed().as_millis(), event.unwrap()));
        }
        assert_eq!(
            heard,
            [
                (0, text("a")),
                (75, text("bc")),
                (520, text("d")),
                (522, text("e")),
                (522, thought)
            ]
        );
    }
}
