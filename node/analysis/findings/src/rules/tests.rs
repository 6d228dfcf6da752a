//! Each rule on what it must report and on what it must leave alone.

mod names;
mod servers;
mod values;

use super::{RULES, of_file, of_project};
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The findings of one rule as lines, on a file at a path.
fn lines(path: &str, rule: &str, text: &str) -> Vec<u32> {
    assert!(
        RULES.iter().any(|known| known.name == rule),
        "{rule} is a rule"
    );
    let file = Arc::new(analyze_file(path, text));
    assert!(!file.has_error, "the text parses: {text}");
    let graph = CodeGraph::build(std::slice::from_ref(&file));
    let found = of_file(&graph, &file, text);
    found
        .iter()
        .filter(|finding| finding.rule == rule)
        .map(|finding| finding.line)
        .collect()
}

/// Checks a module body: the module line is line 1.
fn check(rule: &str, body: &str, expected: &[u32]) {
    let text = format!("defmodule A do\n{body}\nend\n");
    assert_eq!(lines("lib/a.ex", rule, &text), expected, "{rule}: {text}");
}

#[test]
fn dynamic_atoms() {
    let rule = "dynamic_atom";
    check(rule, "def a(x), do: String.to_atom(x)", &[2]);
    check(rule, "def a(x), do: x |> String.to_atom()", &[2]);
    check(rule, "def a(x), do: Enum.map(x, &String.to_atom/1)", &[2]);
    check(rule, "def a(x), do: String.to_atom(\"a_#{x}\")", &[]);
    check(
        rule,
        "def a(x, ok), do: if(x in ok, do: String.to_atom(x))",
        &[],
    );
    check(rule, "def a, do: String.to_atom(\"a\")", &[]);
    check(rule, "def a(x), do: String.to_existing_atom(x)", &[]);
    check(rule, "defmacro a(x), do: String.to_atom(x)", &[]);
    assert_eq!(
        lines(
            "test/a_test.exs",
            rule,
            "defmodule A do\ndef a(x), do: String.to_atom(x)\nend"
        ),
        Vec::<u32>::new()
    );
}

#[test]
fn sleeping_tests() {
    let text = "defmodule A do\ntest \"a\" do\nProcess.sleep(100)\n:timer.sleep(5)\nProcess.sleep(:infinity)\nend\nend";
    assert_eq!(lines("test/a_test.exs", "sleep_in_test", text), [3, 4]);
    assert_eq!(lines("lib/a.ex", "sleep_in_test", text), Vec::<u32>::new());
}

#[test]
fn tests_that_say_little() {
    let check = |rule: &str, body: &str, expected: &[u32]| {
        let text = format!("defmodule ATest do\ntest \"a\" do\n{body}\nend\nend");
        assert_eq!(
            lines("test/a_test.exs", rule, &text),
            expected,
            "{rule}: {text}"
        );
    };
    let missing = "test_without_assertion";
    check(missing, "A.b(1)", &[2]);
    check(missing, "x = A.b(1)\nEnum.map(x, & &1)", &[2]);
    for enough in [
        "assert A.b(1) == 2",
        "{:ok, _} = A.b(1)",
        "check_all(1)",
        "A.b(1) |> expect_html()",
        "assert_raise ArgumentError, fn -> A.b(1) end",
    ] {
        check(missing, enough, &[]);
    }
    let types = "test_of_types_only";
    check(types, "assert is_list(A.b(1))", &[2]);
    check(types, "assert is_boolean(A.b(1))", &[2]);
    check(types, "assert is_list(A.b(1))\nassert A.b(1) == []", &[]);
    check("alive_in_test", "refute Process.alive?(pid)", &[3]);
    let shared = |options: &str| {
        let text = format!(
            "defmodule ATest do\nuse ExUnit.Case{options}\ntest \"a\" do\nApplication.put_env(:a, :b, 1)\nend\nend"
        );
        lines("test/a_test.exs", "async_with_shared_state", &text)
    };
    assert_eq!((shared(", async: true"), shared("")), (vec![4], vec![]));
}

#[test]
fn swallowed_exceptions() {
    let rule = "rescue_everything";
    let rescue = |clause: &str| format!("def a do\nb()\nrescue\n{clause}\nend");
    check(rule, &rescue("_ -> nil"), &[5]);
    check(rule, &rescue("_error -> nil"), &[5]);
    check(rule, &rescue("_ in ArgumentError -> nil"), &[]);
    check(rule, &rescue("e -> log(e)"), &[]);
    check(rule, &rescue("_ -> reraise(Oops, __STACKTRACE__)"), &[]);
    check(rule, "def a do\ncase b() do\n_ -> nil\nend\nend", &[]);
}

