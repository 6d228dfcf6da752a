//! The handle of a connection to a peer: sends requests and waits for their answers, or fails at once when it is down.

use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use aiex_storage::GroupId;
use tokio::sync::{mpsc, oneshot, watch};

use super::{
    PIPELINE_APPENDS, QUEUE_FRAMES, lock,
    wire::{Body, frame, v1},
};

/// Whether a connection can be used.
#[derive(Clone, Debug)]
pub(super) enum ConnectionState {
    /// The first attempt is under way: worth waiting for.
    Connecting,
    Up,
    /// The last attempt failed.
    Down(Arc<str>),
}

/// Why a request has no answer.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error("the connection to the other node is down: {0}")]
    Down(Arc<str>),
    #[error("the other node gave no answer within {0:?}")]
    TimedOut(Duration),
    #[error("the other node refused the request: {0}")]
    Refused(String),
}

/// Who waits for a frame.
enum Waiter {
    Call(oneshot::Sender<Body>),
    Appends(mpsc::Sender<Body>),
}

/// The requests of a connection that have no answer yet.
#[derive(Default)]
pub(super) struct PendingRequests(Mutex<HashMap<u64, Waiter>>);

impl PendingRequests {
    /// Delivers an answer to its waiter. Answers without one are dropped.
    pub(super) fn deliver(&self, answer: v1::Frame) {
        let Some(body) = answer.body else { return };
        let mut waiting = lock(&self.0);
        let broken = match waiting.get(&answer.call) {
            // A stream has room for as many answers as it has requests; one that gets more is broken.
            Some(Waiter::Appends(stream)) => stream.try_send(body).is_err(),
            Some(Waiter::Call(_)) => {
                if let Some(Waiter::Call(call)) = waiting.remove(&answer.call) {
                    let _ = call.send(body);
                }
                false
            }
            None => false,
        };
        if broken {
            waiting.remove(&answer.call);
        }
    }

    /// Fails all pending requests.
    pub(super) fn fail_all(&self) {
        lock(&self.0).clear();
    }

    fn remove(&self, call: u64) {
        lock(&self.0).remove(&call);
    }
}

/// The sending side of one connection.
pub(super) struct ConnectionHandle {
    queue: mpsc::Sender<v1::Frame>,
    pub(super) pending: Arc<PendingRequests>,
    state: watch::Receiver<ConnectionState>,
    next: AtomicU64,
}

/// Removes a request from the pending ones when dropped.
struct PendingGuard<'a> {
    pending: &'a PendingRequests,
    call: u64,
}

impl Drop for PendingGuard<'_> {
    fn drop(&mut self) {
        self.pending.remove(self.call);
    }
}

impl ConnectionHandle {
    pub(super) fn new() -> (
        Self,
        mpsc::Receiver<v1::Frame>,
        watch::Sender<ConnectionState>,
    ) {
        let (sender, queue) = mpsc::channel(QUEUE_FRAMES);
        let (state, watched) = watch::channel(ConnectionState::Connecting);
        let handle = Self {
            queue: sender,
            pending: Arc::default(),
            state: watched,
            next: AtomicU64::new(1),
        };
        (handle, queue, state)
    }

    fn check(&self) -> Result<(), RequestError> {
        match &*self.state.borrow() {
            ConnectionState::Down(reason) => Err(RequestError::Down(Arc::clone(reason))),
            ConnectionState::Connecting | ConnectionState::Up => Ok(()),
        }
    }

    fn lost(&self) -> RequestError {
        let lost = || {
            RequestError::Down(Arc::from(
                "the connection was lost before the response arrived",
            ))
        };
        self.check().err().unwrap_or_else(lost)
    }

    /// Sends one request and waits for the answer, at most for `limit`.
    pub(super) async fn ask(
        &self,
        group: GroupId,
        question: Body,
        limit: Duration,
    ) -> Result<Body, RequestError> {
        self.check()?;
        let call = self.next.fetch_add(1, Ordering::Relaxed);
        let (sender, answer) = oneshot::channel();
        lock(&self.pending.0).insert(call, Waiter::Call(sender));
        let _place = PendingGuard {
            pending: &self.pending,
            call,
        };
        let asked = async {
            let sent = self.queue.send(frame(group, call, question)).await;
            sent.map_err(|_| self.lost())?;
            answer.await.map_err(|_| self.lost())
        };
        match tokio::time::timeout(limit, asked).await {
            Ok(Ok(Body::Refused(refused))) => Err(RequestError::Refused(refused.reason)),
            Ok(answer) => answer,
            Err(_) => Err(RequestError::TimedOut(limit)),
        }
    }

    /// Opens a stream of appends of one group, answered in order. Whether there is a connection shows with the first one.
    pub(super) fn open(&self, group: GroupId) -> AppendStream<'_> {
        let call = self.next.fetch_add(1, Ordering::Relaxed);
        // One more for the end.
        let (sender, answers) = mpsc::channel(PIPELINE_APPENDS + 1);
        lock(&self.pending.0).insert(call, Waiter::Appends(sender));
        AppendStream {
            handle: self,
            group,
            call,
            answers,
        }
    }
}

/// An open stream of appends; closed on both sides when dropped.
pub(super) struct AppendStream<'a> {
    handle: &'a ConnectionHandle,
    group: GroupId,
    call: u64,
    answers: mpsc::Receiver<Body>,
}

impl AppendStream<'_> {
    pub(super) async fn send(&self, append: v1::Append) -> Result<(), RequestError> {
        self.handle.check()?;
        let next = frame(self.group, self.call, Body::Append(append));
        let sent = self.handle.queue.send(next).await;
        sent.map_err(|_| self.handle.lost())
    }

    /// Returns the next answer. Cancel safe.
    pub(super) async fn answer(&mut self) -> Result<v1::Appended, RequestError> {
        match self.answers.recv().await {
            Some(Body::Appended(appended)) => Ok(appended),
            Some(Body::Refused(refused)) => Err(RequestError::Refused(refused.reason)),
            Some(_) => Err(RequestError::Refused(
                "its response does not match the request".to_owned(),
            )),
            None => Err(self.handle.lost()),
        }
    }
}

impl Drop for AppendStream<'_> {
    fn drop(&mut self) {
        self.handle.pending.remove(self.call);
        // With a full queue the other side ends the stream when the group's next one opens.
        let close = frame(self.group, self.call, Body::Close(v1::Empty {}));
        let _ = self.handle.queue.try_send(close);
    }
}
