//! The bytes of an answer.

use super::scheduler_yield::let_other_tasks_run;
use super::{ANSWER_BYTES_MAX, connect_errors, timed_out};
use crate::config::TimeoutConfig;
use crate::error::{Error, ErrorKind, Stage};
use bytes::Bytes;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt};
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};

/// A chunk that is there so soon after it was asked for came with the one before, and more may have.
const BURST_GAP: Duration = Duration::from_millis(1);
/// Bytes above which no further chunk is joined.
const JOINED_BYTES_MAX: usize = 32 << 10;
/// So many times chunks go on without waiting, so that a short answer is never held up.
const UNDELAYED: u32 = 3;

/// The bytes of an answer, with the limits on silence and size.
pub(super) struct Body {
    pub(super) chunks: BoxStream<'static, reqwest::Result<Bytes>>,
    silence_ms: u64,
    taken: usize,
    pub(super) join_within: Duration,
    /// How often joined chunks were given, and when at last.
    given: (u32, Instant),
    /// All that is left in `chunks` is their end or a failure.
    has_ended: bool,
}

impl Body {
    pub(super) fn new(
        chunks: BoxStream<'static, reqwest::Result<Bytes>>,
        timeouts: &TimeoutConfig,
    ) -> Self {
        Self {
            chunks,
            silence_ms: timeouts.silence_ms,
            taken: 0,
            join_within: Duration::from_millis(timeouts.join_pieces_ms),
            given: (0, Instant::now()),
            has_ended: false,
        }
    }

    /// The next bytes; `None` when the server ended the answer properly.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Error> {
        let patience = Duration::from_millis(self.silence_ms);
        let chunk = match timeout(patience, self.chunks.next()).await {
            Err(_) => return Err(timed_out(Stage::Silence, self.silence_ms)),
            Ok(None) => return Ok(None),
            Ok(Some(Err(error))) => {
                let cause = connect_errors::last_cause(&error);
                let message = format!("the connection broke during the answer: {cause}");
                return Err(Error::new(ErrorKind::Cut, message));
            }
            Ok(Some(Ok(chunk))) => chunk,
        };
        self.count(&chunk)?;
        Ok(Some(chunk))
    }

    /// As [`Self::next`], joined with the chunks that have arrived behind it, so that a burst goes on in one write. A
    /// chunk that comes within `join_within` of the last write waits for the end of that time, and for those behind it.
    pub(super) async fn next_joined(&mut self) -> Result<Option<Bytes>, Error> {
        let asked = Instant::now();
        let Some(first) = self.next().await? else {
            return Ok(None);
        };
        let (times, due) = (self.given.0, self.given.1 + self.join_within);
        let waits = times >= UNDELAYED && Instant::now() < due;
        let mut chunks = vec![first];
        if waits || asked.elapsed() < BURST_GAP {
            let has_room = self.add_arrived(&mut chunks).await?;
            if waits && has_room && !self.has_ended {
                sleep_until(due).await;
                self.add_arrived(&mut chunks).await?;
            }
        }
        self.given = (times.saturating_add(1), Instant::now());
        Ok(match chunks.len() {
            1 => chunks.pop(),
            _ => Some(chunks.concat().into()),
        })
    }

    /// False when no more may be joined.
    async fn add_arrived(&mut self, chunks: &mut Vec<Bytes>) -> Result<bool, Error> {
        let mut bytes: usize = chunks.iter().map(Bytes::len).sum();
        while bytes < JOINED_BYTES_MAX
            && let Some(chunk) = self.arrived().await
        {
            self.count(&chunk)?;
            bytes += chunk.len();
            chunks.push(chunk);
        }
        Ok(bytes < JOINED_BYTES_MAX)
    }

    /// The next chunk if it has arrived. An end or a failure is left for [`Self::next`].
    async fn arrived(&mut self) -> Option<Bytes> {
        let mut next = self.chunks.next().now_or_never();
        if next.is_none() {
            // the task of an HTTP/1 connection hands over one chunk each time it runs
            let_other_tasks_run().await;
            next = self.chunks.next().now_or_never();
        }
        match next? {
            Some(Ok(chunk)) => Some(chunk),
            last => {
                (self.chunks, self.has_ended) = (stream::iter(last).boxed(), true);
                None
            }
        }
    }

    fn count(&mut self, chunk: &[u8]) -> Result<(), Error> {
        self.taken = self.taken.saturating_add(chunk.len());
        if self.taken > ANSWER_BYTES_MAX {
            let message = format!("the answer is larger than {ANSWER_BYTES_MAX} bytes");
            return Err(Error::new(
                ErrorKind::Limit {
                    limit: "answer_bytes",
                },
                message,
            ));
        }
        Ok(())
    }

    /// Everything up to `bytes_max`; the rest is left unread.
    pub(super) async fn collect(&mut self, bytes_max: usize) -> Result<Vec<u8>, Error> {
        let mut all = Vec::new();
        while let Some(chunk) = self.next().await? {
            let room = bytes_max.saturating_sub(all.len());
            all.extend_from_slice(&chunk[..chunk.len().min(room)]);
            if all.len() == bytes_max {
                break;
            }
        }
        Ok(all)
    }
}
