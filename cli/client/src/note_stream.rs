//! Notes: one that is alone takes a call; those that callers wait for at the same time share the messages of a stream.
//!
//! The stream is only a short cut. A note that it does not settle, for whatever reason, is sent again by a call, which
//! knows how to find another node; its request id keeps it from being left twice.

use crate::client::{Client, service};
use crate::{Error, tasks};
use aiex_proto::v1::note_answer::Outcome;
use aiex_proto::v1::notes_client::NotesClient;
use aiex_proto::v1::sessions_client::SessionsClient;
use aiex_proto::v1::{AddNoteReply, AddNoteRequest, NoteAnswers, NoteBatch, NumberedNote};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{Instant, MissedTickBehavior, timeout};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Request, Streaming};

/// Notes of one message.
const BATCH_NOTES_MAX: usize = 128;
/// A larger note is refused by the node, and must not make a message too large for the others.
const NOTE_BYTES_MAX: usize = 16 << 10;
/// Notes under way; more wait. A session knows a repeat among its last 1,024, which these must not push out.
const UNDER_WAY_MAX: usize = 256;
/// Time without a note after which a stream is closed.
const IDLE_MAX: Duration = Duration::from_secs(5);
/// How often a stream looks at its time limits.
const TICK: Duration = Duration::from_millis(250);

type Waiter = oneshot::Sender<Outcome>;
type QueuedNote = (AddNoteRequest, Waiter);

/// What a client keeps to merge its notes.
#[derive(Debug)]
pub(crate) struct NoteMerger {
    /// Held by the one note that may go alone.
    alone: Semaphore,
    under_way: Semaphore,
    stream: Mutex<Option<NoteQueue>>,
}

/// The way into a stream, which ends when this is dropped.
#[derive(Debug)]
struct NoteQueue {
    /// Of its connection.
    generation: u64,
    notes: mpsc::Sender<QueuedNote>,
    /// The node is of a release without the stream.
    is_unknown: Arc<AtomicBool>,
}

impl Default for NoteMerger {
    fn default() -> Self {
        Self {
            alone: Semaphore::new(1),
            under_way: Semaphore::new(UNDER_WAY_MAX),
            stream: Mutex::default(),
        }
    }
}

impl Client {
    /// Leaves a remark in a session; a retry carries the same `request_id`.
    ///
    /// Notes that this client and its clones leave at the same time travel together, and take effect in any order.
    ///
    /// # Errors
    /// What the node refused, or `Unavailable` after the last retry.
    pub async fn add_note(&self, note: AddNoteRequest) -> Result<AddNoteReply, Error> {
        let _place = self.notes().under_way.acquire().await;
        let alone = self.notes().alone.try_acquire();
        match self.by_stream(&note, alone.is_err()).await {
            Some(Outcome::Added(added)) => Ok(added),
            Some(Outcome::Refused(refusal)) if !refusal.retryable => Err(refusal.into()),
            // boxed, so that merged notes do not pay for its size
            _ => Box::pin(self.add_note_unmerged(note)).await,
        }
    }

    /// As [`Client::add_note`], but always by a call of its own, with its own trace.
    ///
    /// # Errors
    /// As [`Client::add_note`].
    pub async fn add_note_unmerged(&self, note: AddNoteRequest) -> Result<AddNoteReply, Error> {
        self.idempotent(note, async |channel: Channel, request| {
            service!(SessionsClient, channel).add_note(request).await
        })
        .await
    }

    async fn by_stream(&self, note: &AddNoteRequest, may_open: bool) -> Option<Outcome> {
        if note.session_id.len() + note.request_id.len() + note.text.len() > NOTE_BYTES_MAX {
            return None;
        }
        let queue = self.note_queue(self.live_channel().await?, may_open)?;
        let (waiter, outcome) = oneshot::channel();
        queue.send((note.clone(), waiter)).await.ok()?;
        drop(queue);
        outcome.await.ok()
    }

