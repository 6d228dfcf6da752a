//! A model with all tools is taken at its word, and sums up before a limit.

use super::*;
use crate::Tools;
use aiex_contract::{AskOptions, TurnLimits};

fn read() -> Vec<Line> {
    vec![Line::Calls(
        "read_file",
        r#"{"path":"lib/cart.ex"}"#.to_owned(),
    )]
}

fn limit(name: &str) -> TurnEnd {
    TurnEnd::LimitReached {
        limit: name.to_owned(),
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_is_guessed_and_a_failure_that_it_saw_is_not_told_again() {
    let offer = says(&marked("lib/money.ex", "defmodule Money do\nend"));
    let story = ask_with(
        Tools::All,
        "Make test/cart_test.exs pass.",
        vec![vec![write("lib/cart.ex", "broken")], vec![offer]],
    )
    .await;
    assert_eq!((story.asked, story.run.len()), (2, 1));
    assert!(
        story.answer.ends_with("compile failed."),
        "{}",
        story.answer
    );
}

#[tokio::test(start_paused = true)]
async fn a_repeated_call_runs_with_a_note_until_it_is_a_loop() {
    let story = ask_with(Tools::All, "why?", vec![read()]).await;
    assert_eq!(
        (story.end, story.asked, story.run.len()),
        (limit("repeated_calls"), 11, 10)
    );
    assert_eq!(story.told.matches("gave the same answer").count(), 9);
    assert!(story.told.contains("Sum up for the person"));
}

#[tokio::test(start_paused = true)]
async fn the_last_call_within_the_lower_limit_is_a_summary() {
    for (of_node, of_turn) in [(500, 5), (5, 500)] {
        let mut world =
            World::assembling([vec![read(); 4], vec![vec![says("Half done.")]]].concat());
        world.config.model_calls_max = of_node;
        let options = AskOptions {
            limits: TurnLimits {
                model_calls: Some(of_turn),
                ..Default::default()
            },
            ..Default::default()
        };
        let story = turn_in(
            world,
            Task::Ask {
                text: "why?".into(),
                options,
            },
            "",
        )
        .await;
        assert_eq!(
            (story.end, story.asked, &*story.answer),
            (limit("model_calls"), 5, "Half done.")
        );
    }
}

#[tokio::test(start_paused = true)]
async fn notes_alone_are_no_answer() {
    let story = ask_with(
        Tools::All,
        "why?",
        vec![vec![says("<notes>cents</notes>")], vec![says("Because.")]],
    )
    .await;
    assert_eq!(story.answer, "Because.");
}

#[tokio::test(start_paused = true)]
async fn a_wait_for_the_provider_is_shown_can_be_cancelled_and_has_an_end() {
    let busy = || {
        vec![vec![Line::Fails(aiex_llm::ErrorKind::Overloaded {
            retry_after_ms: Some(200_000),
        })]]
    };
    let world = World::assembling(busy());
    let (agent, _) = world.node_with_session().await;
    let mut client = world.work(&agent, 0).await;
    client.ask("r1").await;
    assert!(client.delta().await.starts_with("retrying in 200 s"));
    client
        .send(Incoming::CancelTurn {
            reason: String::new(),
        })
        .await;
    assert!(matches!(client.turn_end().await, TurnEnd::Cancelled { .. }));
    let story = ask_with(Tools::All, "why?", busy()).await;
    story.fails_with("on fire");
    assert_eq!(story.asked, 3);
}