#[test]
fn nesting() {
    let rule = "deep_nesting";
    let nested = |head: &str, levels: usize| {
        let (heads, ends) = (head.repeat(levels), "\nend".repeat(levels));
        format!("def a do\n{heads}x{ends}\nend")
    };
    check(rule, &nested("case y do\n_ ->\n", 4), &[9]);
    check(rule, &nested("case y do\n_ ->\n", 3), &[]);
    check(rule, &nested("if y do\n", 3), &[5]);
    check(rule, &nested("if y do\n", 2), &[]);
    let short = "if y do\nif z do\nif x, do: 1, else: 2\nend\nend";
    check(rule, &format!("def a do\n{short}\nend"), &[]);
    let flat = "if y do\nx\nend\n".repeat(6);
    check(rule, &format!("def a do\n{flat}\nend"), &[]);
}

#[test]
fn size() {
    check(
        "large_function",
        &format!("def a do\n{}end", "b()\n".repeat(79)),
        &[2],
    );
    check(
        "large_function",
        &format!("def a do\n{}end", "b()\n".repeat(78)),
        &[],
    );
    let clauses = |count: usize| {
        (0..count)
            .map(|n| format!("{n} -> x\n"))
            .collect::<String>()
    };
    check(
        "complex_function",
        &format!("def a(x) do\ncase x do\n{}end\nend", clauses(26)),
        &[2],
    );
    check(
        "complex_function",
        &format!("def a(x) do\ncase x do\n{}end\nend", clauses(25)),
        &[],
    );
}

#[test]
fn missing_docs() {
    let module = |rest: &str| format!("@moduledoc \"A.\"\n@doc \"One.\"\ndef one, do: 1\n{rest}");
    check("missing_doc", &module("def two, do: 2"), &[5]);
    check("missing_doc", &module("@doc false\ndef two, do: 2"), &[]);
    check("missing_doc", &module("def one(x), do: x"), &[]);
    check("missing_doc", &module("@impl true\ndef two, do: 2"), &[]);
    check("missing_doc", &module("def init(x), do: x"), &[]);
    check(
        "missing_doc",
        "@moduledoc false\n@doc \"One.\"\ndef one, do: 1\ndef two, do: 2",
        &[],
    );
    check(
        "missing_doc",
        "@moduledoc \"A.\"\ndef one, do: 1\ndef two, do: 2",
        &[],
    );
}

#[test]
fn unused_functions() {
    let rule = "unused_private";
    check(rule, "defp a, do: 1", &[2]);
    check(rule, "defp a(0), do: 0\ndefp a(n), do: a(n - 1)", &[2]);
    check(rule, "def b, do: a()\ndefp a, do: 1", &[]);
    check(rule, "def b(x), do: x |> a\ndefp a(x), do: x", &[]);
    check(rule, "def b, do: &a/1\ndefp a(x), do: x", &[]);
    check(rule, "plug :a\ndefp a(c, _), do: c", &[]);
    check(
        rule,
        "def b, do: apply(__MODULE__, :a, [])\ndefp a, do: 1",
        &[],
    );
    check(
        rule,
        "defmacro b, do: quote(do: a())\ndefmacrop a, do: 1",
        &[],
    );
}

#[test]
fn self_calls() {
    let rule = "self_call";
    let server = |body: &str| {
        format!("use GenServer\ndef get, do: GenServer.call(__MODULE__, :get)\n{body}")
    };
    check(
        rule,
        &server("def handle_cast(_, s), do: GenServer.call(self(), :x)"),
        &[4],
    );
    check(
        rule,
        &server("def handle_info(_, s) do\nx = get()\n{:noreply, x}\nend"),
        &[5],
    );
    check(
        rule,
        &server("def handle_info(_, s) do\nTask.start(fn -> get() end)\n{:noreply, s}\nend"),
        &[],
    );
    check(
        rule,
        &server("def handle_info(_, s), do: GenServer.call(Other, :x)"),
        &[],
    );
    check(rule, &server("def twice, do: {get(), get()}"), &[]);
    check(
        rule,
        "def handle_cast(_, s), do: GenServer.call(self(), :x)",
        &[],
    );
}

