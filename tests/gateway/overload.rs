//! A node whose calls in flight are at their limit.

use crate::gateway::client::Client;
use crate::gateway::harness::{World, script};
use aiex_client::{Endpoints, OpenSession, SessionStream, StreamItem, Token};
use aiex_proto::v1::workspaces_client::WorkspacesClient;
use aiex_proto::v1::{CreateSessionRequest, Prompt};
use aiex_tests::{metric_total, wait_until};
use anyhow::{Result, ensure};
use serde_json::json;
use std::time::Duration;
use tokio::task::JoinSet;

const WITHIN: Duration = Duration::from_secs(60);

/// More uploads than a node admits, none of which ends.
async fn fill(endpoint: &str, token: &str) -> Result<JoinSet<()>> {
    let mut held = JoinSet::new();
    for _ in 0..12 {
        let channel = tonic::transport::Endpoint::new(endpoint.to_owned())?
            .connect()
            .await?;
        for _ in 0..50 {
            let mut client = WorkspacesClient::new(channel.clone());
            let mut request = tonic::Request::new(futures_util::stream::pending());
            request
                .metadata_mut()
                .insert("authorization", format!("Bearer {token}").parse()?);
            held.spawn(async move { drop(client.upload(request).await) });
        }
    }
    Ok(held)
}

#[test]
fn a_full_node_says_how_long_to_wait_and_takes_the_prompt_afterwards() -> Result<()> {
    let (world, runtime) = (World::start(script(), "")?, tokio::runtime::Runtime::new()?);
    let (token, endpoint) = (
        world.node.token()?,
        format!("http://{}", world.node.address),
    );
    let client = runtime.block_on(aiex_client::Client::connect(
        Endpoints::parse(&endpoint)?,
        Token::new(&token)?,
    ))?;
    let session = runtime.block_on(client.create(CreateSessionRequest {
        request_id: "01900000-0000-7000-8000-000000000001".into(),
        project: "shop".into(),
        ..Default::default()
    }))?;
    let held = runtime.block_on(fill(&endpoint, &token))?;
    let shed = || metric_total(&world.node, "aiex_shed_total");
    wait_until("the node is full", WITHIN, || Ok(shed()? >= 88))?;

    let task = json!({"task": "ask", "text": "Hi"});
    let body = json!({"project": "shop", "files": {}, "task": task}).to_string();
    let answer = Client::connect(&world.node.address)?.ask(
        "/aiex/v1/turns",
        &format!("authorization: Bearer {token}\r\n"),
        body.as_bytes(),
    )?;
    ensure!(
        answer.status == 503 && answer.headers.contains("retry-after: 1"),
        "{}{}",
        answer.headers,
        answer.body
    );
    world.aiex("list models")?;
    runtime.block_on(client.for_running_turn().create(CreateSessionRequest {
        request_id: "subtask".into(),
        project: "shop".into(),
        ..Default::default()
    }))?;

    let before = shed()?;
    let turn = async {
        let mut stream =
            SessionStream::open(&client, OpenSession::new(session.session_id, 0)).await?;
        stream.prompt(Prompt {
            request_id: "one".into(),
            task_json: task.to_string(),
            model: "over-openai".into(),
            ..Default::default()
        });
        while !matches!(stream.next().await?, StreamItem::Event(it) if it.r#type == "turn_finished")
        {
        }
        anyhow::Ok(())
    };
    std::thread::scope(|scope| {
        scope.spawn(|| {
            wait_until("the prompt is refused", WITHIN, || Ok(shed()? > before)).unwrap();
            assert!(world.provider.requests().is_empty());
            drop(held);
        });
        runtime.block_on(async { tokio::time::timeout(WITHIN, turn).await })?
    })?;
    ensure!(world.provider.requests().len() == 1);
    Ok(())
}
