//! What a step, a turn and a restart cost does not grow with the session, and compacting loses nothing that a replay has.

use super::harness::{Client, Ledger, Line, World, outcome, permit, says};
use crate::session_memory::{SessionMemory, evolve};
use crate::{Agent, ContextQuestion, Error, Outgoing};
use aiex_security::{SessionFork, SessionRead, SessionWrite};
use aiex_session::{
    Compaction, CompactionStrategy, ErrorCode, Event, EventStore, SessionChange, SessionId, Task,
    TurnEnd,
};

/// A model that reads one file a turn, in a window that some ten of them fill.
fn world() -> World {
    let reads = Line::Calls("read_file", r#"{"path":"lib/a.ex"}"#.to_owned());
    let mut world = World::assembling(vec![vec![reads], vec![says("The answer was read.")]]);
    world.config.prompt_tokens_max = 12_000;
    world
}

async fn turns(client: &mut Client, numbers: std::ops::Range<usize>) {
    for number in numbers {
        let text = format!("Never forget rule {number}.");
        client.prompt(&format!("r{number}"), Task::ask(text)).await;
        let (call_id, _) = client.tool_call().await;
        let text = format!("word {number} ").repeat(200);
        client.result(&call_id, outcome(&text)).await;
        assert_eq!(client.turn_end().await, TurnEnd::Completed);
    }
}

async fn compactions(world: &World) -> Vec<Compaction> {
    let events = world.events().await.into_iter();
    let compactions = events.filter_map(|recorded| match recorded.event {
        Event::ConversationCompacted(compaction) => Some(compaction),
        _ => None,
    });
    compactions.collect()
}

async fn at_the_end(world: &World, agent: &Agent) -> Client {
    world
        .work(agent, world.kept.head(world.session).await.unwrap())
        .await
}

#[tokio::test(start_paused = true)]
async fn a_step_is_two_appends_and_reads_nothing() {
    let world = world();
    let (agent, store) = world.node_with_session().await;
    let mut client = at_the_end(&world, &agent).await;
    let before = (store.appends(), store.events_read());
    turns(&mut client, 0..30).await;
    assert!(compactions(&world).await.len() >= 2);
    // beside the step: the turn's start, and the intent and the answer of its last call
    assert_eq!(
        (store.appends(), store.events_read()),
        (before.0 + 30 * (2 + 3), before.1)
    );
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn a_restart_reads_a_snapshot_and_a_tail_that_give_what_all_events_give() {
    let world = world();
    let (agent, _) = world.node_with_session().await;
    turns(&mut at_the_end(&world, &agent).await, 0..100).await;
    agent.shutdown().await;
    let mut replayed = SessionMemory::default();
    for recorded in &world.events().await {
        evolve(
            &mut replayed.state,
            &mut replayed.earlier,
            &mut replayed.unsaved,
            recorded,
        );
    }
    let (agent, store) = world.node();
    let loaded = SessionMemory::load(&*store, world.session).await.unwrap();
    assert!((&loaded.state, &loaded.earlier) == (&replayed.state, &replayed.earlier));
    assert!(loaded.state.head > 800 && loaded.state.messages.len() < 80);
    assert!(store.events_read() < 300, "{} events", store.events_read());
    turns(&mut at_the_end(&world, &agent).await, 100..101).await;
    let told = world.model.told();
    for wanted in ["Never forget rule 0.", "Never forget rule 99.", "Elixir"] {
        assert!(told.contains(wanted), "{wanted} is lost");
    }
    // only a compaction changes what a prompt begins with, also over the restart
    let prompts = world.model.prompts();
    let changes = prompts.windows(2).filter(|it| !it[1].starts_with(&it[0]));
    let compactions = compactions(&world).await;
    assert_eq!(changes.count(), compactions.len());
    assert!(
        compactions
            .iter()
            .all(|it| it.tokens_after < it.tokens_before)
    );
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn a_cluster_with_older_nodes_gets_the_same_prompts_and_no_new_event() {
    let mut prompts = Vec::new();
    for level in [3, 4] {
        let mut world = world();
        world.feature_level = level;
        let (agent, _) = world.node_with_session().await;
        turns(&mut at_the_end(&world, &agent).await, 0..25).await;
        agent.shutdown().await;
        assert_eq!(compactions(&world).await.is_empty(), level == 3);
        prompts.push(world.model.prompts());
    }
    assert!(prompts[0] == prompts[1]);
}

#[tokio::test(start_paused = true)]
async fn each_strategy_keeps_what_it_says() {
    for (strategy, kept, lost) in [
        (
            CompactionStrategy::Summary,
            "Answered: The answer",
            "word 4",
        ),
        (
            CompactionStrategy::Requests,
            "Asked: Never forget rule 0",
            "The answer",
        ),
        (CompactionStrategy::Window, "word 4", "rule 0"),
    ] {
        let mut world = world();
        world.config.prompt_tokens_max = 8_500;
        let (agent, _) = world.node_with_session().await;
        turns(&mut at_the_end(&world, &agent).await, 0..5).await;
        let writer = permit("ana", SessionWrite);
        let compact = || agent.update(&writer, world.session, SessionChange::Compact { strategy });
        let head = compact().await.unwrap();
        assert_eq!(compact().await, Ok(head), "a repeat saves nothing");
        assert_eq!(
            compactions(&world).await.last().map(|it| it.strategy),
            Some(strategy)
        );
        let question = ContextQuestion {
            prompt: "and now?".to_owned(),
            ..Default::default()
        };
        let reader = permit("ana", SessionRead);
        let prompt = agent
            .show_context(&reader, Some(world.session), question)
            .await
            .unwrap();
        let text = format!("{:?}", prompt.messages);
        assert!(
            text.contains(kept) && !text.contains(lost),
            "{strategy:?}: {text}"
        );
        assert!(prompt.system.contains("Elixir"));
        let mut client = at_the_end(&world, &agent).await;
        client.ask("last").await;
        client.tool_call().await;
        let refused = compact().await;
        assert!(matches!(
            refused,
            Err(Error::Rejected {
                code: ErrorCode::Conflict,
                ..
            })
        ));
        agent.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_reads_back_to_its_turn_and_a_fork_is_written_in_batches() {
    let world = world();
    let (agent, store) = world.node_with_session().await;
    let mut client = at_the_end(&world, &agent).await;
    turns(&mut client, 0..60).await;
    client.ask("edits").await;
    let (call_id, _) = client.tool_call().await;
    let change = r#""changes":[{"path":"lib/a.ex","before":"old","after":"new"}]"#;
    client
        .result(&call_id, outcome("ok").replace(r#""changes":[]"#, change))
        .await;
    client.serve(&mut Ledger::default()).await;
    for number in 0..10 {
        client.ask(&format!("later{number}")).await;
        client.serve(&mut Ledger::default()).await;
    }

    let (appends, target) = (store.appends(), SessionId::from_bytes([8; 16]));
    let forker = permit("ana", SessionFork);
    let copy = agent
        .fork(&forker, world.session, 0, target, None)
        .await
        .unwrap();
    assert!(copy.1.head_seq > 560 && store.appends() - appends <= 5);
    assert!(world.kept.read(target, 1, usize::MAX).await.unwrap() == world.events().await[1..]);
    assert_eq!(
        agent.fork(&forker, world.session, 0, target, None).await,
        Ok(copy)
    );

    let read = store.events_read();
    client.prompt("undo", Task::Undo { turn: 0 }).await;
    let asked = client.until(|frame| match frame {
        Outgoing::ApprovalRequest { arguments, .. } => Some(arguments.clone()),
        _ => None,
    });
    assert!(asked.await.contains(r#""content":"old""#));
    assert_eq!(store.events_read() - read, 128);
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn half_a_fork_is_not_listed() {
    let world = world();
    let (agent, store) = world.node_with_session().await;
    turns(&mut at_the_end(&world, &agent).await, 0..60).await;
    let (forker, lister, target) = (
        permit("ana", SessionFork),
        permit("ana", aiex_security::SessionList),
        SessionId::from_bytes([8; 16]),
    );
    store.pass(1);
    store.fail([super::harness::Fault::WaitedInVain; 8]);
    for listed in [1, 2] {
        assert_eq!(
            agent
                .fork(&forker, world.session, 0, target, None)
                .await
                .is_ok(),
            listed == 2
        );
        assert!(world.kept.head(target).await.unwrap() > 0);
        assert_eq!(
            agent
                .list(&lister, Default::default())
                .await
                .unwrap()
                .sessions
                .len(),
            listed
        );
        store.heal();
    }
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn an_answer_above_a_mebibyte_is_kept() {
    let answer = "A line of the answer.\n".repeat(60_000);
    let world = World::new(vec![vec![says(&answer)]]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.watch(&agent, 0).await;
    for request in ["r1", "r2", "r3"] {
        client.ask(request).await;
        assert_eq!(client.turn_end().await, TurnEnd::Completed);
    }
    // nobody counts the tokens of the offline engine; two such answers are compacted by their bytes
    let messages = world.state().await.messages;
    assert_eq!(messages.len(), 2);
    assert!(aiex_contract::text_of(&messages[1].content).starts_with(&answer));
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn the_prompt_before_a_compaction_asks_for_notes() {
    let reads = |at| vec![Line::Calls("read_file", format!(r#"{{"path":"{at}"}}"#))];
    let mut world = World::assembling((0..24).map(reads).chain([vec![says("Done.")]]).collect());
    world.config.prompt_tokens_max = 64_000;
    let (agent, _) = world.node_with_session().await;
    let mut client = at_the_end(&world, &agent).await;
    client.ask("r1").await;
    for number in 0..24 {
        let (call_id, _) = client.tool_call().await;
        client
            .result(&call_id, outcome(&format!("word {number} ").repeat(1_500)))
            .await;
    }
    let prompts = world.model.prompts();
    let prompts = Vec::from_iter(prompts.iter().map(|it| format!("{it:?}")));
    let compacted = prompts
        .windows(2)
        .position(|it| it[1].len() < it[0].len())
        .unwrap();
    assert_eq!(
        prompts.iter().position(|it| it.contains("<notes>")),
        Some(compacted)
    );
    agent.shutdown().await;
}
