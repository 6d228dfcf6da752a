//! Where an expression may stand: what moves freely, and what would run at another time, elsewhere, or mean something else.
//!
//! Marks are those of `one_file`.

use super::one_file::{check, check_refused, module};
use super::*;

/// The code in a function, in which one-letter names are its parameters.
fn within(body: &str) -> String {
    match body.strip_prefix("def ") {
        Some(_) => body.to_owned(),
        None => format!("def it(a, b, c, d, m, p, t, z) do\n{body}\nend"),
    }
}

#[test]
fn a_value_moves_to_where_it_is_the_same() {
    for (marked, after) in [
        // What never fails goes anywhere.
        ("→x = {a, [b]}\nif c, do: x", "if c, do: {a, [b]}"),
        ("→x = inspect(a)\nfn -> x end", "fn -> inspect(a) end"),
        (
            "‸x = fn y -> g(y) end\nEnum.map(z, x)",
            "Enum.map(z, fn y -> g(y) end)",
        ),
        (
            "def f(a, c) when is_integer(a) do\n  →x = a + 1\n  if c, do: x\nend",
            "def f(a, c) when is_integer(a) do\n  if c, do: a + 1\nend",
        ),
        (
            "def f(%Item{} = a, c) do\n  →x = a.price\n  for y <- c, do: {x, y}\nend",
            "def f(%Item{} = a, c) do\n  for y <- c, do: {a.price, y}\nend",
        ),
        // An earlier use shows what a variable is.
        (
            "u = a * 2\n→x = a + 1\nif c, do: {u, x}",
            "u = a * 2\nif c, do: {u, a + 1}",
        ),
        (
            "→x = 3\ncase a do\n  e when e > x -> e\nend",
            "case a do\n  e when e > 3 -> e\nend",
        ),
        // One process has one self().
        ("→x = self()\nf()\nsend(x, 1)", "f()\nsend(self(), 1)"),
        // What may fail or act goes to where it runs next.
        (
            "→x = String.to_integer(t)\ny = {a, b}\n{y, x}",
            "y = {a, b}\n{y, String.to_integer(t)}",
        ),
        (
            "→x = f(1)\nwith {:ok, y} <- g(x), do: y",
            "with {:ok, y} <- g(f(1)), do: y",
        ),
        (
            "→x = f(1)\ncond do\n  x -> 1\n  true -> 2\nend",
            "cond do\n  f(1) -> 1\n  true -> 2\nend",
        ),
        // Once it gave a value, it gives it again.
        (
            "→x = String.trim(t)\ny = [x]\nif c, do: x, else: y",
            "y = [String.trim(t)]\nif c, do: String.trim(t), else: y",
        ),
    ] {
        check(
            Refactoring::InlineVariable,
            "",
            &within(marked),
            &within(after),
        );
    }
}

#[test]
fn a_spec_says_what_fits() {
    check(
        Refactoring::InlineVariable,
        "",
        &module(
            "  @spec f(integer, list) :: list\n  def f(a, b) do\n    →x = a * 2\n    for c <- b, do: {x, c}\n  end",
        ),
        &module(
            "  @spec f(integer, list) :: list\n  def f(a, b) do\n    for c <- b, do: {a * 2, c}\n  end",
        ),
    );
}

#[test]
fn what_may_fail_or_act_runs_next_or_stays() {
    for (marked, reason) in [
        (
            "→n = String.to_integer(t)\ntry do\n  div(10, n)\nrescue\n  _ -> 0\nend",
            "`String.to_integer(t)` may raise, and would run later than now: it is inside a `try`, which may rescue what it raises (lib/a.ex:4:11)",
        ),
        (
            "→n = String.to_integer(t)\nif c, do: n, else: 0",
            "a branch of `if`, which may not run (lib/a.ex:3:11)",
        ),
        (
            "→n = Map.fetch!(m, :a)\nsend(p, 1)\nn + 1",
            "after `send(p, 1)`, which may have side effects",
        ),
        ("→n = a + 1\nc && n", "this does not always run"),
        (
            "→n = Map.fetch!(m, :a)\nLogger.debug(n)",
            "when the log level is disabled",
        ),
        ("→n = a + 1\nfn -> n end", "inside an anonymous function"),
        ("→n = hd(a)\nEnum.map(b, &(&1 + n))", "part of a capture"),
        ("→n = a / b\nfor c <- d, do: c * n", "many times or never"),
        (
            "→n = elem(a, 1)\nreceive do\n  b -> b + n\nend",
            "after a `receive`",
        ),
        (
            "→n = elem(a, 1)\ncase b do\n  1 -> n\n  _ -> 2\nend",
            "a branch of `case`",
        ),
        (
            "→p = self()\nspawn(fn -> send(p, 1) end)",
            "`self()` depends on the process, and would run later than now",
        ),
        (
            "→n = String.to_integer(t)\nm = hd(a)\n{n, m}",
            "after `hd(a)`, which may raise",
        ),
        ("→n = if(a, do: hd(b))\nc && n", "`hd(b)` may raise"),
        (
            "‸n = Enum.map(a, fn b -> send(p, b) end)\nc()\nn",
            "`Enum.map(a, fn b -> send(p, b) end)` may have side effects",
        ),
        ("→n = Enum.map(a, f)\nc && n", "may have side effects"),
        (
            "if a do\n  →x = b()\nelse\n  1\nend",
            "the result of the block",
        ),
        (
            "→assigns = %{a: 1}\n~H\"<p>{@a}</p>\"",
            "the template here may use the variable",
        ),
    ] {
        check_refused(Refactoring::InlineVariable, "", &within(marked), reason);
    }
}

