//! What turns cost three nodes as sessions grow: processor time of the nodes, as ratios within one run.
//!
//! The provider and the executors cost the nodes what real ones would, and do no work themselves.

mod many_sessions;
pub(crate) mod provider;
pub(crate) mod worker;

use crate::Bench;
use crate::cluster::aiex::{Aiex, create_session};
use crate::cluster::driver::Cluster as _;
use crate::cluster::members::{MEMBERS, wait_for};
use crate::report::{Goal, Line, Report};
use aiex_proto::v1::ForkSessionRequest;
use anyhow::Context as _;
use std::time::{Duration, Instant};
use worker::{QUICK, Work, Worker};

const AREA: &str = "turns";
/// Sessions whose steps are measured together, and steps around the 20th and the 300th: more than lie between two
/// compactions.
const SESSIONS: usize = 6;
const STEPS_MEASURED: usize = 26;
/// Bytes of a tool's output: a file of 200 lines, and in the long sessions a short one.
const FILE_BYTES: usize = 8 << 10;
const SHORT_BYTES: usize = 2 << 10;
const REPEATS: u32 = 20;

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let settings = provider::start()?;
    let start =
        async |name| Aiex::configured(&bench.binaries, &bench.folder(name)?, &settings).await;
    tokio::runtime::Runtime::new()?.block_on(async {
        steps(&mut start("steps").await?, report)
            .await
            .context("steps")?;
        long_session(&mut start("long-session").await?, report)
            .await
            .context("a long session")?;
        let large =
            format!("{settings}[[agent.route]]\nmodel = \"{QUICK}\"\ncontext_window = 1500000\n");
        large_prompts(
            &mut Aiex::configured(&bench.binaries, &bench.folder("large-prompts")?, &large).await?,
            report,
        )
        .await
        .context("large prompts")?;
        many_sessions::lists(&mut start("lists").await?, report)
            .await
            .context("lists")
    })
}

pub(crate) fn measure_working(bench: &Bench, report: &mut Report) -> anyhow::Result<()> {
    let settings = provider::start()?;
    tokio::runtime::Runtime::new()?.block_on(async {
        let cores = many_sessions::at_work(
            &mut Aiex::configured(&bench.binaries, &bench.folder("at-work")?, &settings).await?,
            report,
        )
        .await?;
        if let Some(earlier) = &bench.earlier {
            let settings = settings.replace(provider::COMPACTION, "");
            let mut aiex =
                Aiex::configured(earlier, &bench.folder("at-work-earlier")?, &settings).await?;
            let before = many_sessions::at_work(&mut aiex, &mut Report::new(String::new()))
                .await
                .context("the last release")?;
            report.add(
                Line::new(
                    AREA,
                    "a working session against the last release",
                    cores / before,
                    "×",
                )
                .goal(Goal::at_most(0.6)),
            );
        }
        Ok(())
    })
}

