//! Rounds of load: in each, every system meets the same machine within a minute, so that their ratio means something.

use crate::Bench;
use crate::closed_loop::{self, Looped, Window};
use crate::cluster::driver::{Calls, Cluster, Driver};
use crate::cluster::system::System;
use crate::distribution::median;
use crate::{disk_probe, process_cost};
use anyhow::Context as _;
use serde::Serialize;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// Clients side by side, each with one append under way, and how these travel.
pub(crate) type Workload = (usize, Calls);

pub(crate) const WORKLOADS: [Workload; 7] = [
    (1, Calls::PerWrite),
    (16, Calls::PerWrite),
    (128, Calls::PerWrite),
    (512, Calls::PerWrite),
    (128, Calls::Merged),
    (512, Calls::Merged),
    (512, Calls::OwnConnection),
];
const WARM_UP: Duration = Duration::from_secs(1);
/// Appends that still fail so long after their window make a load fail.
const PATIENCE: Duration = Duration::from_secs(20);
/// How far syncs may differ inside a round before it gives no ratio.
const DISK_CHANGE_MAX: f64 = 1.3;
/// Rounds made on top when the disk spoils some.
const REPEATS_MAX: usize = 1;

/// What one system did under one load.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Load {
    pub(crate) system: System,
    pub(crate) clients: usize,
    calls: Calls,
    pub(crate) per_second: f64,
    pub(crate) p50_ms: f64,
    /// Corrected for what slow answers kept waiting.
    pub(crate) p99_ms: f64,
    p99_uncorrected_ms: f64,
    /// Processor time of all three members together, for each append.
    pub(crate) processor_us: f64,
    /// The same of the program that plays the clients, which shares the processors with them.
    pub(crate) client_us: f64,
    /// Tries that failed; the client tried again, and its time went on.
    pub(crate) failed: u64,
}

/// Every system once.
#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct Round {
    /// Median time of an `fdatasync` just before each system, in milliseconds.
    syncs_ms: Vec<f64>,
    loads: Vec<Load>,
}

impl Round {
    /// Whether the disk was the same for every system.
    pub(crate) fn steady(&self) -> bool {
        let slowest = self.syncs_ms.iter().copied().fold(0.0, f64::max);
        let fastest = self.syncs_ms.iter().copied().fold(f64::INFINITY, f64::min);
        slowest <= fastest * DISK_CHANGE_MAX
    }

    fn load(&self, system: System, workload: Workload) -> Option<&Load> {
        let mut loads = self.loads.iter();
        loads.find(|load| load.system == system && (load.clients, load.calls) == workload)
    }
}

/// All rounds of a run.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Rounds {
    rounds: Vec<Round>,
    /// What could not be measured, with the reason.
    failures: Vec<String>,
}

impl Rounds {
    /// Measures until `bench.rounds` rounds were steady, or the patience for a restless disk is over.
    pub(crate) async fn run(bench: &Bench) -> anyhow::Result<Self> {
        let mut rounds = Self::default();
        for number in 1..=bench.rounds + REPEATS_MAX {
            if rounds.steady() >= bench.rounds {
                break;
            }
            let mut round = Round::default();
            for system in &bench.systems {
                crate::progress(&format!("  round {number}: {system} …"));
                let home = bench.folder(&format!("cluster-{number}-{system:?}"))?;
                if let Err(error) = measure(bench, *system, &home, &mut round).await {
                    let failure = format!("{system}, round {number}: {error:#}");
                    rounds.failures.push(failure);
                }
            }
            rounds.rounds.push(round);
        }
        Ok(rounds)
    }

    pub(crate) fn all(&self) -> usize {
        self.rounds.len()
    }

    pub(crate) fn failures(&self) -> &[String] {
        &self.failures
    }

    /// Whether a system was measured under a workload.
    pub(crate) fn hold(&self, system: System, workload: Workload) -> bool {
        let mut loads = self.rounds.iter().map(|round| round.load(system, workload));
        loads.any(|load| load.is_some())
    }

    pub(crate) fn steady(&self) -> usize {
        self.rounds.iter().filter(|round| round.steady()).count()
    }

    /// The largest of a figure over all rounds.
    pub(crate) fn most(&self, system: System, workload: Workload, figure: fn(&Load) -> f64) -> f64 {
        let loads = self
            .rounds
            .iter()
            .filter_map(|round| round.load(system, workload));
        loads.map(figure).fold(0.0, f64::max)
    }

    /// The middle of a figure over all rounds.
    pub(crate) fn median(
        &self,
        system: System,
        workload: Workload,
        figure: fn(&Load) -> f64,
    ) -> Option<f64> {
        let loads = self
            .rounds
            .iter()
            .filter_map(|round| round.load(system, workload));
        let figures: Vec<f64> = loads.map(figure).collect();
        (!figures.is_empty()).then(|| median(&figures))
    }

