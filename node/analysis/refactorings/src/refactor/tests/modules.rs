//! Renaming a module: every `Shop.Cart` or `Cart` that must change stands between `«»`.

use super::*;

/// Applies a rename and gives the files by their new paths, with the warnings.
pub(super) fn moved(
    before: &Sources,
    old: &str,
    new: &str,
    mentions: bool,
) -> Result<(Sources, Plan), Error> {
    let request = Request {
        operation: Refactoring::RenameModule,
        target: old.to_owned(),
        name: new.to_owned(),
        mentions,
    };
    let plan = plan(&graph(before), before, &request)?;
    let mut after = before.clone();
    for edit in &plan.edits {
        let text = after.remove(&edit.path).expect("a known file");
        let path = edit.moved_to.as_ref().unwrap_or(&edit.path);
        after.insert(
            path.clone(),
            apply(&text, &edit.splices).expect("splices fit"),
        );
    }
    Ok((after, plan))
}

/// One file that names `Shop.Cart`, renamed to `new`.
fn check(before: &str, new: &str, expected: &str) {
    let sources = sources(&[
        (
            "lib/shop/cart.ex",
            "defmodule Shop.Cart do\n  defstruct [:a]\n\n  defmodule Item do\n  end\nend\n",
        ),
        ("lib/shop/other.ex", "defmodule Shop.Cart.Other do\nend\n"),
        ("lib/use.ex", before),
    ]);
    let (after, _) = moved(&sources, "Shop.Cart", new, false)
        .unwrap_or_else(|error| panic!("{before}: {error}"));
    assert_eq!(after["lib/use.ex"], expected, "{before}");
    // These cannot know how the name was written before.
    let loses = ["as: Cart", "Cart.Other", "{"]
        .iter()
        .any(|part| expected.contains(part) || before.contains(part));
    if !loses {
        let (back, _) = moved(&after, new, "Shop.Cart", false)
            .unwrap_or_else(|error| panic!("{before}, back: {error}"));
        assert_eq!(back, sources, "there and back again");
    }
}

#[test]
fn names_are_followed_through_aliases() {
    for (before, expected) in [
        (
            "Shop.Cart.f(%Shop.Cart{a: 1})",
            "Shop.Basket.f(%Shop.Basket{a: 1})",
        ),
        (
            "alias Shop.Cart\nCart.f(%Cart{}, Cart.Item)",
            "alias Shop.Basket\nBasket.f(%Basket{}, Basket.Item)",
        ),
        (
            "alias Shop.Cart, as: C\nC.f(C.Item)",
            "alias Shop.Basket, as: C\nC.f(C.Item)",
        ),
        (
            "alias Shop.Cart.Item\nItem.f()",
            "alias Shop.Basket.Item\nItem.f()",
        ),
        ("alias Shop\nShop.Cart.f()", "alias Shop\nShop.Basket.f()"),
        (
            "alias Shop.{Cart, Order}\nCart.f(Order)",
            "alias Shop.{Basket, Order}\nBasket.f(Order)",
        ),
        (
            "alias Shop.Cart\nCart.Other.f(Cart)",
            "alias Shop.Basket\nShop.Cart.Other.f(Basket)",
        ),
        (
            "defmodule M do\n  alias Shop.Cart\n  alias Other.Basket\n  def f, do: Cart.f(Basket)\nend",
            "defmodule M do\n  alias Shop.Basket, as: Cart\n  alias Other.Basket\n  def f, do: Cart.f(Basket)\nend",
        ),
        (
            "defmacro __using__(_) do\n  quote do\n    alias Shop.Cart\n  end\nend",
            "defmacro __using__(_) do\n  quote do\n    alias Shop.Basket, as: Cart\n  end\nend",
        ),
        (
            "if a do\n  alias Shop.Cart\n  Cart.f()\nend\nCart.f()",
            "if a do\n  alias Shop.Basket\n  Basket.f()\nend\nCart.f()",
        ),
        (
            "alias Shop.Cart\n~H\"<Cart.list a={Shop.Cart.f()} /> Cart\"",
            "alias Shop.Basket\n~H\"<Basket.list a={Shop.Basket.f()} /> Cart\"",
        ),
        (
            "defimpl P, for: Shop.Cart do\nend",
            "defimpl P, for: Shop.Basket do\nend",
        ),
        (
            "Shop.Cartridge.f(:\"Elixir.Shop.Cart\", \"Shop.Cart\")\nCart.f()",
            "Shop.Cartridge.f(:\"Elixir.Shop.Basket\", \"Shop.Cart\")\nCart.f()",
        ),
    ] {
        check(before, "Shop.Basket", expected);
    }
}

#[test]
fn a_new_name_space_leaves_its_old_group() {
    for (before, expected) in [
        (
            "alias Shop.{Cart, Order, Price}\nCart.f()",
            "alias Shop.{Order, Price}\nalias Store.Cart\nCart.f()",
        ),
        (
            "  alias Shop.{Cart, Order}\n  Cart.f()",
            "  alias Shop.Order\n  alias Store.Cart\n  Cart.f()",
        ),
        (
            "alias Shop.Cart.{Item}\nItem.f()",
            "alias Store.Cart.{Item}\nItem.f()",
        ),
    ] {
        check(before, "Store.Cart", expected);
    }
}

