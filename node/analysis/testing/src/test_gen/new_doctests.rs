//! Examples for the `@doc` of functions that have none, from the calls and values of the tests that were kept.
//!
//! Made-up arguments can kill a mutant, but explain nothing: only those from the project become examples.

use super::{Comparison, Origin, ProposedTest, TestBody, TestProposal, Today, render};
use aiex_graph::CodeGraph;
use aiex_syntax::chunk::{Chunk, ChunkKind, Doc, FunctionKind};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{argument_nodes, doctest, operand, parse, slice, string_value, walk};
use std::collections::BTreeMap;

/// Examples for one function.
const EXAMPLES_MAX: usize = 2;
/// A longer call or value explains nothing at a glance.
const EXAMPLE_CHARS_MAX: usize = 80;
const HEREDOC: &str = "\"\"\"";

/// A module's file with new examples, and the test file that runs them. Lines end in line feeds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewDoctests {
    pub path: String,
    pub source: String,
    pub tests: String,
    /// `name/arity` of the functions that got examples.
    pub functions: Vec<String>,
}

/// `None` when no public function without examples has a short recorded call.
pub fn new_doctests(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    proposal: &TestProposal,
    kept: &[String],
) -> Option<NewDoctests> {
    let (module, file) = graph.module(&proposal.module)?;
    (module.doc != Doc::Hidden && file.path.ends_with(".ex")).then_some(())?;
    let text = sources.text(&file.path)?;
    let mut lines = Vec::from_iter(text.lines().map(str::to_owned));
    let (mut extended, mut kept_too) = (proposal.clone(), kept.to_vec());
    let mut functions = Vec::new();
    let is_run = runs_all_doctests(graph, sources, &proposal.module);
    // from the last one up, so that the lines of the others stay where they are
    for (_, (chunk, examples)) in examples(graph, proposal, kept).into_iter().rev() {
        if insert(&mut lines, chunk, &examples).is_none() {
            continue;
        }
        let test = doctest_of(chunk);
        functions.insert(0, test.function.clone());
        kept_too.extend((!is_run).then(|| test.id.clone()));
        extended.tests.insert(proposal.tests.len(), test);
    }
    let source = lines.join("\n") + "\n";
    (!functions.is_empty()).then(|| NewDoctests {
        path: file.path.clone(),
        source,
        tests: render(&extended, &kept_too),
        functions,
    })
}

/// The text of a module's file with today's values in the examples that show an updated recorded call.
pub fn updated_examples(source: &str, module: &str, compared: &[Comparison], all: bool) -> String {
    let mut lines = Vec::from_iter(source.split_inclusive('\n').map(str::to_owned));
    let is_updated =
        |it: &&Comparison| it.today == Today::Changed || all && it.today == Today::Disturbed;
    for it in compared.iter().filter(is_updated) {
        let written =
            [&it.recorded.call, &it.was(), &it.gives].map(|code| as_example(code, module));
        let [Some(call), Some(was), Some(gives)] = written else {
            continue;
        };
        for at in 1..lines.len() {
            if lines[at - 1].trim().strip_prefix("iex> ") == Some(&call) && lines[at].trim() == was
            {
                lines[at] = lines[at].replacen(&was, &gives, 1);
            }
        }
    }
    lines.concat()
}

/// By the first line of each function, the function and its examples.
fn examples<'g>(
    graph: &'g CodeGraph,
    proposal: &TestProposal,
    kept: &[String],
) -> BTreeMap<u32, (&'g Chunk, Vec<[String; 2]>)> {
    let example = |test: &ProposedTest| {
        let TestBody::Equal { call, expected } = &test.plan else {
            return None;
        };
        let (name, arity) = test.function.rsplit_once('/')?;
        let chunk = graph.function(&proposal.module, name, arity.parse().ok()?)?;
        let [call, expected] = [call, expected].map(|code| as_example(code, &proposal.module));
        let is_short = |code: &String| code.chars().count() <= EXAMPLE_CHARS_MAX;
        let shown = [call.filter(is_short)?, expected.filter(is_short)?];
        wants_examples(chunk).then_some((chunk.spans.first()?.start_line, chunk, shown))
    };
    let mut found: BTreeMap<_, (_, Vec<_>)> = BTreeMap::new();
    let tests = proposal
        .tests
        .iter()
        .filter(|it| it.origin == Origin::Literal && kept.contains(&it.id));
    for (line, chunk, shown) in tests.filter_map(example) {
        let (_, examples) = found.entry(line).or_insert((chunk, Vec::new()));
        examples.extend((examples.len() < EXAMPLES_MAX).then_some(shown));
    }
    found
}

