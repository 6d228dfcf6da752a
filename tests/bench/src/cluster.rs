//! Aiex beside etcd: three members each on this machine, the same payloads, every write synced.
//!
//! One system runs at a time. What decides are ratios made inside a round, never times of different minutes.

pub(crate) mod aiex;
pub(crate) mod driver;
mod duplicate_writes;
mod etcd;
mod failover;
mod heavy_pages;
mod idle;
pub(crate) mod larger;
mod leader_connections;
pub(crate) mod members;
mod numbered_notes;
mod open_loop;
pub(crate) mod overload;
mod plot;
mod resize;
mod restore;
mod rounds;
mod system;
mod verdict;

pub(crate) use system::System;

use crate::Bench;
use crate::report::Report;
use failover::HandOver;
use rounds::Rounds;
use serde::Serialize;
use std::collections::BTreeMap;

const AREA: &str = "cluster";
const HAND_OVERS: usize = 10;
const KILLS: usize = 10;

/// Everything measured, for the lines of the report, the plot and programs.
#[derive(Debug, Default, Serialize)]
struct Figures {
    rounds: Rounds,
    calm: BTreeMap<System, Calm>,
}

/// What a cluster does without load.
#[derive(Debug, Default, Serialize)]
struct Calm {
    /// Processor time of the busiest member while idle, in percent of a core.
    idle_percent: f64,
    hand_overs: Vec<HandOver>,
    /// From the kill of a leader to the first write, in milliseconds.
    kills_ms: Vec<f64>,
}

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Runtime::new()?;
    let mut figures = Figures {
        rounds: runtime.block_on(Rounds::run(bench))?,
        calm: BTreeMap::new(),
    };
    for system in [System::Aiex, System::Etcd] {
        if !bench.systems.contains(&system) {
            continue;
        }
        crate::progress(&format!("  leaders of {system} …"));
        let mut calm = Calm::default();
        if let Err(error) = runtime.block_on(disturb(bench, system, &mut calm)) {
            report.fail(AREA, &format!("leaders of {system}: {error:#}"));
        }
        figures.calm.insert(system, calm);
    }
    verdict::tell(&figures, report);
    report.attach(AREA, serde_json::to_value(&figures)?);
    plot::draw(&figures, &bench.results.join("cluster.png"))
}

/// Sends every append of a load twice.
pub(crate) fn measure_repeats(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    tokio::runtime::Runtime::new()?.block_on(duplicate_writes::measure(bench, report))
}

/// Opens the console's heaviest pages beside writes.
pub(crate) fn measure_pages(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    tokio::runtime::Runtime::new()?.block_on(heavy_pages::measure(bench, report))
}

/// Lets a cluster grow and shrink under writes.
pub(crate) fn measure_resize(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    tokio::runtime::Runtime::new()?.block_on(resize::measure(bench, report))
}

/// Makes a new cluster of the backup of another.
pub(crate) fn measure_restore(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    tokio::runtime::Runtime::new()?.block_on(restore::measure(bench, report))
}

/// Leaves a cluster alone, then takes its leaders away, first in good order.
async fn disturb(bench: &Bench, system: System, calm: &mut Calm) -> anyhow::Result<()> {
    let home = bench.folder(&format!("cluster-leaders-{system}"))?;
    let mut cluster = system.start(bench, &home).await?;
    failover::whole(cluster.as_mut()).await?;
    calm.idle_percent = idle::busiest(cluster.members()).await?;
    for _ in 0..HAND_OVERS {
        failover::whole(cluster.as_mut()).await?;
        calm.hand_overs
            .push(failover::hand_over(cluster.as_mut()).await?);
    }
    for _ in 0..KILLS {
        failover::whole(cluster.as_mut()).await?;
        let away = failover::kill(cluster.as_mut()).await?;
        calm.kills_ms.push(away.as_secs_f64() * 1e3);
    }
    Ok(())
}
