//! Names of what the edge measures. Labels: declared methods and the dozen codes, so cardinality is bounded.

use metrics::{Unit, describe_counter, describe_gauge, describe_histogram};
use std::borrow::Cow;
use std::time::Duration;

/// Histogram, seconds, by `method` and `code`: a call from its first byte to its status; a stream's whole life.
pub(crate) const RPC_SECONDS: &str = "aiex_rpc_seconds";

/// Histogram, seconds, by `outcome`: calls of people's own tools, to the end of their answers.
pub(crate) const GATEWAY_SECONDS: &str = "aiex_gateway_seconds";

/// Counter, by `code`: calls that the gateway refused before it read them.
const REFUSED_CALLERS: &str = "aiex_gateway_refused_callers_total";

const SHED: &str = "aiex_shed_total";
const IN_FLIGHT: &str = "aiex_deferrable_calls";
const DELAY: &str = "aiex_scheduler_delay_seconds";

/// Describes the metrics to the recorder; once, after it is installed.
pub fn describe_metrics() {
    describe_counter!(
        SHED,
        "Calls and prompts that were refused for overload, by kind of work"
    );
    describe_gauge!(IN_FLIGHT, "Calls in flight that overload would refuse");
    describe_gauge!(
        DELAY,
        Unit::Seconds,
        "The least that a ready task waited for a thread in the last two seconds"
    );
    describe_counter!(
        REFUSED_CALLERS,
        "Gateway calls that were refused for their token or its role, by code"
    );
    describe_histogram!(
        RPC_SECONDS,
        Unit::Seconds,
        "Calls by method and code; a session stream is counted when it ends"
    );
    describe_histogram!(
        GATEWAY_SECONDS,
        Unit::Seconds,
        "Model calls through the gateway, by outcome"
    );
}

pub(crate) fn rpc(method: Cow<'static, str>, code: &'static str, took: Duration) {
    metrics::histogram!(RPC_SECONDS, "method" => method, "code" => code).record(took.as_secs_f64());
}

pub(crate) fn model_call(outcome: &'static str, took: Duration) {
    metrics::histogram!(GATEWAY_SECONDS, "outcome" => outcome).record(took.as_secs_f64());
}

pub(crate) fn refused_caller(code: &'static str) {
    metrics::counter!(REFUSED_CALLERS, "code" => code).increment(1);
}

pub(crate) fn shed(work: &'static str) {
    metrics::counter!(SHED, "work" => work).increment(1);
}

pub(crate) fn load(in_flight: usize, delay: Duration) {
    metrics::gauge!(IN_FLIGHT).set(in_flight as f64);
    metrics::gauge!(DELAY).set(delay);
}
