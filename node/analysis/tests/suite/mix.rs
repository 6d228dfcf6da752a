//! What is generated is judged by real Mix: it compiles without warnings, is formatted, and its tests pass.
#![allow(clippy::expect_used, reason = "a test suite")]

mod created;
mod database;
mod project;

use aiex_analysis::module_gen;
use aiex_analysis::refactor;
use aiex_analysis::test_gen::{self, Argument, CallOutcome, Observation, Searched, TestResult};
use project::Project;

#[test]
fn underscore_agrees_with_elixir() {
    let names = [
        "Shop",
        "HTTPClient",
        "SAPExample",
        "FooV2",
        "Foo2Bar",
        "ABC",
        "A1B2",
        "Foo_Bar",
        "FooBAR.Baz",
        "HTTP2Server",
        "X509Cert",
    ];
    let list: Vec<String> = names.iter().map(|n| format!("{n:?}")).collect();
    let script = format!(
        "for n <- [{}], do: IO.puts(Macro.underscore(n))",
        list.join(", ")
    );
    let expected = project::elixir(&script);
    let got: Vec<String> = names.iter().map(|n| module_gen::underscore(n)).collect();
    assert_eq!(got, expected.lines().collect::<Vec<_>>());
}

/// Everything a generator meets: docs with examples, specs, relations, structs, effects, unstable and broken functions.
const SHOP: &str = include_str!("mix/basket.ex");

#[test]
fn generated_tests_are_tried_filtered_formatted_and_pass() {
    let project = Project::new("shop");
    project.write("lib/shop/basket.ex", SHOP);
    project.write(
        "lib/shop/use.ex",
        "defmodule Shop.Use do\n  def x, do: Shop.Basket.normalize(\"  Ab \")\nend\n",
    );
    project.mix(&["format"]);
    let (graph, sources) = project.graph(&["lib/shop/basket.ex", "lib/shop/use.ex"]);
    let proposal = test_gen::propose(&graph, &sources, "Shop.Basket").expect("a proposal");

    let output = project.script(&test_gen::probe_script(&proposal));
    let observations = test_gen::read_observations(&output);
    let of_search = observations.iter().filter(|it| it.call.is_some()).count();
    assert_eq!(
        observations.len() - of_search,
        proposal.calls.len(),
        "every call is reported:\n{output}"
    );
    let observed = test_gen::with_observations(proposal, &observations);

    let all: Vec<String> = observed.tests.iter().map(|t| t.id.clone()).collect();
    project.write(&observed.path, &test_gen::render(&observed, &all));
    project.check_formatted(&observed.path);
    let results: Vec<TestResult> = [1, 2]
        .into_iter()
        .enumerate()
        .flat_map(|(run, seed)| project.results(&observed.path, run, seed))
        .collect();
    let filtered = test_gen::filter(&observed, &results, 2);
    let dropped: Vec<&str> = filtered.dropped.iter().map(|d| d.id.as_str()).collect();
    assert_eq!(
        dropped,
        ["label/1 spec"],
        "only the wrong spec fails: {:?}\n{}",
        filtered.dropped,
        test_gen::render(&observed, &all)
    );
    for id in [
        "add/3 doctest",
        "count/1 doctest",
        "encode/1 relation 1",
        "decode!/1 relation 1",
        "normalize/1 relation 1",
        "add/3 spec",
        "size/1 call 1",
        "normalize/1 call 1",
        "crash/1 call 1",
    ] {
        assert!(
            filtered.kept.iter().any(|k| k == id),
            "{id} is missing in {:?}\n{:?}",
            filtered.kept,
            observed.skipped
        );
    }
    for never in ["total/1 doctest", "write", "stamp", "pid", "forever"] {
        assert!(
            !filtered.kept.iter().any(|k| k.starts_with(never)),
            "{never} must not be kept"
        );
    }
    check_kept(&project, &observed, &filtered.kept);
}

/// What stays is formatted, compiles without warnings and passes by itself.
fn check_kept(project: &Project, observed: &test_gen::TestProposal, ids: &[String]) {
    let kept = test_gen::render(observed, ids);
    project.write(&observed.path, &kept);
    project.check_formatted(&observed.path);
    project.mix(&["test", "--warnings-as-errors", &observed.path]);
    assert!(
        !kept.contains("FunctionClauseError") && !kept.contains("Process.sleep"),
        "{kept}"
    );
}

