//! Code that reads which functions a module has is a place to look at when one comes or goes.

use super::*;

/// The warnings of a request for `lib/item.ex`, which uses `Base`.
fn told(base: &str, operation: Refactoring, target: &str, name: &str) -> Vec<String> {
    let base = format!("defmodule Base do\n{base}\nend\n");
    let item =
        "defmodule Item do\n  use Base\n  def f(a), do: a + 1\n  def g(a), do: f(a) * 2\nend\n";
    let files = sources(&[
        ("lib/base.ex", &base),
        ("lib/item.ex", item),
        (
            "lib/other.ex",
            "defmodule Other do\n  def h(a), do: a\nend\n",
        ),
        (
            "lib/watch.ex",
            "defmodule Watch do\n  def __on_definition__(_, _, _, _, _, _), do: :ok\nend\n",
        ),
    ]);
    let request = Request {
        operation,
        target: target.to_owned(),
        name: name.to_owned(),
        mentions: false,
    };
    let plan = plan(&graph(&files), &files, &request).unwrap_or_else(|error| panic!("{error}"));
    let warnings = plan.warnings.iter().filter(|it| it.weight == Weight::Code);
    warnings
        .map(|it| format!("{}:{}: {}", it.path, it.line, it.message))
        .collect()
}

const COUNTING: &str = "  defmacro __using__(_), do: quote(do: @before_compile Base)\n  defmacro __before_compile__(env) do\n    n = length(Module.definitions_in(env.module))\n    quote do: def(n, do: unquote(n))\n  end";

#[test]
fn whoever_counts_the_functions_is_told() {
    let seen = ["lib/base.ex:4: this code inspects the functions of Item"];
    for (operation, target, name) in [
        (Refactoring::MoveFunction, "Item.g/1", "Other"),
        (Refactoring::MoveFunction, "Other.h/1", "Item"),
        (Refactoring::SplitModule, "Item.{f/1}", "Kit"),
        (Refactoring::RenameFunction, "Item.f/1", "one_more"),
        (
            Refactoring::ExtractFunction,
            "lib/item.ex:3:17-3:22",
            "one_more",
        ),
    ] {
        assert_eq!(
            told(COUNTING, operation, target, name),
            seen,
            "{operation:?} {target}"
        );
    }
    let nothing: [&str; 0] = [];
    assert_eq!(
        told(COUNTING, Refactoring::RenameFunction, "Other.h/1", "i"),
        nothing
    );
}

#[test]
fn whoever_hears_of_each_function_is_told() {
    let base = "  defmacro __using__(_), do: quote(do: @on_definition Watch)";
    let told = |target| told(base, Refactoring::MoveFunction, target, "Other");
    assert_eq!(
        told("Item.g/1"),
        ["lib/watch.ex:2: this code inspects the functions of Item"]
    );
}

#[test]
fn lists_of_functions_that_are_read_at_run_time_are_told() {
    let base = "  defmacro __using__(_), do: nil\n  def all, do: Item.__info__(:functions)\n  def own, do: __MODULE__.module_info(:exports)";
    let told = |target| told(base, Refactoring::MoveFunction, target, "Other");
    assert_eq!(
        told("Item.g/1"),
        ["lib/base.ex:3: this code inspects the functions of Item"]
    );
}
