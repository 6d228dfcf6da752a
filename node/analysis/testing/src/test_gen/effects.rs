//! Whether a function can be called in a test without harm, as far as its static calls tell.

use aiex_graph::{CodeGraph, Resolution};
use aiex_reading::side_effects::{Effect, SENDS, of_local, of_remote};
use std::collections::{HashSet, VecDeque};

/// Most functions followed from one.
const MAX_FOLLOWED: usize = 400;

/// Why a function is not called, or only called with care.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum CallSafety {
    /// Nothing known stands against a call.
    Calm,
    /// May give another result next time, for the reason told: no value is recorded.
    Unstable(String),
    /// Not called at all.
    Refused(String),
}

/// Judges a function by everything it reaches within the project.
pub(super) fn judge(graph: &CodeGraph, chunk_id: &str) -> CallSafety {
    let mut verdict = CallSafety::Calm;
    let mut seen = HashSet::from([chunk_id]);
    let mut queue = VecDeque::from([chunk_id]);
    while let Some(id) = queue.pop_front() {
        for call in graph.calls_in(id) {
            let effect = match &call.module {
                Some(module) => of_remote(module, &call.function),
                None => of_local(&call.function),
            };
            let told = |words: &str| {
                let module = call.module.as_ref().map(|module| format!("{module}."));
                let name = format!("{}{}", module.unwrap_or_default(), call.function);
                format!("{words} ({name}, line {})", call.line)
            };
            match effect {
                // A message to nobody is no harm, and what answers it is another call.
                Some(Effect::Depends(SENDS)) => {}
                Some(Effect::Writes(words) | Effect::Depends(words)) => {
                    return CallSafety::Refused(told(words));
                }
                Some(Effect::Reads(words)) if verdict == CallSafety::Calm => {
                    verdict = CallSafety::Unstable(told(words));
                }
                Some(Effect::Reads(_)) => {}
                // Every test is a process of its own, and what differs from run to run is found by trying.
                Some(Effect::Asks(_) | Effect::Prints(_) | Effect::Keeps(_)) | None => {}
            }
        }
        for edge in graph.callees(id) {
            // A protocol's implementations are not all met by the inputs made here.
            if edge.resolution == Resolution::Protocol {
                continue;
            }
            if seen.len() < MAX_FOLLOWED && seen.insert(edge.to_chunk) {
                queue.push_back(edge.to_chunk);
            }
        }
    }
    verdict
}
