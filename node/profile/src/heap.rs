//! The heap profile: the allocator keeps the stack of one allocation in every MiB until that one is freed.
//!
//! It is always on, as nobody knows beforehand when memory will grow. Nothing on the allocator's path allocates or locks.

#![expect(unsafe_code, reason = "an allocator")]

use crate::Stacks;
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::sync::atomic::{AtomicU8, AtomicUsize, Ordering::Relaxed};

/// Bytes between two samples of a thread; a prime, so that it does not keep step with a pattern of sizes.
const INTERVAL: usize = 1_048_583;
/// Innermost frames that are kept of a stack.
const FRAMES: usize = 40;
/// The table of samples. One whose bucket is full is left out, which begins to matter above 3 GiB.
const BUCKETS: usize = 2048;
const SLOTS: usize = 4;
/// Full buckets from which a profile counts as too low: one new sample in twenty is then left out.
const FULL_BUCKETS_MAX: usize = BUCKETS / 20;

struct HeapSample {
    bytes: AtomicUsize,
    frames: [AtomicUsize; FRAMES],
}

/// Addresses of the sampled allocations, 0 for a free slot.
static ADDRESSES: [AtomicUsize; BUCKETS * SLOTS] = [const { AtomicUsize::new(0) }; BUCKETS * SLOTS];
/// Samples in each bucket. Every `free` looks here, so it is small enough to stay in the nearest cache.
static OCCUPIED: [AtomicU8; BUCKETS] = [const { AtomicU8::new(0) }; BUCKETS];
static SAMPLES: [HeapSample; BUCKETS * SLOTS] = [const {
    HeapSample {
        bytes: AtomicUsize::new(0),
        frames: [const { AtomicUsize::new(0) }; FRAMES],
    }
}; BUCKETS * SLOTS];

thread_local! {
    static UNTIL_SAMPLE: Cell<usize> = const { Cell::new(INTERVAL / 2) };
}

/// The allocator `A`, sampled.
pub struct SamplingAllocator<A>(pub A);

// Not inlined: a copy at each allocation of the program would crowd the cache for instructions.
// SAFETY: every call goes to `A` as it came; addresses are only compared.
unsafe impl<A: GlobalAlloc> GlobalAlloc for SamplingAllocator<A> {
    #[inline(never)]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        allocated(unsafe { self.0.alloc(layout) }, layout.size())
    }

    #[inline(never)]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        allocated(unsafe { self.0.alloc_zeroed(layout) }, layout.size())
    }

    #[inline(never)]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        freed(block);
        allocated(unsafe { self.0.realloc(block, layout, size) }, size)
    }

    #[inline(never)]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        freed(block);
        unsafe { self.0.dealloc(block, layout) }
    }
}

#[inline]
fn bucket(address: usize) -> std::ops::Range<usize> {
    let hash = (address as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - BUCKETS.ilog2());
    let first = hash as usize * SLOTS;
    first..first + SLOTS
}

#[inline]
fn allocated(block: *mut u8, size: usize) -> *mut u8 {
    crate::allocation_count::count(size);
    let left = UNTIL_SAMPLE.get();
    match size.checked_sub(left) {
        None => UNTIL_SAMPLE.set(left - size),
        Some(beyond) => {
            UNTIL_SAMPLE.set(INTERVAL - beyond % INTERVAL);
            sample(block.addr(), (1 + beyond / INTERVAL) * INTERVAL);
        }
    }
    block
}

#[inline]
fn freed(block: *mut u8) {
    let slots = bucket(block.addr());
    let occupied = &OCCUPIED[slots.start / SLOTS];
    if occupied.load(Relaxed) > 0
        && let Some(slot) = ADDRESSES[slots]
            .iter()
            .find(|slot| slot.load(Relaxed) == block.addr())
    {
        slot.store(0, Relaxed);
        occupied.fetch_sub(1, Relaxed);
    }
}

#[cold]
#[inline(never)]
fn sample(address: usize, bytes: usize) {
    crate::allocation_limit::count(bytes);
    let claim = |slot: &usize| {
        ADDRESSES[*slot]
            .compare_exchange(0, address, Relaxed, Relaxed)
            .is_ok()
    };
    let Some(slot) = bucket(address).find(claim) else {
        return;
    };
    OCCUPIED[slot / SLOTS].fetch_add(1, Relaxed);
    SAMPLES[slot].bytes.store(bytes, Relaxed);
    let mut frames = SAMPLES[slot].frames.iter();
    // SAFETY: the unwinder of Unix systems may run on many threads at once. The locked one would wait for whoever reads
    // the names of functions.
    unsafe {
        backtrace::trace_unsynchronized(|frame| {
            frames
                .next()
                .map(|kept| kept.store(frame.ip().addr(), Relaxed))
                .is_some()
        });
    }
    frames.for_each(|rest| rest.store(0, Relaxed));
}

/// Returns the bytes in use by the stack that allocated them, in steps of a MiB. Blocks.
///
/// A sample that is being written at this moment may be counted for a wrong stack.
pub fn live_heap() -> Stacks {
    let live = ADDRESSES
        .iter()
        .zip(&SAMPLES)
        .filter(|(address, _)| address.load(Relaxed) != 0);
    // All are copied first: reading names takes much memory itself.
    let live: Vec<_> = live
        .map(|(_, it)| {
            (
                it.frames.each_ref().map(|frame| frame.load(Relaxed)),
                it.bytes.load(Relaxed),
            )
        })
        .collect();
    let mut stacks = Stacks::new();
    for (frames, bytes) in live {
        let mut functions = Vec::new();
        for frame in frames.into_iter().take_while(|frame| *frame != 0) {
            backtrace::resolve(std::ptr::without_provenance_mut(frame), |symbol| {
                functions.extend(symbol.name().map(|name| format!("{name:#}")));
            });
        }
        let callers = functions
            .into_iter()
            .rev()
            .take_while(|name| !name.contains(module_path!()));
        *stacks.entry(callers.collect()).or_default() += bytes as u64;
    }
    backtrace::clear_symbol_cache();
    stacks
}

/// Says whether the table of samples is so full that [`live_heap`] undercounts: from about 3 GiB of small allocations.
pub fn is_heap_undercounted() -> bool {
    let full = OCCUPIED
        .iter()
        .filter(|samples| usize::from(samples.load(Relaxed)) >= SLOTS);
    full.count() >= FULL_BUCKETS_MAX
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_table_is_told_until_it_empties() {
        let addresses = (1..=BUCKETS * SLOTS).map(|block| block * 4096);
        assert!(!is_heap_undercounted());
        for address in addresses.clone() {
            sample(address, INTERVAL);
        }
        assert!(is_heap_undercounted());
        for address in addresses {
            freed(std::ptr::without_provenance_mut(address));
        }
        assert!(!is_heap_undercounted());
    }
}
