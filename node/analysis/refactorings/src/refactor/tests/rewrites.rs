//! Refactorings that say the same in other words: aliases, pipes, `if` and `case`, attributes.
//!
//! Marks are those of `one_file`.

use super::one_file::{check, check_refused, module};
use super::*;

#[test]
fn aliases_come_and_go() {
    for (body, after) in [
        (
            "  @moduledoc false\n  use X\n\n  def f, do: {‸Shop.Cart.new(), Shop.Cart.Item, %Shop.Cart{}}",
            "  @moduledoc false\n  use X\n\n  alias Shop.Cart\n\n  def f, do: {Cart.new(), Shop.Cart.Item, %Cart{}}",
        ),
        (
            "  alias Shop.Apple\n  alias Shop.Pear\n\n  def f, do: ‸Shop.Cart.new()",
            "  alias Shop.Apple\n  alias Shop.Cart\n  alias Shop.Pear\n\n  def f, do: Cart.new()",
        ),
        (
            "  alias Shop.Pear\n  def f, do: ‸Shop.Cart.new()",
            "  alias Shop.Cart\n  alias Shop.Pear\n  def f, do: Cart.new()",
        ),
        (
            "  def f, do: ‸Shop.Cart.new()",
            "  alias Shop.Cart\n\n  def f, do: Cart.new()",
        ),
    ] {
        check(Refactoring::ExtractAlias, "", &module(body), &module(after));
    }
    for (body, reason) in [
        (
            "  alias Other.Cart\n  def f, do: {Cart, ‸Shop.Cart.new()}",
            "would resolve to another module",
        ),
        (
            "  alias Shop.Cart, as: C\n  def f, do: {C, ‸Shop.Cart.new()}",
            "it is already aliased as C here",
        ),
        ("  def f, do: ‸Cart.new()", "no fully qualified module name"),
        ("  use ‸Shop.Cart", "needed only by `use`"),
    ] {
        check_refused(Refactoring::ExtractAlias, "", &module(body), reason);
    }
}

#[test]
fn an_alias_is_written_in_full() {
    for (body, after) in [
        (
            "  →alias Shop.Cart\n  def f, do: {Cart.new(), %Cart.Item{}}",
            "  def f, do: {Shop.Cart.new(), %Shop.Cart.Item{}}",
        ),
        (
            "  →alias Shop.Cart, as: C\n  def f, do: C",
            "  def f, do: Shop.Cart",
        ),
        (
            "  alias Shop.{Cart, ‸Item}\n  def f, do: {Cart, Item}",
            "  alias Shop.Cart\n  def f, do: {Cart, Shop.Item}",
        ),
        (
            "  alias Shop.{A, ‸B, C}\n  def f, do: {A, B, C}",
            "  alias Shop.{A, C}\n  def f, do: {A, Shop.B, C}",
        ),
        (
            "  alias Shop.{A, B, ‸C}\n  def f, do: {A, B, C}",
            "  alias Shop.{A, B}\n  def f, do: {A, B, Shop.C}",
        ),
    ] {
        check(Refactoring::InlineAlias, "", &module(body), &module(after));
    }
    for (body, reason) in [
        (
            "  →alias Shop.{A, B}\n  def f, do: {A, B}",
            "several aliases here",
        ),
        ("  →def f, do: 1", "there is no alias here"),
        ("  quote do\n    →alias Shop.A\n  end", "quoted code"),
        (
            "  →alias Shop.A\n  doctest A",
            "examples that `doctest` runs",
        ),
        (
            "  →alias Shop.A, warn: false\n  kind(\"A\")",
            "a hidden use",
        ),
    ] {
        check_refused(Refactoring::InlineAlias, "", &module(body), reason);
    }
}

