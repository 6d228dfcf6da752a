//! Given a function body, the mutants are …

use super::*;
use aiex_reading::analyze_file;

fn of(source: &str) -> (String, Vec<Mutant>) {
    let text = format!("defmodule M do\n{source}\nend\n");
    let file = analyze_file("lib/m.ex", &text);
    assert!(!file.has_error, "{text}");
    let found = mutants(&file, &text, "M");
    (text, found)
}

/// Each mutant as the text that stands there afterwards, by operator.
fn check(source: &str, expected: &[(Operator, &str)]) {
    let (text, found) = of(source);
    let head = "defmodule M do\n".len();
    let changed: Vec<(Operator, String)> = found
        .iter()
        .map(|mutant| {
            let (start, end) = (mutant.start as usize, mutant.end as usize);
            let whole = format!("{}{}{}", &text[..start], mutant.replacement, &text[end..]);
            let inner = whole[head..].trim_end().trim_end_matches("end");
            (mutant.operator, inner.trim().to_owned())
        })
        .collect();
    let changed: Vec<(Operator, &str)> = changed.iter().map(|(o, t)| (*o, t.as_str())).collect();
    assert_eq!(changed, expected, "{source}");
}

#[test]
fn operators_of_expressions() {
    use Operator::*;
    check(
        "def f(a, b), do: a + b",
        &[(Arithmetic, "def f(a, b), do: a - b")],
    );
    check(
        "def f(a), do: a < 1_000",
        &[
            (Comparison, "def f(a), do: a <= 1_000"),
            (Constant, "def f(a), do: a < 1001"),
        ],
    );
    check(
        "def f(a), do: not a and true",
        &[
            (Boolean, "def f(a), do: not a or true"),
            (Boolean, "def f(a), do: a and true"),
            (Constant, "def f(a), do: not a and false"),
        ],
    );
    check(
        "def f(a), do: a |> g() |> h(a)",
        &[
            (Pipe, "def f(a), do: a |> g()"),
            (Pipe, "def f(a), do: a |> h(a)"),
        ],
    );
    check(
        "def f(a), do: Enum.filter(a, &g/1)",
        &[(Call, "def f(a), do: Enum.reject(a, &g/1)")],
    );
    check(
        "def f(a), do: {\"x\", \"\"}",
        &[
            (Constant, "def f(a), do: {\"\", \"\"}"),
            (Constant, "def f(a), do: {\"x\", \"mutant\"}"),
        ],
    );
}

#[test]
fn operators_of_clauses() {
    use Operator::*;
    check(
        "def f(a) when is_list(a), do: a",
        &[(Guard, "def f(a) when not (is_list(a)), do: a")],
    );
    check(
        "def f(a) when a == b, do: a",
        &[(Comparison, "def f(a) when a != b, do: a")],
    );
    check(
        "def f([]), do: :a\ndef f(b), do: b",
        &[(Clause, "def f(b), do: b"), (Clause, "def f([]), do: :a")],
    );
    check(
        "def f(a), do: if(a, do: :b, else: :c)",
        &[(Branch, "def f(a), do: if(!(a), do: :b, else: :c)")],
    );
    let (_, found) = of("def f(a) do\n  case a do\n    :b -> g(a)\n    c -> c\n  end\nend");
    let clauses = found.iter().filter(|mutant| mutant.operator == Clause);
    assert_eq!(clauses.count(), 2);
    check(
        "def f(a) do\n  g(a)\n  x = h(a)\n  x\nend",
        &[(Statement, "def f(a) do\n  \n  x = h(a)\n  x\nend")],
    );
}

#[test]
fn what_no_test_should_depend_on_is_left_alone() {
    for source in [
        "def f(a), do: &1",
        "def f(a), do: raise(ArgumentError, \"no #{a}\")",
        "def f(a), do: Logger.info(\"told\")",
        "def f(a), do: @limit",
        "def f(a), do: ~r/1/",
        "defmacro f(a), do: quote(do: unquote(a) + 1)",
        "@limit 1 + 1",
        "@spec f(1) :: 2\ndef f(a), do: a",
    ] {
        let (_, found) = of(source);
        assert!(found.is_empty(), "{source}: {found:?}");
    }
}

#[test]
fn the_difference_is_short_and_without_margin() {
    let (text, found) = of("  def f(a, b) do\n    a + b\n  end");
    assert_eq!(found[0].diff(&text), "- a + b\n+ a - b\n");
    assert_eq!((found[0].line, found[0].function.as_str()), (3, "f/2"));
    let long = "    g(a)\n".repeat(9);
    let (text, found) = of(&format!("  def f(1) do\n{long}  end\n  def f(a), do: a"));
    let diff = found[0].diff(&text);
    assert!(diff.ends_with("- … 5 more lines\n"), "{diff}");
}

#[test]
fn the_first_mutants_speak_for_every_function_and_operator() {
    let (_, found) = of("def f(a), do: a + 1 + 2 + 3 < 4\ndef g(a), do: a - 1");
    let order: Vec<(String, Operator)> = spread(found)
        .into_iter()
        .take(4)
        .map(|mutant| (mutant.function, mutant.operator))
        .collect();
    let named = |name: &str, operator| (name.to_owned(), operator);
    assert_eq!(
        order,
        [
            named("f/1", Operator::Comparison),
            named("g/1", Operator::Arithmetic),
            named("f/1", Operator::Arithmetic),
            named("g/1", Operator::Constant),
        ]
    );
}

#[test]
fn operators_of_ecto() {
    use Operator::*;
    check(
        "def f(c), do: validate_required(c, [:a, :b])",
        &[
            (Field, "def f(c), do: validate_required(c, [:b])"),
            (Field, "def f(c), do: validate_required(c, [:a])"),
        ],
    );
    check("def f(c), do: Map.take(c, [:a, :b])", &[]);
    check(
        "def f(id), do: Repo.get!(A, id)",
        &[(Call, "def f(id), do: Repo.get(A, id)")],
    );
}