    /// The stream on the live connection.
    fn note_queue(
        &self,
        (channel, generation): (Channel, u64),
        may_open: bool,
    ) -> Option<mpsc::Sender<QueuedNote>> {
        let mut stream = self
            .notes()
            .stream
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        match stream.as_ref().filter(|it| it.generation == generation) {
            Some(it) if it.is_unknown.load(Ordering::Relaxed) => return None,
            Some(it) if !it.notes.is_closed() => return Some(it.notes.clone()),
            _ if !may_open => return None,
            _ => {}
        }
        let (notes, queue) = mpsc::channel(UNDER_WAY_MAX);
        let (batches, outgoing) = mpsc::unbounded_channel();
        let is_unknown = Arc::<AtomicBool>::default();
        let task = NoteStream {
            queue,
            batches,
            waiting: BTreeMap::new(),
            sent: 0,
            last_sent: Instant::now(),
            patience: Duration::from_millis(self.config().call_timeout_ms),
        };
        let request = self
            .call_ids()
            .request(UnboundedReceiverStream::new(outgoing));
        tasks::spawn_note_stream(task.run(channel, request, Arc::clone(&is_unknown)));
        let opened = stream.insert(NoteQueue {
            generation,
            notes,
            is_unknown,
        });
        Some(opened.notes.clone())
    }
}

/// When it ends, every waiter without an answer is dropped.
struct NoteStream {
    queue: mpsc::Receiver<QueuedNote>,
    /// Bounded by `waiting`.
    batches: mpsc::UnboundedSender<NoteBatch>,
    /// By number, so the oldest is first.
    waiting: BTreeMap<u64, (Instant, Waiter)>,
    sent: u64,
    last_sent: Instant,
    patience: Duration,
}

impl NoteStream {
    async fn run(
        mut self,
        channel: Channel,
        request: Request<UnboundedReceiverStream<NoteBatch>>,
        is_unknown: Arc<AtomicBool>,
    ) {
        match timeout(self.patience, service!(NotesClient, channel).add(request)).await {
            Ok(Ok(answers)) => self.exchange(answers.into_inner()).await,
            Ok(Err(status)) if matches!(status.code(), Code::NotFound | Code::Unimplemented) => {
                is_unknown.store(true, Ordering::Relaxed);
            }
            _ => {}
        }
    }

    async fn exchange(&mut self, mut answers: Streaming<NoteAnswers>) {
        let mut ticks = tokio::time::interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let has_room = self.waiting.len() < UNDER_WAY_MAX;
            let goes_on = tokio::select! {
                biased;
                _ = ticks.tick() => self.is_in_time(),
                answers = answers.message() => answers.ok().flatten().map(|it| self.settle(it)).is_some(),
                first = self.queue.recv(), if has_room => match first {
                    Some(first) => self.send(first).await,
                    None => false,
                },
            };
            if !goes_on {
                return;
            }
        }
    }

    /// Sends `first` and what waits behind it; false when the stream is gone.
    async fn send(&mut self, first: QueuedNote) -> bool {
        // callers that one message has answered come back together
        tokio::task::yield_now().await;
        self.last_sent = Instant::now();
        let more = std::iter::from_fn(|| self.queue.try_recv().ok());
        let mut notes = Vec::new();
        for (note, waiter) in std::iter::once(first).chain(more).take(BATCH_NOTES_MAX) {
            self.sent += 1;
            self.waiting.insert(self.sent, (self.last_sent, waiter));
            notes.push(NumberedNote {
                number: self.sent,
                note: Some(note),
            });
        }
        self.batches.send(NoteBatch { notes }).is_ok()
    }

    fn settle(&mut self, answers: NoteAnswers) {
        for answer in answers.answers {
            if let (Some((_, waiter)), Some(outcome)) =
                (self.waiting.remove(&answer.number), answer.outcome)
            {
                // who asked may be gone; the note stands
                let _ = waiter.send(outcome);
            }
        }
    }

    fn is_in_time(&self) -> bool {
        match self.waiting.first_key_value() {
            Some((_, (sent, _))) => sent.elapsed() < self.patience,
            None => self.last_sent.elapsed() < IDLE_MAX,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::node::TestNode;

    #[tokio::test]
    async fn at_a_node_without_the_stream_each_note_takes_a_call() {
        let node = TestNode::start().await;
        let client = node.client().await;
        let add = async |text: &str| {
            let note = AddNoteRequest {
                text: text.to_owned(),
                ..AddNoteRequest::default()
            };
            client.add_note(note).await.unwrap().seq
        };
        let mut numbers: [u64; 3] = tokio::join!(add("a"), add("b"), add("c")).into();
        numbers.sort_unstable();
        assert_eq!((numbers, node.log().events.len()), ([1, 2, 3], 3));
        let tried = client.notes().stream.lock().unwrap().take().unwrap();
        assert!(tried.is_unknown.load(Ordering::Relaxed));
    }
}
