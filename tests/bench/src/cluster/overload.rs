//! Three times the writes that saturate a cluster, at a pace that waits for no answer; then how soon it is well again.

use super::aiex::{Aiex, create_session};
use super::driver::{Calls, Cluster, Driver};
use super::numbered_notes::NumberedNotes;
use super::open_loop::Trickle;
use super::system::System;
use crate::Bench;
use crate::closed_loop::{self, Window};
use crate::distribution::Distribution;
use crate::report::{Goal, Line, Report};
use crate::turns::provider;
use crate::turns::worker::{SLOW, Work, Worker};
use anyhow::{Context as _, Result};
use futures_util::future::try_join_all;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

const AREA: &str = "overload";
const CLIENTS: usize = 512;
const TURNS: usize = 10;
const FACTOR: f64 = 3.0;
/// A write that takes longer is given up, and is no completed work.
const PATIENCE: Duration = Duration::from_secs(3);
const RECOVERY_MAX: Duration = Duration::from_secs(60);
/// Until new leaders have gone back to where the table wants them.
pub(super) const SETTLING: Duration = Duration::from_secs(12);

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    tokio::runtime::Runtime::new()?.block_on(async {
        if bench.systems.contains(&System::Aiex) {
            beside_turns(bench, report).await?;
        }
        if bench.systems.contains(&System::Etcd) {
            let mut etcd = System::Etcd
                .start(bench, &bench.folder("overload-etcd")?)
                .await?;
            let driver = etcd.connect(CLIENTS, Calls::OwnConnection).await?;
            overload(etcd.as_mut(), driver, System::Etcd, bench.window, report).await?;
        }
        Ok(())
    })
}

async fn beside_turns(bench: &Bench, report: &mut Report) -> Result<()> {
    let mut aiex =
        Aiex::configured(&bench.binaries, &bench.folder(AREA)?, &provider::start()?).await?;
    tokio::time::sleep_until(tokio::time::Instant::now() + SETTLING).await;
    let client = &aiex.any().await?;
    let notes = Arc::new(NumberedNotes::connect(&aiex, CLIENTS).await?);
    let driver: Arc<dyn Driver> = Arc::clone(&notes) as _;
    let steps = 1 + bench.window.as_secs() as usize / 5;
    let turns = try_join_all((0..TURNS).map(async |_| {
        Worker::attach(client, create_session(client).await?, 0)
            .await?
            .turn(SLOW, Work::Reads(steps), 8 << 10)
            .await
    }));
    let ((), turns) = tokio::try_join!(
        overload(&mut aiex, driver, System::Aiex, bench.window, report),
        turns
    )?;
    let (acknowledged, lost) = notes.count_lost().await?;
    report.add(
        Line::new(
            AREA,
            "Aiex: acknowledged writes that are not stored",
            lost as f64,
            "",
        )
        .goal(Goal::at_most(0.0))
        .note(format!(
            "of {acknowledged}; {} of {TURNS} running turns completed",
            turns.len()
        )),
    );
    Ok(())
}

async fn overload(
    cluster: &mut dyn Cluster,
    driver: Arc<dyn Driver>,
    system: System,
    time: Duration,
    report: &mut Report,
) -> Result<()> {
    let calm = latency(&driver, Duration::from_secs(2)).await?.median();
    let (terms, writer) = (cluster.terms().await?, Arc::clone(&driver));
    let peak = closed_loop::run(
        CLIENTS,
        Window {
            warm_up: Duration::from_secs(1),
            counted: time,
        },
        move |client, _| {
            let writer = Arc::clone(&writer);
            async move { writer.append(client).await }
        },
    )
    .await
    .context("while finding the peak")?;
    let memory = cluster.members().peak_mib()?;
    let (offered, completed, _under_way) = flood(&driver, FACTOR * peak.per_second, time).await?;
    let back = recovery(&driver, calm).await.as_secs_f64();
    let share = |count: u64| count as f64 / time.as_secs_f64() / peak.per_second;
    for (what, value, unit, goal, note) in [
        (
            "completed writes against the peak",
            share(completed),
            "×",
            Some(Goal::at_least(0.8)),
            format!(
                "peak {:.0} a second, {:.1} × offered",
                peak.per_second,
                share(offered)
            ),
        ),
        (
            "most memory of a member",
            cluster.members().peak_mib()?,
            "MiB",
            None,
            format!("{memory:.0} before"),
        ),
        (
            "median latency within 2 × again",
            back,
            "s",
            Some(Goal::at_most(5.0)),
            format!("given up after {RECOVERY_MAX:?}"),
        ),
    ] {
        let line = Line::new(AREA, format!("{system}: {what}"), value, unit).note(note);
        report.add(
            goal.filter(|_| system == System::Aiex)
                .into_iter()
                .fold(line, Line::goal),
        );
    }
    // last, so that the other figures stand when no member answers any more
    let elections = cluster
        .terms()
        .await
        .with_context(|| format!("{system}, after the flood"))?
        .saturating_sub(terms);
    let line = Line::new(AREA, format!("{system}: elections"), elections as f64, "");
    report.add(if system == System::Aiex {
        line.goal(Goal::at_most(0.0))
    } else {
        line
    });
    Ok(())
}

/// The time until the median latency is within twice the `calm` one.
async fn recovery(driver: &Arc<dyn Driver>, calm: Duration) -> Duration {
    let ended = Instant::now();
    while ended.elapsed() < RECOVERY_MAX
        && !latency(driver, Duration::from_millis(300))
            .await
            .is_ok_and(|it| it.median() <= 2 * calm)
    {}
    ended.elapsed()
}

/// Gives the writes that began, those that were acknowledged within `time`, and the rest.
async fn flood(
    driver: &Arc<dyn Driver>,
    per_second: f64,
    time: Duration,
) -> Result<(u64, u64, JoinSet<bool>)> {
    let (began, mut under_way, mut offered, mut completed) = (Instant::now(), JoinSet::new(), 0, 0);
    while began.elapsed() < time {
        let due = (began.elapsed().as_secs_f64() * per_second) as u64;
        for number in std::mem::replace(&mut offered, due)..due {
            let (driver, deadline) = (Arc::clone(driver), tokio::time::Instant::now() + PATIENCE);
            under_way.spawn(async move {
                matches!(
                    tokio::time::timeout_at(deadline, driver.append(number as usize % CLIENTS))
                        .await,
                    Ok(Ok(()))
                )
            });
        }
        tokio::time::sleep_until(tokio::time::Instant::now() + Duration::from_millis(5)).await;
        while let Some(is_done) = under_way.try_join_next() {
            completed += u64::from(is_done?);
        }
    }
    Ok((offered, completed, under_way))
}

/// Of a hundred writes a second. Fails when one does.
pub(super) async fn latency(driver: &Arc<dyn Driver>, time: Duration) -> Result<Distribution> {
    let (trickle, mut times) = (
        Trickle::start(vec![Arc::clone(driver)]),
        Distribution::new()?,
    );
    tokio::time::sleep_until(tokio::time::Instant::now() + time).await;
    for write in trickle.finish().await? {
        write
            .error
            .map_or(Ok(()), |it| Err(anyhow::Error::msg(it)))?;
        times.record(write.ended - write.began);
    }
    Ok(times)
}
