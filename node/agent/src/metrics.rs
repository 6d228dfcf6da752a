//! Names of what the agent measures, and the only places that write them. No label names a session or a person.

use aiex_session::{Compaction, TurnEnd};
use metrics::{Unit, describe_counter, describe_gauge, describe_histogram};
use std::time::Duration;

/// Counter: turns started.
pub(crate) const TURNS_STARTED_TOTAL: &str = "aiex_agent_turns_started_total";
/// Counter by `end` ("completed", "failed", "cancelled", "limit_reached"): turns finished.
pub(crate) const TURNS_FINISHED_TOTAL: &str = "aiex_agent_turns_finished_total";
/// Histogram, seconds, by `outcome` ("ok", "failed", "ended"): a model call, its prompt's assembly included.
pub(crate) const MODEL_CALL_SECONDS: &str = "aiex_agent_model_call_seconds";
/// Histogram, seconds: a tool call from its dispatch to its recorded outcome.
pub(crate) const TOOL_CALL_SECONDS: &str = "aiex_agent_tool_call_seconds";
/// Gauge: clients attached.
pub(crate) const ATTACHMENTS: &str = "aiex_agent_attachments";
/// Gauge: sessions at work.
pub(crate) const SESSIONS_AT_WORK: &str = "aiex_agent_sessions_at_work";
/// Counter by `reason` ("slow", "gone", "overdue"): clients that a session let go.
pub(crate) const LET_GO_TOTAL: &str = "aiex_agent_let_go_total";
/// Counter by `strategy`: conversations compacted.
const COMPACTIONS_TOTAL: &str = "aiex_agent_compactions_total";
/// Counter: compactions whose summary was ready when a prompt needed it.
const COMPACTIONS_PREPARED_TOTAL: &str = "aiex_agent_compactions_prepared_total";
/// Counter by `strategy`: tokens by which compactions made the next prompt shorter.
const COMPACTION_SAVED_TOKENS_TOTAL: &str = "aiex_agent_compaction_saved_tokens_total";

/// Describes the metrics to the recorder; once, after it is installed.
pub fn describe_metrics() {
    describe_counter!(TURNS_STARTED_TOTAL, "Turns started");
    describe_counter!(
        COMPACTIONS_PREPARED_TOTAL,
        "Compactions whose summary was written ahead of time"
    );
    describe_counter!(TURNS_FINISHED_TOTAL, "Turns finished, by how they ended");
    describe_histogram!(
        MODEL_CALL_SECONDS,
        Unit::Seconds,
        "Model calls, including prompt assembly"
    );
    describe_histogram!(
        TOOL_CALL_SECONDS,
        Unit::Seconds,
        "Tool calls, from dispatch to recorded outcome"
    );
    describe_gauge!(ATTACHMENTS, "Clients attached to sessions");
    describe_gauge!(SESSIONS_AT_WORK, "Active sessions on this node");
    describe_counter!(
        LET_GO_TOTAL,
        "Clients disconnected from a session by the node, by reason"
    );
    describe_counter!(COMPACTIONS_TOTAL, "Conversations compacted, by strategy");
    describe_counter!(
        COMPACTION_SAVED_TOKENS_TOTAL,
        "Tokens by which compactions shortened the next prompt, by strategy"
    );
}

pub(crate) fn compacted(compaction: &Compaction) {
    let strategy = compaction.strategy.as_str();
    let saved = compaction
        .tokens_before
        .saturating_sub(compaction.tokens_after);
    metrics::counter!(COMPACTIONS_TOTAL, "strategy" => strategy).increment(1);
    metrics::counter!(COMPACTION_SAVED_TOKENS_TOTAL, "strategy" => strategy).increment(saved);
}

pub(crate) fn compaction_prepared() {
    metrics::counter!(COMPACTIONS_PREPARED_TOTAL).increment(1);
}

pub(crate) fn turn_started() {
    metrics::counter!(TURNS_STARTED_TOTAL).increment(1);
}

pub(crate) fn turn_finished(end: &TurnEnd) {
    let end = match end {
        TurnEnd::Completed => "completed",
        TurnEnd::Failed { .. } => "failed",
        TurnEnd::Cancelled { .. } => "cancelled",
        TurnEnd::LimitReached { .. } => "limit_reached",
    };
    metrics::counter!(TURNS_FINISHED_TOTAL, "end" => end).increment(1);
}

pub(crate) fn model_call(outcome: &'static str, took: Duration) {
    metrics::histogram!(MODEL_CALL_SECONDS, "outcome" => outcome).record(took.as_secs_f64());
}

pub(crate) fn tool_call(took: Duration) {
    metrics::histogram!(TOOL_CALL_SECONDS).record(took.as_secs_f64());
}

pub(crate) fn let_go(reason: &'static str) {
    metrics::counter!(LET_GO_TOTAL, "reason" => reason).increment(1);
}

/// Counts one thing in a gauge for as long as it lives.
#[derive(Debug)]
pub(crate) struct Counted(&'static str);

impl Counted {
    pub(crate) fn one(gauge: &'static str) -> Self {
        metrics::gauge!(gauge).increment(1.0);
        Self(gauge)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        metrics::gauge!(self.0).decrement(1.0);
    }
}
