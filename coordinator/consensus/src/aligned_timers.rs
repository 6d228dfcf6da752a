//! The runtime that the consensus library's tasks run on: tokio, with one beat for the clocks of all groups.
//!
//! Every group has a clock of its own in the library, at a random phase. Left alone, a node with seventeen groups wakes up
//! for each of them, and sends each heartbeat in a message of its own. Here they are rounded up to a beat that all groups
//! share, so that what is due at about the same time is done, and sent, together.

use std::{future::Future, io, sync::LazyLock, time::Duration};

use openraft::{
    OptionalSend,
    async_runtime::{AsyncRuntime, Instant},
};
use openraft_rt_tokio::{TokioInstant, TokioRuntime};

/// Waits end at multiples of this. A heartbeat comes every second beat, an election is late by one at most.
const BEAT: Duration = Duration::from_millis(100);
/// The library waits for a microsecond to gather completed writes; tokio's timer would make a millisecond of it. Nothing longer
/// may end early: its clocks would find that they are not due, and ask again at once until they are.
const SHORTEST: Duration = Duration::from_micros(1);

/// When the first group of the process looked at the clock. Nodes begin at different moments, so their beats differ.
static BEGINNING: LazyLock<TokioInstant> = LazyLock::new(TokioInstant::now);

/// See the module's text.
#[derive(Debug)]
pub(crate) struct SharedClock(TokioRuntime);

/// Where a wait from `now` to `deadline` really ends; both count from the beginning.
fn end_of_wait(now: Duration, deadline: Duration) -> Duration {
    if deadline <= now + SHORTEST {
        return Duration::ZERO;
    }
    let beats = deadline.as_micros().div_ceil(BEAT.as_micros());
    BEAT * u32::try_from(beats).unwrap_or(u32::MAX)
}

fn on_the_beat(deadline: TokioInstant) -> TokioInstant {
    let beginning = *BEGINNING;
    beginning + end_of_wait(TokioInstant::now() - beginning, deadline - beginning)
}

impl AsyncRuntime for SharedClock {
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <TokioRuntime as AsyncRuntime>::Sleep;
    type Instant = TokioInstant;
    type TimeoutError = <TokioRuntime as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> =
        <TokioRuntime as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <TokioRuntime as AsyncRuntime>::Mpsc;
    type Watch = <TokioRuntime as AsyncRuntime>::Watch;
    type Oneshot = <TokioRuntime as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::Mutex<T>;

    fn sleep_until(deadline: TokioInstant) -> Self::Sleep {
        TokioRuntime::sleep_until(on_the_beat(deadline))
    }

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        TokioRuntime::spawn(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: TokioInstant,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(on_the_beat(deadline), future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }

    fn new(threads: usize) -> Self {
        Self(TokioRuntime::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }

    fn spawn_blocking<F, T>(work: F) -> impl Future<Output = Result<T, io::Error>> + Send
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        TokioRuntime::spawn_blocking(work)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_end_together_and_none_early_but_the_shortest() {
        let micros = |us| Duration::from_micros(us);
        for (now, deadline, end) in [
            (250_000, 250_001, 0),
            (250_000, 240_000, 0),
            (250_000, 250_002, 300_000),
            (250_000, 250_900, 300_000),
            (250_000, 300_000, 300_000),
            (250_000, 300_001, 400_000),
            (250_000, 399_000, 400_000),
            (299_999, 301_000, 400_000),
        ] {
            let found = end_of_wait(micros(now), micros(deadline));
            assert_eq!(found, micros(end), "from {now} to {deadline}");
        }
    }
}
