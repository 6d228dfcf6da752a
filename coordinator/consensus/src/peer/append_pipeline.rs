//! Pipelined appends of one group to one node: later requests are sent before earlier ones are answered, in order.

use futures_util::{Stream, StreamExt, stream};
use openraft::{
    errors::{RPCError, Unreachable},
    raft::{AppendEntriesRequest, AppendResult},
};
use prost::Message as _;
use std::collections::VecDeque;
use tokio::time::Instant;

use super::{
    PIPELINE_APPENDS, PIPELINE_BYTES, PIPELINE_STALL,
    connection_handle::{AppendStream, RequestError},
    wire::{get_appended, put_append},
};
use crate::types::TypeConfig;

type AppendResponse = Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>;

/// The appends that have no answer yet.
#[derive(Default)]
struct InFlightWindow {
    /// Their sizes.
    appends: VecDeque<usize>,
    bytes: usize,
}

impl InFlightWindow {
    fn open(&self) -> bool {
        self.appends.len() < PIPELINE_APPENDS && self.bytes < PIPELINE_BYTES
    }

    fn sent(&mut self, bytes: usize) {
        self.bytes += bytes;
        self.appends.push_back(bytes);
    }

    fn answered(&mut self) {
        self.bytes -= self.appends.pop_front().unwrap_or(0);
    }
}

struct AppendPipeline<'a, S> {
    stream: AppendStream<'a>,
    /// Gone when it has ended.
    input: Option<S>,
    window: InFlightWindow,
    /// When the last answer came, or nothing was left to wait for.
    heard: Instant,
}

/// Sends `input` through `stream`; ends with the first refusal, error, or when all of it is answered.
pub(super) fn run<'a, S>(
    stream: AppendStream<'a>,
    input: S,
) -> impl Stream<Item = AppendResponse> + Send + 'a
where
    S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
{
    let run = AppendPipeline {
        stream,
        input: Some(input),
        window: InFlightWindow::default(),
        heard: Instant::now(),
    };
    stream::unfold(Some(run), |run| async move {
        let mut run = run?;
        let answer = run.next().await?;
        let more = matches!(answer, Ok(Ok(_)));
        Some((answer, more.then_some(run)))
    })
}

impl<S> AppendPipeline<'_, S>
where
    S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
{
    async fn next(&mut self) -> Option<AppendResponse> {
        match self.step().await {
            Ok(answer) => answer.map(Ok),
            Err(request_error) => Some(Err(unreachable(&request_error).into())),
        }
    }

    /// Sends as far as the window allows and returns the next answer; nothing when all is answered.
    async fn step(&mut self) -> Result<Option<AppendResult<TypeConfig>>, RequestError> {
        loop {
            if self.window.appends.is_empty() {
                self.heard = Instant::now();
                if self.input.is_none() {
                    return Ok(None);
                }
            }
            let waiting = !self.window.appends.is_empty();
            let stalled = self.heard + PIPELINE_STALL;
            let next = async {
                match &mut self.input {
                    Some(input) if self.window.open() => input.next().await,
                    _ => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                answer = self.stream.answer() => {
                    let answer = get_appended(answer?).map_err(|e| RequestError::Refused(e.to_string()))?;
                    self.heard = Instant::now();
                    self.window.answered();
                    return Ok(Some(answer));
                }
                request = next => match request {
                    Some(request) => {
                        let append = put_append(&request);
                        self.window.sent(append.encoded_len());
                        self.stream.send(append).await?;
                    }
                    None => self.input = None,
                },
                () = tokio::time::sleep_until(stalled), if waiting => return Err(RequestError::TimedOut(PIPELINE_STALL)),
            }
        }
    }
}

pub(super) fn unreachable(request_error: &RequestError) -> Unreachable<TypeConfig> {
    Unreachable::from_string(request_error)
}
