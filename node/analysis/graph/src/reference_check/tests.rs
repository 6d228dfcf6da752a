//! Answers about a small shop: what is there stays, what was made up is named.

use super::*;
use crate::graph::CodeGraph;
use aiex_reading::analyze_file;
use std::collections::BTreeMap;
use std::sync::Arc;

const FILES: [(&str, &str); 8] = [
    (
        "mix.exs",
        "defmodule Shop.MixProject do\n  def deps, do: [{:phoenix, \"~> 1.7\"}, {:core, path: \"../core\"}]\nend\n",
    ),
    (
        "lib/shop/price.ex",
        "defmodule Shop.Price do
  @type t :: integer()
  defstruct [:amount]
  def plus(a, b \\\\ 0), do: a + b
  def free?(a), do: a == 0
  defp hidden, do: Decimal.new(1)
end
",
    ),
    (
        "lib/shop/stock.ex",
        "defmodule Shop.Stock do
  use GenServer
  def start_link(_), do: GenServer.start_link(__MODULE__, 0, name: Shop.StockServer)
  def init(state), do: {:ok, state}
end
",
    ),
    (
        "lib/shop/repo.ex",
        "defmodule Shop.Repo do\n  use Ecto.Repo, otp_app: :shop\nend\n",
    ),
    (
        "lib/shop/units.ex",
        "defmodule Shop.Units do\n  for unit <- [:kilo], do: def unquote(unit)(), do: 1\nend\n",
    ),
    (
        "lib/shop_web.ex",
        "defmodule ShopWeb do
  def controller do
    quote do
      use Phoenix.Controller
      use Gettext, backend: ShopWeb.Gettext
    end
  end
  defmacro __using__(which), do: apply(__MODULE__, which, [])
end
",
    ),
    (
        "lib/shop_web/page_controller.ex",
        "defmodule ShopWeb.PageController do\n  use ShopWeb, :controller\n  def index(conn, _), do: conn\nend\n",
    ),
    (
        "lib/shop/task.ex",
        "defmodule Shop.Task do\n  def run, do: 1\nend\n",
    ),
];

fn wrong(text: &str) -> Vec<String> {
    checked(text).names
}

fn checked(text: &str) -> Unfounded {
    let sources: BTreeMap<String, String> = FILES
        .iter()
        .map(|(path, text)| ((*path).to_owned(), (*text).to_owned()))
        .collect();
    let analyses: Vec<_> = FILES
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)))
        .collect();
    unfounded(&CodeGraph::build(&analyses), &sources, text)
}

#[test]
fn what_is_there_is_founded() {
    for text in [
        "`Shop.Price.plus/2` (lib/shop/price.ex:4), also `plus/1` and Shop.Price.plus/1.",
        "Price.free?/1 is short for Shop.Price.free?; is it Shop.Price.plus? See ./lib/shop/price.ex:4-5.",
        "`%Shop.Price{}` is a `Shop.Price.t()` with Shop.Price.amount; Shop.Price.hidden/0 is private.",
        "Everything below Shop and Shop.Price/Shop.Stock, Elixir.Shop.Price too.",
        "The process Shop.StockServer, Shop.Stock.child_spec/1, Shop.Stock.handle_call/3.",
        "Shop.Repo.insert_all/3 and Shop.Units.kilo/0 come from macros.",
        "ShopWeb.PageController.index/2 runs under ShopWeb.PageController.action/2.",
        "price.ex:4 and lib/shop/price.ex, or any *_test.exs or user.ex.",
    ] {
        assert_eq!(wrong(text), [""; 0], "{text}");
    }
}

#[test]
fn what_others_give_is_not_judged() {
    for text in [
        "Enum.mapp/2, Task.async/1, GenServer.call/3, :gen_server.call/2, Ecto.Multi.new/0",
        "Decimal.add/2, Phoenix.Tokens.sign/3, Core.twice/1, deps/phoenix/lib/phoenix.ex:10000",
        "https://hexdocs.pm/shop/Shop.Nothing.html and /usr/lib/x/y.ex:1. The Rest. Is. README.md",
    ] {
        assert_eq!(wrong(text), [""; 0], "{text}");
    }
}

#[test]
fn what_was_made_up_is_named_as_written_and_once() {
    let text = "Shop.Price.refund/3 (lib/shop/nowhere.ex:99) calls `Shop.Gift`, Price.refund and Shop.Price.plus/3, \
                then Shop.Price.refund/3 again; see price.ex:400, ShopWeb.PageController.delete/2 and Shop.Stock.sell/1.";
    let expected = [
        "Shop.Price.refund/3",
        "lib/shop/nowhere.ex:99",
        "Shop.Gift",
        "Price.refund",
        "Shop.Price.plus/3",
        "price.ex:400",
        "ShopWeb.PageController.delete/2",
        "Shop.Stock.sell/1",
    ];
    assert_eq!(wrong(text), expected);
}

#[test]
fn a_check_that_stops_early_says_so() {
    let numbered = |name: &str, count: usize| -> String {
        (0..count).map(|n| format!("{name}{n} ")).collect()
    };
    let (judged, reported) = (Some(CheckLimit::Judged), Some(CheckLimit::Reported));
    for (before, names, limit) in [
        (
            numbered("Shop.Gift", UNFOUNDED_MAX - 1),
            UNFOUNDED_MAX,
            None,
        ),
        (
            numbered("Shop.Gift", UNFOUNDED_MAX),
            UNFOUNDED_MAX,
            reported,
        ),
        (numbered("Word", JUDGED_MAX - 1), 1, None),
        (numbered("Word", JUDGED_MAX), 0, judged),
        ("Word ".repeat(JUDGED_MAX), 1, None),
    ] {
        let found = checked(&format!("{before}Shop.Last"));
        assert_eq!((found.names.len(), found.limit), (names, limit));
    }
}
