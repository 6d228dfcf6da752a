//! Refactorings that a place in one file decides: `check(operation, name, before, after)`.
//!
//! `‸` marks a point, `«…»` a range; without either the line of the first `→` is meant.

use super::*;
use crate::refactor::request::position;

/// The text without marks, and the place they name.
pub(super) fn placed(marked: &str) -> (String, String) {
    let mut text = marked.to_owned();
    let mut points = Vec::new();
    for mark in ['→', '‸', '«', '»'] {
        while let Some(at) = text.find(mark) {
            text.remove(at);
            points.push((mark, at));
        }
    }
    let shown = |at: usize| position(&text, at);
    let place = match points.as_slice() {
        [('→', at)] => shown(*at).split(':').next().expect("a line").to_owned(),
        [('→', first), ('→', last)] => {
            let line = |at: &usize| shown(*at).split(':').next().expect("a line").to_owned();
            format!("{}-{}", line(first), line(last))
        }
        [('‸', at)] => shown(*at),
        [('«', start), ('»', end)] => format!("{}-{}", shown(*start), shown(*end)),
        other => panic!("{other:?} in {marked}"),
    };
    (text, format!("lib/a.ex:{place}"))
}

pub(super) fn refactored(
    operation: Refactoring,
    name: &str,
    marked: &str,
) -> Result<String, Error> {
    let (text, target) = placed(marked);
    let before = sources(&[("lib/a.ex", &text)]);
    let request = Request {
        operation,
        target,
        name: name.to_owned(),
        mentions: false,
    };
    let plan = plan(&graph(&before), &before, &request)?;
    Ok(plan.edits.first().map_or(text.clone(), |edit| {
        apply(&text, &edit.splices).expect("splices fit")
    }))
}

pub(super) fn check(operation: Refactoring, name: &str, marked: &str, after: &str) {
    match refactored(operation, name, marked) {
        Ok(result) => assert_eq!(result, after, "{operation:?} of {marked}"),
        Err(error) => panic!("{operation:?} of {marked}: {error}"),
    }
}

pub(super) fn check_refused(operation: Refactoring, name: &str, marked: &str, reason: &str) {
    match refactored(operation, name, marked) {
        Ok(result) => panic!("{operation:?} of {marked} gave {result}"),
        Err(error) => {
            assert!(error.to_string().contains(reason), "{marked}: {error}");
            assert!(!error.hint().is_empty(), "{marked}: {error}");
        }
    }
}

#[test]
fn a_variable_is_renamed_where_it_is_the_same() {
    for (marked, after) in [
        ("def f(‸x), do: x + g(x)", "def f(new), do: new + g(new)"),
        ("def f(x), do: ‸x", "def f(new), do: new"),
        ("def f(x‸), do: x", "def f(new), do: new"),
        ("x = 1\nx = ‸x + 1\nx", "new = 1\nx = new + 1\nx"),
        ("x = 1\n→x = x + 1\nx", "x = 1\nnew = x + 1\nnew"),
        (
            "‸x = 1\n^x = 1\nfn x -> x end\ncase 1 do\n  ^x when x > 0 -> x\nend",
            "new = 1\n^new = 1\nfn x -> x end\ncase 1 do\n  ^new when new > 0 -> new\nend",
        ),
        (
            "‸x = 1\n\"#{x} x\" <> ~s(#{x}) <> ~S(#{x})\n%{x: x}\n# x",
            "new = 1\n\"#{new} x\" <> ~s(#{new}) <> ~S(#{x})\n%{x: new}\n# x",
        ),
        (
            "for ‸x <- xs, x > 1, do: x\nx",
            "for new <- xs, new > 1, do: new\nx",
        ),
        (
            "with {:ok, ‸x} <- f(), y <- x, do: {x, y}, else: (x -> x)",
            "with {:ok, new} <- f(), y <- new, do: {new, y}, else: (x -> x)",
        ),
        (
            "fn\n  ‸x when x > 1 -> x\n  x -> x\nend",
            "fn\n  new when new > 1 -> new\n  x -> x\nend",
        ),
        ("‸é = 1\né + é", "new = 1\nnew + new"),
    ] {
        check(Refactoring::RenameVariable, "new", marked, after);
    }
}

