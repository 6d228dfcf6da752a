//! Sampled profiles of this process: where the processor's time goes, and who holds the heap.
//!
//! A profile has names of functions and numbers, never data.

mod allocation_count;
mod allocation_limit;
mod cpu;
mod heap;

pub use allocation_count::{Allocations, allocations};
pub use allocation_limit::exit_after_allocating;
pub use cpu::{CpuProfiler, Error};
pub use heap::{SamplingAllocator, is_heap_undercounted, live_heap};
use std::collections::BTreeMap;

/// Weights by call stack, the outermost function first.
pub type Stacks = BTreeMap<Vec<String>, u64>;

/// Adds the weights up by the innermost crate of Aiex in each stack.
pub fn by_crate(stacks: &Stacks) -> BTreeMap<&str, u64> {
    let mut parts = BTreeMap::new();
    for (stack, weight) in stacks {
        let part = stack.iter().rev().find_map(|function| {
            let path = function.trim_start_matches('<').strip_prefix("aiex_")?;
            Some(path.split_once("::")?.0)
        });
        *parts.entry(part.unwrap_or("libraries")).or_default() += weight;
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_belongs_to_the_innermost_of_our_crates() {
        let stack = |text: &str| text.split(';').map(str::to_owned).collect();
        let stacks = Stacks::from([
            (
                stack("aiex_api::serve;<aiex_context::Index as Clone>::clone;alloc::vec"),
                3,
            ),
            (stack("aiex_context::open"), 2),
            (stack("h2::read"), 1),
        ]);
        assert_eq!(by_crate(&stacks), [("context", 5), ("libraries", 1)].into());
    }
}
