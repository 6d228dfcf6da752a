//! What counts as a dependency, and what does not.

use super::between_modules;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The dependencies of a module `A` with this body, as `to` or `to×lines`.
fn of(body: &str) -> String {
    let others = "
defmodule B do
  defstruct [:x]
  defmacro __using__(_), do: nil
  def b, do: 1
end
defmodule C do
  def c, do: 1
end
defprotocol P do
  def p(x)
end
";
    let text = format!("defmodule A do\n{body}\nend\n{others}");
    let sources = BTreeMap::from([("lib/a.ex".to_owned(), text.clone())]);
    let graph = CodeGraph::build(&[Arc::new(analyze_file("lib/a.ex", &text))]);
    let found = between_modules(&graph, &sources);
    let shown = found.iter().map(|it| {
        let times = if it.lines > 1 {
            format!("×{}", it.lines)
        } else {
            String::new()
        };
        let from = if it.from == "A" { "" } else { &it.from };
        format!("{from}→{}{times}", it.to)
    });
    shown.collect::<Vec<_>>().join(" ")
}

#[test]
fn what_runs_counts() {
    for (body, expected) in [
        ("def a, do: B.b()", "→B"),
        ("def a, do: B.b()\ndef d, do: B.b() + C.c()", "→B×2 →C"),
        ("alias B, as: X\ndef a(%X{}), do: 1", "→B"),
        ("import C\ndef a, do: c()", "→C×2"),
        ("use B", "→B"),
        ("@behaviour C", "→C"),
        ("def children, do: [{B, []}, C]", "→B →C"),
        ("defmacro a, do: quote(do: unquote(B.b()))", "→B"),
        ("defimpl P do\ndef p(_), do: 1\nend", "P.A→A P.A→P"),
        (
            "defimpl P, for: B do\ndef p(_), do: C.c()\nend",
            "P.B→B P.B→C P.B→P",
        ),
    ] {
        assert_eq!(of(body), expected, "{body}");
    }
}

#[test]
fn what_runs_elsewhere_or_never_does_not() {
    for body in [
        "def a, do: A.a()",
        "alias B",
        "@spec a(B.t()) :: C.t()\ndef a(x), do: x",
        "@type t :: %B{}",
        "@doc \"see B.b/0\"\ndef a, do: \"B.b()\"",
        "defmacro a, do: quote(do: B.b())",
        "defmacro __using__(_) do\nquote do\nimport C\n%B{}\nend\nend",
        "def a, do: Enum.map([], & &1)",
    ] {
        assert_eq!(of(body), "", "{body}");
    }
}

#[test]
fn the_first_place_is_told() {
    let text = "defmodule A do\n  # é\n  def a, do: 1\n  def d, do: {B, 1}\n  def e, do: B\nend\ndefmodule B do\nend\n";
    let sources = BTreeMap::from([("a.ex".to_owned(), text.to_owned())]);
    let graph = CodeGraph::build(&[Arc::new(analyze_file("a.ex", text))]);
    let found = between_modules(&graph, &sources);
    let first = found.first().expect("a dependency");
    assert_eq!(
        (first.path.as_str(), first.line, first.lines),
        ("a.ex", 4, 2)
    );
}
