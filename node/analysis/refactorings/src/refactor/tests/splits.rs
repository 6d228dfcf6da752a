//! Splitting a module: the texts of all files, before and after.

use super::*;

fn split(files: &[(&str, &str)], target: &str, new: &str) -> Result<Sources, Error> {
    let before = sources(files);
    let request = Request {
        operation: Refactoring::SplitModule,
        target: target.to_owned(),
        name: new.to_owned(),
        mentions: false,
    };
    let plan = plan(&graph(&before), &before, &request)?;
    let mut after = before.clone();
    for edit in &plan.edits {
        assert_eq!(edit.is_new(), !before.contains_key(&edit.path));
        let text = before.get(&edit.path).map_or("", String::as_str);
        let text = apply(text, &edit.splices).expect("splices fit");
        assert!(!analyze_file(&edit.path, &text).has_error, "{text}");
        after.insert(edit.path.clone(), text);
    }
    Ok(after)
}

const CART: &str = r#"defmodule Shop.Cart do
  alias Shop.{Item, Tax}
  alias Shop.Log
  import Shop.Money, only: [cents: 1]
  require Logger

  @type t :: map
  @rate 20
  @both [1, 2]

  def all(cart), do: {total(cart), cart |> total(), @both, Log.it()}

  @doc """
  Sums.

      iex> Shop.Cart.total([])
      0
  """
  @spec total(cart :: t, keyword) :: {t(), String.t()}
  def total(cart, opts \\ []), do: {add(cart), all(opts), %Item{}, %__MODULE__{}, @both}

  defp add(cart), do: if(cart, do: add(nil), else: cents(Tax.of(@rate)))

  # A word on logging.
  def log(x), do: Logger.info(__MODULE__.total(x))

  def item, do: %Item{}
end
"#;

const PRICE: &str = r#"defmodule Shop.Price do
  alias Shop.Item
  alias Shop.Tax
  import Shop.Money, only: [cents: 1]
  require Logger

  @rate 20
  @both [1, 2]

  @doc """
  Sums.

      iex> Shop.Price.total([])
      0
  """
  @spec total(cart :: Shop.Cart.t, keyword) :: {Shop.Cart.t(), String.t()}
  def total(cart, opts \\ []), do: {add(cart), Shop.Cart.all(opts), %Item{}, %Shop.Cart{}, @both}

  defp add(cart), do: if(cart, do: add(nil), else: cents(Tax.of(@rate)))

  # A word on logging.
  def log(x), do: Logger.info(total(x))
end
"#;

const LEFT: &str = r#"defmodule Shop.Cart do
  alias Shop.Item
  alias Shop.Log
  require Logger

  @type t :: map
  @both [1, 2]

  def all(cart), do: {Shop.Price.total(cart), cart |> Shop.Price.total(), @both, Log.it()}

  def item, do: %Item{}
end
"#;

#[test]
fn aliases_below_the_old_module_stay_aliases() {
    let files = [
        (
            "lib/mo.ex",
            "defmodule Mo do\n  alias Mo.Parser\n  def a, do: Parser.run()\n  def b, do: Parser\nend\n",
        ),
        (
            "lib/mo/parser.ex",
            "defmodule Mo.Parser do\n  def run, do: 1\nend\n",
        ),
    ];
    let after = split(&files, "Mo.{a/0}", "Mo.New").unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(
        after["lib/mo/new.ex"],
        "defmodule Mo.New do\n  alias Mo.Parser\n\n  def a, do: Parser.run()\nend\n"
    );
}

#[test]
fn functions_go_with_what_only_they_need() {
    let money = "defmodule Shop.Money do\n  def cents(x), do: x\nend\n";
    let user = "defmodule Shop.Use do\n  alias Shop.Cart\n  def f, do: {Cart.total(1), &Cart.log/1, Cart.all(1)}\nend\n";
    let files = [
        ("lib/shop/cart.ex", CART),
        ("lib/shop/money.ex", money),
        ("lib/shop/use.ex", user),
    ];
    let after = split(&files, "Shop.Cart.{log/1, total/2}", "Shop.Price");
    let after = after.unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(after["lib/shop/price.ex"], PRICE);
    assert_eq!(after["lib/shop/cart.ex"], LEFT);
    assert_eq!(
        after["lib/shop/use.ex"],
        "defmodule Shop.Use do\n  alias Shop.Cart\n  def f, do: {Shop.Price.total(1), &Shop.Price.log/1, Cart.all(1)}\nend\n"
    );
}

#[test]
fn what_cannot_be_proved_stays_together() {
    for (body, reason) in [
        (
            "def f, do: g()\n  def h, do: g()\n  defp g, do: 1",
            "g/0 is needed by both modules",
        ),
        (
            "def f, do: m(1)\n  defmacro m(x), do: x",
            "needs the macro m/1",
        ),
        (
            "@x 1\n  @x 2\n  def f, do: @x",
            "@x, which is not set exactly once",
        ),
        (
            "@x __DIR__\n  def f, do: @x",
            "@x, whose value depends on the module",
        ),
        (
            "@x make()\n  def f, do: @x\n  def g, do: @x",
            "@x is needed by both modules and its value is computed",
        ),
        (
            "import Out\n  use Other\n  def f, do: what()",
            "unclear which import provides it",
        ),
        (
            "@typep t :: 1\n  @spec f :: t\n  def f, do: 1",
            "private type t",
        ),
        ("use GenServer\n  @impl true\n  def f, do: 1", "callback"),
        (
            "def f, do: 1\n  def g, do: apply(A, :f, [])",
            "referenced here as an atom",
        ),
        ("defmacro f, do: 1", "is a macro or a delegate"),
        ("import Out, only: [what: 0]\n  def f, do: what()", ""),
        ("def f, do: 1", ""),
    ] {
        let a = format!("defmodule A do\n  {body}\nend\n");
        match split(&[("lib/a.ex", &a)], "A.{f/0}", "A.B") {
            Ok(after) => assert!(reason.is_empty(), "{body}: {}", after["lib/a/b.ex"]),
            Err(error) => assert!(
                !reason.is_empty() && error.to_string().contains(reason),
                "{body}: {error}"
            ),
        }
    }
    let a = [("lib/a.ex", "defmodule A do\n  def f, do: 1\nend\n")];
    for (target, new, reason) in [
        ("A", "B", "not a function reference"),
        ("A.{f}", "B", "not a function reference"),
        ("A.{g/0}", "B", "no function A.g/0"),
        ("X.{f/0}", "B", "no module X"),
        ("A.{f/0}", "A", "already exists"),
        ("A.{f/0}", "b", "capital letter"),
    ] {
        let error = split(&a, target, new).expect_err(reason).to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_private_function_goes_along_whatever_others_call_by_its_name() {
    let files = [
        (
            "lib/a.ex",
            "defmodule A do\n  def f(x), do: help(x)\n  defp help(x), do: x\n  def g, do: 1\nend\n",
        ),
        (
            "lib/b.ex",
            "defmodule B do\n  def b(other), do: other.help(1)\nend\n",
        ),
    ];
    let after = split(&files, "A.{f/1}", "A.Part").unwrap_or_else(|error| panic!("{error}"));
    assert!(after["lib/a/part.ex"].contains("defp help(x)"), "{after:?}");
}
