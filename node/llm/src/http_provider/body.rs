//! The bytes of an answer.

use super::scheduler_yield::let_other_tasks_run;
use super::{ANSWER_BYTES_MAX, connect_errors, timed_out};
use crate::error::{Error, ErrorKind, Stage};
use bytes::Bytes;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt};
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// A chunk that is there so soon after it was asked for came with the one before, and more may have.
const BURST_GAP: Duration = Duration::from_millis(1);
/// Bytes above which no further chunk is joined.
const JOINED_BYTES_MAX: usize = 32 << 10;

/// The bytes of an answer, with the limits on silence and size.
pub(super) struct Body {
    pub(super) chunks: BoxStream<'static, reqwest::Result<Bytes>>,
    pub(super) silence_ms: u64,
    pub(super) taken: usize,
}

impl Body {
    pub(super) fn new(response: reqwest::Response, silence_ms: u64) -> Self {
        Self {
            chunks: response.bytes_stream().boxed(),
            silence_ms,
            taken: 0,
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

    /// As [`Self::next`], joined with the chunks that have arrived behind it, so that a burst goes on in one write. It
    /// never waits for the provider to send more.
    pub(super) async fn next_joined(&mut self) -> Result<Option<Bytes>, Error> {
        let asked = Instant::now();
        let first = match self.next().await? {
            Some(first) if asked.elapsed() < BURST_GAP => first,
            other => return Ok(other),
        };
        let (mut bytes, mut chunks) = (first.len(), vec![first]);
        while bytes < JOINED_BYTES_MAX
            && let Some(chunk) = self.arrived().await
        {
            self.count(&chunk)?;
            bytes += chunk.len();
            chunks.push(chunk);
        }
        Ok(match chunks.len() {
            1 => chunks.pop(),
            _ => Some(chunks.concat().into()),
        })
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
                self.chunks = stream::iter(last).boxed();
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