#[test]
fn an_expression_gets_its_name_before_nothing_that_acts() {
    for (marked, after) in [
        ("a && «{b, c}»", "new = {b, c}\na && new"),
        ("f(a.b, «g(1)»)", "new = g(1)\nf(a.b, new)"),
        ("f(g(1), «a.b»)", "new = a.b\nf(g(1), new)"),
        (
            "Logger.info(«\"a #{b}\"»)",
            "new = \"a #{b}\"\nLogger.info(new)",
        ),
    ] {
        check(
            Refactoring::ExtractVariable,
            "new",
            &within(marked),
            &within(after),
        );
    }
    for (marked, reason) in [
        (
            "{send(p, 1), «String.to_integer(t)»}",
            "it would run before `send(p, 1)`, which may have side effects, and `String.to_integer(t)` may raise",
        ),
        ("f(hd(a), «g(1)»)", "it would run before `hd(a)`"),
        ("a && «a.b»", "does not always run"),
        ("&f(&1, «{&1}»)", "an enclosing capture"),
        ("Logger.debug(«g(1)»)", "when the log level is disabled"),
    ] {
        check_refused(Refactoring::ExtractVariable, "new", &within(marked), reason);
    }
}

#[test]
fn what_a_macro_reads_as_code_stays_in_its_arguments() {
    let show = "  defmacro show(code), do: Macro.to_string(code)\n";
    for (body, reason) in [
        (
            format!("{show}  def f(a), do: show(«a + 1»)"),
            "the macro `show` may depend on how its argument is written",
        ),
        (
            format!("{show}  def f(a), do: «{{a, 1}}» |> show()"),
            "the macro `show` may depend on how its argument is written",
        ),
        (
            "  def f(q, a), do: where(q, [u], u.age > «a + 1»)".to_owned(),
            "the macro `where` may depend on how its argument is written",
        ),
        (
            "  def f(q, a), do: limit_to(q, ^a, «a + 1»)".to_owned(),
            "the macro `limit_to` may depend on how its argument is written",
        ),
        (
            "  import Ecto.Query\n  def f(a), do: from(\"items\", limit: «a + 1»)".to_owned(),
            "the macro `from` may depend on how its argument is written",
        ),
        (
            "  require Kit\n  def f(a), do: Kit.show(«a + 1»)".to_owned(),
            "the macro `show` may depend on how its argument is written",
        ),
        (
            "  def f(a), do: match?(«{1, 2}», a)".to_owned(),
            "this is a pattern",
        ),
    ] {
        for operation in [Refactoring::ExtractVariable, Refactoring::ExtractFunction] {
            check_refused(operation, "new", &module(&body), reason);
        }
    }
    check(
        Refactoring::ExtractVariable,
        "new",
        &module("  def f(a) do\n    assert g(«a + 1») == 2\n  end"),
        &module("  def f(a) do\n    new = a + 1\n    assert g(new) == 2\n  end"),
    );
}

#[test]
fn code_is_written_in_another_way_where_no_macro_sees_it() {
    let show = "  defmacro show(code), do: Macro.to_string(code)\n";
    for (operation, body) in [
        (Refactoring::FromPipe, "show(a ‸|> g())"),
        (Refactoring::FromPipe, "show(fn -> a ‸|> g() end)"),
        (Refactoring::ToPipe, "show(fn -> ‸g(a) end)"),
        (Refactoring::IfToCase, "show(‸if(a, do: 1))"),
    ] {
        let text = module(&format!("{show}  def f(a), do: {body}"));
        check_refused(
            operation,
            "",
            &text,
            "the macro `show` may depend on how its argument is written",
        );
    }
    let text = |body: &str| module(&format!("  test \"a\" do\n    {body}\n  end"));
    check(Refactoring::FromPipe, "", &text("a ‸|> g()"), &text("g(a)"));
}

