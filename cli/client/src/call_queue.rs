//! Limits the calls that a client has in flight; further ones wait here, where they cost nothing (ADR 0044).
//!
//! To send and refuse a call costs a good part of what serving it does, on both sides.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// Of one kind: a quarter of what a node admits, so that one client does not fill it.
pub(crate) const IN_FLIGHT_MAX: usize = 128;
/// Once a call has waited so long, the newest goes first. In order, every call would be sent when its caller is about to give up.
const NEWEST_FIRST_AFTER: Duration = Duration::from_secs(1);

/// By kind of call, because a node that refuses lists may serve all else.
#[derive(Debug, Default)]
pub(crate) struct CallQueue(Mutex<HashMap<&'static str, CallsOfKind>>);

#[derive(Debug, Default)]
struct CallsOfKind {
    in_flight: usize,
    /// What an overloaded node kept, and the end of the wait that it asked for.
    pushback: Option<(usize, Instant)>,
    /// By ticket, with the time of arrival. Each is a caller's future, which removes it.
    waiting: BTreeMap<u64, (Instant, oneshot::Sender<()>)>,
    tickets: u64,
}

/// A call that waits or is in flight, until this is dropped.
pub(crate) struct QueuedCall<'q> {
    queue: &'q CallQueue,
    kind: &'static str,
    ticket: u64,
}

impl CallQueue {
    /// Waits until the call may be sent. Cancel-safe.
    pub(crate) async fn enter(&self, kind: &'static str) -> QueuedCall<'_> {
        let (start, started) = oneshot::channel();
        let ticket = self.change(kind, |calls| {
            calls.tickets += 1;
            calls.waiting.insert(calls.tickets, (Instant::now(), start));
            calls.tickets
        });
        let call = QueuedCall {
            queue: self,
            kind,
            ticket,
        };
        started.await.ok();
        call
    }

    /// Afterwards starts as many calls as there is room for.
    fn change<T>(&self, kind: &'static str, change: impl FnOnce(&mut CallsOfKind) -> T) -> T {
        let mut kinds = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let calls = kinds.entry(kind).or_default();
        let result = change(calls);
        while let Some(start) = calls.next(Instant::now()) {
            calls.in_flight += 1;
            start.send(()).ok();
        }
        result
    }
}

impl CallsOfKind {
    fn next(&mut self, now: Instant) -> Option<oneshot::Sender<()>> {
        let pushback = self.pushback.filter(|(_, until)| now < *until);
        if self.in_flight >= pushback.map_or(IN_FLIGHT_MAX, |(kept, _)| kept) {
            return None;
        }
        let (_, (oldest, _)) = self.waiting.first_key_value()?;
        let (_, (_, start)) = if now - *oldest < NEWEST_FIRST_AFTER {
            self.waiting.pop_first()
        } else {
            self.waiting.pop_last()
        }?;
        Some(start)
    }
}

impl QueuedCall<'_> {
    /// Up to `until`, no more calls of its kind are in flight than the node has kept, and at least one.
    pub(crate) fn refused(self, until: Instant) {
        self.queue.change(self.kind, |calls| {
            calls.pushback = Some(((calls.in_flight - 1).max(1), until));
        });
    }
}

impl Drop for QueuedCall<'_> {
    fn drop(&mut self) {
        self.queue.change(self.kind, |calls| {
            if calls.waiting.remove(&self.ticket).is_none() {
                calls.in_flight -= 1;
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt as _;

    /// The calls that need not wait.
    fn fill<'q>(queue: &'q CallQueue, kind: &'static str) -> Vec<QueuedCall<'q>> {
        std::iter::from_fn(|| tokio::task::unconstrained(queue.enter(kind)).now_or_never())
            .collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_limits_its_kind_until_the_wait_is_over() {
        let (queue, wait) = (CallQueue::default(), Duration::from_secs(5));
        let mut held = fill(&queue, "list");
        assert_eq!(held.len(), IN_FLIGHT_MAX);
        held.truncate(4);
        held.remove(0).refused(Instant::now() + wait);
        assert_eq!(fill(&queue, "list").len(), 0);
        assert_eq!(fill(&queue, "get").len(), IN_FLIGHT_MAX);
        held.pop();
        assert_eq!(fill(&queue, "list").len(), 1);
        tokio::time::advance(wait).await;
        assert_eq!(fill(&queue, "list").len(), IN_FLIGHT_MAX - held.len());
    }

    #[tokio::test(start_paused = true)]
    async fn calls_go_in_order_until_one_has_waited_for_long() {
        for (waited, first) in [(NEWEST_FIRST_AFTER / 2, 0), (NEWEST_FIRST_AFTER, 2)] {
            let queue = CallQueue::default();
            let mut held = fill(&queue, "list");
            let mut waiting = [(); 3].map(|()| Box::pin(queue.enter("list")));
            let mut started = || waiting.each_mut().map(|it| it.now_or_never());
            assert!(started().iter().all(Option::is_none));
            tokio::time::advance(waited).await;
            held.pop();
            assert_eq!(started().iter().position(Option::is_some), Some(first));
        }
    }

    #[tokio::test]
    async fn a_call_that_is_given_up_when_its_turn_comes_frees_its_place() {
        let queue = CallQueue::default();
        let held = fill(&queue, "list");
        let mut waiting = Box::pin(queue.enter("list"));
        assert!(waiting.as_mut().now_or_never().is_none());
        drop((held, waiting));
        assert_eq!(fill(&queue, "list").len(), IN_FLIGHT_MAX);
    }
}
