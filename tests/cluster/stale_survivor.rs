//! A shard continues from a replica that was down, while a client and a node remember what it lost.
//!
//! The chaos scenario `restores` has backups, rotations, erasures and the audit log.

use super::harness::World;
use super::note_stream::{insist, note};
use aiex_client::{Client, OpenSession, SessionStream, StreamItem};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{CreateSessionRequest, GetSessionRequest, ListShardsRequest, SessionSummary};
use aiex_tests::wait_until;
use anyhow::{Context as _, Result};
use std::time::Duration;
use tokio::runtime::Runtime;

const WITHIN: Duration = Duration::from_secs(120);

#[test]
fn nobody_goes_on_from_what_a_stale_survivor_lacks() -> Result<()> {
    let mut world = World::of_five(Some("[cluster]\ntimeout_factor = 2\n"))?;
    let runtime = Runtime::new()?;
    let client = runtime.block_on(world.client(&world.cluster.nodes[0].address))?;
    let shards = runtime
        .block_on(client.list_shards(ListShardsRequest {}))?
        .shards;
    let shard = shards
        .iter()
        .find(|shard| !shard.replicas.contains(&"n1".to_owned()))
        .context("n1 has every shard")?;
    let place = |nth: usize| shard.replicas[nth][1..].parse::<usize>().map(|id| id - 1);
    let (_, older) = runtime.block_on(create_on(&client, "older", shard.shard))?;
    wait_until("every replica has the session", WITHIN, || {
        let listed = runtime.block_on(client.list_shards(ListShardsRequest {}))?;
        Ok(listed.shards.iter().all(|shard| shard.lag == 0))
    })?;

    world.cluster.nodes[place(0)?].stop()?;
    runtime.block_on(insist(&client, note(&older.session_id, "lost")))?;
    let mut stream = runtime.block_on(attach_and_catch_up(&client, &older.session_id))?;
    // This node has no replica, but from now on it has the session's key in memory.
    let (request, younger) = runtime.block_on(create_on(&client, "younger", shard.shard))?;
    runtime.block_on(client.get(with_events(&younger.session_id)))?;

    world.cluster.nodes[place(1)?].kill()?;
    world.cluster.nodes[place(2)?].kill()?;
    world.cluster.nodes[place(0)?].restart()?;
    let lost = shard.replicas[1..].join(",");
    wait_until("the quorum is restored", WITHIN, || {
        Ok(world
            .run(0, &["restore", "quorum", "--lost", &lost, "--yes"])?
            .code
            == Some(0))
    })?;
    world.wait_until_placed(0, 3)?;

    runtime.block_on(async {
        // The new event has the number of the lost one.
        insist(&client, note(&older.session_id, "kept")).await?;
        let refusal = loop {
            if let Err(error) = tokio::time::timeout(WITHIN, stream.next()).await? {
                break error;
            }
        };
        assert_eq!(refusal.code, ErrorCode::Conflict, "{refusal}");

        // A retry creates the lost session again, with the same id and another key.
        assert_eq!(client.create(request).await?.session_id, younger.session_id);
        insist(&client, note(&younger.session_id, "kept")).await?;
        assert_eq!(
            client
                .get(with_events(&younger.session_id))
                .await?
                .events
                .len(),
            2
        );
        Ok(())
    })
}

async fn create_on(
    client: &Client,
    name: &str,
    shard: u32,
) -> Result<(CreateSessionRequest, SessionSummary)> {
    for number in 0..500 {
        let request = CreateSessionRequest {
            request_id: format!("{name}-{number}"),
            title: name.to_owned(),
            project: "shop".to_owned(),
        };
        let created = client.create(request.clone()).await?;
        if created.shard == shard {
            return Ok((request, created));
        }
    }
    anyhow::bail!("no session is on shard {shard}")
}

async fn attach_and_catch_up(client: &Client, session: &str) -> Result<SessionStream> {
    let open = OpenSession {
        reconnect_deadline_ms: 600_000,
        ..OpenSession::new(session, 0)
    };
    let mut stream = SessionStream::open(client, open).await?;
    while !matches!(stream.next().await?, StreamItem::CaughtUp { .. }) {}
    Ok(stream)
}

fn with_events(session: &str) -> GetSessionRequest {
    GetSessionRequest {
        session_id: session.to_owned(),
        include_events: true,
        ..GetSessionRequest::default()
    }
}
