//! Moving a function: the texts of both modules and of a caller, before and after.

use super::*;

fn moved(files: &[(&str, &str)], target: &str, destination: &str) -> Result<Sources, Error> {
    let before = sources(files);
    let request = Request {
        operation: Refactoring::MoveFunction,
        target: target.to_owned(),
        name: destination.to_owned(),
        mentions: false,
    };
    let plan = plan(&graph(&before), &before, &request)?;
    let mut after = before.clone();
    for edit in &plan.edits {
        after.insert(
            edit.path.clone(),
            apply(&before[&edit.path], &edit.splices).expect("splices fit"),
        );
    }
    Ok(after)
}

#[test]
fn a_function_moves_and_its_callers_follow() {
    let after = moved(
        &[
            (
                "lib/cart.ex",
                "defmodule Cart do\n  alias Shop.Item\n\n  def all, do: [sum(1)]\n\n  @doc \"\"\"\n  Sums.\n\n      iex> Cart.sum(1)\n      1\n  \"\"\"\n  @spec sum(term) :: term\n  def sum(0), do: %Item{}\n  def sum(a), do: {sum(a - 1), all(), __MODULE__}\n\n  def z, do: 1\nend\n",
            ),
            (
                "lib/price.ex",
                "defmodule Price do\n  def one, do: Cart.sum(1)\nend\n",
            ),
            (
                "lib/use.ex",
                "defmodule Use do\n  alias Cart, as: C\n  def f, do: {C.sum(1), 2 |> C.sum(), &C.sum/1, C.all()}\nend\n",
            ),
        ],
        "Cart.sum/1",
        "Price",
    )
    .unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(
        after["lib/cart.ex"],
        "defmodule Cart do\n\n  def all, do: [Price.sum(1)]\n\n  def z, do: 1\nend\n"
    );
    assert_eq!(
        after["lib/price.ex"],
        "defmodule Price do\n  def one, do: sum(1)\n\n  @doc \"\"\"\n  Sums.\n\n      iex> Price.sum(1)\n      1\n  \"\"\"\n  @spec sum(term) :: term\n  def sum(0), do: %Shop.Item{}\n  def sum(a), do: {sum(a - 1), Cart.all(), Cart}\nend\n"
    );
    assert_eq!(
        after["lib/use.ex"],
        "defmodule Use do\n  alias Cart, as: C\n  def f, do: {Price.sum(1), 2 |> Price.sum(), &Price.sum/1, C.all()}\nend\n"
    );
}

#[test]
fn its_types_and_the_aliases_of_its_callers_follow_a_moved_function() {
    let files = [
        (
            "lib/cart.ex",
            "defmodule Shop.Cart do\n  @type t :: map\n  @typep id :: term\n\n  @spec sum(t, n :: [t()]) :: t | integer when n: t\n  def sum(a, b), do: {a, b}\n\n  @spec own(id) :: id\n  def own(a), do: a\nend\n",
        ),
        (
            "lib/price.ex",
            "defmodule Price do\n  def one, do: 1\nend\n",
        ),
        (
            "lib/use.ex",
            "defmodule Use do\n  alias Shop.{Cart, Item}\n  def f, do: {Cart.sum(1, 2), %Item{}}\nend\n",
        ),
    ];
    let after = moved(&files, "Shop.Cart.sum/2", "Price").unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(
        after["lib/price.ex"],
        "defmodule Price do\n  def one, do: 1\n\n  @spec sum(Shop.Cart.t, n :: [Shop.Cart.t()]) :: Shop.Cart.t | integer when n: Shop.Cart.t\n  def sum(a, b), do: {a, b}\nend\n"
    );
    assert_eq!(
        after["lib/use.ex"],
        "defmodule Use do\n  alias Shop.Item\n  def f, do: {Price.sum(1, 2), %Item{}}\nend\n"
    );
    let refused = moved(&files, "Shop.Cart.own/1", "Price").err();
    let refused = refused.map(|error| error.to_string()).unwrap_or_default();
    assert!(refused.contains("private type id"), "{refused}");
}

#[test]
fn a_function_that_shares_its_calls_with_another_stays() {
    let text = "defmodule A do\n  def f(a, b) when is_list(a), do: f(a, b, 1)\n  def f(a, b, c \\\\ 1), do: {a, b, c}\n  def g, do: f(1, 2)\nend\n";
    let before = sources(&[("lib/a.ex", text)]);
    let refused = rename_function(&graph(&before), &before, "A.f/2", "h").err();
    let refused = refused.map(|error| error.to_string()).unwrap_or_default();
    assert!(
        refused.contains("f/3 accepts the same number of arguments"),
        "{refused}"
    );
}

