//! Proposals without Mix; what Mix says of them is in `tests/suite/mix.rs`.

mod database;
mod recorded_values;
mod written_files;

use super::*;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use aiex_syntax::doctest;
use std::collections::BTreeMap;
use std::sync::Arc;

fn project(files: &[(&str, &str)]) -> (CodeGraph, BTreeMap<String, String>) {
    let sources: BTreeMap<String, String> = files
        .iter()
        .map(|(p, t)| ((*p).into(), (*t).into()))
        .collect();
    let analyses: Vec<_> = sources
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)))
        .collect();
    (CodeGraph::build(&analyses), sources)
}

const SLUG: &str = r#"defmodule Shop.Slug do
  @type slug :: String.t()

  @doc """
  Makes a slug.

      iex> Shop.Slug.make("A b")
      "a-b"
  """
  @spec make(String.t()) :: slug()
  def make(text), do: text |> String.downcase() |> String.replace(" ", "-")

  @spec encode(integer()) :: binary()
  def encode(n), do: Integer.to_string(n)

  @spec decode(binary()) :: {:ok, integer()} | :error
  def decode(text) do
    case Integer.parse(text) do
      {n, ""} -> {:ok, n}
      _ -> :error
    end
  end

  def save(text), do: File.write!("x", text)

  def now, do: System.os_time()

  defp hidden, do: 1

  @impl true
  def init(_), do: {:ok, hidden()}
end
"#;

fn propose_slug() -> TestProposal {
    let (graph, sources) = project(&[("apps/shop/lib/shop/slug.ex", SLUG)]);
    propose(&graph, &sources, "Shop.Slug").expect("a proposal")
}

fn ids(proposal: &TestProposal) -> Vec<String> {
    proposal.tests.iter().map(|t| t.id.clone()).collect()
}

#[test]
fn proposes_in_the_mirrored_path_and_says_what_it_skips() {
    let proposal = propose_slug();
    assert_eq!(proposal.path, "apps/shop/test/shop/slug_test.exs");
    assert_eq!(
        ids(&proposal),
        [
            "make/1 doctest",
            "make/1 spec",
            "make/1 property",
            "encode/1 relation 1",
            "encode/1 spec",
            "encode/1 property",
            "decode/1 spec",
            "decode/1 property"
        ]
    );
    let skipped: Vec<&str> = proposal
        .skipped
        .iter()
        .map(|s| s.function.as_str())
        .collect();
    assert_eq!(skipped, ["save/1", "now/0", "init/1"]);
    assert_eq!(
        proposal.skipped[0].reason,
        "works on files (File.write!, line 24)"
    );
    assert_eq!(
        proposal.skipped[1].reason,
        "reads the clock (System.os_time, line 26), so no value is recorded"
    );
    let searched = proposal.searched.iter().map(|it| it.function.as_str());
    assert_eq!(
        searched.collect::<Vec<_>>(),
        ["make/1", "encode/1", "decode/1"]
    );
}

#[test]
fn observations_narrow_and_widen() {
    let proposal = propose_slug();
    let answer = |call: &CandidateCall| -> (CallOutcome, String) {
        let text = match &call.purpose {
            Purpose::Compile { .. } => return (CallOutcome::Compiled, String::new()),
            Purpose::Row {
                expect: Expect::Value { text },
                ..
            } => format!("{{:ok, {text}}}"),
            Purpose::Row { row: 0, .. } => return (CallOutcome::Raised, "ArgumentError".into()),
            Purpose::Row { .. } => "\"x\"".into(),
            Purpose::Record => unreachable!("only a trial records"),
        };
        (CallOutcome::Value, text)
    };
    let observations: Vec<Observation> = proposal
        .calls
        .iter()
        .map(|call| {
            let (outcome, text) = answer(call);
            Observation {
                text,
                stable: true,
                readable: true,
                ..Observation::new(&call.id, outcome)
            }
        })
        .collect();
    let rows_before = rows(&proposal, "make/1 spec");
    let observed = with_observations(proposal, &observations);
    assert!(observed.calls.is_empty());
    assert_eq!(rows(&observed, "make/1 spec"), rows_before - 1);
    let relation = observed
        .tests
        .iter()
        .find(|t| t.origin == Origin::Relation)
        .expect("a relation");
    assert!(
        relation
            .body
            .contains("assert Slug.decode(Slug.encode(n)) == {:ok, n}"),
        "{}",
        relation.body
    );
}

