//! What happened in a run: said line by line, and hashed with everything that went over the wires.

use std::sync::{Arc, Mutex, MutexGuard};

use xxhash_rust::xxh3::Xxh3;

use crate::seeded_clock_and_random;

/// Clones write into the same trace.
#[derive(Clone, Default)]
pub(crate) struct Trace(Arc<Mutex<Xxh3>>);

impl Trace {
    fn lock(&self) -> MutexGuard<'_, Xxh3> {
        self.0.lock().unwrap()
    }

    /// Tells something worth reading.
    pub(crate) fn say(&self, line: impl AsRef<str>) {
        let line = format!(
            "{:>8} ms  {}",
            seeded_clock_and_random::now_ms(),
            line.as_ref()
        );
        self.lock().update(line.as_bytes());
        println!("{line}");
    }

    /// Notes what went over a wire.
    pub(crate) fn carried(&self, way: (u8, u8), bytes: &[u8]) {
        let mut hash = self.lock();
        hash.update(&seeded_clock_and_random::now_ms().to_le_bytes());
        hash.update(&[way.0, way.1]);
        hash.update(bytes);
    }

    pub(crate) fn hash(&self) -> u64 {
        self.lock().digest()
    }
}
