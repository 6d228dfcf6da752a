//! What people read: Markdown, and the commands of Mix tasks.

use super::modules::moved;
use super::*;

const README: &str = "# Shop\n\nCall `Shop.Cart.old/1`, or `Cart.old(x)` in short.\nNot `Shop.Cart.old/2`, `Other.old/1` or old.\n\n```elixir\nShop.Cart.old(1)\n```\n\nShop.Cart.old/1 is prose.\n";

fn documented() -> Sources {
    sources(&[
        ("CHANGELOG.md", "Adds Shop.Cart.old/1.\n"),
        ("README.md", README),
        (
            "lib/shop/cart.ex",
            "defmodule Shop.Cart do\n  def old(x), do: x\nend\n",
        ),
    ])
}

fn request(operation: Refactoring, target: &str, name: &str, mentions: bool) -> Request {
    Request {
        operation,
        target: target.to_owned(),
        name: name.to_owned(),
        mentions,
    }
}

#[test]
fn markdown_follows_where_it_is_code_and_else_when_asked() {
    let files = documented();
    let changed = |operation, target, name, mentions| {
        let request = request(operation, target, name, mentions);
        let plan = plan(&graph(&files), &files, &request).expect("a plan");
        assert!(plan.edits.iter().all(|edit| edit.path != "CHANGELOG.md"));
        let edit = plan.edits.iter().find(|edit| edit.path == "README.md");
        let splices = &edit.expect("the document changes").splices;
        let told = plan.warnings.iter().map(|it| (it.weight, it.line));
        (
            apply(README, splices).expect("splices fit"),
            told.collect::<Vec<_>>(),
        )
    };
    let function = |mentions| {
        changed(
            Refactoring::RenameFunction,
            "Shop.Cart.old/1",
            "new",
            mentions,
        )
    };
    let code = README
        .replace("`Shop.Cart.old/1`", "`Shop.Cart.new/1`")
        .replace("Shop.Cart.old(1)", "Shop.Cart.new(1)");
    assert_eq!(
        function(false),
        (code.clone(), vec![(Weight::Text, 3), (Weight::Text, 10)])
    );
    let all = code
        .replace("`Cart.old(x)`", "`Cart.new(x)`")
        .replace("Shop.Cart.old/1 is", "Shop.Cart.new/1 is");
    assert_eq!(function(true), (all, vec![]));
    let module = |mentions| {
        changed(
            Refactoring::RenameModule,
            "Shop.Cart",
            "Shop.Basket",
            mentions,
        )
    };
    let all = README.replace("Shop.Cart", "Shop.Basket");
    let code = all.replace("Shop.Basket.old/1 is", "Shop.Cart.old/1 is");
    assert_eq!(module(false), (code, vec![(Weight::Text, 10)]));
    assert_eq!(module(true), (all, vec![]));
}

#[test]
fn the_command_of_a_task_follows_where_mix_reads_it() {
    let task = "defmodule Mix.Tasks.Shop.Import do\n  use Mix.Task\n  def run(_), do: 1\nend\n";
    let project = "defmodule P do\n  def aliases, do: [setup: [\"ecto.create\", \"shop.import --all\"], x: \"shop.importer\"]\nend\n";
    let caller = "defmodule C do\n  # mix shop.import\n  def f, do: Mix.Task.run(\"shop.import\")\n  def g, do: System.cmd(\"mix\", [\"shop.import\"])\nend\n";
    let files = sources(&[
        ("README.md", "Run `mix shop.import`.\n"),
        ("lib/c.ex", caller),
        ("lib/mix/tasks/shop.import.ex", task),
        ("mix.exs", project),
    ]);
    let (after, plan) = moved(
        &files,
        "Mix.Tasks.Shop.Import",
        "Mix.Tasks.Shop.Load",
        false,
    )
    .expect("renamed");
    assert_eq!(
        after["mix.exs"],
        project.replace("shop.import ", "shop.load ")
    );
    assert_eq!(
        after["lib/c.ex"],
        caller.replace("run(\"shop.import", "run(\"shop.load")
    );
    let told: Vec<String> = plan
        .warnings
        .iter()
        .map(|it| format!("{}:{} {}", it.path, it.line, it.message))
        .collect();
    assert_eq!(
        told,
        [
            "lib/c.ex:4 a text mentions `mix shop.import`",
            "lib/mix/tasks/shop.import.ex:1 `mix shop.import` becomes `mix shop.load`; update scripts outside the project too",
            "lib/c.ex:2 a text mentions `mix shop.import`; pass --mentions to update it too",
        ]
    );
}