fn wants_examples(chunk: &Chunk) -> bool {
    let has_none = match &chunk.doc {
        Doc::Missing => true,
        Doc::Hidden => false,
        Doc::Text(text) => doctest::examples(text).is_empty(),
    };
    let function = FunctionKind::Def;
    has_none && chunk.implements.is_none() && chunk.kind == ChunkKind::Function { function }
}

/// Code of a test as it reads in documentation, which has no alias; `None` when it would mean something else there.
fn as_example(code: &str, module: &str) -> Option<String> {
    let is_special = ["\\", "#", HEREDOC, "\n"]
        .iter()
        .any(|it| code.contains(it));
    let short = module.rsplit('.').next().unwrap_or(module);
    let mut whole = String::new();
    for (number, part) in code.split('"').enumerate() {
        let is_word = |letter: char| letter.is_alphanumeric() || "_.:".contains(letter);
        whole.push_str(if number > 0 { "\"" } else { "" });
        for word in part.split_inclusive(|letter| !is_word(letter)) {
            let is_alias = number % 2 == 0
                && word.split(|it: char| it == '.' || !is_word(it)).next() == Some(short);
            whole.push_str(if is_alias {
                &module[..module.len() - short.len()]
            } else {
                ""
            });
            whole.push_str(word);
        }
    }
    (!is_special).then_some(whole)
}

/// `None` for a `@doc` of a form that is left alone.
fn insert(lines: &mut Vec<String>, chunk: &Chunk, examples: &[[String; 2]]) -> Option<()> {
    let span = chunk.spans.first()?;
    let at = (span.start_line as usize - 1..span.end_line as usize).find(|at| {
        let line = lines.get(*at).map_or("", |it| it.trim());
        line.starts_with("@doc ") || chunk.doc == Doc::Missing && !line.starts_with('#')
    })?;
    let line = lines.get(at)?.trim_end().to_owned();
    let indent = &line[..line.len() - line.trim_start().len()];
    let mut new = vec![format!("{indent}## Examples"), String::new()];
    for [call, value] in examples {
        new.extend([
            format!("{indent}    iex> {call}"),
            format!("{indent}    {value}"),
            String::new(),
        ]);
    }
    let (opens, closes) = (
        format!("{indent}@doc {HEREDOC}"),
        format!("{indent}{HEREDOC}"),
    );
    let (replaced, above) = match line.trim().strip_prefix("@doc ") {
        _ if chunk.doc == Doc::Missing && line.contains("defmodule") => return None,
        _ if chunk.doc == Doc::Missing => (at..at, vec![opens]),
        Some(value) if value.trim_start_matches(['~', 's', 'S']) == HEREDOC => {
            let end = last_line_of_literal(lines, at)?;
            let is_parted = lines[end - 1].trim().is_empty();
            if lines[at..end].iter().any(|it| it.contains("# Example")) {
                return None;
            }
            (end..end + 1, Vec::from_iter((!is_parted).then(String::new)))
        }
        value => {
            last_line_of_literal(lines, at).filter(|end| *end == at)?;
            let text = value?.strip_prefix('"')?.strip_suffix('"')?;
            (
                at..at + 1,
                vec![opens, format!("{indent}{text}"), String::new()],
            )
        }
    };
    lines.splice(replaced, above.into_iter().chain(new).chain([closes]));
    Some(())
}

