//! Many sessions: a page of a list among them, and 200 that work at once while a node is killed.

use super::worker::{QUICK, SLOW, Work, Worker};
use super::{AREA, FILE_BYTES, cost, ratio};
use crate::cluster::aiex::{Aiex, create_session};
use crate::cluster::driver::Cluster as _;
use crate::report::{Goal, Line, Report};
use aiex_proto::v1::FindSessionsRequest;
use anyhow::ensure;
use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use std::time::{Duration, Instant};
use tokio::time::sleep_until;

const AT_ONCE: usize = 64;
const PAGES: u32 = 300;
const WORKING: usize = 200;
/// More than fill a prompt up to its first compaction; later steps cost no more.
const HISTORY_STEPS: usize = 40;
/// Of each working session, ten seconds each; their starts are spread over the first.
const SLOW_STEPS: usize = 5;
const STEP: Duration = Duration::from_secs(10);

pub(super) async fn lists(aiex: &mut Aiex, report: &mut Report) -> anyhow::Result<()> {
    let client = &aiex.any().await?;
    let page = async || {
        let wanted = FindSessionsRequest {
            projects: vec!["bench".to_owned()],
            limit: 50,
            ..Default::default()
        };
        ensure!(client.find_sessions(wanted).await?.sessions.len() == 50);
        Ok(())
    };
    let (mut costs, mut first) = ([Duration::ZERO; 2], Duration::ZERO);
    for (each, more) in costs.iter_mut().zip([1_000, 99_000]) {
        let created = stream::iter(0..more).map(|_| create_session(client));
        created
            .buffer_unordered(AT_ONCE)
            .try_for_each(async |_| Ok(()))
            .await?;
        let began = Instant::now();
        page().await?;
        first = began.elapsed();
        let pages = stream::iter(0..PAGES).then(|_| page()).try_collect();
        *each = cost(aiex, pages).await? / PAGES;
    }
    report.add(ratio(
        "a page of a list, 100,000 sessions against 1,000",
        costs,
        2.0,
    ));
    report.add(Line::millis(
        AREA,
        "the first list after 99,000 new sessions",
        first,
    ));
    report.add(Line::new(
        AREA,
        "most memory of a node, at 100,000 sessions",
        aiex.members().peak_mib()?,
        "MiB",
    ));
    Ok(())
}

pub(super) async fn at_work(aiex: &mut Aiex, report: &mut Report) -> anyhow::Result<f64> {
    let mut clients = Vec::new();
    for _ in 0..WORKING {
        clients.push(aiex.any().await?);
    }
    let with_history = stream::iter(&clients).map(async |client| {
        let mut worker = Worker::attach(client, create_session(client).await?, 0).await?;
        for _ in 0..HISTORY_STEPS / 10 {
            worker.turn(QUICK, Work::Reads(10), FILE_BYTES).await?;
        }
        anyhow::Ok(worker)
    });
    let mut workers: Vec<Worker> = with_history.buffer_unordered(8).try_collect().await?;
    let (leader, members) = (aiex.leader().await?, aiex.members());
    let start = tokio::time::Instant::now();
    let steady = async {
        sleep_until(start + STEP).await;
        let (before, began) = (members.processor_times()?, Instant::now());
        sleep_until(start + STEP * 4).await;
        let used =
            members.processor_times()?.iter().sum::<Duration>() - before.iter().sum::<Duration>();
        let cores = used.as_secs_f64() / began.elapsed().as_secs_f64();
        members.kill(leader).await?;
        anyhow::Ok(cores)
    };
    let turns = workers.iter_mut().zip(0..).map(async |(worker, number)| {
        sleep_until(start + STEP * number / WORKING as u32).await;
        worker.longest_pause = Duration::ZERO;
        worker.turn(SLOW, Work::Reads(SLOW_STEPS), FILE_BYTES).await
    });
    let (cores, completed) = tokio::try_join!(steady, try_join_all(turns))?;
    report.add(
        Line::new(AREA, "200 sessions at work, three nodes", cores, "cores")
            .goal(Goal::at_most(1.0)),
    );
    let longest = workers
        .iter()
        .map(|it| it.longest_pause)
        .max()
        .unwrap_or_default();
    let note = format!("{} of {WORKING} turns completed", completed.len());
    report.add(
        Line::millis(
            AREA,
            "longest pause, with a leader killed among them",
            longest,
        )
        .note(note),
    );
    Ok(cores)
}
