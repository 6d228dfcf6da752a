//! The last slow calls of this process, each with the id that finds its log lines and its trace.

use aiex_proto::v1::SlowCall;
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::UNIX_EPOCH;
use tracing::Span;

const SLOW_FROM_MS: u64 = 500;
const KEPT: usize = 32;
/// Calls that last for as long as their caller wants.
const LONG_BY_NATURE: [&str; 7] = [
    "History/Watch",
    "Sessions/Attach",
    "Notes/Add",
    "Admin/Backup",
    "Cluster/InspectNode",
    "grpc.health",
    // the streams between nodes
    "peer",
];

static CALLS: Mutex<VecDeque<SlowCall>> = Mutex::new(VecDeque::new());

/// Keeps a call that has ended, if it was slow.
pub(crate) fn record(method: &str, code: &str, duration_ms: u64, span: &Span) {
    if duration_ms < SLOW_FROM_MS || LONG_BY_NATURE.contains(&method) {
        return;
    }
    let call = SlowCall {
        ended_unix_ms: UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64,
        method: method.to_owned(),
        code: code.to_owned(),
        duration_ms,
        trace_id: aiex_telemetry::trace_id(span).unwrap_or_default(),
    };
    let mut calls = CALLS.lock().unwrap_or_else(PoisonError::into_inner);
    calls.push_front(call);
    calls.truncate(KEPT);
}

/// The newest first.
pub(crate) fn list() -> Vec<SlowCall> {
    CALLS
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .clone()
        .into()
}
