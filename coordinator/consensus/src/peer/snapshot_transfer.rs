//! Transfer of snapshots between nodes.
//!
//! Each snapshot has a connection of its own, so that heartbeats and entries never wait behind it, and all that a node sends
//! share one rate, which falls on a busy machine. Memory is bounded on both sides: a chunk is read when there is room for it.

mod incoming;
mod outgoing;

use std::{
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tokio::{
    sync::Semaphore,
    time::{Instant, sleep_until},
};

use super::lock;

pub(super) use incoming::SnapshotService;
pub(super) use outgoing::OutgoingSnapshot;

/// Bytes of state that a node sends to others in a second, all together and before compression.
const BYTES_PER_SECOND: u64 = 50 << 20;
/// The next chunk waits this many times as long as the last took to read, which is longer on a busy machine. Reading is
/// about an eighth of what a transfer costs.
const TIMES_ITS_READING: u32 = 16;
/// How much slower than the rate this makes it at most; a lost replica must come back under any load.
const SLOWDOWN_MAX: u32 = 2;
/// Largest message accepted: a chunk, which is larger than usual when it has a single large value.
pub(super) const MAX_CHUNK_MESSAGE_BYTES: usize = 32 << 20;
/// States that a node sends at once; more wait.
const AT_ONCE: usize = 4;

/// What all states that a node sends share.
pub(super) struct SnapshotTransfers {
    pub(super) turns: Semaphore,
    pub(super) rate: AtomicU64,
    /// When the next chunk may go.
    next: Mutex<Instant>,
}

impl Default for SnapshotTransfers {
    fn default() -> Self {
        Self {
            turns: Semaphore::new(AT_ONCE),
            rate: AtomicU64::new(BYTES_PER_SECOND),
            next: Mutex::new(Instant::now()),
        }
    }
}

impl SnapshotTransfers {
    /// Waits until `bytes` more may be sent, which took `reading` to read.
    async fn pace(&self, bytes: usize, reading: Duration) {
        let share = share(bytes, reading, self.rate.load(Ordering::Relaxed).max(1));
        let rank = book(&mut lock(&self.next), Instant::now(), share);
        sleep_until(rank).await;
    }
}

/// Returns how much of the node's time for sending a chunk uses up.
fn share(bytes: usize, reading: Duration, rate: u64) -> Duration {
    let at_rate = Duration::from_secs_f64(bytes as f64 / rate as f64);
    (reading * TIMES_ITS_READING).clamp(at_rate, at_rate * SLOWDOWN_MAX)
}

/// Returns when a chunk may go, and moves `next` behind its `share`. Time that was not used is not saved up.
fn book(next: &mut Instant, now: Instant, share: Duration) -> Instant {
    let rank = now.max(*next);
    *next = rank + share;
    rank
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_senders_together_keep_the_rate() {
        let now = Instant::now();
        let after = |ms| now + Duration::from_millis(ms);
        let mut next = now;
        let turns = [0, 0, 50, 1000].map(|ms| {
            book(
                &mut next,
                after(ms),
                share(1 << 20, Duration::ZERO, 10 << 20),
            )
        });
        assert_eq!(turns, [0, 100, 200, 1000].map(after));
        assert_eq!(next, after(1100));
    }

    #[test]
    fn slow_reading_lowers_the_rate_within_bounds() {
        let shares = [1, 10, 1000].map(|ms| share(1 << 20, Duration::from_millis(ms), 10 << 20));
        assert_eq!(shares, [100, 160, 200].map(Duration::from_millis));
    }
}