/// Where the `@doc` in line `at` ends, if its value is one string or sigil, and its lines hold nothing else.
fn last_line_of_literal(lines: &[String], at: usize) -> Option<usize> {
    let source = lines.join("\n");
    let mut last = None;
    walk(parse(&source).root(), |node| {
        let (start, end) = (node.start_position().row, node.end_position().row);
        if start == at
            && let Some(doc) = operand(node)
            && let [value] = argument_nodes(doc)[..]
            && string_value(value, &source).is_some()
            && lines[at..=end].join("\n").trim() == slice(node, &source)
        {
            last = Some(end);
        }
        (start..=end).contains(&at)
    });
    last
}

fn doctest_of(chunk: &Chunk) -> ProposedTest {
    let function = format!("{}/{}", chunk.name, chunk.arity.1);
    ProposedTest {
        id: format!("new examples of {function}"),
        describe: function.clone(),
        name: String::new(),
        body: String::new(),
        origin: Origin::Doctest,
        function,
        plan: TestBody::Doctest {
            name: chunk.name.clone(),
            arity: Some(chunk.arity.1),
            import: false,
        },
    }
}

fn runs_all_doctests(graph: &CodeGraph, sources: &dyn SourceText, module: &str) -> bool {
    let runs = |line: &str| {
        let options = line
            .trim()
            .strip_prefix("doctest ")
            .and_then(|it| it.strip_prefix(module));
        matches!(options, Some("" | ", import: true"))
    };
    let tests = graph.files().filter(|it| it.path.ends_with("_test.exs"));
    let mut texts = tests.filter_map(|it| sources.text(&it.path));
    texts.any(|text| text.lines().any(runs))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_example(text: &str) -> Option<Vec<String>> {
        let file = aiex_reading::analyze_file("lib/a.ex", text);
        let chunk = file.chunks.iter().find(|it| it.name == "one").unwrap();
        let mut lines = Vec::from_iter(text.lines().map(str::to_owned));
        insert(&mut lines, chunk, &[["A.one()", "1"].map(str::to_owned)])?;
        Some(lines)
    }

    fn documented(above: &str) -> Option<String> {
        let lines = with_example(&format!("defmodule A do\n{above}  def one, do: 1\nend\n"))?;
        Some(lines[1..lines.len() - 2].join("\n"))
    }

    #[test]
    fn every_usual_form_of_doc_gets_examples() {
        let example = "  ## Examples\n\n      iex> A.one()\n      1\n\n  \"\"\"";
        let with_text = format!("  @doc \"\"\"\n  One.\n\n{example}");
        assert_eq!(documented("  @doc \"One.\"\n").unwrap(), with_text);
        assert_eq!(
            documented("  @doc \"\"\"\n  One.\n  \"\"\"\n").unwrap(),
            with_text
        );
        let spec = "  @spec one() :: 1";
        assert_eq!(
            documented(&format!("{spec}\n")).unwrap(),
            format!("  @doc \"\"\"\n{example}\n{spec}")
        );
        assert_eq!(documented("  @doc ~S(One.)\n"), None);
    }

    #[test]
    fn a_doc_that_is_more_than_a_literal_is_left_alone() {
        for doc in [
            r#"@doc "Gives " <> "one.""#,
            r#"@doc "One." # not "two""#,
            "@doc \"one\"\n  |> String.upcase()",
            "@doc \"\"\"\n  One.\n  \"\"\" <> @more",
            r#"@doc("One.")"#,
        ] {
            let text = format!(
                "defmodule A do\n  {doc}\n  def one, do: 1\n\n  @doc \"\"\"\n  Two.\n  \"\"\"\n  def two, do: 2\nend\n"
            );
            assert_eq!(with_example(&text), None, "{doc}");
        }
    }

    #[test]
    fn an_example_has_full_names_and_nothing_that_a_heredoc_would_change() {
        let whole = as_example(
            r#"Cart.add(%Cart{name: "Cart"}, Carts, :Cart)"#,
            "Shop.Cart",
        );
        assert_eq!(
            whole.unwrap(),
            r#"Shop.Cart.add(%Shop.Cart{name: "Cart"}, Carts, :Cart)"#
        );
        assert_eq!(as_example(r#"Cart.name("a\n")"#, "Shop.Cart"), None);
    }
}
