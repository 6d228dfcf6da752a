//! A conversation only grows: what a model was shown stays where it stood, and what changed since is said.

use super::harness::{Client, Line, World, says};
use crate::{ContextQuestion, Incoming, Prompt};
use aiex_security::SessionRead;
use aiex_session::{Task, TurnEnd};

const CART: &str = "defmodule Shop.Cart do\n  @moduledoc \"What a customer wants to buy.\"\n\n  def total(items), do: Enum.sum_by(items, & &1.price)\nend\n";
const ORDER: &str =
    "defmodule Shop.Order do\n  def price(cart), do: Shop.Cart.total(cart.items) + 5\nend\n";
const MIX: &str = "defmodule Shop.MixProject do\n  use Mix.Project\n  def project, do: [app: :shop, version: \"0.1.0\", elixir: \"~> 1.14\", deps: []]\nend\n";
const TEST: &str = "defmodule Shop.CartTest do\n  use ExUnit.Case, async: true\n\n  test \"sums prices\" do\n    assert Shop.Cart.total([%{price: 2}]) == 2\n  end\nend\n";

fn shop(cart: &str) -> [(&str, &str); 6] {
    [
        (
            ".formatter.exs",
            "[inputs: [\"{lib,test}/**/*.{ex,exs}\"]]\n",
        ),
        ("lib/shop/cart.ex", cart),
        ("lib/shop/order.ex", ORDER),
        ("mix.exs", MIX),
        ("test/shop/cart_test.exs", TEST),
        ("test/test_helper.exs", "ExUnit.start()\n"),
    ]
}

async fn ask(client: &mut Client, request_id: &str, text: &str, workspace_id: String) {
    let prompt = Prompt {
        request_id: request_id.to_owned(),
        task: Task::ask(text.to_owned()),
        model: String::new(),
        workspace_id,
    };
    client.send(Incoming::Prompt(prompt)).await;
    assert_eq!(client.turn_end().await, TurnEnd::Completed);
}

