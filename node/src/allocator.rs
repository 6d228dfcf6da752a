//! The allocator, and memory that goes back to the system after a busy hour.
//!
//! What one thread allocates here another mostly frees, which the C library's allocator is slow at (docs/benchmarks.md).
//! Huge pages are off (`no_thp`): with them an idle node took twice as much.

use aiex_profile::SamplingAllocator;
use mimalloc::MiMalloc;
use std::cell::Cell;
use std::time::{Duration, Instant};

#[global_allocator]
static ALLOCATOR: SamplingAllocator<MiMalloc> = SamplingAllocator(MiMalloc);

/// How often a thread looks for pages that it does not need.
const GIVE_BACK_EVERY: Duration = Duration::from_secs(10);

/// A thread of the blocking pool keeps its pages until it ends, and they take periodic work in turns.
pub(crate) const IDLE_THREAD_KEPT: Duration = Duration::from_secs(1);

thread_local! {
    static GAVE_BACK: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// To be called by each thread before it sleeps: the allocator keeps free pages by thread, and a thread that sleeps
/// gives nothing back by itself.
pub(crate) fn give_back() {
    let now = Instant::now();
    let is_early = |last| now.duration_since(last) < GIVE_BACK_EVERY;
    if GAVE_BACK.get().is_some_and(is_early) {
        return;
    }
    GAVE_BACK.set(Some(now));
    #[expect(
        unsafe_code,
        reason = "a call of the C library that the allocator is; any thread may make it at any time"
    )]
    unsafe {
        libmimalloc_sys::mi_collect(true);
    }
}
