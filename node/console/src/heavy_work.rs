//! Reading events, diffs, highlighting and the map's layout: off the async workers, and on few processors at a time.

use std::future::poll_fn;
use std::sync::LazyLock;
use std::task::Poll;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;

const PROCESSORS_PER_PLACE: usize = 4;
/// Beside one busy thread, this leaves a page a tenth of the processor.
#[cfg(target_os = "linux")]
const NICENESS: i32 = 10;

static PLACES: LazyLock<Semaphore> = LazyLock::new(places);
/// Apart, so that a small read does not wait for large diffs at each of its steps.
static READ_PLACES: LazyLock<Semaphore> = LazyLock::new(places);

fn places() -> Semaphore {
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    Semaphore::new(processors.div_ceil(PROCESSORS_PER_PLACE))
}

/// Waits for its turn, and runs at a low priority.
pub(crate) async fn heavy<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let _place = PLACES.acquire().await;
    off_the_workers(|| at_low_priority(work))
}

/// For a read that may decode megabytes between its waits. It holds no place while it waits, as for a node that is down.
///
/// It stays on its thread, and so at the usual priority: the request's audit record is a task-local value.
pub(crate) async fn heavy_read<T>(read: impl Future<Output = T>) -> T {
    let mut read = std::pin::pin!(read);
    loop {
        let place = READ_PLACES.acquire().await;
        let step = poll_fn(|context| Poll::Ready(off_the_workers(|| read.as_mut().poll(context))));
        if let Poll::Ready(result) = step.await {
            return result;
        }
        drop(place);
        // until the read wakes this task
        futures_util::pending!();
    }
}

/// The thread first gives its other tasks away, so `work` may borrow.
fn off_the_workers<T>(work: impl FnOnce() -> T) -> T {
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    }
}

/// Runs `work` for a page so that other work of the machine comes first, and blocks until it is done.
///
/// It gets a thread of its own, because a thread cannot raise its priority again. Only Linux has priorities by thread.
pub fn at_low_priority<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let lowered = || {
        // at the usual priority the result is the same
        #[cfg(target_os = "linux")]
        rustix::process::nice(NICENESS).ok();
        work()
    };
    std::thread::scope(|threads| threads.spawn(lowered).join())
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    #[cfg(target_os = "linux")]
    #[tokio::test(flavor = "multi_thread")]
    async fn only_the_work_has_a_low_priority() {
        let niceness = || rustix::process::getpriority_process(None).unwrap();
        let before = niceness();
        assert_eq!(heavy(niceness).await, (before + NICENESS).min(19));
        assert_eq!(niceness(), before);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn reads_that_wait_hold_up_no_other() {
        let stuck = READ_PLACES.available_permits() + 1;
        let (senders, receivers): (Vec<_>, Vec<_>) = (0..stuck).map(|_| oneshot::channel()).unzip();
        let waiting = futures_util::future::try_join_all(receivers.into_iter().map(heavy_read));
        let last = heavy_read(async { senders.into_iter().try_for_each(|it| it.send(7)) });
        let (read, sent) = tokio::join!(biased; waiting, last);
        assert_eq!((read, sent), (Ok(vec![7; stuck]), Ok(())));
    }
}