#[tokio::test(start_paused = true)]
async fn over_ten_turns_each_prompt_begins_like_the_one_before() {
    let world = World::assembling(vec![vec![says("It sums the prices of a cart's items.")]]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.watch(&agent, 0).await;
    let questions = [
        "what does Shop.Cart do?",
        "who calls it?",
        "what is its risk?",
        "and the order?",
        "which prices?",
        "is it tested?",
        "what is missing?",
        "how are items kept?",
        "why a sum?",
        "what next?",
    ];
    for (number, question) in questions.iter().enumerate() {
        ask(
            &mut client,
            &format!("r{number}"),
            question,
            world.project(&shop(CART)),
        )
        .await;
    }
    let prompts = world.model.prompts();
    let size = |parts: &[String]| parts.iter().map(String::len).sum::<usize>();
    for pair in prompts.windows(2) {
        assert!(
            pair[1].starts_with(&pair[0]),
            "a prompt changed what was said"
        );
    }
    let sent: usize = prompts.iter().map(|prompt| size(prompt)).sum();
    let new: usize = size(&prompts[prompts.len() - 1]);
    assert!(new * 5 < sent, "{new} of {sent} bytes were new");
    let share = |pair: &[Vec<String>]| size(&pair[0]) * 100 / size(&pair[1]);
    let shares: Vec<usize> = prompts.windows(2).map(share).collect();
    assert!(
        shares.iter().skip(1).all(|share| *share >= 90),
        "{shares:?}"
    );
    assert!(prompts[0].concat().contains("def total(items)"));
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn a_file_that_changed_since_it_was_shown_is_said_so() {
    let world = World::assembling(vec![vec![says("I see.")]]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.watch(&agent, 0).await;
    ask(
        &mut client,
        "r1",
        "what does lib/shop/cart.ex do?",
        world.project(&shop(CART)),
    )
    .await;
    ask(
        &mut client,
        "r2",
        "and lib/shop/cart.ex in short?",
        world.project(&shop(CART)),
    )
    .await;
    let prompts = world.model.prompts();
    assert_eq!(
        prompts[1].concat().matches("What a customer wants").count(),
        1,
        "shown twice"
    );
    let changed = CART.replace("total", "sum");
    ask(
        &mut client,
        "r3",
        "what does lib/shop/cart.ex do now?",
        world.project(&shop(&changed)),
    )
    .await;
    let told = world.model.told();
    assert!(
        told.contains("Changed since you saw them, by somebody else: lib/shop/cart.ex."),
        "{told}"
    );
    assert!(told.contains("def sum(items)"), "{told}");
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn only_named_files_are_shown_with_the_task_last() {
    let world = World::assembling(vec![vec![says("I see.")]]);
    let (agent, _) = world.node_with_session().await;
    let mut client = world.watch(&agent, 0).await;
    let text = "Add a function empty?/1 to Shop.Cart and a test for it".to_owned();
    let question = ContextQuestion {
        prompt: text.clone(),
        workspace_id: world.project(&shop(CART)),
        model: "scripted".to_owned(),
    };
    let read = super::harness::permit("ana", SessionRead);
    let shown = agent.show_context(&read, None, question).await.unwrap();
    let items: Vec<(&str, &str, u32)> = shown
        .items
        .iter()
        .map(|item| (item.kind.name(), item.source.as_str(), item.tokens))
        .collect();
    let sources: Vec<&str> = items
        .iter()
        .filter(|item| item.0 == "code")
        .map(|item| item.1)
        .collect();
    assert_eq!(sources[..2], ["situation", "project"], "{items:?}");
    assert_eq!(sources[2..], ["lib/shop/cart.ex"], "{items:?}");
    let code: u32 = items
        .iter()
        .filter(|item| item.0 == "code")
        .map(|item| item.2)
        .sum();
    assert!(code < 400, "{items:?}");
    let last = shown
        .messages
        .last()
        .and_then(|message| message.content.last());
    assert_eq!(last, Some(&aiex_session::ContentBlock::Text { text }));
    ask(&mut client, "r1", "x", String::new()).await;
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn all_commands_share_one_beginning() {
    let tasks = [
        Task::ask("why?".to_owned()),
        Task::Explain {
            target: "Shop.Cart".to_owned(),
        },
    ];
    let mut begins = Vec::new();
    for task in tasks {
        let world = World::assembling(vec![vec![says("It sums.")]]);
        let (agent, _) = world.node_with_session().await;
        let mut client = world.watch(&agent, 0).await;
        let prompt = Prompt {
            request_id: "r1".to_owned(),
            task,
            model: String::new(),
            workspace_id: world.project(&shop(CART)),
        };
        client.send(Incoming::Prompt(prompt)).await;
        client.turn_end().await;
        begins.push(world.model.prompts()[0][0].clone());
        agent.shutdown().await;
    }
    assert_eq!(begins[0], begins[1]);
}

#[tokio::test(start_paused = true)]
async fn a_small_model_gets_a_small_prompt() {
    let mut world = World::assembling(vec![vec![Line::Says("It sums.".to_owned())]]);
    world.config.route = vec![crate::RouteLimits {
        model: "scripted".to_owned(),
        context_window: Some(8_192),
        output_tokens_max: Some(1_200),
        temperature: None,
        tools: crate::Tools::Few,
    }];
    let (agent, _) = world.node();
    let question = ContextQuestion {
        prompt: "Add a function empty?/1 to Shop.Cart and a test for it".to_owned(),
        workspace_id: world.project(&shop(CART)),
        model: "scripted".to_owned(),
    };
    let read = super::harness::permit("ana", SessionRead);
    let shown = agent.show_context(&read, None, question).await.unwrap();
    assert_eq!(shown.budget_tokens, 6_992);
    assert!(shown.total_tokens < 900, "{:?}", shown.items);
    // it does what stands beside the request
    let [.., how, request] = &shown.items[..] else {
        panic!("{:?}", shown.items);
    };
    assert!(
        how.text
            .starts_with("To change files, write each one whole"),
        "{how:?}"
    );
    assert_eq!(request.kind, aiex_context::ItemKind::Prompt);
    agent.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn a_model_without_tools_is_shown_what_the_code_calls() {
    let mut world = World::assembling(vec![vec![says("It sums.")]]);
    world.config.route = vec![crate::RouteLimits {
        model: "scripted".to_owned(),
        context_window: Some(8_192),
        output_tokens_max: Some(1_200),
        temperature: None,
        tools: crate::Tools::None,
    }];
    let (agent, _) = world.node();
    let cart = "defmodule Shop.Cart do\n  def total(items), do: items |> Enum.sum() |> Euro.whole()\nend\n";
    let words = "defmodule Shop.Total do\n  def wrong(total), do: total\n\n  def cart(cart), do: cart\nend\n";
    let euro = "defmodule Euro do\n  def whole(x), do: div(x, 100)\nend\n";
    let files = [
        ("lib/cart.ex", cart),
        ("lib/euro.ex", euro),
        ("lib/total.ex", words),
        ("mix.exs", MIX),
    ];
    let question = ContextQuestion {
        prompt: "The total of Shop.Cart is wrong. Mend it.".to_owned(),
        workspace_id: world.project(&files),
        model: "scripted".to_owned(),
    };
    let read = super::harness::permit("ana", SessionRead);
    let shown = agent.show_context(&read, None, question).await.unwrap();
    let reason = |path: &str| {
        let item = shown.items.iter().find(|item| item.source == path);
        item.map(|item| item.reason.clone())
    };
    assert_eq!(
        reason("lib/euro.ex").as_deref(),
        Some("called by lib/cart.ex; whole"),
        "{:?}",
        shown.items
    );
    assert!(
        !shown
            .items
            .iter()
            .any(|item| item.kind == aiex_context::ItemKind::Tools)
    );
    agent.shutdown().await;
}
