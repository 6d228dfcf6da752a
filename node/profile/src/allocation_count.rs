//! Counts the allocations of the process. Unlike times, counts do not depend on how busy the machine is.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Allocations that a thread counts by itself before it adds them to the total.
const UNPUBLISHED_MAX: u64 = 32;

static COUNT: AtomicU64 = AtomicU64::new(0);
static BYTES: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static UNPUBLISHED: Cell<Allocations> = const { Cell::new(Allocations { count: 0, bytes: 0 }) };
}

/// What was allocated, whether or not it has been freed. A reallocation counts as one, with its new size.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Allocations {
    pub count: u64,
    pub bytes: u64,
}

/// Returns what [`crate::SamplingAllocator`] has allocated since the process began, except for the last 31 allocations of
/// each thread at most. RocksDB and other C libraries allocate elsewhere.
pub fn allocations() -> Allocations {
    Allocations {
        count: COUNT.load(Relaxed),
        bytes: BYTES.load(Relaxed),
    }
}

#[inline]
pub(crate) fn count(bytes: usize) {
    let mut own = UNPUBLISHED.get();
    own.count += 1;
    own.bytes = own.bytes.wrapping_add(bytes as u64);
    if own.count == UNPUBLISHED_MAX {
        COUNT.fetch_add(own.count, Relaxed);
        BYTES.fetch_add(own.bytes, Relaxed);
        own = Allocations::default();
    }
    UNPUBLISHED.set(own);
}