#[test]
fn quoted_code_takes_a_value_where_it_is_unquoted() {
    let text = |body: &str| module(&format!("  defmacro m(a, b) do\n{body}\n  end"));
    for (before, after) in [
        (
            "    →x = Macro.to_string(a)\n    quote do: {unquote(x), unquote(a)}",
            "    quote do: {unquote(Macro.to_string(a)), unquote(a)}",
        ),
        (
            "    →x = g(a)\n    quote location: :keep do\n      if unquote(b), do: unquote(x)\n    end",
            "    quote location: :keep do\n      if unquote(b), do: unquote(g(a))\n    end",
        ),
    ] {
        check(Refactoring::InlineVariable, "", &text(before), &text(after));
    }
    for (body, reason) in [
        (
            "    →x = g(a)\n    quote do: {unquote(h(b)), unquote(x)}",
            "after `h(b)`, which may have side effects",
        ),
        (
            "    →x = g(a)\n    quote unquote: false do\n      unquote(x)\n    end",
            "the variable is never read",
        ),
        (
            "    →x = g(a)\n    quote do\n      quote do: unquote(x)\n    end",
            "the variable is never read",
        ),
    ] {
        check_refused(Refactoring::InlineVariable, "", &text(body), reason);
    }
}

#[test]
fn a_function_moves_into_callers_where_it_means_the_same() {
    let check_inlined = |body: &str, after: &str| {
        check(
            Refactoring::InlineFunction,
            "",
            &module(body),
            &module(after),
        );
    };
    check_inlined(
        "  def f(a, b), do: {minus(a, minus(a, b)), a |> minus(1) |> minus(b)}\n  →defp minus(a, b), do: a - b",
        "  def f(a, b), do: {a - (a - b), (a - 1) - b}",
    );
    check_inlined(
        "  @unit \"g\"\n  def f(x), do: g(x)\n  →defp g(x), do: \"#{x}#{@unit}\"",
        "  @unit \"g\"\n  def f(x), do: \"#{x}#{@unit}\"",
    );
    check_inlined(
        "  def f(x), do: g(String.to_integer(x))\n  →defp g(x), do: {1, x}",
        "  def f(x), do: {1, String.to_integer(x)}",
    );
    for (body, reason) in [
        (
            "  @unit \"kg\"\n  def f(x), do: g(x)\n  @unit \"g\"\n  →defp g(x), do: \"#{x}#{@unit}\"",
            "the code reads @unit, which is set between the old and new locations (lib/a.ex:4:3)",
        ),
        (
            "  def f(x), do: g(x)\n  Module.put_attribute(__MODULE__, :unit, 1)\n  →defp g(x), do: {x, @unit}",
            "the code reads @unit",
        ),
        (
            "  def f(x), do: g(x)\n  →defp g(x), do: {x, __ENV__.function}",
            "`__ENV__` depends on the enclosing function",
        ),
        (
            "  alias Shop.Cart\n  def f(x), do: g(x)\n  alias Other.Cart\n  →defp g(x), do: Cart.add(x)",
            "this alias makes Cart refer to another module at the new location",
        ),
        (
            "  def f(x), do: g(String.to_integer(x), 1)\n  →defp g(x, y), do: if(y, do: x)",
            "a branch of `if`",
        ),
        (
            "  def f(x), do: g(hd(x))\n  →defp g(x) do\n    try do\n      x\n    rescue\n      _ -> 1\n    end\n  end",
            "inside a `try`",
        ),
        (
            "  def f(x), do: g(hd(x))\n  →defp g(_), do: 1",
            "`hd(x)` may raise and would not run any more",
        ),
        (
            "  def f(x), do: g(hd(x), String.to_integer(x))\n  →defp g(x, y), do: {y, x}",
            "`hd(x)` may raise and would run after `String.to_integer(x)`",
        ),
        (
            "  def f(a), do: g(a)\n  →defp g(x), do: {x, binding()}",
            "variables by name",
        ),
    ] {
        check_refused(Refactoring::InlineFunction, "", &module(body), reason);
    }
}

#[test]
fn code_becomes_a_function_where_it_means_the_same() {
    for (body, reason) in [
        (
            "  def f(x), do: {x, «__ENV__.function»}",
            "`__ENV__` depends on the enclosing function",
        ),
        (
            "  def f(x), do: case(x, do: «(1 -> 2; _ -> 3)»)",
            "consists of clauses",
        ),
        (
            "  @a 1\n  def f(1), do: «{@a, 1}»\n  @a 2\n  def f(x), do: {@a, x}",
            "the code reads @a, which is set between the old and new locations",
        ),
    ] {
        check_refused(Refactoring::ExtractFunction, "new", &module(body), reason);
    }
    check(
        Refactoring::ExtractFunction,
        "new",
        &module("  @a 1\n  def f(x), do: «{@a, x}»\n  @a 2"),
        &module("  @a 1\n  def f(x), do: new(x)\n\n  defp new(x) do\n    {@a, x}\n  end\n  @a 2"),
    );
}

#[test]
fn blank_lines_of_windows_files_go_with_what_they_surround() {
    let body = "  def f(x), do: g(x)\r\n\r\n  →defp g(x), do: {x}\r\n\r\n  def h, do: 1";
    let after = "  def f(x), do: {x}\r\n\r\n  def h, do: 1";
    check(
        Refactoring::InlineFunction,
        "",
        &module(body),
        &module(after),
    );
}
