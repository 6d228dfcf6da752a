//! Lists where no node has every shard, and a node's memory over many turns.

use super::aiex::{Aiex, create_session};
use super::driver::Cluster as _;
use super::members::{MEMBERS, wait_for};
use super::overload::SETTLING;
use crate::Bench;
use crate::distribution::Distribution;
use crate::report::{Goal, Line, Report};
use crate::turns::provider;
use crate::turns::worker::{QUICK, Work, Worker};
use aiex_client::Client;
use aiex_proto::v1::FindSessionsRequest;
use anyhow::{Result, ensure};
use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

const AREA: &str = "larger";
const SESSIONS: usize = 100_000;
const CREATED_AT_ONCE: usize = 64;
const PAGE: u32 = 50;
const LISTS: usize = 30;
const NOTICED_WITHIN: Duration = Duration::from_secs(15);
/// In each of ten rounds, so many people take so many turns in a new session.
const PEOPLE: usize = 20;
const TURNS_EACH: usize = 50;

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    tokio::runtime::Runtime::new()?.block_on(async {
        let (on_three, _) = first_list(bench, 3).await?;
        let (on_seven, seven) = first_list(bench, 7).await?;
        report.add(at_most_twice(
            "first list of 100,000 sessions, 7 nodes against 3",
            on_seven,
            on_three,
        ));
        beside_a_frozen_node(seven, report).await?;
        memory(bench, report).await
    })
}

async fn first_list(bench: &Bench, nodes: usize) -> Result<(Duration, Aiex)> {
    let home = bench.folder(&format!("{AREA}-{nodes}"))?;
    // eight shards, so that each of seven nodes holds some
    let mut aiex = Aiex::configured(&bench.binaries, &home, "[node]\nplanned_nodes = 4\n").await?;
    for _ in MEMBERS..nodes {
        aiex.add_node().await?;
    }
    wait_for("all nodes to join", async || aiex.whole().await).await?;
    sleep_until(Instant::now() + SETTLING).await;
    let clients = aiex.connect_each().await?;
    let created = stream::iter(clients.iter().cycle().take(SESSIONS)).map(create_session);
    created
        .buffer_unordered(CREATED_AT_ONCE)
        .try_for_each(async |_| Ok(()))
        .await?;
    wait_for("the shards to settle", async || aiex.whole().await).await?;
    sleep_until(Instant::now() + SETTLING).await;
    Ok((list(&clients[nodes - 1]).await?, aiex))
}

async fn beside_a_frozen_node(mut aiex: Aiex, report: &mut Report) -> Result<()> {
    let frozen = aiex.leader().await?;
    let mut clients = aiex.connect_each().await?;
    clients.remove(frozen);
    let usual = medians(&clients).await?;
    aiex.members().freeze(frozen)?;
    sleep_until(Instant::now() + NOTICED_WITHIN).await;
    for (number, (beside, usual)) in (1..).zip(medians(&clients).await?.into_iter().zip(usual)) {
        report.add(at_most_twice(
            &format!("list beside a frozen node, through survivor {number}"),
            beside,
            usual,
        ));
    }
    Ok(())
}

async fn medians(clients: &[Client]) -> Result<Vec<Duration>> {
    let mut medians = Vec::new();
    for client in clients {
        let mut times = Distribution::new()?;
        for _ in 0..LISTS {
            times.record(list(client).await?);
        }
        medians.push(times.median());
    }
    Ok(medians)
}

async fn list(client: &Client) -> Result<Duration> {
    let began = Instant::now();
    let page = client
        .find_sessions(FindSessionsRequest {
            limit: PAGE,
            ..Default::default()
        })
        .await?;
    ensure!(page.sessions.len() == PAGE as usize);
    Ok(began.elapsed())
}

async fn memory(bench: &Bench, report: &mut Report) -> Result<()> {
    let mut aiex =
        Aiex::configured(&bench.binaries, &bench.folder(AREA)?, &provider::start()?).await?;
    let client = &aiex.any().await?;
    let person = async |_| {
        let mut worker = Worker::attach(client, create_session(client).await?, 0).await?;
        for _ in 0..TURNS_EACH {
            worker.turn(QUICK, Work::Reads(1), 1 << 10).await?;
        }
        anyhow::Ok(())
    };
    let mut peaks = [0.0; 10];
    for peak in &mut peaks {
        try_join_all((0..PEOPLE).map(&person)).await?;
        *peak = aiex.members().peak_mib()?;
    }
    let line = Line::new(
        AREA,
        "most memory of a node, 10,000 turns against 5,000",
        peaks[9] / peaks[4],
        "×",
    );
    report.add(
        line.goal(Goal::at_most(1.1))
            .note(format!("MiB after each 1,000: {peaks:.0?}")),
    );
    Ok(())
}

fn at_most_twice(what: &str, time: Duration, against: Duration) -> Line {
    Line::new(AREA, what, time.div_duration_f64(against), "×")
        .goal(Goal::at_most(2.0))
        .note(format!("{time:.1?} against {against:.1?}"))
}
