//! Values that tests have recorded, after a change of the code.

use super::*;
use crate::test_gen::update_recorded_values::code_mark;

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

#[test]
fn a_recorded_value_follows_its_function_and_nothing_else() {
    let built = |half: &str, mark: &str| {
        let files = tax(half, mark);
        project(&files.each_ref().map(|(path, text)| (*path, text.as_str())))
    };
    let (graph, _) = built("div(n, 2)", "");
    let mark = code_mark(&graph, "Shop.Tax", "of/1").unwrap();
    let commented = built("div(  n, 2)  # half", "").0;
    let same = code_mark(&commented, "Shop.Tax", "of/1").unwrap();
    assert_eq!(mark, same, "white space and comments do not count");
    let (touched, sources) = built("div(n, 3)", &mark);
    let new_mark = code_mark(&touched, "Shop.Tax", "of/1").unwrap();
    assert_ne!(mark, new_mark, "a private function belongs to it");

    let gives = |text: &str| {
        vec![Observation {
            text: text.into(),
            stable: true,
            readable: true,
            ..Observation::new("0", CallOutcome::Value)
        }]
    };
    let compared = |graph: &CodeGraph, seen: &[Observation]| {
        let found = recorded(graph, &sources, "Shop.Tax");
        assert_eq!(found.len(), 1, "only recorded tests: {found:?}");
        compare(graph, "Shop.Tax", found, seen)
    };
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

    let disturbed = compared(&built("div(n, 2)", &mark).0, &gives("6"));
    assert_eq!(disturbed[0].today, Today::Disturbed);
    assert_eq!(updated(&disturbed, false), None);
    assert!(updated(&disturbed, true).unwrap().contains("== 6\n"));

    let unmarked = sources[path].replace("    @describetag", "    # @describetag");
    let older = BTreeMap::from([(path.to_owned(), unmarked)]);
    let found = recorded(&touched, &older, "Shop.Tax");
    let today = compare(&touched, "Shop.Tax", found, &gives("6"))[0].today;
    assert_eq!(today, Today::Disturbed, "unknown");

    let only_here = compared(&touched, &agreed(gives("6"), &gives("7")));
    let bound = "a value that depends on this machine or the current time";
    let gave = (only_here[0].today, only_here[0].gives.as_str());
    assert_eq!(gave, (Today::Lost, bound));

    let lost = compared(&touched, &[]);
    assert_eq!((lost[0].today, updated(&lost, true)), (Today::Lost, None));
}
