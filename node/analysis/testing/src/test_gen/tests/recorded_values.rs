//! Values that tests have recorded, after a change of the code.

use super::*;
use crate::test_gen::code_marks::CodeMarks;

type Project = (CodeGraph, BTreeMap<String, String>);

fn mark_of((graph, sources): &Project) -> String {
    CodeMarks::of(graph, sources, "Shop.Tax")
        .mark("of/1")
        .unwrap()
}

fn gives(text: &str) -> Vec<Observation> {
    vec![Observation {
        text: text.into(),
        stable: true,
        readable: true,
        ..Observation::new("0", CallOutcome::Value)
    }]
}

fn compared((graph, sources): &Project, seen: &[Observation]) -> Vec<Comparison> {
    let found = recorded(graph, sources, "Shop.Tax");
    assert_eq!(found.len(), 1, "only recorded tests: {found:?}");
    compare(graph, sources, "Shop.Tax", found, seen)
}

fn tax(half: &str, mark: &str) -> [(&'static str, String); 2] {
    let code = format!(
        "defmodule Shop.Tax do\n  def of(net), do: half(net) * Shop.Rate.now()\n\n  defp half(n), do: {half}\nend\n"
    );
    let test = format!(
        r#"defmodule Shop.TaxTest do
  use ExUnit.Case, async: true

  alias Shop.Tax

  describe "of/1" do
    @describetag recorded_from: "{mark}"

    # Recorded from what the code gives today.
    @tag :characterisation
    test "gives 5 for 10" do
      assert Tax.of(10) == 5
    end

    test "is zero for nothing" do
      assert Tax.of(0) == 0
    end
  end
end
"#
    );
    [("lib/shop/tax.ex", code), ("test/shop/tax_test.exs", test)]
}

fn documented(doc: &str, mark: &str) -> Project {
    let [(path, code), (test_path, test)] = tax("div(n, 2)", mark);
    let code = code.replace("  def of", &format!("  @doc {doc}\n  def of"));
    project(&[(path, &code), (test_path, &test)])
}

#[test]
fn an_edited_doc_is_no_change_of_its_function() {
    let mark = mark_of(&documented(r#""The tax.""#, ""));
    let edited = documented("~S\"\"\"\n  The tax of `net`.\n  \"\"\"", &mark);
    assert_eq!(compared(&edited, &gives("6"))[0].today, Today::Disturbed);
}

#[test]
fn an_earlier_mark_that_includes_the_doc_still_holds() {
    let earlier = documented(r#""The tax.""#, "a6cad9d3");
    assert_ne!(mark_of(&earlier), "a6cad9d3");
    assert_eq!(compared(&earlier, &gives("6"))[0].today, Today::Disturbed);
}

#[test]
fn a_recorded_charlist_is_the_same_as_its_integers() {
    let [(path, code), (test_path, test)] = tax("div(n, 2)", "");
    let test = test.replace("== 5", r#"== {:ok, %{sizes: ~c"12"}}"#);
    let recorded = project(&[(path, &code), (test_path, &test)]);
    let today = |text| compared(&recorded, &gives(text))[0].today;
    assert_eq!(today("{:ok, %{sizes: [49, 50]}}"), Today::Same);
    assert_ne!(today("{:ok, %{sizes: [49, 51]}}"), Today::Same);
}

#[test]
fn a_recorded_value_follows_its_function_and_nothing_else() {
    let built = |half: &str, mark: &str| {
        let files = tax(half, mark);
        project(&files.each_ref().map(|(path, text)| (*path, text.as_str())))
    };
    let mark = mark_of(&built("div(n, 2)", ""));
    let same = mark_of(&built("div(  n, 2)  # half", ""));
    assert_eq!(mark, same, "white space and comments do not count");
    let touched = built("div(n, 3)", &mark);
    let (graph, sources) = &touched;
    let new_mark = mark_of(&touched);
    assert_ne!(mark, new_mark, "a private function belongs to it");

    let path = "test/shop/tax_test.exs";
    let updated = |compared: &[Comparison], all: bool| {
        let changes = updates(compared, all);
        let splices = changes.get(path)?;
        Some(aiex_syntax::splice::apply(&sources[path], splices).unwrap())
    };

    let changed = compared(&touched, &gives("{:ok, 3}"));
    assert_eq!(changed[0].today, Today::Changed);
    let text = updated(&changed, false).unwrap();
    for part in [
        "test \"gives {:ok, 3} for 10\" do\n      assert Tax.of(10) == {:ok, 3}\n",
        &format!("recorded_from: \"{new_mark}\"\n"),
        "assert Tax.of(0) == 0",
    ] {
        assert!(text.contains(part), "no {part:?} in {text}");
    }
    let holds = updated(&compared(&touched, &gives("5")), false).unwrap();
    assert_eq!(holds, sources[path].replace(&mark, &new_mark));

    let disturbed = compared(&built("div(n, 2)", &mark), &gives("6"));
    assert_eq!(disturbed[0].today, Today::Disturbed);
    assert_eq!(updated(&disturbed, false), None);
    assert!(updated(&disturbed, true).unwrap().contains("== 6\n"));

    let unmarked = sources[path].replace("    @describetag", "    # @describetag");
    let older = BTreeMap::from([(path.to_owned(), unmarked)]);
    let found = recorded(graph, &older, "Shop.Tax");
    let today = compare(graph, sources, "Shop.Tax", found, &gives("6"))[0].today;
    assert_eq!(today, Today::Disturbed, "unknown");

    let only_here = compared(&touched, &agreed(gives("6"), &gives("7")));
    let bound = "a value that depends on this machine or the current time";
    let gave = (only_here[0].today, only_here[0].gives.as_str());
    assert_eq!(gave, (Today::Lost, bound));

    let lost = compared(&touched, &[]);
    assert_eq!((lost[0].today, updated(&lost, true)), (Today::Lost, None));
}
