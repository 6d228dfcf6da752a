//! Graphs of small projects.

use super::{CodeGraph, Resolution, Target};
use aiex_reading::analyze_file;
use std::sync::Arc;

const CART: &str = r#"
defmodule Shop.Cart do
  import Shop.Money, only: [cents: 1]
  alias Shop.Item
  @doc """
      iex> Shop.Cart.total([])
      0
  """
  def total(items, opts \\ []), do: items |> Enum.map(&Item.price/1) |> cents() |> add(opts)
  defp add(sum, _opts), do: sum
  defdelegate load(id), to: Item
  def fail, do: raise(Shop.Broken, "x")
  def size(thing), do: Shop.Size.size(thing)
end
defmodule Shop.Broken do
  defexception [:message]
end
defprotocol Shop.Size do
  def size(thing)
end
defimpl Shop.Size, for: List do
  def size(list), do: Shop.Money.cents(list)
end
"#;

const ITEM: &str = "
defmodule Shop.Item do
  use Shop.Money
  def price(item), do: item.price
  def load(id), do: id
end
defmodule Shop.Money do
  defmacro __using__(_), do: nil
  def cents(x), do: x
  defp secret, do: 1
  def open, do: secret()
end
";

const TEST: &str = "
defmodule Shop.CartTest do
  alias Shop.Cart
  doctest Cart
  test \"total\", do: assert Cart.total([]) == 0
  test \"far\", do: assert help() == 1
  defp help, do: Cart.load(1)
end
";

fn graph() -> CodeGraph {
    let files = [
        ("lib/cart.ex", CART),
        ("lib/item.ex", ITEM),
        ("test/cart_test.exs", TEST),
    ];
    let files: Vec<_> = files
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)))
        .collect();
    CodeGraph::build(&files)
}

/// Lists the callers of a function as `module.function line how`.
fn callers(
    graph: &CodeGraph,
    module: &str,
    name: &str,
    arity: u8,
) -> Vec<(String, u32, Resolution)> {
    let edges = graph.callers(module, name, arity);
    edges
        .iter()
        .map(|edge| {
            (
                edge.call.from_module.clone(),
                edge.call.line,
                edge.resolution,
            )
        })
        .collect()
}

#[test]
fn calls_find_their_definitions() {
    let graph = graph();
    for (module, name, arity, expected) in [
        (
            "Shop.Item",
            "price",
            1,
            ("Shop.Cart", 9, Resolution::Remote),
        ),
        ("Shop.Cart", "add", 2, ("Shop.Cart", 9, Resolution::Local)),
        (
            "Shop.Item",
            "load",
            1,
            ("Shop.Cart", 11, Resolution::Delegate),
        ),
        (
            "Shop.Size",
            "size",
            1,
            ("Shop.Cart", 13, Resolution::Remote),
        ),
        (
            "Shop.Size.List",
            "size",
            1,
            ("Shop.Size", 0, Resolution::Protocol),
        ),
        (
            "Shop.Money",
            "__using__",
            1,
            ("Shop.Item", 3, Resolution::Use),
        ),
        (
            "Shop.Cart",
            "total",
            1,
            ("Shop.CartTest", 5, Resolution::Remote),
        ),
    ] {
        let (from, line, how) = expected;
        assert_eq!(
            callers(&graph, module, name, arity),
            [(from.to_owned(), line, how)],
            "{module}.{name}"
        );
    }
    let cents = callers(&graph, "Shop.Money", "cents", 1);
    assert!(
        cents.contains(&("Shop.Cart".to_owned(), 9, Resolution::Import)),
        "{cents:?}"
    );
    assert!(graph.edges().any(|edge| edge.resolution == Resolution::Exception && edge.to_module == "Shop.Broken"));
}