const CART: &str = "defmodule Shop.Cart do
  @moduledoc \"\"\"
  Shop.Cart holds items.

      iex> Shop.Cart.size([])
      0
  \"\"\"
  # Shop.Cart
  def size(_), do: __MODULE__.Item.size()

  defmodule Item do
    def size, do: 0
  end
end
";

#[test]
fn files_tests_examples_and_running_parts_follow() {
    let before = sources(&[
        ("lib/shop/cart.ex", CART),
        (
            "test/shop/cart_test.exs",
            "defmodule Shop.CartTest do\n  use ExUnit.Case\n  doctest Shop.Cart\nend\n",
        ),
        (
            "config/config.exs",
            "import Config\nconfig :shop, Shop.Cart, size: 1\n",
        ),
        (
            "lib/shop/application.ex",
            "defmodule Shop.Application do\n  def start do\n    children = [{Shop.Cart, []}]\n  end\nend\n",
        ),
    ]);
    let (after, plan) = moved(&before, "Shop.Cart", "Shop.Stock.Basket", false).expect("renamed");
    let paths: Vec<&str> = after.keys().map(String::as_str).collect();
    assert_eq!(
        paths,
        [
            "config/config.exs",
            "lib/shop/application.ex",
            "lib/shop/stock/basket.ex",
            "test/shop/stock/basket_test.exs"
        ]
    );
    let basket = &after["lib/shop/stock/basket.ex"];
    assert!(
        basket.contains("iex> Shop.Stock.Basket.size([])"),
        "{basket}"
    );
    assert!(
        basket.contains("  Shop.Cart holds items.") && basket.contains("# Shop.Cart"),
        "{basket}"
    );
    assert!(
        after["test/shop/stock/basket_test.exs"].starts_with("defmodule Shop.Stock.BasketTest do")
    );
    let warned: Vec<(&str, u32)> = plan
        .warnings
        .iter()
        .map(|w| (w.path.as_str(), w.line))
        .collect();
    assert_eq!(
        warned,
        [
            ("config/config.exs", 2),
            ("lib/shop/application.ex", 3),
            ("lib/shop/cart.ex", 3),
            ("lib/shop/cart.ex", 8)
        ]
    );
    let (after, plan) = moved(&before, "Shop.Cart", "Shop.Basket", true).expect("renamed");
    assert!(!after["lib/shop/basket.ex"].contains("Cart"));
    assert_eq!(plan.warnings.len(), 2, "{:?}", plan.warnings);
}

#[test]
fn module_names_that_cannot_be() {
    let before = sources(&[
        ("lib/a.ex", "defmodule A do\n  defmodule B do\n  end\nend\n"),
        ("lib/c.ex", "defmodule C do\nend\n"),
        ("lib/d.ex", "defmodule D do\n  C.f(\nend\n"),
        ("lib/t.ex", "defmodule Mix.Tasks.T do\nend\n"),
    ]);
    for (old, new, reason) in [
        ("A", "C", "C already exists in lib/c.ex"),
        ("A", "c", "capital letter"),
        ("A", "Enum", "Elixir itself"),
        ("X", "Y", "no module X"),
        ("C", "E", "lib/d.ex does not parse"),
        ("Mix.Tasks.T", "E", "finds its tasks by this name"),
    ] {
        let error = moved(&before, old, new, false).expect_err(new).to_string();
        assert!(error.contains(reason), "{old} {new}: {error}");
    }
    let before = sources(&[("lib/a.ex", "defmodule A do\n  defmodule B do\n  end\nend\n")]);
    let error = moved(&before, "A.B", "C", false)
        .expect_err("nested")
        .to_string();
    assert!(error.contains("must begin with A"), "{error}");
}

#[test]
fn a_file_that_is_opened_by_its_path_stays() {
    let cart = ("lib/shop/cart.ex", "defmodule Shop.Cart do\nend\n");
    for (opens, moves) in [
        ("File.read!(\"lib/shop/cart.ex\")", false),
        (
            "Path.join([File.cwd!(), \"lib\", \"shop\", \"cart.ex\"])",
            false,
        ),
        ("File.read!(\"lib/shop/golf_cart.ex\")", true),
    ] {
        let before = sources(&[cart, ("test/other_test.exs", opens)]);
        let (after, plan) = moved(&before, "Shop.Cart", "Shop.Basket", false).unwrap();
        assert_eq!(after.contains_key("lib/shop/basket.ex"), moves, "{opens}");
        assert_eq!(plan.warnings.is_empty(), moves, "{plan:?}");
    }
}

#[test]
fn only_a_view_with_a_controller_is_bound_to_its_name() {
    let before = sources(&[
        (
            "lib/item_controller.ex",
            "defmodule W.ItemController do\n  def show(conn, _), do: render(conn, :show)\nend\n",
        ),
        (
            "lib/item_json.ex",
            "defmodule W.ItemJSON do\n  def show(_), do: %{}\nend\n",
        ),
        (
            "lib/other_json.ex",
            "defmodule W.OtherJSON do\n  def show(_), do: %{}\nend\n",
        ),
    ]);
    let error = moved(&before, "W.ItemJSON", "W.Thing", false).expect_err("its controller");
    assert!(error.to_string().contains("W.ItemController"), "{error}");
    let (_, plan) = moved(&before, "W.OtherJSON", "W.Thing", false).expect("no controller");
    assert_eq!(plan.warnings, []);
}
