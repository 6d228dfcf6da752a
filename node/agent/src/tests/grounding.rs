//! What a model is told of a project, and what becomes of an answer that names things the project does not have.

use super::harness::{Client, World, says};
use crate::{Incoming, Prompt};
use aiex_session::{ContentBlock, Event, Task, TurnEnd};
use std::time::Duration;

const FILES: [(&str, &str); 5] = [
    (
        "mix.exs",
        "defmodule Shop.MixProject do\n  def project, do: [app: :shop, elixir: \"~> 1.14\"]\nend\n",
    ),
    (
        "lib/shop/price.ex",
        "defmodule Shop.Price do\n  @doc \"Adds two amounts.\"\n  def plus(a, b), do: a + b\nend\n",
    ),
    (
        "lib/shop/order.ex",
        "defmodule Shop.Order do\n  def total(lines), do: Enum.reduce(lines, 0, &Shop.Price.plus/2)\nend\n",
    ),
    (
        "lib/shop/stock/counter.ex",
        "defmodule Shop.Stock.Counter do\n  use GenServer\n  def init(count), do: {:ok, count}\nend\n",
    ),
    (
        "lib/shop/clock.ex",
        "defmodule Shop.Clock do\n  use GenServer\n  def init(_), do: {:ok, :ticking}\nend\n",
    ),
];
/// After this long nothing more comes of a node. The clock is paused.
const SILENCE: Duration = Duration::from_secs(30);
const MADE_UP: &str = "Shop.Price.refund/3 (lib/shop/nowhere.ex:99) pays back.";
const TRUE: &str = "Shop.Price.plus/2 (lib/shop/price.ex:3) adds; GenServer.call/3 is not used.";

fn explain() -> Task {
    Task::Explain {
        target: "Shop.Price".to_owned(),
    }
}

async fn start(world: &World, client: &Client, task: Task) {
    let prompt = Prompt {
        request_id: "r1".to_owned(),
        task,
        model: String::new(),
        workspace_id: world.project(&FILES),
    };
    client.send(Incoming::Prompt(prompt)).await;
}

/// The texts of every answer, in order.
async fn answers(world: &World) -> Vec<String> {
    let events = world.events().await;
    let replies = events.iter().filter_map(|recorded| match &recorded.event {
        Event::ModelReplied { content, .. } => Some(content),
        _ => None,
    });
    let text = |block: &ContentBlock| match block {
        ContentBlock::Text { text } => text.clone(),
        _ => String::new(),
    };
    replies
        .map(|content| content.iter().map(text).collect())
        .collect()
}

async fn answered(task: Task, first: &str, second: &str) -> World {
    let world = World::assembling(vec![vec![says(first)], vec![says(second)]]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.watch(&agent, 0).await;
    start(&world, &client, task).await;
    assert_eq!(client.turn_end().await, TurnEnd::Completed);
    agent.shutdown().await;
    world
}

#[tokio::test(start_paused = true)]
async fn the_prompt_carries_what_the_analysis_knows() {
    let told = answered(explain(), TRUE, "").await.model.told();
    for known in [
        "Project: shop, Elixir ~> 1.14.",
        "Adds two amounts",
        "lib/shop/price.ex:",
        "## Used by",
        "Shop.Order",
    ] {
        assert!(told.contains(known), "no {known:?} in\n{told}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_module_is_written_after_the_nearest_of_its_kind() {
    let task = Task::CreateModule {
        name: "Shop.Stock.Gauge".to_owned(),
        kind: "genserver".to_owned(),
        description: "measures".to_owned(),
        fields: Vec::new(),
        dry_run: true,
    };
    let told = answered(task, "Done.", "").await.model.told();
    assert!(
        told.contains("belongs in lib/shop/stock/gauge.ex"),
        "{told}"
    );
    let place = |text: &str| {
        told.find(text)
            .unwrap_or_else(|| panic!("no {text:?} in\n{told}"))
    };
    let nearest = place("Shop.Stock.Counter, an example of a genserver module here");
    assert!(nearest < place("Shop.Clock, an example of a genserver module here"));
    assert!(told.contains("{:ok, :ticking}"), "{told}");
}

#[tokio::test(start_paused = true)]
async fn a_target_that_is_not_there_costs_no_question() {
    let world = World::assembling(vec![vec![says("It is a fine module.")]]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.watch(&agent, 0).await;
    let target = "Shop.Prize".to_owned();
    start(&world, &client, Task::Explain { target }).await;
    let TurnEnd::Failed { message, .. } = client.turn_end().await else {
        panic!("it did not fail")
    };
    assert!(message.contains("did you mean Shop.Price?"), "{message}");
    assert!(world.model.asked().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_true_answer_stays_as_it_is() {
    let world = answered(explain(), TRUE, MADE_UP).await;
    assert_eq!(answers(&world).await, [TRUE]);
}

#[tokio::test(start_paused = true)]
async fn a_model_that_made_something_up_is_told_and_asked_again() {
    let world = answered(explain(), MADE_UP, TRUE).await;
    let answers = answers(&world).await;
    assert_eq!(answers.len(), 2, "{answers:?}");
    assert_eq!(answers[1], TRUE);
    let told = world.model.told();
    let wrong = "The project does not have: `Shop.Price.refund/3`, `lib/shop/nowhere.ex:99`.";
    assert!(told.contains(wrong), "{told}");
}

#[tokio::test(start_paused = true)]
async fn what_is_still_made_up_is_marked_for_the_person() {
    let world = answered(explain(), MADE_UP, MADE_UP).await;
    assert_eq!(world.model.asked().len(), 2, "it is asked again once");
    let marked = "not found in the project: `Shop.Price.refund/3`, `lib/shop/nowhere.ex:99` (excluded and hidden files were not searched)";
    let answers = answers(&world).await;
    assert!(answers[1].ends_with(marked), "{answers:?}");
}

#[tokio::test(start_paused = true)]
async fn a_list_of_made_up_names_says_that_it_is_cut() {
    let many: String = (0..21).map(|n| format!("Shop.Gift{n} ")).collect();
    let world = answered(explain(), &many, &many).await;
    let answers = answers(&world).await;
    let cut = "(Only the first 20 names that were not found are listed.)";
    assert!(answers[1].ends_with(cut), "{answers:?}");
}

#[tokio::test(start_paused = true)]
async fn a_correction_survives_its_node_at_every_boundary() {
    let story = |events: Vec<aiex_session::Recorded>| -> Vec<Event> {
        events.into_iter().map(|recorded| recorded.event).collect()
    };
    let whole = story(answered(explain(), MADE_UP, MADE_UP).await.events().await);
    assert!(whole.len() >= 9, "{whole:#?}");
    for seq in 1..whole.len() as u64 {
        let world = World::assembling(vec![vec![says(MADE_UP)], vec![says(MADE_UP)]]);
        let (dying, store) = world.node_with_session().await;
        let mut before = world.watch(&dying, 0).await;
        store.die_after(seq, false);
        start(&world, &before, explain()).await;
        let silence = tokio::time::timeout(SILENCE, before.turn_end());
        assert!(silence.await.is_err(), "event {seq} was not the end");
        let (next, _) = world.node();
        let mut after = world.watch(&next, 0).await;
        start(&world, &after, explain()).await;
        assert_eq!(after.turn_end().await, TurnEnd::Completed, "after {seq}");
        assert_eq!(story(world.events().await), whole, "died after event {seq}");
        next.shutdown().await;
    }
}
