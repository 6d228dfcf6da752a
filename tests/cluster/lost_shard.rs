//! Two of five nodes die, and take the majority of a shard with them.

use super::harness::World;
use super::note_stream::{insist, note};
use aiex_client::Client;
use aiex_proto::v1::{
    CreateSessionRequest, ListSessionsRequest, ListShardsRequest, SessionSummary,
};
use aiex_tests::{Ran, wait_until};
use anyhow::{Context as _, Result, ensure};
use futures_util::future::try_join_all;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::runtime::Runtime;

const SESSIONS: usize = 24;
const LIST: [&str; 6] = [
    "list",
    "sessions",
    "--everywhere",
    "--limit",
    "1000",
    "--json",
];

#[test]
fn a_lost_shard_costs_only_its_sessions_and_comes_back_from_its_survivor() -> Result<()> {
    let mut world = World::of_five(Some("[cluster]\ntimeout_factor = 2\n"))?;
    let runtime = Runtime::new()?;
    let client = runtime.block_on(world.client(&world.cluster.nodes[0].address))?;
    let earlier = runtime.block_on(create(&client, "earlier"))?;
    let shards = runtime
        .block_on(client.list_shards(ListShardsRequest {}))?
        .shards;
    let holders = |session: &SessionSummary| &shards[session.shard as usize].replicas;
    let lost = Vec::from_iter(
        holders(&earlier[0])
            .iter()
            .filter(|id| *id != "n1")
            .take(2)
            .cloned(),
    );
    let (dead, alive): (Vec<usize>, Vec<usize>) =
        (0..5).partition(|node| lost.contains(&format!("n{}", node + 1)));
    let restore = format!("restore quorum --lost {}", lost.join(","));
    refused(&world, &format!("{restore} --yes"), "is not lost")?;
    for node in &alive {
        assert_eq!(listed(&world, *node, 0)?, ids(&earlier));
    }

    back_up_around_a_rotation(&world)?;

    for node in &dead {
        world.cluster.nodes[*node].kill()?;
    }
    let sound = ids(earlier
        .iter()
        .filter(|session| !lost.iter().all(|id| holders(session).contains(id))));
    for node in &alive {
        wait_until("the loss is noticed", Duration::from_secs(120), || {
            Ok(world.run(*node, &LIST)?.stdout.contains("\"incomplete\""))
        })?;
        assert_eq!(listed(&world, *node, 7)?, sound);
    }
    assert!(
        runtime
            .block_on(client.list(ListSessionsRequest::default()))
            .is_err()
    );
    nothing_passes_for_whole(&world, &earlier[0].session_id, &lost)?;
    let later = ids(&runtime.block_on(create(&client, "later"))?);

    refused(&world, &restore, "Acknowledged writes")?;
    world
        .user(0)?
        .run(restore.split(' ').chain(["--yes"]))?
        .expect(0)?;
    runtime.block_on(insist(&client, note(&earlier[0].session_id, "back")))?;
    for node in &dead {
        let node = &mut world.cluster.nodes[*node];
        // it may end before it has told its addresses
        ensure!(node.restart().is_err() || node.ended()? == Some(78));
        ensure!(node.log()?.contains("removed"), "{}", node.log()?);
    }
    world.wait_until_placed(0, 3)?;
    assert_eq!(
        ids(&runtime.block_on(create(&client, "later"))?),
        later,
        "a retry"
    );
    for node in &alive {
        assert_eq!(listed(&world, *node, 0)?, &ids(&earlier) | &later);
    }
    Ok(())
}

fn nothing_passes_for_whole(world: &World, blocked: &str, lost: &[String]) -> Result<()> {
    let remedy = format!("start {}", lost.join(" or "));
    refused(world, &format!("show session {blocked}"), &remedy)?;
    // the client knows such a refusal by these words
    refused(
        world,
        &format!("ask --session {blocked} hello"),
        " has no quorum: ",
    )?;
    refused(
        world,
        "erase sessions --user admin --reason left --yes",
        &remedy,
    )?;
    refused(world, "create backup ../whole.backup", &remedy)?;
    let part = world.run(
        0,
        &["create", "backup", "../part.backup", "--allow-incomplete"],
    )?;
    part.expect(0)?;
    ensure!(part.stderr.contains("is incomplete"), "{}", part.stderr);
    for (chain, goes_on) in [("stale", false), ("fresh", true)] {
        let said = increment(world, chain)?.stderr;
        assert_eq!(
            said.contains("only the changes of the available shards"),
            goes_on,
            "{said}"
        );
    }
    let cluster = world.document(0, &["show", "cluster"])?;
    ensure!(
        cluster["health"] == "unavailable" && cluster.to_string().contains(&remedy),
        "{cluster:#}"
    );
    Ok(())
}

/// The chain `stale` ends before a key is dropped, so it must not keep its copy of a lost shard. The chain `fresh` may.
fn back_up_around_a_rotation(world: &World) -> Result<()> {
    increment(world, "stale")?.expect(0)?;
    world.run(0, &["rotate", "keys", "--wait"])?.expect(0)?;
    increment(world, "fresh")?.expect(0).map(drop)
}

fn increment(world: &World, chain: &str) -> Result<Ran> {
    let folder = world.cluster.nodes[0].data_dir().with_file_name(chain);
    std::fs::create_dir_all(&folder)?;
    world.run(
        0,
        &[
            "create",
            "backup",
            &folder.to_string_lossy(),
            "--incremental",
        ],
    )
}

fn refused(world: &World, line: &str, words: &str) -> Result<()> {
    let ran = world.user(0)?.run(line.split(' '))?;
    ensure!(
        ran.code != Some(0) && ran.stderr.contains(words),
        "{line}: {}",
        ran.transcript()
    );
    Ok(())
}

async fn create(client: &Client, name: &str) -> Result<Vec<SessionSummary>> {
    let create = |number| {
        client.create(CreateSessionRequest {
            request_id: format!("{name}-{number}"),
            title: name.to_owned(),
            project: "shop".to_owned(),
        })
    };
    Ok(try_join_all((0..SESSIONS).map(create)).await?)
}

fn ids<'s>(sessions: impl IntoIterator<Item = &'s SessionSummary>) -> BTreeSet<String> {
    sessions
        .into_iter()
        .map(|session| session.session_id.clone())
        .collect()
}

fn listed(world: &World, node: usize, exit_code: i32) -> Result<BTreeSet<String>> {
    let ran = world.run(node, &LIST)?;
    ran.expect(exit_code)?;
    let document = ran.document()?;
    let sessions = document["sessions"]
        .as_array()
        .with_context(|| ran.transcript())?;
    Ok(sessions
        .iter()
        .filter_map(|session| session["session_id"].as_str().map(str::to_owned))
        .collect())
}
