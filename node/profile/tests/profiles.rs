//! Profiles name the function that holds memory or spends time.

use aiex_profile::{CpuProfiler, Error, SamplingAllocator, Stacks, allocations, live_heap};
use std::alloc::System;
use std::hint::black_box;

#[global_allocator]
static ALLOCATOR: SamplingAllocator<System> = SamplingAllocator(System);

fn weight(stacks: &Stacks, function: &str) -> u64 {
    let named = stacks
        .iter()
        .filter(|(stack, _)| stack.iter().any(|name| name.ends_with(function)));
    named.map(|(_, weight)| weight).sum()
}

#[inline(never)]
fn hoard(blocks: usize, bytes: usize) -> Vec<Vec<u8>> {
    black_box((0..blocks).map(|_| Vec::with_capacity(bytes)).collect())
}

#[inline(never)]
fn spin() -> u64 {
    (0..500_000_000).fold(0, |sum, step| black_box(sum ^ step))
}

#[test]
fn memory_counts_until_it_is_freed() {
    for (blocks, bytes) in [(1, 64 << 20), (16_384, 4096)] {
        let held = hoard(blocks, bytes);
        let mib = weight(&live_heap(), "hoard") >> 20;
        assert!((62..=66).contains(&mib), "{mib} MiB in {blocks} blocks");
        drop(held);
        assert_eq!(weight(&live_heap(), "hoard"), 0);
    }
}

#[test]
fn allocations_are_counted_also_when_they_are_freed() {
    let before = allocations();
    for _ in 0..10_000 {
        black_box(Vec::<u8>::with_capacity(100));
    }
    let after = allocations();
    // other tests allocate meanwhile
    assert!(after.count - before.count >= 9_969, "{before:?}, {after:?}");
    assert!(
        after.bytes - before.bytes >= 996_900,
        "{before:?}, {after:?}"
    );
}

#[test]
fn time_counts_for_one_profiler_at_once() {
    let profiler = CpuProfiler::start().unwrap();
    assert!(matches!(CpuProfiler::start(), Err(Error::Busy)));
    spin();
    assert!(weight(&profiler.finish().unwrap(), "spin") > 0);
    assert!(CpuProfiler::start().is_ok());
}
