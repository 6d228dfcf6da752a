//! What clients notice while a cluster with much data grows from three nodes to five, and shrinks back.

use crate::Bench;
use crate::cluster::aiex::Aiex;
use crate::cluster::driver::{Calls, Cluster as _, Driver};
use crate::cluster::open_loop::{Trickle, Write};
use crate::distribution::Distribution;
use crate::report::{Goal, Line, Report};
use anyhow::{Context as _, ensure};
use async_trait::async_trait;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

const AREA: &str = "resize";
/// What is in the cluster before it grows.
const STORED_BYTES: usize = 1_000_000_000;
/// Size of each note of it; larger ones would not stand in the log.
const NOTE_BYTES: usize = 8_000;
/// Sessions it is spread over; as many clients write it.
const SESSIONS: usize = 64;
/// Nodes that come and go.
const MORE: usize = 2;
/// How long one window of the steady state is watched.
const STEADY: Duration = Duration::from_secs(10);
/// The calmest counts: the first ones still see the compaction behind the filling, which would flatter the ratio.
const STEADY_WINDOWS: usize = 3;
/// The cluster is asked this often whether it has settled.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Longest that a change may take before it is given up.
const PATIENCE: Duration = Duration::from_secs(600);
const CHANGE_SECONDS: f64 = 120.0;
const AGAINST_STEADY: f64 = 5.0;

/// What the writes of a stage saw.
struct Stage {
    took: Duration,
    p99: Duration,
    failed: usize,
}

pub(crate) async fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let home = bench.folder("resize")?;
    let mut aiex = Aiex::start(&bench.binaries, &home).await?;
    let filled = Instant::now();
    fill(&aiex).await?;
    crate::progress(&format!("  1 GB is stored after {:.0?}", filled.elapsed()));
    let load: Arc<dyn Driver> = Arc::new(Spread {
        driver: aiex.connect(SESSIONS, Calls::PerWrite).await?,
        next: AtomicUsize::new(0),
    });
    let steady = steady_p99(&load).await?;
    for _ in 0..MORE {
        aiex.add_node().await?;
    }
    let grown = watch(&load, async || aiex.settled().await).await?;
    aiex.remove_nodes(MORE).await?;
    let shrunk = watch(&load, async || aiex.settled().await).await?;
    for (what, stage) in [("3 to 5 nodes", grown), ("5 to 3 nodes", shrunk)] {
        let seconds = Line::new(AREA, format!("{what}, 1 GB"), stage.took.as_secs_f64(), "s");
        report.add(seconds.goal(Goal::at_most(CHANGE_SECONDS)));
        let note = format!("{:.1?} against {steady:.1?}", stage.p99);
        let ratio = stage.p99.as_secs_f64() / steady.as_secs_f64();
        let line = Line::new(AREA, format!("{what}, p99 against steady"), ratio, "×");
        report.add(line.goal(Goal::at_most(AGAINST_STEADY)).note(&note));
        let failed = Line::new(
            AREA,
            format!("{what}, failed writes"),
            stage.failed as f64,
            "",
        );
        report.add(failed.goal(Goal::at_most(0.0)));
    }
    Ok(())
}

async fn steady_p99(load: &Arc<dyn Driver>) -> anyhow::Result<Duration> {
    let mut calmest = Duration::MAX;
    for _ in 0..STEADY_WINDOWS {
        let end = Instant::now() + STEADY;
        let window = watch(load, async || {
            ensure!(Instant::now() >= end, "not long enough");
            Ok(())
        });
        calmest = calmest.min(window.await?.p99);
    }
    Ok(calmest)
}

/// A text that no compression makes much smaller.
fn large_text() -> String {
    let mut bytes = vec![0; NOTE_BYTES];
    let mut random = blake3::Hasher::new().finalize_xof();
    random.fill(&mut bytes);
    let letters = bytes.into_iter().map(|byte| char::from(b'!' + byte % 90));
    letters.collect()
}

/// Writes until everything is stored, a task for each session.
pub(super) async fn fill(aiex: &Aiex) -> anyhow::Result<()> {
    let driver = aiex.writers(SESSIONS, Calls::Merged, large_text()).await?;
    let mut writers = JoinSet::new();
    for session in 0..SESSIONS {
        let driver = Arc::clone(&driver);
        writers.spawn(async move {
            for _ in 0..STORED_BYTES / SESSIONS / NOTE_BYTES {
                driver.append(session).await?;
            }
            anyhow::Ok(())
        });
    }
    while let Some(done) = writers.join_next().await {
        done.context("a writer failed")??;
    }
    Ok(())
}

/// Lets writes trickle until `done`, and tells what they saw.
async fn watch(
    load: &Arc<dyn Driver>,
    mut done: impl AsyncFnMut() -> anyhow::Result<()>,
) -> anyhow::Result<Stage> {
    let mut trickle = Trickle::start(vec![Arc::clone(load)]);
    let started = Instant::now();
    let mut looked = started;
    let took = loop {
        trickle.acknowledged(Instant::now()).await?;
        if looked.elapsed() < LOOK_EVERY {
            continue;
        }
        match done().await {
            Ok(()) => break started.elapsed(),
            Err(reason) if started.elapsed() > PATIENCE => return Err(reason),
            Err(_) => looked = Instant::now(),
        }
    };
    let writes = trickle.finish().await?;
    let mut times = Distribution::new()?;
    for Write { began, ended, .. } in &writes {
        times.record(*ended - *began);
    }
    Ok(Stage {
        took,
        p99: times.percentile(99.0),
        failed: writes.iter().filter(|write| write.error.is_some()).count(),
    })
}

/// Every write goes to the stream of the next client.
struct Spread {
    driver: Arc<dyn Driver>,
    next: AtomicUsize,
}

#[async_trait]
impl Driver for Spread {
    async fn append(&self, _client: usize) -> anyhow::Result<()> {
        let next = self.next.fetch_add(1, Ordering::Relaxed);
        self.driver.append(next % SESSIONS).await
    }
}