#[test]
fn aliases_are_put_in_order() {
    let unsorted = "  →alias Shop.Pear\n  alias Shop.{Cart, Apple}\n  alias Unused.Thing\n→  alias Other, as: O\n\n  def f, do: {Pear, Cart, Apple, O}";
    for (style, after) in [
        (
            "",
            "  alias Other, as: O\n  alias Shop.{Apple, Cart}\n  alias Shop.Pear\n\n",
        ),
        (
            "merge",
            "  alias Other, as: O\n  alias Shop.{Apple, Cart, Pear}\n\n",
        ),
        (
            "split",
            "  alias Other, as: O\n  alias Shop.Apple\n  alias Shop.Cart\n  alias Shop.Pear\n\n",
        ),
    ] {
        let after = module(&format!("{after}  def f, do: {{Pear, Cart, Apple, O}}"));
        check(
            Refactoring::OrganizeAliases,
            style,
            &module(unsorted),
            &after,
        );
        let again = after.replacen("alias", "→alias", 1);
        check(Refactoring::OrganizeAliases, style, &again, &after);
    }
    for (body, after) in [
        ("  →alias Shop.Pear\n\n  def f, do: 1", "\n  def f, do: 1"),
        (
            "  →alias Shop.Pear\n  embed_templates \"a\"",
            "  alias Shop.Pear\n  embed_templates \"a\"",
        ),
    ] {
        check(
            Refactoring::OrganizeAliases,
            "",
            &module(body),
            &module(after),
        );
    }
    check_refused(
        Refactoring::OrganizeAliases,
        "x",
        &module("  →alias A.B"),
        "not a valid style",
    );
}

#[test]
fn pipes_and_calls_say_the_same() {
    for (calls, pipe) in [
        ("‸f(g(x), y)", "x |> g() |> f(y)"),
        (
            "‸Enum.map(String.split(a, \" \"), &h/1)",
            "a |> String.split(\" \") |> Enum.map(&h/1)",
        ),
        ("‸f(a + b)", "(a + b) |> f()"),
        ("1 + ‸f(x)", "1 + (x |> f())"),
        ("z = ‸f(x, a: 1)", "z = x |> f(a: 1)"),
        ("‸f.(x)", "x |> f.()"),
    ] {
        check(Refactoring::ToPipe, "", calls, pipe);
        let pointed = pipe.replacen("|>", "‸|>", 1);
        let back = calls.replace('‸', "");
        let back = if calls.starts_with("1 +") {
            "1 + (f(x))".to_owned()
        } else {
            back
        };
        check(Refactoring::FromPipe, "", &pointed, &back);
    }
    for (marked, after) in [
        (
            "‸Enum.take(list, 5) |> Enum.sum()",
            "list |> Enum.take(5) |> Enum.sum()",
        ),
        ("‸x = f(g(y), 1)\n|> h()", "x = y |> g() |> f(1)\n|> h()"),
        ("«f(x) |> g()»", "x |> f() |> g()"),
        ("1 + Enum.‸sum(x)", "1 + (x |> Enum.sum())"),
        ("&‸f(&1, 3)", "&(&1 |> f(3))"),
        ("‸f(x) + 1", "(x |> f()) + 1"),
    ] {
        check(Refactoring::ToPipe, "", marked, after);
    }
    check(
        Refactoring::FromPipe,
        "",
        "x\n‸|> String.trim\n|> f(1)",
        "f(String.trim(x), 1)",
    );
    for (operation, marked, reason) in [
        (
            Refactoring::ToPipe,
            "‸f()",
            "not a call whose first argument",
        ),
        (
            Refactoring::ToPipe,
            "‸f(a: 1)",
            "not a call whose first argument",
        ),
        (Refactoring::ToPipe, "x |> ‸f(g(1))", "a step of a pipe"),
        (Refactoring::ToPipe, "‸x |> f()", "it is already a pipe"),
        (Refactoring::FromPipe, "‸f(x)", "there is no pipe here"),
        (
            Refactoring::FromPipe,
            "x ‸|> case do\n  1 -> 1\nend",
            "has a block",
        ),
        (
            Refactoring::FromPipe,
            "x\n# why\n‸|> f()",
            "a comment between the steps",
        ),
    ] {
        check_refused(operation, "", marked, reason);
    }
}

