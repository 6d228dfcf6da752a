//! Another node owns the session from one moment to the next: the turn goes on there, and nothing is done twice.

use super::harness::{Client, Ledger, Line, World, outcome, says};
use crate::{Error, Outgoing};
use aiex_session::{ErrorCode, Recorded, TurnEnd};

const NEXT: u64 = 2;

fn writing() -> World {
    World::new(vec![
        vec![Line::Calls("write_file", r#"{"path":"a"}"#.to_owned())],
        vec![says("written")],
    ])
}

/// Reads what is left; the client must be told to attach again, and why.
async fn is_let_go(client: &mut Client) {
    let (code, retryable) = client.refusal().await;
    assert_eq!((code, retryable), (ErrorCode::Unavailable, true));
    assert_eq!(client.next().await, None);
}

fn last_seen(client: &Client) -> u64 {
    client.seen.last().map_or(0, |recorded| recorded.seq)
}

async fn both_saw_everything(before: Client, after: Client, world: &World) {
    let seen: Vec<Recorded> = before.seen.into_iter().chain(after.seen).collect();
    assert_eq!(seen, world.events().await, "a gap or a repeat");
}

#[tokio::test(start_paused = true)]
async fn a_question_that_waits_for_a_person_is_asked_again_by_the_next_owner() {
    let world = writing();
    let (old, store) = world.node_with_session().await;
    let mut before = world.work(&old, 0).await;
    before.ask("r1").await;
    let call = before.approval().await;
    store.hand_over(NEXT, true);
    is_let_go(&mut before).await;
    assert_eq!(old.at_work(), 0);
    let refused = Client::try_attach(&old, world.session, 0, None).await;
    assert_eq!(refused.err(), Some(Error::Elsewhere { owner: Some(NEXT) }));

    let (next, _) = world.node();
    let mut after = world.work(&next, last_seen(&before)).await;
    assert_eq!(after.approval().await, call);
    after.answer(&call, true).await;
    let end = after.serve(&mut Ledger::default()).await;
    assert_eq!(end, Some(TurnEnd::Completed));
    both_saw_everything(before, after, &world).await;
}

#[tokio::test(start_paused = true)]
async fn an_owner_that_has_not_heard_of_its_successor_writes_nothing() {
    let world = writing();
    let (old, store) = world.node_with_session().await;
    let mut before = world.work(&old, 0).await;
    before.ask("r1").await;
    let call = before.approval().await;
    let events = world.events().await;
    store.hand_over(NEXT, false);
    // the number fits: nobody has written since
    before.answer(&call, true).await;
    is_let_go(&mut before).await;
    assert_eq!(world.events().await, events);

    let (next, _) = world.node();
    let mut after = world.work(&next, last_seen(&before)).await;
    let end = after.serve(&mut Ledger::default()).await;
    assert_eq!(end, Some(TurnEnd::Completed));
    both_saw_everything(before, after, &world).await;
}

#[tokio::test(start_paused = true)]
async fn who_has_seen_more_than_an_old_owner_is_sent_away() {
    let world = writing();
    let (old, store) = world.node_with_session().await;
    let _waiting = world.watch(&old, 0).await;
    store.hand_over(NEXT, false);
    let (next, _) = world.node();
    let mut client = world.work(&next, 0).await;
    client.ask("r1").await;
    client.approval().await;
    let refused = Client::try_attach(&old, world.session, last_seen(&client), None).await;
    assert_eq!(refused.err(), Some(Error::Elsewhere { owner: None }));
}

#[tokio::test(start_paused = true)]
async fn an_answer_in_the_making_is_asked_for_again_and_the_old_one_is_dropped() {
    let world = World::new(vec![vec![says("one "), Line::Waits, says("two")]]);
    let (old, store) = world.node_with_session().await;
    let mut before = world.watch(&old, 0).await;
    before.ask("r1").await;
    before.delta().await;
    store.hand_over(NEXT, true);
    is_let_go(&mut before).await;

    let (next, _) = world.node();
    let mut after = world.watch(&next, last_seen(&before)).await;
    after.shown = before.shown.clone();
    after
        .until(|frame| matches!(frame, Outgoing::AnswerRestarted { .. }).then_some(()))
        .await;
    world.model.go_on();
    world.model.go_on();
    after.turn_end().await;
    assert_eq!(after.shown, "one two");
    let replies = world.types().await;
    let replies = replies.iter().filter(|kind| **kind == "model_replied");
    assert_eq!(replies.count(), 1);
}

#[tokio::test(start_paused = true)]
async fn what_a_turn_has_used_counts_for_the_next_owner() {
    let calls = || vec![Line::Calls("read_file", "{}".to_owned())];
    let mut world = World::new(vec![calls(), calls(), calls()]);
    world.config.model_calls_max = 2;
    let (old, store) = world.node_with_session().await;
    let mut before = world.work(&old, 0).await;
    before.ask("r1").await;
    let (call, _) = before.tool_call().await;
    store.hand_over(NEXT, true);
    is_let_go(&mut before).await;

    let (next, _) = world.node();
    let mut after = world.work(&next, last_seen(&before)).await;
    let (again, _) = after.tool_call().await;
    assert_eq!(again, call);
    after.result(&again, outcome("text")).await;
    let limit = "model_calls".to_owned();
    let end = after.serve(&mut Ledger::default()).await;
    assert_eq!(end, Some(TurnEnd::LimitReached { limit }));
    assert_eq!(world.model.asked().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn the_time_of_a_turn_stands_still_while_nobody_owns_it() {
    let world = writing();
    let (old, store) = world.node_with_session().await;
    let mut before = world.work(&old, 0).await;
    before.ask("r1").await;
    before.approval().await;
    store.hand_over(NEXT, true);
    is_let_go(&mut before).await;
    world.pass_ms(60 * 60 * 1000 + 1);
    let (next, _) = world.node();
    let mut after = world.work(&next, last_seen(&before)).await;
    let end = after.serve(&mut Ledger::default()).await;
    assert_eq!(end, Some(TurnEnd::Completed));
}

/// Waiting costs no task: the session is put away with its turn, and whoever comes takes it up.
#[tokio::test(start_paused = true)]
async fn a_turn_without_clients_waits_in_the_log_alone() {
    let world = writing();
    let (agent, _) = world.node_with_session().await;
    let mut client = world.work(&agent, 0).await;
    client.ask("r1").await;
    let call = client.approval().await;
    let (sender, seen) = (client.attachment.sender(), last_seen(&client));
    drop(client);
    sender.ended().await;
    assert_eq!(agent.at_work(), 0);
    let mut again = world.work(&agent, seen).await;
    assert_eq!(again.approval().await, call);
    again.answer(&call, true).await;
    let end = again.serve(&mut Ledger::default()).await;
    assert_eq!(end, Some(TurnEnd::Completed));
}
