//! A model that cannot be asked: what the offline engine knows is answered all the same.

use super::harness::{Line, World};
use crate::{Incoming, Prompt};
use aiex_llm::ErrorKind;
use aiex_session::{ContentBlock, Event, Task, TurnEnd};

const FILES: [(&str, &str); 1] = [(
    "lib/shop/price.ex",
    "defmodule Shop.Price do\n  @doc \"Adds two amounts.\"\n  def plus(a, b), do: a + b\nend\n",
)];

/// Has a task done by a cluster whose only model fails; gives its end and the last answer.
async fn done(task: Task) -> (TurnEnd, String) {
    let world = World::assembling(vec![vec![Line::Fails(ErrorKind::Unavailable {
        retry_after_ms: 0,
    })]]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.watch(&agent, 0).await;
    let prompt = Prompt {
        request_id: "r1".to_owned(),
        task,
        model: String::new(),
        workspace_id: world.project(&FILES),
    };
    client.send(Incoming::Prompt(prompt)).await;
    let end = client.turn_end().await;
    agent.shutdown().await;
    let events = world.events().await;
    let answer = events
        .iter()
        .rev()
        .find_map(|recorded| match &recorded.event {
            Event::ModelReplied { content, .. } => Some(content),
            _ => None,
        });
    let text = |block: &ContentBlock| match block {
        ContentBlock::Text { text } => text.clone(),
        _ => String::new(),
    };
    let answer = answer.map(|content| content.iter().map(text).collect());
    (end, answer.unwrap_or_default())
}

#[tokio::test(start_paused = true)]
async fn a_task_that_needs_no_model_is_done_without_it() {
    let target = "Shop.Price".to_owned();
    let (end, answer) = done(Task::Explain { target }).await;
    assert_eq!(end, TurnEnd::Completed);
    assert!(answer.contains("Adds two amounts"), "{answer}");
    assert!(
        answer.contains("`scripted` failed, so no model was used: "),
        "{answer}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_question_that_needs_one_fails() {
    let text = "why?".to_owned();
    let (end, answer) = done(Task::ask(text)).await;
    assert!(matches!(end, TurnEnd::Failed { .. }), "{end:?}");
    assert_eq!(answer, "");
}
