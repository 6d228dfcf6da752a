//! Modules named without an alias: `Module.concat(…)` and quoted atoms. And aliases that something else needs.

use super::modules::moved;
use super::*;

/// One file that names `Shop.Cart`, which becomes `new`.
fn check(before: &str, new: &str, expected: &str) {
    let sources = sources(&[
        (
            "lib/shop/cart.ex",
            "defmodule Shop.Cart do\n  def f, do: 1\nend\n",
        ),
        ("lib/cart.ex", "defmodule Cart do\nend\n"),
        ("lib/use.ex", before),
    ]);
    let (after, _) = moved(&sources, "Shop.Cart", new, false)
        .unwrap_or_else(|error| panic!("{before}: {error}"));
    assert_eq!(after["lib/use.ex"], expected, "{before}");
}

#[test]
fn joined_names_follow() {
    for (before, expected) in [
        (
            "Module.concat(Shop, Cart).f()",
            "Module.concat(Shop, Basket).f()",
        ),
        (
            "Module.safe_concat(Shop, Cart)",
            "Module.safe_concat(Shop, Basket)",
        ),
        (
            "Module.concat([Shop, Cart])",
            "Module.concat([Shop, Basket])",
        ),
        ("Module.concat([Shop.Cart])", "Module.concat([Shop.Basket])"),
        (
            "Module.concat([\"Shop\", \"Cart\"])",
            "Module.concat([Shop.Basket])",
        ),
        ("Module.concat(Shop, :Cart)", "Module.concat([Shop.Basket])"),
        (
            "Module.concat(Shop, \"Cart\")",
            "Module.concat([Shop.Basket])",
        ),
        (
            "defmodule Shop do\n  def f, do: Module.concat(__MODULE__, Cart)\nend",
            "defmodule Shop do\n  def f, do: Module.concat(__MODULE__, Basket)\nend",
        ),
        ("Module.concat(Other, Cart)", "Module.concat(Other, Cart)"),
        (
            "Module.concat(Other, Shop.Cart)",
            "Module.concat(Other, Shop.Cart)",
        ),
        (":\"Elixir.Shop.Cart\".f()", ":\"Elixir.Shop.Basket\".f()"),
        (
            "apply(:\"Elixir.Shop.Cart\", :f, [])",
            "apply(:\"Elixir.Shop.Basket\", :f, [])",
        ),
    ] {
        check(before, "Shop.Basket", expected);
    }
    check(
        "Module.concat(Shop, Cart)",
        "Store.Basket",
        "Module.concat([Store.Basket])",
    );
}

#[test]
fn a_part_of_a_joined_name_is_no_module() {
    let text = "Module.concat(Shop, Cart)\n";
    let before = sources(&[
        ("lib/cart.ex", "defmodule Cart do\nend\n"),
        ("lib/use.ex", text),
    ]);
    let (after, _) = moved(&before, "Cart", "Basket", false).expect("renamed");
    assert_eq!(after["lib/use.ex"], text);
}

#[test]
fn names_put_together_at_run_time_are_told() {
    let before = sources(&[
        (
            "lib/shop/kinds/text.ex",
            "defmodule Shop.Kinds.Text do\nend\n",
        ),
        (
            "lib/use.ex",
            "def f(name), do: Module.concat(Shop.Kinds, name)\n",
        ),
    ]);
    let (_, plan) = moved(&before, "Shop.Kinds.Text", "Shop.Kinds.Prose", false).expect("renamed");
    let told: Vec<&str> = plan.warnings.iter().map(|it| it.message.as_str()).collect();
    assert_eq!(
        told,
        ["a name is built dynamically here, and may be Shop.Kinds.Text"]
    );
}

#[test]
fn calls_through_such_names_lead_to_their_functions() {
    let text = "defmodule Use do\n  def a, do: Module.concat(Shop, Cart).f()\n  def b, do: :\"Elixir.Shop.Cart\".f()\nend\n";
    let before = sources(&[
        (
            "lib/shop/cart.ex",
            "defmodule Shop.Cart do\n  def f, do: 1\nend\n",
        ),
        ("lib/use.ex", text),
    ]);
    let (after, plan) = renamed(&before, "Shop.Cart.f/0", "go").expect("renamed");
    assert_eq!(after["lib/use.ex"], text.replace(".f()", ".go()"));
    assert_eq!(plan.warnings, []);
}

#[test]
fn an_alias_that_is_there_on_purpose_stays() {
    let module =
        |alias: &str| format!("defmodule A do\n  {alias}\n\n  field(:title, \"Text\")\nend\n");
    for alias in [
        "alias Kinds.Text, warn: false",
        "alias Kinds.{Line, Text}, warn: false",
    ] {
        let before = sources(&[("lib/a.ex", &module(alias))]);
        let request = Request {
            operation: Refactoring::OrganizeAliases,
            target: "lib/a.ex".to_owned(),
            name: String::new(),
            mentions: false,
        };
        let plan = plan(&graph(&before), &before, &request).expect("a plan");
        assert_eq!(plan.edits, [], "{alias}");
    }
    // Its short name is what the other side knows.
    let before = sources(&[
        ("lib/text.ex", "defmodule Kinds.Text do\nend\n"),
        ("lib/a.ex", &module("alias Kinds.Text, warn: false")),
    ]);
    let (after, _) = moved(&before, "Kinds.Text", "Kinds.Prose", false).expect("renamed");
    let expected = module("alias Kinds.Prose, as: Text, warn: false");
    assert_eq!(after["lib/a.ex"], expected);
}
