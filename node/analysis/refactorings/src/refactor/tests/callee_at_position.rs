//! What a place in a file speaks of: a call means the function that is called.

use super::one_file::{check, check_refused, module, placed};
use super::*;
use aiex_graph::Target;

#[test]
fn a_place_on_a_call_means_what_is_called() {
    let named = |module: &str, name: &str, arity| {
        Some(Target::Function {
            module: module.to_owned(),
            name: name.to_owned(),
            arity,
        })
    };
    let other = "defmodule Shop.Other do\n  def sum(a, b), do: a + b\nend\n";
    let line = |line| {
        let path = "lib/a.ex".to_owned();
        Some(Target::Line { path, line })
    };
    for (body, expected) in [
        ("def price(x), do: 2 * ‸plus(x)", named("A", "plus", 1)),
        ("def price(x), do: 2 * pl‸us(x)", named("A", "plus", 1)),
        ("def price(x), do: x |> plus‸()", named("A", "plus", 1)),
        ("def ‸price(x), do: plus(x)", named("A", "price", 1)),
        (
            "def price(x), do: ‸Shop.Other.sum(x, 1)",
            named("Shop.Other", "sum", 2),
        ),
        ("def price(‸x), do: plus(x)", line(2)),
        ("def price(x), do: ‸Enum.sum(x)", line(2)),
    ] {
        let (text, place) = placed(&module(&format!("  {body}\n  defp plus(x), do: x + 1")));
        let before = sources(&[("lib/a.ex", &text), ("lib/other.ex", other)]);
        assert_eq!(
            target_at(&graph(&before), &before, &place),
            expected,
            "{body}"
        );
    }
}

#[test]
fn a_function_is_changed_where_it_is_called() {
    let called = "  def price(x), do: 2 * ‸plus(x)\n  defp plus(x), do: x + 1";
    check(
        Refactoring::InlineFunction,
        "",
        &module(called),
        &module("  def price(x), do: 2 * (x + 1)"),
    );
    check(
        Refactoring::RenameFunction,
        "add",
        &module(called),
        &module("  def price(x), do: 2 * add(x)\n  defp add(x), do: x + 1"),
    );
    for (body, reason) in [
        (
            "  def ‸price(x), do: plus(x)\n  defp plus(x), do: x + 1",
            "price/1 is not private",
        ),
        (
            "  def price(x), do: ‸Enum.sum(x)",
            "sum/1 is called here, but is not a function of this module",
        ),
    ] {
        check_refused(Refactoring::InlineFunction, "", &module(body), reason);
    }
}

#[test]
fn the_title_names_what_a_place_means() {
    for (operation, marked, title) in [
        (
            Refactoring::InlineFunction,
            "  def price(x), do: 2 * ‸plus(x)\n  defp plus(x), do: x + 1",
            "inline the function plus/1 at lib/a.ex:2:25",
        ),
        (
            Refactoring::InlineVariable,
            "  def price(x) do\n    ‸y = x\n    y\n  end",
            "inline the variable y at lib/a.ex:3:5",
        ),
    ] {
        let (text, target) = placed(&module(marked));
        let files = sources(&[("lib/a.ex", &text)]);
        let request = Request {
            operation,
            target,
            name: String::new(),
            mentions: false,
        };
        let plan = plan(&graph(&files), &files, &request).expect(title);
        assert_eq!(plan.title, title);
    }
}