#[test]
fn a_rename_that_would_change_a_meaning_is_refused() {
    for (name, marked, reason) in [
        (
            "y",
            "y = 2\n‸x = 1\nx + y",
            "`y` would mean something else here (lib/a.ex:3:5)",
        ),
        ("y", "‸x = 1\ny = 2\nx + y", "would mean something else"),
        (
            "y",
            "def f(‸x), do: fn y -> x + y end",
            "would mean something else",
        ),
        ("y", "def f(‸x), do: x + y", "would mean something else"),
        ("x", "‸x = 1", "it has this name already"),
        ("new", "‸_x = 1", "the variable is never read"),
        ("_x", "‸x = 1\nx", "the variable is used"),
        ("end", "‸x = 1", "not a valid variable name"),
        ("X", "‸x = 1", "not a valid variable name"),
        ("_", "‸x = 1", "not a valid variable name"),
        ("__MODULE__", "‸x = 1", "not a valid variable name"),
        ("new", "x = ‸y", "`y` is not bound in this scope"),
        ("new", "‸:x", "there is no variable here"),
        (
            "new",
            "→{x, y} = 1",
            "there are several variables here: x at 1:2, y at 1:5",
        ),
        ("new", "‸x = 1\nbinding()", "variables by name"),
        (
            "new",
            "‸x = 1\n~H\"{x}\"",
            "the template here may use the variable",
        ),
        ("new", "quote do\n  ‸x = 1\nend", "it is quoted code"),
    ] {
        check_refused(Refactoring::RenameVariable, name, marked, reason);
    }
}

#[test]
fn places_and_files_that_are_not_there() {
    let before = sources(&[("lib/a.ex", "x = 1\n"), ("lib/b.ex", "def f(")]);
    for (target, reason) in [
        ("lib/a.ex", "not a valid position"),
        ("A.f/1", "not a valid position"),
        ("lib/a.ex:9", "not a valid position"),
        ("lib/c.ex:1", "no Elixir file lib/c.ex"),
        ("lib/b.ex:1", "does not parse"),
    ] {
        let request = Request {
            operation: Refactoring::RenameVariable,
            target: target.to_owned(),
            name: "new".to_owned(),
            mentions: false,
        };
        let error = plan(&graph(&before), &before, &request).expect_err(target);
        assert!(error.to_string().contains(reason), "{target}: {error}");
        assert!(!error.hint().is_empty(), "{target}");
    }
}

pub(super) fn module(body: &str) -> String {
    format!("defmodule A do\n{body}\nend\n")
}

#[test]
fn an_expression_gets_a_name() {
    for (marked, after) in [
        ("a = f(«g(1)», 2)\na", "new = g(1)\na = f(new, 2)\na"),
        ("  a = 1 + ‸g(1)\n  a", "  new = g(1)\n  a = 1 + new\n  a"),
        ("«f(x)» |> g()", "new = f(x)\nnew |> g()"),
        ("f(1 + «2 * 3»)", "new = 2 * 3\nf(1 + new)"),
        ("(«a + b») * c", "new = a + b\n(new) * c"),
        (
            "def f(x), do: g(«x + 1», 2)",
            "def f(x) do\n  new = x + 1\n  g(new, 2)\nend",
        ),
        (
            "x = 1\ncase x do\n  1 ->\n    f(«x + 1»)\nend",
            "x = 1\ncase x do\n  1 ->\n    new = x + 1\n    f(new)\nend",
        ),
        ("\"a #{«b + 1»}\"", "new = b + 1\n\"a #{new}\""),
        (
            "f(\n  1,\n  «%{a: 1}»\n)",
            "new = %{a: 1}\nf(\n  1,\n  new\n)",
        ),
        ("for x <- «f(1)», do: x", "new = f(1)\nfor x <- new, do: x"),
        (
            "if a do\n  «f(1)»\nelse\n  2\nend",
            "if a do\n  new = f(1)\n  new\nelse\n  2\nend",
        ),
    ] {
        check(Refactoring::ExtractVariable, "new", marked, after);
    }
    for (marked, reason) in [
        (
            "f(g(1), «h(2)»)",
            "it would run before `g(1)`, and both may have side effects",
        ),
        ("a && «f(1)»", "does not always run"),
        ("&f(«g(&1)»)", "an enclosing capture"),
        ("{«a»} = 1", "this is a pattern"),
        ("x |> «f(1)»", "a step of a pipe"),
        ("f(«1, 2»)", "no whole expression"),
        ("fn «{a}» -> a end", "in the head of a clause"),
        ("if a, do: «f(1)»", "a statement cannot be inserted"),
        (
            "new = 1\nx = 2\nf(«x + 1», new)",
            "would mean something else",
        ),
        ("quote do\n  f(«g(1)»)\nend", "quoted code"),
        ("for x <- xs, «f(1)», do: x", "`for` decides"),
        ("«x = 1»", "the selection is already a variable"),
        ("«f(1)»\nx", "value is never used"),
        ("f(%{«a: 1»})", "no whole expression"),
        ("f(%{«a => 1»})", "not a standalone expression"),
        ("f(x.«y»)", "the name of a function or a field"),
        ("f(@«y»)", "the name of an attribute"),
        ("f(&g/«1»)", "it is a function capture"),
        ("«f(1)»\n# Then:\ng()", "value is never used"),
        ("pop_in(«x.a»[1])", "an access path"),
        ("«x.a» |> put_in(1)", "an access path"),
        ("«f»(1)", "the name of a function"),
        ("«A.B».f(1)", "the module name in a call"),
    ] {
        check_refused(Refactoring::ExtractVariable, "new", marked, reason);
    }
}

