//! One unary call: its credentials, its ids, its deadline, and the retries it may have.

use crate::client::Client;
use crate::retry::Backoff;
use crate::{Error, Token};
use aiex_proto::code::{CODE_HEADER, RETRY_AFTER_HEADER, RUNNING_TURN_HEADER};
use std::time::Duration;
use tokio::time::Instant;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};
use tower::retry::budget::Budget as _;
use uuid::Uuid;

/// Tries of one idempotent call, the first included.
const ATTEMPTS_MAX: u32 = 4;
/// A fork or an import may take so many times as long as another call. A dead link is noticed before.
const COPY_TIMEOUTS: u64 = 20;
/// First ceiling of the delay between tries.
const RETRY_BASE_MS: u64 = 100;
/// Longest delay between tries.
const RETRY_DELAY_MS_MAX: u64 = 2_000;

/// Its code is `unavailable`, as that of a restart is.
const NO_QUORUM: &str = " has no quorum: ";

/// Longest wait that a node can ask for.
const RETRY_AFTER_MS_MAX: u64 = 10_000;

/// Whether a call may be repeated, and how long it may take.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CallMode {
    Idempotent,
    /// The same for a call that copies a session, and takes as long as that is.
    Copying,
    /// It may have taken effect even when it fails.
    Once,
}

/// A try that failed.
struct FailedTry {
    error: Error,
    /// A node has answered, so the link is not the cause.
    is_refusal: bool,
    /// What an overloaded node said.
    retry_after_ms: Option<u64>,
}

impl From<Error> for FailedTry {
    fn from(error: Error) -> Self {
        Self {
            error,
            is_refusal: false,
            retry_after_ms: None,
        }
    }
}

impl From<Status> for FailedTry {
    fn from(status: Status) -> Self {
        Self {
            is_refusal: status.metadata().contains_key(CODE_HEADER),
            retry_after_ms: status
                .metadata()
                .get(RETRY_AFTER_HEADER)
                .and_then(|it| it.to_str().ok()?.parse().ok()),
            error: status.into(),
        }
    }
}

/// What every request of one call carries; a repeat carries the same.
#[derive(Debug, Clone)]
pub(crate) struct CallIds {
    token: Token,
    traceparent: String,
    request_id: String,
}

impl CallIds {
    /// Draws fresh ids: one W3C trace with one span, one request id.
    pub(crate) fn new(token: Token) -> Self {
        let trace = Uuid::new_v4().simple();
        let (span, _) = Uuid::new_v4().as_u64_pair();
        Self {
            token,
            traceparent: format!("00-{trace}-{:016x}-01", span | 1),
            request_id: Uuid::now_v7().hyphenated().to_string(),
        }
    }

    /// Wraps a message with the metadata of this call.
    pub(crate) fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let metadata = request.metadata_mut();
        metadata.insert("authorization", self.token.header());
        if let Ok(value) = self.traceparent.parse() {
            metadata.insert("traceparent", value);
        }
        if let Ok(value) = self.request_id.parse() {
            metadata.insert("x-request-id", value);
        }
        request
    }
}

impl Client {
    /// Runs an idempotent call: a broken link or a node that is not ready is tried again elsewhere.
    pub(crate) async fn idempotent<M, R, F>(&self, message: M, call: F) -> Result<R, Error>
    where
        M: Clone,
        F: AsyncFn(Channel, Request<M>) -> Result<Response<R>, Status>,
    {
        self.call(CallMode::Idempotent, message, call).await
    }

    /// Runs a call that copies a session, once.
    pub(crate) async fn copying_once<M, R, F>(&self, message: M, call: F) -> Result<R, Error>
    where
        F: AsyncFn(Channel, Request<M>) -> Result<Response<R>, Status>,
    {
        let (ids, timeout_ms) = (self.call_ids(), self.timeout_ms(CallMode::Copying));
        self.attempt(&ids, timeout_ms, message, &call)
            .await
            .map_err(|it| it.error)
    }

    pub(crate) async fn call<M, R, F>(
        &self,
        mode: CallMode,
        message: M,
        call: F,
    ) -> Result<R, Error>
    where
        M: Clone,
        F: AsyncFn(Channel, Request<M>) -> Result<Response<R>, Status>,
    {
        let (ids, began, timeout_ms) = (self.call_ids(), Instant::now(), self.timeout_ms(mode));
        let mut backoff = Backoff::new(RETRY_BASE_MS, RETRY_DELAY_MS_MAX);
        loop {
            match self.attempt(&ids, timeout_ms, message.clone(), &call).await {
                Err(failed)
                    if failed.error.retryable
                        && mode != CallMode::Once
                        && (self.waits_for_quorum || !failed.error.message.contains(NO_QUORUM))
                        && (began.elapsed() < self.patience && failed.retry_after_ms.is_none()
                            || backoff.attempts() + 1 < ATTEMPTS_MAX
                                && (!failed.is_refusal || self.retries().withdraw())) =>
                {
                    let asked = Duration::from_millis(
                        failed.retry_after_ms.unwrap_or(0).min(RETRY_AFTER_MS_MAX),
                    );
                    tokio::time::sleep(asked + backoff.draw()).await;
                }
                other => return other.map_err(|it| it.error),
            }
        }
    }

    fn timeout_ms(&self, mode: CallMode) -> u64 {
        let usual = self.config().call_timeout_ms;
        match mode {
            CallMode::Idempotent | CallMode::Once => usual,
            CallMode::Copying => usual.saturating_mul(COPY_TIMEOUTS),
        }
    }

    async fn attempt<M, R, F>(
        &self,
        ids: &CallIds,
        timeout_ms: u64,
        message: M,
        call: &F,
    ) -> Result<R, FailedTry>
    where
        F: AsyncFn(Channel, Request<M>) -> Result<Response<R>, Status>,
    {
        let timeout = Duration::from_millis(timeout_ms);
        // a call that has waited so long is sent anyway
        let _place = tokio::time::timeout(timeout, self.in_flight().acquire()).await;
        let (channel, generation) = self.channel().await?;
        let mut request = ids.request(message);
        request.set_timeout(timeout);
        if self.is_for_running_turn {
            request.metadata_mut().insert(RUNNING_TURN_HEADER, 1.into());
        }
        // boxed, so that calls that wait do not pay for its size
        let answer = match tokio::time::timeout(timeout, Box::pin(call(channel, request))).await {
            Ok(answer) => answer.map(Response::into_inner).map_err(FailedTry::from),
            Err(_) => Err(Error::unreachable(format!(
                "the node gave no answer within {timeout_ms} ms"
            ))
            .into()),
        };
        match &answer {
            Ok(_) => self.retries().deposit(),
            // a new connection would only be more work for an overloaded cluster
            Err(FailedTry {
                retry_after_ms: Some(_),
                ..
            }) => {}
            Err(failed) if failed.error.retryable => {
                self.forget(generation).await;
            }
            Err(_) => {}
        }
        answer
    }
}