#[test]
fn tests_are_found_over_helpers_protocols_and_doctests() {
    let graph = graph();
    let reach = |module: &str, name: &str, arity| -> Vec<(String, u8)> {
        graph
            .tests_reaching(module, name, arity)
            .iter()
            .map(|reach| (reach.test.name.clone(), reach.distance))
            .collect()
    };
    assert_eq!(reach("Shop.Item", "load", 1), [("far".to_owned(), 3)]);
    assert_eq!(
        reach("Shop.Cart", "total", 2),
        [("doctest Cart".to_owned(), 1), ("total".to_owned(), 1)]
    );
    assert_eq!(reach("Shop.Money", "open", 0), []);
    assert_eq!(reach("Shop.Item", "price", 1), [("total".to_owned(), 2)]);
}

#[test]
fn targets_are_understood() {
    let graph = graph();
    let module = |name: &str| Target::Module {
        name: name.to_owned(),
    };
    let function = |name: &str, arity| Target::Function {
        module: "Shop.Cart".to_owned(),
        name: name.to_owned(),
        arity,
    };
    let path = || "lib/cart.ex".to_owned();
    for (typed, expected) in [
        ("lib/cart.ex", Target::File { path: path() }),
        (
            "./lib/cart.ex:12",
            Target::Line {
                path: path(),
                line: 12,
            },
        ),
        ("cart.ex", Target::File { path: path() }),
        ("Shop.Cart", module("Shop.Cart")),
        ("Elixir.Shop.Cart", module("Shop.Cart")),
        ("Cart", module("Shop.Cart")),
        ("Shop.Cart.total/1", function("total", 1)),
        ("&Cart.total/2", function("total", 2)),
        ("Cart.add", function("add", 2)),
    ] {
        assert_eq!(graph.resolve(typed), Ok(expected), "{typed}");
    }
}

#[test]
fn misses_get_suggestions() {
    let graph = graph();
    for (typed, candidate) in [
        ("Shop.Crat", "Shop.Cart"),
        ("Cart.totl/1", "Shop.Cart.total/2"),
        ("shop.cart.total", "Shop.Cart.total/2"),
        ("Shop.Cart.total/7", "Shop.Cart.total/2"),
    ] {
        let unresolved = graph.resolve(typed).expect_err(typed);
        assert_eq!(
            unresolved.candidates.first().map(String::as_str),
            Some(candidate),
            "{typed}: {unresolved}"
        );
    }
    assert_eq!(
        graph
            .resolve("zzzzzz")
            .expect_err("nothing is near")
            .candidates,
        Vec::<String>::new()
    );
    assert!(
        graph.resolve("").is_err() && graph.resolve(":").is_err() && graph.resolve("/1").is_err()
    );
}

const SHOP_WEB: &str = "
defmodule ShopWeb do
  defmacro __using__(which), do: apply(__MODULE__, which, [])
  def html do
    quote do
      use Phoenix.Component
      import ShopWeb.Ui
      unquote(helpers())
    end
  end
  def helpers do
    quote do
      alias ShopWeb.Money, as: M
    end
  end
end
defmodule ShopWeb.Ui do
  def card(assigns), do: assigns
end
defmodule ShopWeb.Money do
  def cents(x), do: x
end
";

/// Who calls a function, as `chunk line`.
fn called_from(graph: &CodeGraph, module: &str, name: &str) -> Vec<String> {
    let edges = graph.callers(module, name, 1);
    let shown = edges.iter().map(|edge| {
        let from = edge.call.from_chunk.rsplit('#').next().unwrap_or_default();
        format!("{from} {}", edge.call.line)
    });
    shown.collect()
}