    /// A figure of `one` divided by that of `other`, for each steady round.
    pub(crate) fn ratios(
        &self,
        one: System,
        other: System,
        workload: Workload,
        figure: fn(&Load) -> f64,
    ) -> Vec<f64> {
        let steady = self.rounds.iter().filter(|round| round.steady());
        let ratio = |round: &Round| {
            let (one, other) = (round.load(one, workload)?, round.load(other, workload)?);
            Some(figure(one) / figure(other))
        };
        steady.filter_map(ratio).collect()
    }
}

async fn measure(
    bench: &Bench,
    system: System,
    home: &Path,
    round: &mut Round,
) -> anyhow::Result<()> {
    // what the last system left to be written must not burden this one
    rustix::fs::sync();
    let probed = disk_probe::run(home)?;
    round.syncs_ms.push(probed.median.as_secs_f64() * 1e3);
    let mut cluster = system.start(bench, home).await?;
    for workload @ (clients, calls) in WORKLOADS {
        let load = load(cluster.as_mut(), system, workload, bench.window).await;
        // a member that died explains more than the error of a client
        cluster.members().check()?;
        round
            .loads
            .push(load.with_context(|| format!("{clients} clients, {calls}"))?);
    }
    Ok(())
}

async fn load(
    cluster: &mut dyn Cluster,
    system: System,
    (clients, calls): Workload,
    counted: Duration,
) -> anyhow::Result<Load> {
    let driver = cluster.connect(clients, calls).await?;
    let window = Window {
        warm_up: WARM_UP,
        counted,
    };
    let before: Duration = cluster.members().processor_times()?.iter().sum();
    let own_time = || process_cost::processor_time(std::process::id());
    let own_before = own_time()?;
    let failed = Arc::new(AtomicU64::new(0));
    let tell_failed = Arc::clone(&failed);
    let give_up = Instant::now() + window.whole() + PATIENCE;
    let looped = closed_loop::run(clients, window, move |client, _| {
        let (driver, failed) = (Arc::clone(&driver), Arc::clone(&tell_failed));
        async move { append(driver.as_ref(), client, &failed, give_up).await }
    })
    .await?;
    let after: Duration = cluster.members().processor_times()?.iter().sum();
    let Looped { times, per_second } = looped;
    // the warm-up's appends come at about the same rate
    let appends = (per_second * window.whole().as_secs_f64()).max(1.0);
    let millis = |time: Duration| time.as_secs_f64() * 1e3;
    Ok(Load {
        system,
        clients,
        calls,
        per_second,
        p50_ms: millis(times.median()),
        p99_ms: millis(times.at_a_steady_pace().percentile(99.0)),
        p99_uncorrected_ms: millis(times.percentile(99.0)),
        processor_us: after.saturating_sub(before).as_secs_f64() * 1e6 / appends,
        client_us: own_time()?.saturating_sub(own_before).as_secs_f64() * 1e6 / appends,
        failed: failed.load(Ordering::Relaxed),
    })
}

/// Tries until the append is acknowledged, as a client must that may not lose it.
async fn append(
    driver: &dyn Driver,
    client: usize,
    failed: &AtomicU64,
    give_up: Instant,
) -> anyhow::Result<()> {
    while let Err(error) = driver.append(client).await {
        if Instant::now() >= give_up {
            return Err(error);
        }
        failed.fetch_add(1, Ordering::Relaxed);
        tokio::task::yield_now().await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round(syncs_ms: [f64; 2], rates: [f64; 2]) -> Round {
        let loads = [System::Aiex, System::Etcd].into_iter().zip(rates);
        let loads = loads.map(|(system, per_second)| Load {
            system,
            clients: 16,
            calls: Calls::Merged,
            per_second,
            p50_ms: 1.0,
            p99_ms: 2.0,
            p99_uncorrected_ms: 2.0,
            processor_us: 50.0,
            client_us: 10.0,
            failed: 0,
        });
        Round {
            syncs_ms: syncs_ms.to_vec(),
            loads: loads.collect(),
        }
    }

    #[test]
    fn ratios_are_made_inside_rounds_and_only_when_the_disk_stayed_the_same() {
        let rounds = Rounds {
            rounds: vec![
                round([1.0, 1.2], [300.0, 100.0]),
                round([1.0, 1.2], [20.0, 10.0]),
                round([1.0, 1.4], [9_000.0, 1.0]),
            ],
            failures: Vec::new(),
        };
        let rate = |load: &Load| load.per_second;
        let ratios = rounds.ratios(System::Aiex, System::Etcd, (16, Calls::Merged), rate);
        assert_eq!(ratios, [3.0, 2.0]);
        assert!(
            rounds.hold(System::Etcd, (16, Calls::Merged))
                && !rounds.hold(System::Etcd, (16, Calls::PerWrite))
        );
        assert_eq!((rounds.all(), rounds.steady()), (3, 2));
        assert!(
            rounds
                .ratios(System::Aiex, System::Earlier, (16, Calls::Merged), rate)
                .is_empty()
        );
        assert_eq!(
            rounds.median(System::Aiex, (16, Calls::Merged), rate),
            Some(300.0)
        );
        assert_eq!(
            rounds.median(System::Aiex, (128, Calls::Merged), rate),
            None
        );
    }
}
