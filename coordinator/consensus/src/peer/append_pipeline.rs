//! Pipelined appends of one group to one node: later requests are sent before earlier ones are answered, in order.

use futures_util::{Stream, StreamExt, stream};
use openraft::{
    errors::{RPCError, Unreachable},
    raft::{AppendEntriesRequest, StreamAppendResult},
};
use prost::Message as _;
use std::collections::VecDeque;
use tokio::time::Instant;

use super::{
    PIPELINE_APPENDS, PIPELINE_BYTES, PIPELINE_STALL,
    connection_handle::{AppendStream, RequestError},
    wire::{get_appended, put_append},
};
use crate::types::{LogId, TypeConfig};

type AppendResponse = Result<StreamAppendResult<TypeConfig>, RPCError<TypeConfig>>;

/// The appends that have no answer yet.
#[derive(Default)]
struct InFlightWindow {
    appends: VecDeque<InFlightAppend>,
    bytes: usize,
}

struct InFlightAppend {
    bytes: usize,
    previous: Option<LogId>,
    /// The same as `previous` for one without entries, which only tells of a commit.
    last: Option<LogId>,
}

impl InFlightWindow {
    fn open(&self) -> bool {
        self.appends.len() < PIPELINE_APPENDS && self.bytes < PIPELINE_BYTES
    }

    fn sent(&mut self, append: InFlightAppend) {
        self.bytes += append.bytes;
        self.appends.push_back(append);
    }

    /// Returns false when the answer must not be passed on; the next one says at least as much.
    ///
    /// Openraft matches answers to appends by log id, and renews the leader's lease from the time of the last append
    /// that fits. An answer that was long on its way would count for one just sent, and a deposed leader would serve reads.
    fn answered(&mut self, answer: &StreamAppendResult<TypeConfig>) -> bool {
        self.bytes -= self.appends.pop_front().map_or(0, |append| append.bytes);
        match (answer, self.appends.front()) {
            (Ok(matching), Some(next)) => *matching < next.last && *matching <= next.previous,
            _ => true,
        }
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
    async fn step(&mut self) -> Result<Option<StreamAppendResult<TypeConfig>>, RequestError> {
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
                    if self.window.answered(&answer) {
                        return Ok(Some(answer));
                    }
                }
                request = next => match request {
                    Some(request) => {
                        let append = put_append(&request);
                        self.window.sent(InFlightAppend {
                            bytes: append.encoded_len(),
                            previous: request.prev_log_id,
                            last: request.entries.last().map(|entry| entry.log_id).or(request.prev_log_id),
                        });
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::openraft_id;

    #[test]
    fn an_answer_never_counts_for_an_append_that_was_sent_later() {
        let id = |index| {
            Some(openraft_id(aiex_storage::LogId {
                term: 1,
                leader: 1,
                index,
            }))
        };
        let (mut window, ranges) = (
            InFlightWindow::default(),
            [(6, 7), (7, 8), (8, 8), (8, 8), (8, 9)],
        );
        for (previous, last) in ranges {
            let (previous, last) = (id(previous), id(last));
            window.sent(InFlightAppend {
                bytes: 1,
                previous,
                last,
            });
        }
        let passed = ranges.map(|(_, last)| window.answered(&Ok(id(last))));
        assert_eq!(passed, [true, false, false, true, true]);
        assert_eq!(window.bytes, 0);
    }
}