#[test]
fn calls_that_were_found_become_tests() {
    use CallOutcome::{Compiled, Raised, Value};
    let proposal = propose_slug();
    let value = |text: &str| Argument::Value(text.into());
    let nested = Argument::Call(vec![value("make"), value("\"A\"")]);
    let of_search = |id: &str, outcome, text: &str, argument: Argument| Observation {
        text: text.into(),
        stable: true,
        readable: outcome == Value && !text.starts_with('#'),
        deliberate: outcome == Raised,
        call: Some(vec![argument]),
        ..Observation::new(id, outcome)
    };
    let shaped = Observation {
        shape: "%Shop.Slug{}".into(),
        ..of_search("decode/1 call 3", Value, "#Slug<>", value("nil"))
    };
    let mut observations = vec![Observation::new("make/1 doctest compiles", Compiled)];
    observations.extend([
        of_search("make/1 call 1", Value, "\"v\"", value("\"A b\"")),
        of_search("make/1 call 2", Raised, "ArgumentError", value("1")),
        of_search("decode/1 call 1", Value, "#PID<0.1.0>", value("1")),
        of_search("decode/1 call 2", Value, ":error", nested),
        shaped,
    ]);
    let observed = with_observations(proposal, &observations);
    let of_search: Vec<(&str, Origin, &str)> = observed
        .tests
        .iter()
        .filter(|test| test.id.contains(" call "))
        .map(|test| (test.name.as_str(), test.origin, test.body.as_str()))
        .collect();
    let expected = [
        (
            "gives \"v\" for \"A b\"",
            Origin::Literal,
            "assert Slug.make(\"A b\") == \"v\"",
        ),
        (
            "raises ArgumentError for 1",
            Origin::Characterisation,
            "assert_raise ArgumentError, fn -> Slug.make(1) end",
        ),
        (
            "gives :error for Slug.make(\"A\")",
            Origin::Characterisation,
            "assert Slug.decode(Slug.make(\"A\")) == :error",
        ),
        (
            "gives %Slug{} for nil",
            Origin::Characterisation,
            "assert %Slug{} = Slug.decode(nil)",
        ),
    ];
    assert_eq!(of_search, expected);
    let text = render(&observed, &ids(&observed));
    assert!(text.starts_with("defmodule Shop.SlugTest do\n  use ExUnit.Case, async: true\n\n  alias Shop.Slug\n\n  doctest Shop.Slug, only: [make: 1]\n\n  describe \"make/1\" do\n"), "{text}");
    assert!(text.contains("    # Recorded from what the code gives today.\n    @tag :characterisation\n    test \"gives \\\"v\\\" for"), "{text}");
}

fn rows(proposal: &TestProposal, id: &str) -> usize {
    match proposal.tests.iter().find(|t| t.id == id).map(|t| &t.plan) {
        Some(TestBody::Loop { rows, .. }) => rows.len(),
        _ => 0,
    }
}

#[test]
fn properties_use_what_the_project_has() {
    let of = |mix: &str| {
        let (graph, sources) = project(&[("lib/shop/slug.ex", SLUG), ("mix.exs", mix)]);
        let proposal = propose(&graph, &sources, "Shop.Slug").expect("a proposal");
        render(&proposal, &["make/1 property".to_owned()])
    };
    let plain = of("defmodule M do\nend\n");
    assert!(
        plain
            .contains("test \"keeps to its spec for random input\" do\n      for _ <- 1..100 do\n"),
        "{plain}"
    );
    let streams = of("defmodule M do\n  defp deps, do: [{:stream_data, \"~> 1.0\"}]\nend\n");
    assert!(
        streams.contains("  use ExUnitProperties\n\n  alias Shop.Slug\n")
            && streams.contains("      check all(text <- string(:printable)) do\n"),
        "{streams}"
    );
}

#[test]
fn only_tests_that_add_something_stay() {
    let proposal = propose_slug();
    let all = Filtered {
        kept: ids(&proposal),
        dropped: Vec::new(),
    };
    let measured = |lines: &[(&str, &[u32])], kills: &[&[&str]]| crate::measurement::Measurement {
        coverage: vec![crate::measurement::Coverage {
            path: "lib/shop/slug.ex".into(),
            lines: 10,
            reached: 6,
            missed: Vec::new(),
            functions: Vec::new(),
        }],
        before: vec![1, 2],
        tests: lines
            .iter()
            .map(|(name, lines)| crate::measurement::TestLines {
                name: (*name).into(),
                lines: lines.to_vec(),
            })
            .collect(),
        mutants: kills.iter().map(|names| judged(names)).collect(),
        ..Default::default()
    };
    let doctest = "doctest Shop.Slug.make/1 (1)";
    let (spec, random) = (
        "test make/1 gives what its spec says",
        "test make/1 keeps to its spec for random input",
    );
    let found = measured(
        &[(doctest, &[1, 3]), (spec, &[3, 4]), (random, &[2, 4])],
        &[&[doctest, spec], &[], &[random]],
    );
    let (filtered, score) = judge(&proposal, &all, &found).expect("measured");
    assert_eq!(filtered.kept, ["make/1 doctest", "make/1 property"]);
    assert_eq!(
        (score.mutants, score.lines),
        (Share { part: 2, all: 3 }, Share { part: 2, all: 8 })
    );
    assert_eq!((score.kills, score.coverage), (27, 8));
    let unknown = crate::measurement::Measurement {
        stopped: Some("no".into()),
        ..Default::default()
    };
    assert_eq!(judge(&proposal, &all, &unknown), None);
}