/// A small generator of literals; the seed is printed by the assertion that uses it.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % limit
    }

    fn literal(&mut self, depth: u64) -> String {
        let many = |random: &mut Self, depth| {
            let count = random.below(5);
            (0..count)
                .map(|_| random.literal(depth))
                .collect::<Vec<_>>()
        };
        match self.below(if depth == 0 { 5 } else { 10 }) {
            0 => self.below(10_000_000).to_string(),
            1 => format!("\"{}\"", "word ".repeat(self.below(9) as usize)),
            2 => [
                ":ok",
                "nil",
                "true",
                ":\"odd name\"",
                "1.5",
                "-7",
                "~D[2024-02-29]",
            ][self.below(7) as usize]
                .to_owned(),
            3 => format!("\"a\\nb{}\"", "x".repeat(self.below(30) as usize)),
            4 => format!(":{}", "atom".repeat(1 + self.below(6) as usize)),
            5 | 6 => format!("[{}]", many(self, depth - 1).join(", ")),
            7 => format!("{{{}}}", many(self, depth - 1).join(", ")),
            8 => {
                let pairs: Vec<String> = many(self, depth - 1)
                    .into_iter()
                    .enumerate()
                    .map(|(i, v)| format!("key{i}: {v}"))
                    .collect();
                if self.below(2) == 0 {
                    format!("%{{{}}}", pairs.join(", "))
                } else {
                    format!("[{}]", pairs.join(", "))
                }
            }
            _ => {
                let pairs: Vec<String> = many(self, depth - 1)
                    .into_iter()
                    .enumerate()
                    .map(|(i, v)| format!("\"k{i}\" => {v}"))
                    .collect();
                format!("%{{{}}}", pairs.join(", "))
            }
        }
    }
}

#[test]
fn recorded_values_of_any_shape_are_formatted() {
    let seed = 0x5eed_2026;
    let mut random = Random(seed);
    let mut proposal = test_gen::TestProposal {
        module: "Shop.Basket".into(),
        path: "test/layout_test.exs".into(),
        test_module: "Shop.LayoutTest".into(),
        template: "ExUnit.Case, async: true".into(),
        tests: Vec::new(),
        calls: Vec::new(),
        searched: Vec::new(),
        words: Vec::new(),
        skipped: Vec::new(),
        marks: Default::default(),
        written: Default::default(),
        database: None,
    };
    let mut observations = Vec::new();
    for at in 0..400 {
        let arguments: Vec<String> = (0..random.below(3)).map(|_| random.literal(1)).collect();
        let id = format!("f{at}/0 call 1");
        proposal.searched.push(Searched {
            telling: 0,
            function: format!("f{at}/0"),
            parameters: vec!["first".into(), "second".into()],
            known: Vec::new(),
            rows: Vec::new(),
            called: 0,
            columns: Vec::new(),
        });
        observations.push(Observation {
            text: random.literal(3),
            stable: true,
            readable: true,
            call: Some(arguments.into_iter().map(Argument::Value).collect()),
            ..Observation::new(&id, CallOutcome::Value)
        });
    }
    let observed = test_gen::with_observations(proposal, &observations);
    let all: Vec<String> = observed.tests.iter().map(|t| t.id.clone()).collect();
    assert!(
        all.len() > 150,
        "seed {seed}: only {} of 400 could be written",
        all.len()
    );
    let project = Project::new("shop");
    project.write(&observed.path, &test_gen::render(&observed, &all));
    project.check_formatted(&observed.path);
}

