//! Turns the bytes of a streamed answer into a session's events.

use super::{Attempt, Body};
use crate::error::Error;
use crate::stream::StreamEvent;
use crate::translate::{self, VisibleBlock};
use aiex_dialect::{Assembly, Event, StreamReader};
use futures_util::{FutureExt as _, StreamExt as _};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// From so many answers of one provider at once, each is read in batches: waking for a chunk costs more than reading it.
const BATCHED_FROM: usize = 32;
const BATCH: Duration = Duration::from_millis(200);

/// An answer under way.
pub(super) struct Streaming {
    /// Has an owner for each answer under way, and the provider.
    among: Arc<()>,
    attempt: Attempt,
    body: Body,
    reader: StreamReader,
    assembly: Assembly,
    shown: VisibleBlock,
    ready: VecDeque<Result<StreamEvent, Error>>,
    over: bool,
}

impl Streaming {
    pub(super) fn new(attempt: Attempt, body: Body) -> Self {
        Self {
            reader: StreamReader::new(attempt.dialect, &attempt.call_id).keeping_own_fields(),
            among: Arc::clone(&attempt.learned.answers),
            attempt,
            body,
            assembly: Assembly::default(),
            shown: VisibleBlock::default(),
            ready: VecDeque::new(),
            over: false,
        }
    }

    /// The next event. After an error or the end there is nothing more.
    pub(super) async fn next(&mut self) -> Option<Result<StreamEvent, Error>> {
        loop {
            if let Some(event) = self.ready.pop_front() {
                return Some(event);
            }
            if self.over {
                return None;
            }
            if let Err(error) = self.step().await {
                // behind what was read before the failure
                self.ready.push_back(Err(error.billed()));
                self.over = true;
            }
        }
    }

    /// Takes one chunk, or the end.
    async fn step(&mut self) -> Result<(), Error> {
        let mut events = Vec::new();
        let chunk = if Arc::strong_count(&self.among) > BATCHED_FROM {
            self.body.join_within = BATCH;
            self.body.next_joined().await?
        } else {
            self.body.next().await?
        };
        let read = match chunk {
            Some(chunk) => self.reader.feed(&chunk, &mut events),
            None => self.reader.finish(&mut events),
        };
        for event in events {
            self.take(event)?;
        }
        read.map_err(translate::error)
    }

    fn take(&mut self, event: Event) -> Result<(), Error> {
        self.ready.extend(self.shown.step(&event).map(Ok));
        let finished = matches!(event, Event::Finished { .. });
        self.assembly.take(event).map_err(translate::error)?;
        if finished {
            let reply = std::mem::take(&mut self.assembly).finish();
            let answer = reply
                .map_err(translate::error)
                .and_then(translate::answer)?;
            let reply = self.attempt.reply(answer);
            self.ready.push_back(Ok(StreamEvent::Finished(reply)));
            self.over = true;
            // taking the end of the body, when it is here already, keeps the connection for the next call
            let _end = self.body.chunks.next().now_or_never();
        }
        Ok(())
    }
}