#[test]
fn a_value_takes_the_place_of_its_name() {
    for (marked, after) in [
        ("→x = f(1)\ng(x)", "g(f(1))"),
        ("→x = 1 + 2\nc = x * x\nc", "c = (1 + 2) * (1 + 2)\nc"),
        (
            "  →x = 1\n  y = x\n  \"#{x}\" <> y",
            "  y = 1\n  \"#{1}\" <> y",
        ),
        (
            "→x = [1]\nEnum.map(x, fn y -> {x, y} end)",
            "Enum.map([1], fn y -> {[1], y} end)",
        ),
        ("x = 1\n→x = x + 1\nf(x)", "x = 1\nf(x + 1)"),
        ("→x = f 1\ng(x)", "g((f 1))"),
        ("→x = a |> b()\nx |> c()", "a |> b() |> c()"),
        ("→x = 1\nif a, do: x", "if a, do: 1"),
    ] {
        check(Refactoring::InlineVariable, "", marked, after);
    }
    for (marked, reason) in [
        (
            "→x = f(1)\n{x, x}",
            "`f(1)` may have side effects and would run 2 times",
        ),
        ("→x = f(1)\ng()\nx", "would run later than now"),
        ("→x = f(1)\n{g(1), x}", "would run later than now"),
        ("→x = f(1)\nfn -> x end", "would run later than now"),
        ("y = 1\n→x = y\ny = 2\nx + y", "would mean something else"),
        ("→x = 1\n^x = 1", "part of a pattern"),
        ("→x = 1\ny = 2", "the variable is never read"),
        ("f()\n→x = 1", "the result of the block"),
        ("→{x, 1} = f()\nx", "not bound by a standalone"),
        ("def f(→x), do: x", "not bound by a standalone"),
        ("→x = &(&1 + 1)\n&x.(&1)", "cannot be nested"),
        ("→x = 1\nbinding()\nx", "variables by name"),
    ] {
        check_refused(Refactoring::InlineVariable, "", marked, reason);
    }
}

#[test]
fn statements_become_a_function() {
    for (body, after) in [
        (
            "  def f(a, b) do\n    →c = a + b\n    d = →c * 2\n    d + a\n  end\n\n  def g, do: 1",
            "  def f(a, b) do\n    d = new(a, b)\n    d + a\n  end\n\n  defp new(a, b) do\n    c = a + b\n    c * 2\n  end\n\n  def g, do: 1",
        ),
        (
            "  def f(a) do\n    →x = a\n    y = →x\n    # both\n    {x, y}\n  end",
            "  def f(a) do\n    {x, y} = new(a)\n    # both\n    {x, y}\n  end\n\n  defp new(a) do\n    x = a\n    y = x\n    {x, y}\n  end",
        ),
        (
            "  def f(1), do: 1\n  def f(a), do: g(«a * 2»)\n  def f(_), do: 3\n  def h, do: 1",
            "  def f(1), do: 1\n  def f(a), do: g(new(a))\n  def f(_), do: 3\n\n  defp new(a) do\n    a * 2\n  end\n  def h, do: 1",
        ),
        (
            "  def f do\n    «g()»\n  end",
            "  def f do\n    new()\n  end\n\n  defp new do\n    g()\n  end",
        ),
        (
            "  def f(a) do\n    if a do\n      →g(\n        a,\n        \"x\n y\"\n→      )\n    end\n  end",
            "  def f(a) do\n    if a do\n      new(a)\n    end\n  end\n\n  defp new(a) do\n    g(\n      a,\n      \"x\n y\"\n    )\n  end",
        ),
        (
            "  def f(a) do\n    →a = a + 1\n    a\n  end",
            "  def f(a) do\n    a = new(a)\n    a\n  end\n\n  defp new(a) do\n    a + 1\n  end",
        ),
    ] {
        check(
            Refactoring::ExtractFunction,
            "new",
            &module(body),
            &module(after),
        );
    }
}

