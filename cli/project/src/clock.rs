//! The crate's one reading of clocks: monotonic for durations and time limits, the wall's for the times of files.

use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

/// A moment to measure from. A later one is greater.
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

/// The time on the wall.
pub fn today() -> SystemTime {
    SystemTime::now()
}

/// Seconds since 1970.
pub fn today_s() -> i64 {
    let since = today().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or_default()
}

/// A name that no other call on this machine gives: 24 hexadecimal digits.
pub fn unique_name() -> String {
    static GIVEN: AtomicU64 = AtomicU64::new(0);
    let number = GIVEN.fetch_add(1, Ordering::Relaxed);
    let moment = format!("{} {number} {:?}", std::process::id(), today());
    crate::digest::content_hash(&moment)[..24].to_owned()
}

/// Milliseconds since 1970.
pub fn today_ms() -> i64 {
    let since = today().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or_default()
}