#[test]
fn unhandled_messages() {
    let rule = "unhandled_message";
    let server = |body: &str| format!("use GenServer\n{body}");
    check(
        rule,
        &server("def init(_) do\nProcess.send_after(self(), :tick, 5)\n{:ok, 1}\nend"),
        &[4],
    );
    check(
        rule,
        &server("def init(pid) do\nProcess.monitor(pid)\n{:ok, 1}\nend"),
        &[4],
    );
    check(
        rule,
        &server(
            "def init(pid) do\nProcess.monitor(pid)\n{:ok, 1}\nend\ndef handle_info(_, s), do: s",
        ),
        &[],
    );
    check(
        rule,
        &server("def init(pid) do\nProcess.send_after(pid, :x, 1)\n{:ok, 1}\nend"),
        &[],
    );
    check(rule, "def init(pid), do: Process.monitor(pid)", &[]);
}

#[test]
fn bare_spawns() {
    let rule = "unsupervised_spawn";
    check(rule, "def a, do: spawn(fn -> :ok end)", &[2]);
    check(rule, "def a, do: spawn(M, :f, [])", &[2]);
    check(rule, "def a, do: spawn_link(fn -> :ok end)", &[]);
    check(rule, "def a, do: Tools.spawn(fn -> :ok end)", &[]);
    check(rule, "def a, do: spawn(1)\ndef spawn(x), do: x", &[]);
}

#[test]
fn combined_calls() {
    let rule = "combined_call";
    check(
        rule,
        "def a(x), do: x |> Enum.map(&b/1) |> Enum.join(\",\")",
        &[2],
    );
    check(
        rule,
        "def a(x), do: Enum.map(x, &b/1) |> Enum.into(%{})",
        &[2],
    );
    check(
        rule,
        "def a(x), do: x |> Enum.filter(&b/1) |> Enum.count()",
        &[2],
    );
    check(
        rule,
        "def a(x), do: x |> Enum.map(&b/1) |> Enum.filter(&c/1)",
        &[],
    );
    check(
        rule,
        "def a(x), do: x |> Enum.map(&b/1) |> Enum.into(%{}, &c/1)",
        &[],
    );
    check(
        rule,
        "def a(x), do: x |> Enum.filter(&b/1) |> Enum.count(&c/1)",
        &[],
    );
    check(
        rule,
        "def a(x), do: x |> Stream.map(&b/1) |> Enum.join()",
        &[],
    );
}

#[test]
fn rules_are_listed_once_in_order() {
    let names: Vec<&str> = RULES.iter().map(|rule| rule.name).collect();
    let mut sorted = names.clone();
    sorted.sort_unstable();
    sorted.dedup();
    assert_eq!(names, sorted);
    assert!(RULES.iter().all(|rule| !rule.summary.is_empty()));
}

/// The places of one rule's findings in a project of several files.
fn project_lines(rule: &str, texts: &[(&str, String)]) -> Vec<String> {
    let named = |(path, text): &(&str, String)| ((*path).to_owned(), text.clone());
    let sources: BTreeMap<String, String> = texts.iter().map(named).collect();
    let files = sources
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)));
    let graph = CodeGraph::build(&files.collect::<Vec<_>>());
    let found = of_project(&graph, &sources);
    let own = found.iter().filter(|finding| finding.rule == rule);
    own.map(|finding| format!("{}:{}", finding.path, finding.line))
        .collect()
}

#[test]
fn templates_use_private_functions() {
    let module = "defmodule A do\n  embed_templates \"a/*\"\n  defp shown(x), do: x\n  defp lost(x), do: x\nend\n";
    let files = [
        ("lib/a.ex", module.to_owned()),
        ("lib/a/p.html.heex", "{shown(1)}".to_owned()),
    ];
    assert_eq!(project_lines("unused_private", &files), ["lib/a.ex:4"]);
}

#[test]
fn a_file_with_too_many_findings_keeps_the_most_severe_and_says_so() {
    let function = |number| format!("  def f{number}(x), do: String.to_atom(x)\n");
    let functions: String = (0..=super::MAX_FINDINGS_PER_FILE).map(function).collect();
    let text = format!("defmodule A do\n{functions}end\n");
    let file = Arc::new(analyze_file("lib/a.ex", &text));
    let graph = CodeGraph::build(std::slice::from_ref(&file));
    let found = of_file(&graph, &file, &text);
    assert_eq!(found.len(), super::MAX_FINDINGS_PER_FILE);
    assert!(found.iter().all(|it| it.severity > super::Severity::Hint));
    let note = "only the 200 most severe are reported)";
    assert!(found[0].message.ends_with(note), "{:?}", found[0]);
}