#[test]
fn code_that_belongs_to_its_function_stays() {
    for (body, reason) in [
        (
            "  def f(a), do: &(«&1 + a»)",
            "begins outside the selection",
        ),
        (
            "  def f(x) do\n    g(«a = x»)\n    a\n  end",
            "binds variables that are read later",
        ),
        ("  →@x 1", "not inside a function"),
        ("  def f(«a»), do: a", "in the head of"),
        (
            "  def f(a), do: «a + 1»\n  def new(b), do: b",
            "`new` is already a function here",
        ),
        (
            "  def f(a) do\n    alias B.C\n    «C.g(a)»\n  end",
            "its own alias or import",
        ),
        (
            "  defmacro f do\n    quote do\n      «g()»\n    end\n  end",
            "quoted code",
        ),
        (
            "  for a <- [1] do\n    def unquote(a)(b), do: «b + 1»\n  end",
            "generated by other code",
        ),
        (
            "  def f(a) do\n    «g(a)\n    h»(a)\n  end",
            "no whole expression",
        ),
    ] {
        check_refused(Refactoring::ExtractFunction, "new", &module(body), reason);
    }
    check_refused(
        Refactoring::ExtractFunction,
        "if",
        &module("  def f, do: «g()»"),
        "every module imports",
    );
}

#[test]
fn a_private_function_moves_into_its_callers() {
    for (body, after) in [
        (
            "  def f(a), do: g(a, 1) * 2\n\n  →defp g(x, y), do: x + y",
            "  def f(a), do: (a + 1) * 2",
        ),
        (
            "  def f(a), do: a |> g(h()) |> k()\n\n  # adds\n  →defp g(x, y) do\n    x + y\n  end\n\n  def z, do: 1",
            "  def f(a), do: (a + h()) |> k()\n\n  def z, do: 1",
        ),
        (
            "  def f(a), do: g(g(a))\n\n  →defp g(x), do: [x]",
            "  def f(a), do: [[a]]",
        ),
        (
            "  def f(a) do\n    b = g(a)\n    g(b)\n  end\n\n  →defp g(x) do\n    y = h(x)\n    y * x\n  end",
            "  def f(a) do\n    y = h(a)\n    b = y * a\n    y = h(b)\n    y * b\n  end",
        ),
    ] {
        check(
            Refactoring::InlineFunction,
            "",
            &module(body),
            &module(after),
        );
    }
}

#[test]
fn what_would_mean_something_else_in_its_callers_stays() {
    for (body, reason) in [
        (
            "  def →g(x), do: x\n  def f, do: g(1)",
            "g/1 is not private",
        ),
        (
            "  defp →g(1), do: 1\n  defp g(x), do: x\n  def f, do: g(1)",
            "g/1 has several clauses",
        ),
        (
            "  defp →g({x}), do: x\n  def f, do: g({1})",
            "a parameter is a pattern",
        ),
        (
            "  @compile {:inline, g: 1}\n  defp →g(x), do: x\n  def f, do: g(1)",
            "listed here by name and arity",
        ),
        (
            "  defp →g(x) when x > 1, do: x\n  def f, do: g(1)",
            "g/1 has a guard",
        ),
        (
            "  defp →g(x), do: {x, x}\n  def f, do: g(h())",
            "`h()` may have side effects",
        ),
        (
            "  defp →g(_), do: 1\n  def f, do: g(h())",
            "would not run any more",
        ),
        (
            "  defp →g(x, y), do: {y, x}\n  def f, do: g(h(), k())",
            "may have side effects",
        ),
        (
            "  defp →g(x), do: x\n  def f, do: &g/1",
            "referenced here without being called",
        ),
        (
            "  defp →g(x), do: x && g(x)\n  def f, do: g(1)",
            "g/1 calls itself",
        ),
        ("  defp →g(x), do: x", "nothing calls it"),
        (
            "  defp →g(x) do\n    h(x)\n    x\n  end\n  def f, do: g(1)",
            "this call is not a standalone statement",
        ),
        (
            "  defp →g(x) do\n    h(x)\n    x\n  end\n  def f do\n    g(k())\n  end",
            "may have side effects",
        ),
        (
            "  defp →g(x) do\n    y = h(x)\n    y\n  end\n  def f(y) do\n    z = g(1)\n    {y, z}\n  end",
            "would mean something else",
        ),
        (
            "  defp →g(x) do\n    h(x)\n  rescue\n    _ -> x\n  end\n  def f do\n    g(1)\n  end",
            "a rescue or after of its own",
        ),
        (
            "  defp →g(x), do: fn a -> a + x end\n  def f(a), do: g(a)",
            "would mean something else",
        ),
        ("  →@x 1", "there is no function here"),
    ] {
        check_refused(Refactoring::InlineFunction, "", &module(body), reason);
    }
}