/// Processor time of all nodes while `work` runs.
async fn cost(
    aiex: &mut Aiex,
    work: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<Duration> {
    let before: Duration = aiex.members().processor_times()?.iter().sum();
    work.await?;
    Ok(aiex.members().processor_times()?.iter().sum::<Duration>() - before)
}

fn ratio(what: &str, [small, large]: [Duration; 2], goal: f64) -> Line {
    let millis = |time: Duration| time.as_secs_f64() * 1e3;
    Line::new(AREA, what, large.as_secs_f64() / small.as_secs_f64(), "×")
        .goal(Goal::at_most(goal))
        .note(format!(
            "{:.1} ms against {:.1}",
            millis(large),
            millis(small)
        ))
}

async fn steps(aiex: &mut Aiex, report: &mut Report) -> anyhow::Result<()> {
    let client = aiex.any().await?;
    let mut costs = [Duration::ZERO; 2];
    for _ in 0..SESSIONS {
        let mut worker = Worker::attach(&client, create_session(&client).await?, 0).await?;
        worker.begin(QUICK, Work::Reads(400), FILE_BYTES);
        let mut done = 0;
        for (middle, sum) in [20, 300].into_iter().zip(&mut costs) {
            let first = middle - STEPS_MEASURED / 2;
            worker.steps(first - done).await?;
            *sum += cost(aiex, worker.steps(STEPS_MEASURED)).await?;
            done = first + STEPS_MEASURED;
        }
    }
    let each = costs.map(|sum| sum / (SESSIONS * STEPS_MEASURED) as u32);
    report.add(ratio("step 300 against step 20", each, 1.2));
    Ok(())
}

/// Steps at 50,000 tokens of context and at ten times that.
async fn large_prompts(aiex: &mut Aiex, report: &mut Report) -> anyhow::Result<()> {
    let client = aiex.any().await?;
    let mut worker = Worker::attach(&client, create_session(&client).await?, 0).await?;
    worker.begin(QUICK, Work::Reads(450), FILE_BYTES);
    let (mut costs, mut mebibytes) = ([Duration::ZERO; 2], [0.0; 2]);
    for (size, tokens) in [50_000, 500_000].into_iter().enumerate() {
        while worker.prompt_tokens < tokens {
            worker.steps(1).await?;
        }
        costs[size] = cost(aiex, worker.steps(8)).await? / 8;
        mebibytes[size] = aiex.members().peak_mib()?;
    }
    report.add(ratio(
        "a step at 500,000 tokens against 50,000",
        costs,
        10.0,
    ));
    let memory = Line::new(
        AREA,
        "most memory of a node at 500,000 tokens against 50,000",
        mebibytes[1] / mebibytes[0],
        "×",
    );
    report.add(memory.goal(Goal::at_most(10.0)).note(format!(
        "{:.0} MiB against {:.0}",
        mebibytes[1], mebibytes[0]
    )));
    Ok(())
}

/// One session is measured at 1,000 events and again at 100,000.
async fn long_session(aiex: &mut Aiex, report: &mut Report) -> anyhow::Result<()> {
    let client = aiex.any().await?;
    let session = create_session(&client).await?;
    let [mut turn, mut undo, mut rewind, mut opening] = [[Duration::ZERO; 2]; 4];
    let mut head = 0;
    for (size, events) in [1_000, 100_000].into_iter().enumerate() {
        let client = aiex.any().await?;
        let mut worker = Worker::attach(&client, session, head).await?;
        while worker.head() < events {
            worker.turn(QUICK, Work::Reads(10), SHORT_BYTES).await?;
        }
        let mut ends = Vec::new();
        for _ in 0..REPEATS {
            ends.push(worker.head());
            turn[size] += cost(aiex, worker.turn(QUICK, Work::Edit, SHORT_BYTES)).await? / REPEATS;
            undo[size] += cost(aiex, worker.turn(QUICK, Work::Undo, 0)).await? / REPEATS;
        }
        head = worker.head();
        drop(worker);
        // to before each of the last edits
        for at_seq in ends {
            let request = ForkSessionRequest {
                request_id: uuid::Uuid::now_v7().to_string(),
                session_id: session.to_string(),
                at_seq,
                title: String::new(),
            };
            let fork = async { Ok(client.fork(request).await.map(drop)?) };
            rewind[size] += cost(aiex, fork).await? / REPEATS;
        }
        if events > 1_000 {
            let line = Line::new(
                AREA,
                "most memory of a node, at 100,000 events",
                aiex.members().peak_mib()?,
                "MiB",
            );
            report.add(line.goal(Goal::at_most(400.0)));
        }
        opening[size] = opening_after_restart(aiex, session, head).await?;
    }
    for (what, costs) in [
        ("one more turn", turn),
        ("undo", undo),
        ("rewind", rewind),
        ("waiting to open after a restart", opening),
    ] {
        report.add(ratio(
            &format!("{what}, 100,000 events against 1,000"),
            costs,
            2.0,
        ));
    }
    Ok(())
}

/// The median of three, by the clock: the nodes are busy with their start, too.
async fn opening_after_restart(
    aiex: &mut Aiex,
    session: uuid::Uuid,
    head: u64,
) -> anyhow::Result<Duration> {
    let mut times = [Duration::ZERO; 3];
    for time in &mut times {
        for member in 0..MEMBERS {
            aiex.members().kill(member).await?;
        }
        for member in 0..MEMBERS {
            aiex.members().restart(member)?;
        }
        wait_for("the nodes to be back", async || aiex.settled().await).await?;
        let (client, began) = (aiex.any().await?, Instant::now());
        Worker::attach(&client, session, head).await?;
        *time = began.elapsed();
    }
    times.sort();
    Ok(times[1])
}