#[test]
fn a_function_that_needs_its_module_stays() {
    for (body, reason) in [
        (
            "def f, do: g()\n  defp g, do: 1",
            "it needs the private function g/0",
        ),
        ("@x 1\n  def f, do: @x", "it needs the attribute @x"),
        (
            "import Enum\n  def f, do: at([], 0)",
            "it needs at/2, which is imported",
        ),
        (
            "require Logger\n  def f, do: Logger.info(1)",
            "needs `require Logger`",
        ),
        (
            "def f, do: 1\n  def g, do: apply(A, :f, [])",
            "it is referenced here as an atom",
        ),
        (
            "def f, do: 1\n  def g, do: {:custom, __MODULE__, :f, 1}",
            "it is referenced here as an atom",
        ),
        (
            "@compile {:inline, f: 0}\n  def f, do: 1",
            "listed here by name and arity",
        ),
        (
            "def f, do: 1\n  parser(traverse: :f)",
            "an atom here may refer to the function",
        ),
        (
            "def f, do: 1\n  def g(x), do: x.f()",
            "known only at run time",
        ),
        (
            "@doc \"\"\"\n      iex> f()\n  \"\"\"\n  def g, do: 1\n  def f, do: 1",
            "an example here calls it without its module",
        ),
        ("def f, do: __ENV__.module", "__ENV__ would have a"),
        ("use B\n  def f, do: super()", "super would have a"),
        (
            "doc_since(1)\n  def f, do: 1",
            "the preceding `doc_since(1)` may annotate the function, and would be left behind",
        ),
        (
            "defp f, do: 1\n  def g, do: f()",
            "it is not a public function",
        ),
        ("def f, do: 1\n  def g, do: 1\n  def f(1), do: 1", ""),
        ("use GenServer\n  def f, do: 1", ""),
    ] {
        let a = format!("defmodule A do\n  {body}\nend\n");
        let result = moved(
            &[
                ("lib/a.ex", &a),
                ("lib/b.ex", "defmodule B do\n  def b, do: 1\nend\n"),
            ],
            "A.f/0",
            "B",
        );
        match result {
            Ok(after) => assert!(reason.is_empty(), "{body}: {}", after["lib/b.ex"]),
            Err(error) => assert!(
                !reason.is_empty() && error.to_string().contains(reason),
                "{body}: {error}"
            ),
        }
    }
}

#[test]
fn a_function_does_not_move_into_a_script() {
    let files = [
        ("lib/a.ex", "defmodule A do\n  def f, do: 1\nend\n"),
        (
            "test/a_test.exs",
            "defmodule ATest do\n  def a, do: A.f()\nend\n",
        ),
    ];
    let refused = moved(&files, "A.f/0", "ATest").err();
    let refused = refused.map(|error| error.to_string()).unwrap_or_default();
    assert!(refused.contains("other files could not call"), "{refused}");
}

#[test]
fn a_rename_reaches_the_function_behind_its_module() {
    let text = "defmodule A do\n  def f(a), do: a\n  def g, do: {:custom, __MODULE__, :f, []}\n  def h, do: [:f]\nend\n";
    let before = sources(&[("lib/a.ex", text)]);
    let (after, plan) = renamed(&before, "A.f/1", "new").unwrap_or_else(|error| panic!("{error}"));
    let wanted = text
        .replace("def f(", "def new(")
        .replace("__MODULE__, :f", "__MODULE__, :new");
    assert_eq!(after["lib/a.ex"], wanted);
    assert_eq!(plan.warnings.len(), 1, "{:?}", plan.warnings);
}

#[test]
fn no_move_makes_two_modules_wait_for_each_other() {
    let (guards, money) = (
        (
            "lib/guards.ex",
            "defmodule Guards do\n  def one, do: 1\nend\n",
        ),
        (
            "lib/money.ex",
            "defmodule Money do\n  import Guards\n  defstruct [:a]\n  def a(%Money{a: a}), do: a\n  def b(%{a: a}), do: a\nend\n",
        ),
    );
    let purse = (
        "lib/purse.ex",
        "defmodule Purse do\n  defstruct [:b]\n  @start Money.b(%{a: 1})\n  def f, do: @start\nend\n",
    );
    let bag = (
        "lib/bag.ex",
        "defmodule Bag do\n  def f, do: %Purse{}\nend\n",
    );
    let files = [guards, money, purse, bag];
    for (target, destination, waits) in [
        ("Money.a/1", "Guards", true),
        ("Money.b/1", "Guards", false),
        ("Money.b/1", "Bag", true),
        ("Money.a/1", "Bag", false),
        ("Bag.f/0", "Money", true),
    ] {
        let refused = moved(&files, target, destination).err();
        let reason = refused.map(|error| error.to_string()).unwrap_or_default();
        assert_eq!(
            reason.contains("compile-time cycle"),
            waits,
            "{target}: {reason}"
        );
        assert_eq!(reason.is_empty(), !waits, "{target}: {reason}");
    }
}

#[test]
fn examples_that_live_from_an_alias_of_their_test_say_the_whole_name() {
    let after = moved(
        &[
            (
                "lib/item.ex",
                "defmodule Shop.Item do\n  @doc \"\"\"\n  Item prices.\n\n      iex> Item.price(%Item{})\n      1\n  \"\"\"\n  def price(_), do: 1\nend\n",
            ),
            ("lib/b.ex", "defmodule B do\nend\n"),
        ],
        "Shop.Item.price/1",
        "B",
    )
    .unwrap_or_else(|error| panic!("{error}"));
    let shown = "  Item prices.\n\n      iex> B.price(%Shop.Item{})\n";
    assert!(after["lib/b.ex"].contains(shown), "{}", after["lib/b.ex"]);
}

