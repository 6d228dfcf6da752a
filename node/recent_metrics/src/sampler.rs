//! The series that are kept, read from the text that Prometheus would scrape.

use crate::Sums;
use std::time::Duration;

pub(crate) const UPTIME_MS: &str = "uptime_ms";
pub(crate) const CPU_MS: &str = "cpu_ms";
/// Resident MiB times milliseconds, whose mean is a division.
pub(crate) const MEMORY: &str = "mib_ms";
/// Prefixes: a bucket's upper bound in seconds follows the first, a target the others.
pub(crate) const WRITES: &str = "writes ";
pub(crate) const CALLS: &str = "calls ";
pub(crate) const FAILURES: &str = "failures ";
pub(crate) const OUTPUTS: &str = "outputs ";
pub(crate) const OUTPUT_MS: &str = "output_ms ";

/// Remembers the counters of the last sample.
#[derive(Default)]
pub struct Sampler(Sums);

impl Sampler {
    /// Returns what has grown since the last call.
    pub fn sample(&mut self, metrics: &str, uptime_ms: u64, cpu: Duration, rss_bytes: u64) -> Sums {
        let mut totals = Sums::from([
            (UPTIME_MS.to_owned(), uptime_ms),
            (CPU_MS.to_owned(), cpu.as_millis() as u64),
        ]);
        for line in metrics.lines() {
            count(line, &mut totals);
        }
        let before = std::mem::replace(&mut self.0, totals.clone());
        totals.retain(|name, total| {
            *total = total.saturating_sub(*before.get(name).unwrap_or(&0));
            *total > 0
        });
        totals.insert(
            MEMORY.to_owned(),
            (rss_bytes >> 20) * totals.get(UPTIME_MS).unwrap_or(&0),
        );
        totals
    }
}

fn count(line: &str, totals: &mut Sums) -> Option<()> {
    let (name, rest) = line.split_once('{')?;
    let (prefix, key, factor) = match name {
        "aiex_journal_append_seconds_bucket" => (WRITES, "le=\"", 1.0),
        "aiex_llm_attempts_total" => (CALLS, "target=\"", 1.0),
        "aiex_llm_first_output_seconds_count" => (OUTPUTS, "target=\"", 1.0),
        "aiex_llm_first_output_seconds_sum" => (OUTPUT_MS, "target=\"", 1e3),
        _ => return None,
    };
    let (labels, value) = rest.rsplit_once("} ")?;
    let label = labels.split_once(key)?.1.split('"').next()?;
    let value = (value.parse::<f64>().ok()? * factor) as u64;
    *totals.entry(format!("{prefix}{label}")).or_default() += value;
    if prefix == CALLS && !labels.contains("outcome=\"ok\"") {
        *totals.entry(format!("{FAILURES}{label}")).or_default() += value;
    }
    Some(())
}
