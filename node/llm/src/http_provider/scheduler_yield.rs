//! A yield that lasts until the scheduler comes back to the task.
//!
//! `tokio::task::yield_now` is over when it is polled again, and hyper polls a response's body twice in one run.

use futures_util::task::AtomicWaker;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

/// Resolves when this thread has run the other tasks that were ready.
pub(super) async fn let_other_tasks_run() {
    let resumed = Arc::new(ResumeSignal::default());
    let waker = Waker::from(Arc::clone(&resumed));
    // the first poll hands the waker to the scheduler
    let _pending = pin!(tokio::task::yield_now()).poll(&mut Context::from_waker(&waker));
    let is_resumed = |context: &mut Context<'_>| {
        resumed.task.register(context.waker());
        if resumed.is_set.load(Ordering::Acquire) {
            Poll::Ready(())
        } else {
            Poll::Pending
        }
    };
    poll_fn(is_resumed).await;
}

#[derive(Default)]
struct ResumeSignal {
    is_set: AtomicBool,
    task: AtomicWaker,
}

impl Wake for ResumeSignal {
    fn wake(self: Arc<Self>) {
        self.is_set.store(true, Ordering::Release);
        self.task.wake();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_second_poll_does_not_end_it() {
        let mut yielding = pin!(let_other_tasks_run());
        for _ in 0..2 {
            let polled = poll_fn(|context| Poll::Ready(yielding.as_mut().poll(context)));
            assert!(polled.await.is_pending());
        }
        yielding.await;
    }
}
