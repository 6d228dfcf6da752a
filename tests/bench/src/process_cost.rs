//! What a process costs, as `/proc` tells it.

use anyhow::Context as _;
use std::time::Duration;

/// Ticks a second in `/proc`, the same on every Linux.
const TICKS_PER_SECOND: f64 = 100.0;

/// Resident memory, in MiB.
pub(crate) fn resident_mib(process: u32) -> anyhow::Result<f64> {
    memory_mib(process, "VmRSS:")
}

/// The most resident memory so far, in MiB.
pub(crate) fn peak_mib(process: u32) -> anyhow::Result<f64> {
    memory_mib(process, "VmHWM:")
}

fn memory_mib(process: u32, field: &str) -> anyhow::Result<f64> {
    let status = std::fs::read_to_string(format!("/proc/{process}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix(field));
    let kib = line.and_then(|rest| rest.trim().strip_suffix(" kB"));
    let kib: f64 = kib.context("no memory in the status")?.trim().parse()?;
    Ok(kib / 1024.0)
}

/// Processor time used so far.
pub(crate) fn processor_time(process: u32) -> anyhow::Result<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
    // the name in parentheses may hold spaces; after it come the state (third) and, as 14th and 15th, the times
    let (_, rest) = stat.rsplit_once(')').context("an unreadable stat")?;
    let ticks = rest
        .split_whitespace()
        .skip(11)
        .take(2)
        .map(str::parse::<u64>);
    let ticks: u64 = ticks.sum::<Result<u64, _>>()?;
    Ok(Duration::from_secs_f64(ticks as f64 / TICKS_PER_SECOND))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_costs_something() {
        let own = std::process::id();
        assert!(resident_mib(own).unwrap() > 0.1);
        let before = processor_time(own).unwrap();
        let mut after = before;
        while after == before {
            after = processor_time(own).unwrap();
        }
        assert!(after > before);
        assert!(processor_time(u32::MAX).is_err());
    }
}