#[test]
fn if_and_case_say_the_same() {
    for (branching, case) in [
        (
            "→if a == 1 do\n  f(a)\nelse\n  g(a)\n  h(a)\nend",
            "case a == 1 do\n  true -> f(a)\n  false ->\n    g(a)\n    h(a)\nend",
        ),
        (
            "  →if a do\n    # one\n    f(a)\n  end",
            "  case a do\n    falsy when falsy in [false, nil] -> nil\n    _ ->\n      # one\n      f(a)\n  end",
        ),
    ] {
        check(Refactoring::IfToCase, "", branching, case);
        let first = case.find("case").expect("a case");
        let marked = format!("{}→{}", &case[..first], &case[first..]);
        check(
            Refactoring::CaseToIf,
            "",
            &marked,
            &branching.replace('→', ""),
        );
    }
    check(
        Refactoring::IfToCase,
        "",
        "x = →if(is_nil(a), do: 1, else: 2)",
        "x = case is_nil(a) do\n  true -> 1\n  false -> 2\nend",
    );
    check(
        Refactoring::IfToCase,
        "",
        "→if a != b do\n  # nothing to do yet\nelse\n  :same\nend",
        "case a != b do\n  true ->\n    # nothing to do yet\n    nil\n  false -> :same\nend",
    );
    check(
        Refactoring::IfToCase,
        "",
        "→unless not a, do: 1",
        "case not a do\n  true -> nil\n  false -> 1\nend",
    );
    for (operation, marked, reason) in [
        (
            Refactoring::CaseToIf,
            "→case a do\n  true -> 1\n  false -> 2\nend",
            "something other than true or false",
        ),
        (
            Refactoring::CaseToIf,
            "→case a do\n  1 -> 1\n  _ -> 2\nend",
            "not true and false",
        ),
        (Refactoring::IfToCase, "→f(1)", "there is no `if` here"),
        (
            Refactoring::IfToCase,
            "def f(a), do: →if(a, do: 1)",
            "belong to the call around it",
        ),
    ] {
        check_refused(operation, "", marked, reason);
    }
}

#[test]
fn unused_variables_get_an_underscore() {
    for (marked, after) in [
        ("→def f(a, b), do: a", "def f(a, _b), do: a"),
        (
            "→def f(a, b \\\\ 1)\ndef f(a, b), do: {a, b}",
            "def f(a, b \\\\ 1)\ndef f(a, b), do: {a, b}",
        ),
        ("→{a, b} = f()\nb", "{_a, b} = f()\nb"),
        ("→fn {a, a} -> 1 end", "fn {a, a} -> 1 end"),
        (
            "→def f(assigns), do: ~H\"a\"",
            "def f(assigns), do: ~H\"a\"",
        ),
    ] {
        check(Refactoring::UnderscoreUnused, "", marked, after);
    }
    // Those that the compiler is known to miss keep their names.
    let marked = "→def f(a, b, c), do: show()";
    check(
        Refactoring::UnderscoreUnused,
        "a,c",
        marked,
        "def f(a, _b, c), do: show()",
    );
}

#[test]
fn functions_get_their_attributes() {
    for (body, after) in [
        (
            "  use GenServer\n\n  →def init(a), do: {:ok, a}",
            "  use GenServer\n\n  @impl true\n  def init(a), do: {:ok, a}",
        ),
        (
            "  use GenServer\n\n  →def other(a), do: a",
            "  use GenServer\n\n  def other(a), do: a",
        ),
        (
            "  use GenServer\n\n  @impl GenServer\n  →def init(a), do: a",
            "  use GenServer\n\n  @impl GenServer\n  def init(a), do: a",
        ),
    ] {
        check(Refactoring::AddImpl, "", &module(body), &module(after));
    }
    for (body, after) in [
        (
            "  @doc \"a\"\n  →def f(a, %{b: 1}, c) when is_binary(c), do: {:ok, a}",
            "  @doc \"a\"\n  @spec f(a :: term, map, c :: binary) :: {:ok, term}\n  def f(a, %{b: 1}, c) when is_binary(c), do: {:ok, a}",
        ),
        (
            "  →def f(1), do: :one\n  def f(:a), do: nil",
            "  @spec f(integer | atom) :: :one | nil\n  def f(1), do: :one\n  def f(:a), do: nil",
        ),
        (
            "  @spec f :: 1\n  →def f, do: 1",
            "  @spec f :: 1\n  def f, do: 1",
        ),
        ("  →defp f, do: 1", "  defp f, do: 1"),
    ] {
        check(Refactoring::AddSpec, "", &module(body), &module(after));
    }
}