#[test]
fn a_test_beyond_the_limit_of_its_function_is_not_called_useless() {
    let mut proposal = propose_slug();
    let spec = proposal.tests.iter().find(|test| test.id == "make/1 spec");
    let spec = spec.expect("a test from the spec").clone();
    proposal.tests = Vec::from_iter((0..=MAX_TESTS_PER_FUNCTION).map(|number| ProposedTest {
        id: number.to_string(),
        name: number.to_string(),
        ..spec.clone()
    }));
    let names = Vec::from_iter(proposal.tests.iter().map(ProposedTest::title));
    let found = crate::measurement::Measurement {
        tests: vec![crate::measurement::TestLines {
            name: names[0].clone(),
            lines: vec![1],
        }],
        mutants: names.iter().map(|name| judged(&[name.as_str()])).collect(),
        ..Default::default()
    };
    let all = Filtered {
        kept: ids(&proposal),
        dropped: Vec::new(),
    };
    let (filtered, _) = judge(&proposal, &all, &found).expect("measured");
    assert_eq!(filtered.kept.len(), MAX_TESTS_PER_FUNCTION);
    assert!(filtered.dropped[0].reason.contains("the limit of tests"));
}

fn judged(names: &[&str]) -> crate::measurement::Judged {
    use crate::measurement::{Fate, Judged};
    Judged {
        mutant: crate::mutation::Mutant {
            operator: crate::mutation::Operator::Constant,
            module: "Shop.Slug".into(),
            function: "make/1".into(),
            path: "lib/shop/slug.ex".into(),
            line: 3,
            start: 0,
            end: 0,
            replacement: String::new(),
        },
        fate: if names.is_empty() {
            Fate::Survived
        } else {
            Fate::Killed
        },
        noticed_before: false,
        noticed_by: names.iter().map(|name| (*name).into()).collect(),
    }
}

#[test]
fn filter_keeps_only_what_always_passes() {
    let proposal = propose_slug();
    let result = |run, name: &str, passed| TestResult {
        run,
        name: name.into(),
        describe: None,
        passed,
        message: if passed {
            String::new()
        } else {
            "\n  Assertion failed\nmore".into()
        },
        elsewhere: false,
    };
    let mut results = Vec::new();
    for run in 0..3 {
        results.push(result(run, "test make/1 gives what its spec says", true));
        results.push(result(run, "doctest Shop.Slug.make/1 (1)", true));
        results.push(result(
            run,
            "test encode/1 gives what its spec says",
            run != 1,
        ));
        results.push(result(run, "test encode/1 is undone by decode/1", false));
    }
    let filtered = filter(&proposal, &results, 3);
    assert_eq!(filtered.kept, ["make/1 doctest", "make/1 spec"]);
    let reasons: Vec<&str> = filtered.dropped.iter().map(|d| d.reason.as_str()).collect();
    assert_eq!(
        reasons,
        [
            "did not run",
            "failed: Assertion failed",
            "flaky: failed in run 2: Assertion failed",
            "did not run",
            "did not run",
            "did not run"
        ]
    );
}

#[test]
fn what_passes_only_here_is_told_from_what_passes_now_and_then() {
    let proposal = propose_slug();
    let result = |run: u32, name: &str, passed| TestResult {
        run,
        name: name.to_owned(),
        describe: None,
        passed,
        message: "Assertion failed".to_owned(),
        elsewhere: run > 0,
    };
    let (bound, broken) = (
        "doctest Shop.Slug.make/1 (1)",
        "test make/1 gives what its spec says",
    );
    let runs = (0..3).flat_map(|run| [result(run, bound, run != 2), result(run, broken, run == 1)]);
    let filtered = filter(&proposal, &runs.collect::<Vec<_>>(), 3);
    let judged = |id: &str| {
        let dropped = filtered.dropped.iter().find(|it| it.id == id);
        dropped.map(|it| (it.is_bound(), it.reason.as_str()))
    };
    let elsewhere =
        "returns a different result with another directory, home, time zone, version or year";
    assert_eq!(judged("make/1 doctest"), Some((true, elsewhere)));
    let flaky = "flaky: failed in run 1: Assertion failed";
    assert_eq!(judged("make/1 spec"), Some((false, flaky)));
}

