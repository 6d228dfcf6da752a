//! Adds up what the nodes recorded. Pure.

use crate::sampler::{CALLS, CPU_MS, FAILURES, MEMORY, OUTPUT_MS, OUTPUTS, UPTIME_MS, WRITES};
use aiex_proto::peer::v1::{MetricsRange, RecordedMetrics, StepSums};
use aiex_proto::v1::{ClusterChange, MetricPoint, ProviderMetrics, ShowMetricsReply};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

const LISTED_MAX: usize = 50;
/// Nodes that note the same change within this time mean the same one.
const SAME_WITHIN_MS: i64 = 10_000;
/// The upper bounds of the buckets of every histogram of seconds.
const BOUNDS_S: [f64; 16] = [
    0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0,
    120.0,
];

/// Returns the cluster's metrics, from those of its nodes over the same range.
pub fn combine(range: MetricsRange, nodes: &[RecordedMetrics]) -> ShowMetricsReply {
    let points = (0..range.count).map(|step| {
        let steps = Vec::from_iter(
            nodes
                .iter()
                .filter_map(|it| it.steps.get(step as usize))
                .filter(|it| !it.sums.is_empty()),
        );
        point(
            (range.from_unix_s + i64::from(step) * range.step_s) * 1000,
            &steps,
        )
    });
    let mut slow_calls = Vec::from_iter(nodes.iter().flat_map(|it| it.slow_calls.clone()));
    slow_calls.retain(|it| it.ended_unix_ms / 1000 >= range.from_unix_s);
    slow_calls.sort_by_key(|it| Reverse(it.ended_unix_ms));
    slow_calls.truncate(LISTED_MAX);
    ShowMetricsReply {
        points: points.collect(),
        changes: changes(nodes),
        slow_calls,
        providers: providers(nodes),
        silent_nodes: Vec::new(),
    }
}

fn point(at_unix_ms: i64, nodes: &[&StepSums]) -> MetricPoint {
    let writes = by_label(nodes, WRITES);
    let per_ms = |name| {
        let rates = nodes
            .iter()
            .filter_map(|it| Some(*it.sums.get(name)? as f64 / *it.sums.get(UPTIME_MS)? as f64));
        rates.fold(0.0, |sum, rate| sum + rate)
    };
    MetricPoint {
        at_unix_ms,
        nodes: nodes.len() as u32,
        writes: *writes.get("+Inf").unwrap_or(&0),
        write_p50_ms: percentile_ms(&writes, 0.5),
        write_p99_ms: percentile_ms(&writes, 0.99),
        model_calls: by_label(nodes, CALLS).values().sum(),
        model_failures: by_label(nodes, FAILURES).values().sum(),
        cpu_percent: (per_ms(CPU_MS) * 1e3).round() / 10.0,
        rss_bytes: (per_ms(MEMORY) as u64) << 20,
    }
}

fn by_label<'a>(steps: &[&'a StepSums], prefix: &str) -> BTreeMap<&'a str, u64> {
    let mut sums = BTreeMap::new();
    for (name, value) in steps.iter().flat_map(|it| &it.sums) {
        if let Some(label) = name.strip_prefix(prefix) {
            *sums.entry(label).or_default() += value;
        }
    }
    sums
}

/// `buckets` are cumulative, and lack those that are empty.
fn percentile_ms(buckets: &BTreeMap<&str, u64>, share: f64) -> Option<f64> {
    let rank = *buckets.get("+Inf")? as f64 * share;
    let (mut lower_s, mut below) = (0.0, 0.0);
    for bound_s in BOUNDS_S {
        let count = *buckets.get(bound_s.to_string().as_str()).unwrap_or(&0) as f64;
        if count >= rank {
            lower_s += (bound_s - lower_s) * (rank - below) / (count - below);
            break;
        }
        (lower_s, below) = (bound_s, count);
    }
    Some((lower_s * 1e4).round() / 10.0)
}

fn changes(nodes: &[RecordedMetrics]) -> Vec<ClusterChange> {
    let mut all = Vec::from_iter(nodes.iter().flat_map(|it| &it.changes));
    all.sort_by_key(|it| (&it.text, it.at_unix_ms));
    all.dedup_by(|later, first| {
        later.text == first.text && later.at_unix_ms - first.at_unix_ms < SAME_WITHIN_MS
    });
    all.sort_by_key(|it| Reverse(it.at_unix_ms));
    all.into_iter().take(LISTED_MAX).cloned().collect()
}

fn providers(nodes: &[RecordedMetrics]) -> Vec<ProviderMetrics> {
    let steps = Vec::from_iter(nodes.iter().flat_map(|it| &it.steps));
    let sums = [CALLS, FAILURES, OUTPUTS, OUTPUT_MS].map(|prefix| by_label(&steps, prefix));
    let healths = nodes.iter().flat_map(|it| &it.targets);
    let targets = BTreeSet::from_iter(
        sums[0]
            .keys()
            .copied()
            .chain(healths.clone().map(|it| it.target.as_str())),
    );
    let provider = |target: &str| {
        let [calls, failures, outputs, output_ms] =
            sums.each_ref().map(|it| *it.get(target).unwrap_or(&0));
        let last = healths
            .clone()
            .filter(|it| it.target == target)
            .min_by_key(|it| it.age_ms)
            .cloned()
            .unwrap_or_default();
        ProviderMetrics {
            target: target.to_owned(),
            calls,
            failures,
            first_output_ms: output_ms.checked_div(outputs),
            outcome: last.outcome,
            paused_ms: last.paused_ms,
        }
    };
    targets.into_iter().map(provider).collect()
}
