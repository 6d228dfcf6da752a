//! Ends a process that has allocated too much. The heap's sampler does the counting, so other processes pay nothing for it.

use std::sync::atomic::{AtomicI32, AtomicUsize, Ordering::Relaxed};

const UNLIMITED: usize = usize::MAX;

static BYTES_LEFT: AtomicUsize = AtomicUsize::new(UNLIMITED);
static EXIT_CODE: AtomicI32 = AtomicI32::new(1);

/// Makes this process exit with `exit_code` once it has allocated about `bytes` more. Freed memory still counts.
///
/// It is meant for a short-lived process with one thread, and needs the [`crate::SamplingAllocator`].
pub fn exit_after_allocating(bytes: usize, exit_code: i32) {
    EXIT_CODE.store(exit_code, Relaxed);
    BYTES_LEFT.store(bytes, Relaxed);
}

/// Counts the bytes that one sample stands for. The block that exceeds the limit has not been written to yet.
pub(crate) fn count(bytes: usize) {
    match BYTES_LEFT.load(Relaxed) {
        UNLIMITED => {}
        left if left >= bytes => BYTES_LEFT.store(left - bytes, Relaxed),
        _ => {
            // Exiting may allocate, and must not come here again.
            BYTES_LEFT.store(UNLIMITED, Relaxed);
            std::process::exit(EXIT_CODE.load(Relaxed));
        }
    }
}