#[test]
fn probe_lines_are_found_among_others() {
    let output = "....\n{\"aiex_probe\": \"a\", \"outcome\": \"value\", \"text\": \"\\\"x\\\"\", \"stable\": true, \"readable\": true}\n..{\"aiex_probe\": \"b\", \"outcome\": \"timed_out\", \"text\": \"\"}..\n{\"aiex_probe\": broken\n{\"aiex_probe\": \"c\", \"rows\": \"vr\"}\n";
    let read = read_observations(output);
    assert_eq!(read.len(), 4);
    assert_eq!(
        (read[3].id.as_str(), read[3].outcome),
        ("c row 2", CallOutcome::Raised)
    );
    assert_eq!((read[0].text.as_str(), read[0].stable), ("\"x\"", true));
    assert_eq!(read[1].outcome, CallOutcome::TimedOut);
}

#[test]
fn existing_tests_are_left_alone() {
    let (graph, sources) = project(&[
        ("lib/shop/slug.ex", SLUG),
        (
            "test/shop/slug_test.exs",
            "defmodule Shop.SlugTest do\n  use Shop.DataCase, async: true\n  test \"x\", do: assert Shop.Slug.make(\"text\") == \"text\"\nend\n",
        ),
        (
            "test/shop/b_test.exs",
            "defmodule Shop.BTest do\n  use Shop.DataCase, async: true\nend\n",
        ),
    ]);
    let proposal = propose(&graph, &sources, "Shop.Slug").expect("a proposal");
    assert_eq!(
        (proposal.path.as_str(), proposal.test_module.as_str()),
        (
            "test/shop/slug_generated_test.exs",
            "Shop.SlugGeneratedTest"
        )
    );
    assert_eq!(proposal.template, "Shop.DataCase, async: true");
    let searched = &proposal.searched[0];
    assert_eq!(searched.known, [["\"text\""]]);
    assert!(!searched.rows.contains(&searched.known[0]), "{searched:?}");
}

#[test]
fn the_test_stands_where_the_source_does() {
    let source = "defmodule EEx.Error do\n  defexception [:message]\nend\n\n\
                  defmodule EEx do\n  @spec twice(integer) :: integer\n  def twice(n), do: n * 2\nend\n";
    let (graph, sources) = project(&[("lib/eex.ex", source)]);
    let proposal = propose(&graph, &sources, "EEx").expect("a proposal");
    assert_eq!(proposal.path, "test/eex_test.exs");
}

#[test]
fn unknown_and_empty_modules_are_refused() {
    let (graph, sources) = project(&[(
        "lib/a.ex",
        "defmodule Shop.Empty do\n  defp x, do: 1\nend\n",
    )]);
    assert!(matches!(
        propose(&graph, &sources, "Shop.Empty"),
        Err(crate::error::Error::NothingToTest { .. })
    ));
    assert!(matches!(
        propose(&graph, &sources, "Shop.Emptee"),
        Err(crate::error::Error::UnknownModule { .. })
    ));
}

#[test]
fn examples_of_documentation() {
    let doc = "Text\n\n    iex> x = 1\n    ...> + 2\n    3\n\n    iex(2)> f(x)\n    {:ok,\n     3}\n\nmore\n";
    let found = doctest::examples(doc);
    assert_eq!(found.len(), 2);
    assert_eq!(
        (found[0].expression.as_str(), found[0].expected.as_str()),
        ("x = 1\n+ 2", "3")
    );
    assert_eq!(
        (
            found[1].expression.as_str(),
            found[1].expected.as_str(),
            found[1].line
        ),
        ("f(x)", "{:ok,\n3}", 6)
    );
}

#[test]
fn what_only_the_own_process_keeps_stands_against_no_test() {
    let code = "defmodule Shop.Round do\n  def to(n), do: n * Process.get(:precision, 2)\n\n  def seen(n) do\n    Process.put(:seen, n)\n    n\n  end\n\n  def who(n), do: {n, System.get_env(\"SHOP\")}\nend\n";
    let (graph, sources) = project(&[("lib/shop/round.ex", code)]);
    let proposal = propose(&graph, &sources, "Shop.Round").unwrap();
    let tried = |name: &str| proposal.searched.iter().any(|it| it.function == name);
    assert_eq!(["to/1", "seen/1", "who/1"].map(tried), [true, true, false]);
}

#[test]
fn functions_beyond_the_limit_are_reported() {
    let function = |number| format!("  def f{number}, do: 1\n");
    let functions: String = (0..MAX_FUNCTIONS + 2).map(function).collect();
    let text = format!("defmodule Many do\n{functions}end\n");
    let (graph, sources) = project(&[("lib/many.ex", text.as_str())]);
    let proposal = propose(&graph, &sources, "Many").expect("a proposal");
    assert_eq!(
        proposal.skipped[0].reason,
        "not tried, nor any after it: the limit is 200 public functions, and the module has 202"
    );
}
