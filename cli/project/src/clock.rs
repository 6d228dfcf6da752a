//! Reads the clocks: the monotonic clock for durations and time limits, and the wall clock for the times of files.

use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

/// A moment from which time is measured. A stopwatch that started later compares as greater.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
pub struct Stopwatch(Instant);

impl Stopwatch {
    pub fn start() -> Self {
        Self(Instant::now())
    }

    pub fn elapsed(self) -> Duration {
        self.0.elapsed()
    }

    pub fn elapsed_ms(self) -> u64 {
        u64::try_from(self.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// Returns the current time of the wall clock.
pub fn today() -> SystemTime {
    SystemTime::now()
}

/// Returns the current time in seconds since 1970.
pub fn today_s() -> i64 {
    let since = today().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or_default()
}

/// Returns a name of 24 hexadecimal digits that no other call on this machine returns.
pub fn unique_name() -> String {
    static GIVEN: AtomicU64 = AtomicU64::new(0);

    let number = GIVEN.fetch_add(1, Ordering::Relaxed);
    let moment = format!("{} {number} {:?}", std::process::id(), today());
    crate::digest::content_hash(&moment)[..24].to_owned()
}

/// Returns the current time in milliseconds since 1970.
pub fn today_ms() -> i64 {
    let since = today().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or_default()
}