#[test]
fn template_files_belong_to_the_module_that_renders_them() {
    let page = "<br>\n<.card a={own(1)}>{M.cents(1)}</.card>\n<.side />\n{Short.far(1)}";
    let html = "defmodule ShopWeb.CartHTML do\n  use ShopWeb, :html\n  alias Shop.Far, as: Short\n  embed_templates \"cart_html/*\", suffix: \"_page\"\n  def side(a), do: a\n  defp own(x), do: x\nend";
    let view = "defmodule ShopWeb.Old.PageView do\n  use ShopWeb, :html\n  def own(x), do: x\nend";
    let live = "defmodule ShopWeb.CartLive do\n  use ShopWeb, :html\n  def own(x), do: x\n  def f, do: show_page(1)\nend";
    let files = [
        ("lib/shop_web.ex", SHOP_WEB),
        (
            "lib/far.ex",
            "defmodule Shop.Far do\n  def far(x), do: x\nend",
        ),
        ("lib/shop_web/controllers/cart_html.ex", html),
        ("lib/shop_web/controllers/cart_html/show.html.heex", page),
        ("lib/shop_web/views/old/page_view.ex", view),
        (
            "lib/shop_web/templates/old/page/index.html.heex",
            "{own(1)}",
        ),
        ("lib/shop_web/live/cart_live.ex", live),
        ("lib/shop_web/live/cart_live.html.heex", "{own(1)}"),
        (
            "lib/shop_web/else/nobody.html.heex",
            "{own(1)}{Shop.Far.far(1)}",
        ),
    ];
    let files: Vec<_> = files
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)))
        .collect();
    let graph = CodeGraph::build(&files);
    for (module, name, expected) in [
        ("ShopWeb.CartHTML", "own", &[":template:show 2"][..]),
        ("ShopWeb.CartHTML", "side", &[":template:show 3"]),
        ("ShopWeb.Ui", "card", &[":template:show 2"]),
        ("ShopWeb.Money", "cents", &[":template:show 2"]),
        (
            "Shop.Far",
            "far",
            &[":template:show 4", ":template:nobody 1"],
        ),
        ("ShopWeb.Old.PageView", "own", &[":template:index 1"]),
        ("ShopWeb.CartLive", "own", &[":template:cart_live 1"]),
        ("ShopWeb.CartLive", "render", &[]),
    ] {
        assert_eq!(
            called_from(&graph, module, name),
            expected,
            "{module}.{name}"
        );
    }
    let template = graph.function("ShopWeb.CartHTML", "show_page", 1);
    assert!(template.is_some_and(|chunk| chunk.name == "show_page"));
    assert_eq!(
        CodeGraph::build(&graph.files().cloned().map(Arc::new).collect::<Vec<_>>())
            .edges()
            .len(),
        graph.edges().len()
    );
}

/// Every edge in words, in order.
fn told(graph: &CodeGraph) -> Vec<String> {
    let edges = graph.edges();
    edges.map(|edge| format!("{edge:?}")).collect()
}

#[test]
fn a_graph_after_a_change_is_the_one_of_the_new_files() {
    let files = |cart: &str, item: &str| {
        let texts = [
            ("lib/cart.ex", cart),
            ("lib/item.ex", item),
            ("test/cart_test.exs", TEST),
        ];
        texts.map(|(path, text)| Arc::new(analyze_file(path, text)))
    };
    let before = files(CART, ITEM);
    let graph = CodeGraph::build(&before);
    let changes = [
        // inside of a function, with lines that shift
        ("do: cents", "do:\n    Shop.Money.open() + cents"),
        ("Enum.map(&Item.price/1)", "Enum.map(&Item.load/1)"),
        // definitions
        ("defp add(sum, _opts)", "defp add(sum, _opts \\\\ 1)"),
        ("def fail,", "def broken,"),
        ("import Shop.Money, only: [cents: 1]", "import Shop.Money"),
        ("defmodule Shop.Broken do", "defmodule Shop.Bad do"),
    ];
    for (old, new) in changes {
        let mut after = files(&CART.replacen(old, new, 1), ITEM);
        after[1] = Arc::clone(&before[1]);
        let expected = told(&CodeGraph::build(&after));
        let next = CodeGraph::build_after(&graph, &after);
        assert_eq!(told(&next), expected, "{new}");
        let last = CodeGraph::build_after(&next, &before);
        assert_eq!(told(&last), told(&graph), "{new}, taken back");
    }
    let fewer = CodeGraph::build_after(&graph, &before[..2]);
    assert_eq!(told(&fewer), told(&CodeGraph::build(&before[..2])));
}