#[test]
fn examples_of_others_with_the_same_name_stay() {
    let after = moved(
        &[
            (
                "lib/a.ex",
                "defmodule A do\n  @doc \"\"\"\n      iex> A.new(1)\n      iex> 1 |> A.new(2)\n      A.new(1, 2)\n  See `A.new/1` and `A.new/2`.\n  \"\"\"\n  def new(a), do: a\n  def new(a, _), do: a\nend\n",
            ),
            ("lib/b.ex", "defmodule B do\nend\n"),
        ],
        "A.new/2",
        "B",
    )
    .unwrap_or_else(|error| panic!("{error}"));
    let shown =
        "iex> A.new(1)\n      iex> 1 |> B.new(2)\n      B.new(1, 2)\n  See `A.new/1` and `B.new/2`";
    assert!(after["lib/a.ex"].contains(shown), "{}", after["lib/a.ex"]);
}

#[test]
fn what_supervisors_and_exceptions_call_stays() {
    let files = [
        (
            "lib/a.ex",
            "defmodule A do\n  use Agent\n  def start_link(x), do: Agent.start_link(fn -> x end)\nend\n",
        ),
        (
            "lib/e.ex",
            "defmodule E do\n  defexception [:a]\n  def message(e), do: e.a\nend\n",
        ),
        (
            "lib/s.ex",
            "defmodule S do\n  def start_link(_, _), do: :ignore\nend\n",
        ),
        ("lib/b.ex", "defmodule B do\nend\n"),
    ];
    let error = moved(&files, "S.start_link/2", "B")
        .unwrap_err()
        .to_string();
    assert!(error.contains("a supervisor may call it"), "{error}");
    let error = moved(&files, "A.start_link/1", "B")
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("`use Agent` may start it by this name"),
        "{error}"
    );
    let error = moved(&files, "E.message/1", "B").unwrap_err().to_string();
    assert!(error.contains("when the exception is raised"), "{error}");
}

#[test]
fn an_operator_means_another_function_in_a_module_that_defines_it() {
    let sum = "defmodule Sum do\n  import Kernel, except: [+: 2]\n  def a + b, do: {a, b}\n  def one, do: 1\nend\n";
    let bag = "defmodule Bag do\n  def f(x), do: x + 1\n  def g(x), do: x - 1\nend\n";
    let files = [("lib/sum.ex", sum), ("lib/bag.ex", bag)];
    let refused = moved(&files, "Bag.f/1", "Sum").err();
    let refused = refused.map(|error| error.to_string()).unwrap_or_default();
    assert_eq!(
        refused,
        "cannot move the function: `+` would resolve to another function in the target module (lib/bag.ex:2)"
    );
    moved(&files, "Bag.g/1", "Sum").unwrap_or_else(|error| panic!("{error}"));
}

#[test]
fn atoms_that_may_name_what_moves_are_places_to_look_at() {
    let before = sources(&[
        (
            "lib/bag.ex",
            "defmodule Bag do\n  def f(x), do: x\n  def g(x), do: x\nend\n",
        ),
        (
            "lib/use.ex",
            "defmodule Use do\n  def all do\n    for name <- [:f], do: attach(Bag, name)\n  end\n\n  def attach(_, _), do: 1\nend\n",
        ),
    ]);
    for (operation, target, name, at) in [
        (Refactoring::MoveFunction, "Bag.f/1", "Use", Some(3)),
        (Refactoring::MoveFunction, "Bag.g/1", "Use", None),
        (Refactoring::SplitModule, "Bag.{f/1}", "Bag.Part", Some(3)),
    ] {
        let (target, name) = (target.to_owned(), name.to_owned());
        let request = Request {
            operation,
            target,
            name,
            mentions: false,
        };
        let plan = plan(&graph(&before), &before, &request).unwrap();
        let warnings = plan.warnings.iter();
        let found = warnings
            .filter(|it| it.message == "the atom may refer to Bag.f/1" && it.path == "lib/use.ex");
        assert_eq!(found.map(|it| it.line).next(), at, "{plan:?}");
    }
}

#[test]
fn a_name_known_only_at_run_time_is_a_place_to_look_at() {
    let call = |name: &str| {
        format!(
            "defmodule Hub do\n  def on(event, x), do: apply(__MODULE__, {name}, [x])\n  def joined(x), do: x\nend\n"
        )
    };
    for (name, at) in [("String.to_existing_atom(event)", Some(2)), (":on", None)] {
        let before = sources(&[("lib/hub.ex", call(name).as_str())]);
        let request = Request {
            operation: Refactoring::SplitModule,
            target: "Hub.{joined/1}".to_owned(),
            name: "Hub.Part".to_owned(),
            mentions: false,
        };
        let plan = plan(&graph(&before), &before, &request).unwrap();
        let mut found = plan.warnings.iter();
        let found = found.find(|it| it.message.contains("known only at run time"));
        assert_eq!(found.map(|it| it.line), at, "{plan:?}");
    }
}
