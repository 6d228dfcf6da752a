//! Writes log lines in their order. A line that may wait and follows another closely goes out with the next ones, in one write.

use crate::log_line::Sink;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Longest that a line waits.
const WAIT_MAX: Duration = Duration::from_millis(100);
const WAITING_BYTES_MAX: usize = 32 << 10;

pub(crate) struct LogBatch {
    sink: Sink,
    waiting: Mutex<WaitingLines>,
    /// Notified for the first line that waits.
    begun: Notify,
}

#[derive(Default)]
struct WaitingLines {
    bytes: Vec<u8>,
    written_at: Option<Instant>,
    /// Nobody would write them any more.
    is_closed: bool,
}

impl LogBatch {
    pub(crate) fn new(sink: Sink) -> Self {
        Self {
            sink,
            waiting: Mutex::default(),
            begun: Notify::new(),
        }
    }

    pub(crate) fn write(&self, line: &[u8], may_wait: bool) {
        let mut waiting = self.lock();
        let is_first = waiting.bytes.is_empty();
        waiting.bytes.extend_from_slice(line);
        let is_busy = waiting.written_at.is_some_and(|at| at.elapsed() < WAIT_MAX);
        if !may_wait || !is_busy || waiting.is_closed || waiting.bytes.len() > WAITING_BYTES_MAX {
            self.flush(&mut waiting);
        } else if is_first {
            self.begun.notify_one();
        }
    }

    /// Writes the lines that no later one has taken along. Never ends by itself.
    pub(crate) async fn write_in_time(&self) {
        loop {
            self.begun.notified().await;
            tokio::time::sleep(WAIT_MAX).await;
            self.flush(&mut self.lock());
        }
    }

    /// Writes what waits, and from now on each line at once.
    pub(crate) fn close(&self) {
        let mut waiting = self.lock();
        waiting.is_closed = true;
        self.flush(&mut waiting);
    }

    fn flush(&self, waiting: &mut WaitingLines) {
        if !waiting.bytes.is_empty() {
            (self.sink)(&waiting.bytes);
            waiting.bytes.clear();
            waiting.written_at = Some(Instant::now());
        }
    }

    fn lock(&self) -> MutexGuard<'_, WaitingLines> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
