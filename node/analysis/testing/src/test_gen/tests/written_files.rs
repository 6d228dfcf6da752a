//! A test file of somebody else's loses what proves nothing, and keeps the rest as it was written.

use super::*;

const MODEL: &str = r#"defmodule Whatever.SlugTest do
  use ExUnit.Case, async: true

  alias Shop.Order
  alias Shop.Slug

  doctest Shop.Slug

  # Every order has one.
  @tag :slow
  test "an order has a slug" do
    assert Slug.make(order().name) == "a"
  end

  describe "make/1" do
    setup do
      {:ok, text: "A b"}
    end

    test "joins words", %{text: text} do
      assert Slug.make(text) == "a-b"
    end

    test "runs" do
      Slug.make("A")
      assert true
    end
  end

  describe "decode/1" do
    test "gives a tuple" do
      assert {:ok, 1} = Slug.decode("1")
    end
  end

  for n <- 1..3 do
    test "number #{n}" do
      assert Slug.encode(unquote(n))
    end
  end

  defp order, do: %Order{name: "A"}
end
"#;

fn proposal() -> TestProposal {
    let (graph, _) = project(&[("lib/shop/slug.ex", SLUG)]);
    written(&graph, "Shop.Slug", MODEL).expect("a proposal")
}

/// What ExUnit reports when all tests of the file pass, three times.
fn all_pass() -> Vec<TestResult> {
    let names = [
        "doctest Shop.Slug.make/1 (1)",
        "test an order has a slug",
        "test make/1 joins words",
        "test make/1 runs",
        "test decode/1 gives a tuple",
        "test number 1",
    ];
    let runs = (0..3).flat_map(|run| names.map(|name| (run, name)));
    let results = runs.map(|(run, name)| TestResult {
        run,
        name: name.to_owned(),
        describe: None,
        passed: true,
        message: String::new(),
        elsewhere: false,
    });
    results.collect()
}

fn named<'p>(proposal: &'p TestProposal, name: &str) -> &'p ProposedTest {
    let mut tests = proposal.tests.iter();
    tests.find(|test| test.title() == name).expect(name)
}

#[test]
fn each_test_is_tried_by_itself_in_a_place_of_its_own() {
    let proposal = proposal();
    assert_eq!(proposal.path, "test/shop/slug_test.exs");
    let titles: Vec<String> = proposal.tests.iter().map(ProposedTest::title).collect();
    let expected = [
        "doctest Shop.Slug",
        "an order has a slug",
        "make/1 joins words",
        "make/1 runs",
        "decode/1 gives a tuple",
    ];
    assert_eq!(titles, expected);
    assert_eq!(proposal.skipped.len(), 1, "{:?}", proposal.skipped);
    let all = render(&proposal, &ids(&proposal));
    assert!(all.starts_with("defmodule Shop.SlugTest do\n"), "{all}");
    assert!(
        !all.contains("number #{n}") && all.contains("defp order"),
        "{all}"
    );
}

#[test]
fn a_test_that_asserts_nothing_is_dropped_though_it_passes() {
    let proposal = proposal();
    let filtered = filter(&proposal, &all_pass(), 3);
    let dropped: Vec<_> = filtered.dropped.iter().map(|it| it.name.as_str()).collect();
    assert_eq!(dropped, ["make/1 runs"], "{filtered:?}");
    assert!(filtered.dropped[0].reason.contains("asserts nothing"));
    assert_eq!(filtered.kept.len(), 4);
}

#[test]
fn what_is_left_is_the_authors_text_without_what_only_the_others_needed() {
    let proposal = proposal();
    let keep = [named(&proposal, "make/1 joins words").id.clone()];
    let expected = r#"defmodule Shop.SlugTest do
  use ExUnit.Case, async: true

  alias Shop.Slug

  describe "make/1" do
    setup do
      {:ok, text: "A b"}
    end

    test "joins words", %{text: text} do
      assert Slug.make(text) == "a-b"
    end
  end
end
"#;
    assert_eq!(render(&proposal, &keep), expected);
    assert_eq!(render(&proposal, &[]), "");
}

#[test]
fn an_existing_test_file_is_not_touched() {
    let there = "defmodule Shop.SlugTest do\n  use ExUnit.Case\nend\n";
    let (graph, _) = project(&[
        ("lib/shop/slug.ex", SLUG),
        ("test/shop/slug_test.exs", there),
    ]);
    let proposal = written(&graph, "Shop.Slug", MODEL).expect("a proposal");
    assert_eq!(proposal.path, "test/shop/slug_generated_test.exs");
    let all = render(&proposal, &ids(&proposal));
    assert!(
        all.starts_with("defmodule Shop.SlugGeneratedTest do\n"),
        "{all}"
    );
}

#[test]
fn a_file_that_does_not_parse_is_refused_with_the_line() {
    let (graph, _) = project(&[("lib/shop/slug.ex", SLUG)]);
    let error = written(
        &graph,
        "Shop.Slug",
        "defmodule A do\n  test \"x\" do\nend\n",
    );
    let error = error.expect_err("a refusal").to_string();
    assert!(error.contains("cannot be read: line "), "{error}");
}
