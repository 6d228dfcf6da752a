//! Limits by the clock.

use super::harness::{Ledger, Line, World, says};
use aiex_session::TurnEnd;

const MINUTE_MS: i64 = 60_000;

fn calling(tools: &[&'static str]) -> World {
    let call = |(at, tool)| vec![Line::Calls(tool, format!(r#"{{"path":"{at}"}}"#))];
    let calls = tools.iter().copied().enumerate().map(call);
    let mut world = World::new(calls.chain([vec![says("done")]]).collect());
    world.config.turn_ms_max = 3_600_000;
    world
}

#[tokio::test(start_paused = true)]
async fn time_without_an_executor_does_not_count() {
    let world = calling(&["read_file"]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.watch(&agent, 0).await;
    client.ask("r1").await;
    client
        .until(|frame| match frame {
            crate::Outgoing::Event(recorded) => {
                matches!(recorded.event, aiex_session::Event::ToolCallIntended { .. }).then_some(())
            }
            _ => None,
        })
        .await;
    world.pass_ms(600 * MINUTE_MS);
    let mut executor = world.work(&agent, 0).await;
    let end = executor.serve(&mut Ledger::default()).await;
    assert_eq!(end, Some(TurnEnd::Completed));
}

#[tokio::test(start_paused = true)]
async fn time_at_a_question_does_not_count_on_any_node() {
    let world = calling(&["write_file"]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.work(&agent, 0).await;
    client.ask("r1").await;
    client.approval().await;
    world.pass_ms(90 * MINUTE_MS);
    agent.shutdown().await;
    let (agent, _) = world.node();
    let mut client = world.work(&agent, 0).await;
    let call = client.approval().await;
    world.pass_ms(90 * MINUTE_MS);
    client.answer(&call, true).await;
    let end = client.serve(&mut Ledger::default()).await;
    assert_eq!(end, Some(TurnEnd::Completed));
}

#[tokio::test(start_paused = true)]
async fn work_before_a_takeover_still_counts() {
    let world = calling(&["read_file", "read_file"]);
    let (agent, _) = world.node_with_session().await;
    let (mut client, mut ledger) = (world.work(&agent, 0).await, Ledger::default());
    client.ask("r1").await;
    let (call, name) = client.tool_call().await;
    world.pass_ms(40 * MINUTE_MS);
    client.result(&call, ledger.run(&call, &name)).await;
    client.tool_call().await;
    agent.shutdown().await;
    world.pass_ms(600 * MINUTE_MS);
    let (agent, _) = world.node();
    let mut client = world.work(&agent, 0).await;
    client.tool_call().await;
    world.pass_ms(20 * MINUTE_MS + 1);
    let limit = "time".to_owned();
    assert_eq!(client.turn_end().await, TurnEnd::LimitReached { limit });
}

#[tokio::test(start_paused = true)]
async fn an_executor_that_never_answers_loses_the_call() {
    let mut world = World::new(vec![
        vec![Line::Calls("read_file", "{}".to_owned())],
        vec![says("x")],
    ]);
    world.config.tool_call_ms_max = 60_000;
    let (agent, _) = world.node_with_session().await;
    let mut other = world.work(&agent, 0).await;
    let mut stuck = world.work(&agent, 0).await;
    stuck.ask("r1").await;
    let (call, _) = stuck.tool_call().await;
    let (again, _) = other.tool_call().await;
    assert_eq!(again, call);
    let mut ledger = Ledger::default();
    let outcome = ledger.run(&again, "read_file");
    other.result(&again, outcome).await;
    assert_eq!(other.turn_end().await, TurnEnd::Completed);
    assert_eq!(stuck.serve(&mut ledger).await, None, "it was let go");
}

#[tokio::test(start_paused = true)]
async fn a_session_without_clients_is_put_away_and_taken_up_again() {
    let world = World::new(vec![vec![says("x")]]);
    let (agent, _) = world.node_with_session().await;
    let client = world.watch(&agent, 0).await;
    let sender = client.attachment.sender();
    drop(client);
    sender.ended().await;
    assert_eq!(agent.at_work(), 0);
    let mut client = world.watch(&agent, 0).await;
    client.ask("r1").await;
    assert_eq!(client.turn_end().await, TurnEnd::Completed);
}
