//! Extracted code keeps the patterns by which the type checker knows that `%Struct{variable | …}` gets that struct.

use super::one_file::refactored;
use super::*;

#[test]
fn a_parameter_gets_the_pattern_of_its_struct() {
    for (head, body, parameters) in [
        ("%A{} = a, n", "«%A{a | n: n}»", "%A{} = a, n"),
        (
            "a = %__MODULE__{n: n}",
            "«%__MODULE__{a | n: n}»",
            "%__MODULE__{} = a, n",
        ),
        (
            "{:ok, %B{} = a}, n",
            "«if n, do: %B{a | n: 1}»",
            "n, %B{} = a",
        ),
        ("n", "a = %A{}\n    «n && %A{a | n: 1}»", "n, %A{} = a"),
        (
            "n",
            "%A{} = a = g()\n    b = %{a | n: 1}\n    «n && %A{b | n: 1}»",
            "n, %A{} = b",
        ),
        (
            "n",
            "a = n |> fresh()\n    «n && %A{a | n: 1}»",
            "n, %A{} = a",
        ),
        ("a", "«%A{a | n: 1}»", "%A{} = a"),
        // The update behind the call needs to know what comes back.
        (
            "%A{} = a",
            "«a = %{a | n: 1}»\n    %A{a | n: 2}",
            "%A{} = a",
        ),
        // It may be something else, and the pattern would raise.
        ("a", "«if a, do: %A{a | n: 1}»", "a"),
        ("a", "«Enum.map([], &%A{a | n: &1})»", "a"),
        ("%A{n: a}", "«a && %A{a | n: 1}»", "a"),
        ("%A{} = a", "«%{a | n: 1}»", "a"),
    ] {
        let marked = format!(
            "defmodule A do\n  def f({head}) do\n    {body}\n  end\n\n  defp fresh(n), do: %A{{n: n}}\nend\n"
        );
        let after = refactored(Refactoring::ExtractFunction, "new", &marked)
            .unwrap_or_else(|error| panic!("{marked}: {error}"));
        assert!(
            after.contains(&format!("defp new({parameters}) do")),
            "{after}"
        );
    }
}