#[test]
fn a_list_of_integers_is_a_charlist_only_where_the_call_has_one() {
    let project = Project::new("shop");
    let source = r#"defmodule Shop.Codes do
  @spec sizes() :: [integer()]
  def sizes, do: [49, 50]

  @spec name_charlist() :: charlist()
  def name_charlist, do: ~c"ab"
end
"#;
    project.write("lib/shop/codes.ex", source);
    let (graph, sources) = project.graph(&["lib/shop/codes.ex"]);
    let proposal = test_gen::propose(&graph, &sources, "Shop.Codes").expect("a proposal");
    let output = project.script(&test_gen::probe_script(&proposal));
    let observed = test_gen::with_observations(proposal, &test_gen::read_observations(&output));
    let all: Vec<String> = observed.tests.iter().map(|test| test.id.clone()).collect();
    let written = test_gen::render(&observed, &all);
    assert!(written.contains("sizes() == [49, 50]"), "{written}");
    assert!(written.contains(r#"charlist() == ~c"ab""#), "{written}");
}

#[test]
fn a_renamed_function_still_compiles_and_passes() {
    let project = Project::new("shop");
    let test = "defmodule Shop.BasketTest do\n  use ExUnit.Case, async: true\n  doctest Shop.Basket, only: [count: 1], import: true\n\n  describe \"count/1\" do\n    test \"counts\" do\n      import Shop.Basket, only: [count: 1]\n      assert count(%Shop.Basket{items: [{\"a\", 2}]}) == 2\n      assert Enum.map([%Shop.Basket{}], &Shop.Basket.count/1) == [0]\n      assert Shop.Use.count(%Shop.Basket{}) == 0\n      assert apply(Shop.Basket, :count, [%Shop.Basket{}]) == 0\n    end\n  end\nend\n";
    project.write("lib/shop/basket.ex", SHOP);
    project.write(
        "lib/shop/use.ex",
        "defmodule Shop.Use do\n  defdelegate count(basket), to: Shop.Basket\nend\n",
    );
    project.write("test/shop/basket_test.exs", test);
    project.mix(&["format"]);
    let (graph, sources) = project.graph(&[
        "lib/shop/basket.ex",
        "lib/shop/use.ex",
        "test/shop/basket_test.exs",
    ]);
    let plan = refactor::rename_function(&graph, &sources, "Shop.Basket.count/1", "item_count")
        .expect("a plan");
    for edit in &plan.edits {
        let text = refactor::apply(&sources[&edit.path], &edit.splices).expect("splices fit");
        project.write(&edit.path, &text);
    }
    let renamed = project.read("test/shop/basket_test.exs");
    assert!(
        !renamed.contains("Shop.Basket.count") && renamed.contains("describe \"item_count/1\""),
        "{renamed}"
    );
    assert_eq!(project.passed(&["test/shop/basket_test.exs"]), 2);
}

const WEB: &str = r#"defmodule Shop.Web do
  defmacro __using__(_) do
    quote do
      import Shop.Web, only: [embed_templates: 1]
      import Shop.Ui
      alias Shop.Ui, as: U
    end
  end

  defmacro embed_templates(pattern) do
    for path <- Path.wildcard(Path.join(Path.dirname(__CALLER__.file), pattern <> ".heex")) do
      name = path |> Path.basename() |> String.split(".") |> hd() |> String.to_atom()

      quote do
        require EEx
        @external_resource unquote(path)
        EEx.function_from_file(:def, unquote(name), unquote(path), [:assigns])
      end
    end
  end
end
"#;

const UI: &str = r##"defmodule Shop.Ui do
  alias Shop.Ui.Unit
  require Logger

  @unit "ct"

  @doc """
      iex> Shop.Ui.price(2)
      "2 ct"
  """
  def price(cents), do: join(cents, @unit)

  defp join(cents, unit), do: Unit.name("#{cents} #{unit}")

  def log(text), do: Logger.debug(text)
end

defmodule Shop.Ui.Unit do
  def name(text), do: text
end
"##;

/// Refactors and writes the result, as it would be done for a person.
fn refactored(project: &Project, paths: &[&str], request: refactor::Request) -> Vec<String> {
    let (graph, sources) = project.graph(paths);
    let plan = refactor::plan(&graph, &sources, &request).expect("a plan");
    let written = plan.edits.iter().map(|edit| {
        let text = sources.get(&edit.path).map_or("", String::as_str);
        let text = refactor::apply(text, &edit.splices).expect("splices fit");
        if edit.moved_to.is_some() {
            project.remove(&edit.path);
        }
        let path = edit.moved_to.as_ref().unwrap_or(&edit.path);
        project.write(path, &text);
        path.clone()
    });
    written.collect()
}

#[test]
fn templates_follow_and_split_modules_compile() {
    let project = Project::new("shop");
    let page = "<br><%= price(@cents) %> <%= U.price(1) %><%= for x <- [2] do %> <%= x |> price() %><% end %> price(3)";
    let test = "defmodule Shop.PageTest do\n  use ExUnit.Case, async: true\n  doctest Shop.Ui\n\n  test \"shows\" do\n    assert Shop.Page.show(%{cents: 0}) == \"<br>0 ct 1 ct 2 ct price(3)\"\n  end\nend\n";
    let paths = [
        "lib/shop/web.ex",
        "lib/shop/ui.ex",
        "lib/shop/page.ex",
        "lib/shop/page/show.html.heex",
        "test/shop/page_test.exs",
    ];
    let module = "defmodule Shop.Page do\n  use Shop.Web\n  embed_templates(\"page/*\")\nend\n";
    for (path, text) in paths.iter().zip([WEB, UI, module, page, test]) {
        project.write(path, text);
    }
    let request = |operation, target: &str, name: &str| refactor::Request {
        operation,
        target: target.to_owned(),
        name: name.to_owned(),
        mentions: false,
    };
    let rename = request(
        refactor::Refactoring::RenameFunction,
        "Shop.Ui.price/1",
        "cost",
    );
    refactored(&project, &paths, rename);
    assert_eq!(
        project.read(paths[3]),
        page.replace("price(@", "cost(@")
            .replace("U.price", "U.cost")
            .replace("price()", "cost()")
    );
    let rename = request(refactor::Refactoring::RenameModule, "Shop.Ui", "Shop.Money");
    let written = refactored(&project, &paths, rename);
    assert!(
        written.contains(&"lib/shop/money.ex".to_owned()),
        "{written:?}"
    );
    let paths = paths.map(|path| {
        if path == "lib/shop/ui.ex" {
            "lib/shop/money.ex"
        } else {
            path
        }
    });
    let split = request(
        refactor::Refactoring::SplitModule,
        "Shop.Money.{log/1}",
        "Shop.Journal",
    );
    refactored(&project, &paths, split);
    assert!(
        project
            .read("lib/shop/journal.ex")
            .contains("require Logger")
    );
    project.check_formatted("lib/shop/journal.ex");
    assert_ne!(project.passed(&[]), 0);
}
