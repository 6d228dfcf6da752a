//! What a model says and writes of a project is held against the project, like the offline engine's own work.

use crate::session::harness::World;
use aiex_scripted_provider::{Rule, Script, Step, When};
use anyhow::{Context, Result, ensure};
use serde_json::json;

const EXPLAIN: [&str; 5] = ["explain", "code", "Shop.Price", "--model", "scripted"];
const MADE_UP: &str = "`Shop.Price.refund/3` (lib/shop/nowhere.ex:99) pays back.";
const TRUE: &str = "`Shop.Price.plus/2` adds; `Shop.Order.total/1` calls it.";

#[test]
fn an_explanation_that_makes_something_up_is_written_again() -> Result<()> {
    let corrected = Rule {
        when: When {
            // only who was given the facts and told of the mistake gives the right answer
            first_user_contains: Some("Adds two amounts".to_owned()),
            last_tool_contains: Some("`Shop.Price.refund/3`".to_owned()),
            ..When::default()
        },
        step: Step::text(TRUE),
    };
    let script = Script {
        rules: vec![corrected],
        ..Script::of_steps([Step::text(MADE_UP), Step::text("I was not told.")])
    };
    let world = World::scripted_shop(script)?;
    let ran = world.run(&EXPLAIN)?;
    ensure!(ran.expect(0)?.trim() == TRUE, "{}", ran.transcript());
    world.check_whole(&world.last_session()?)
}

#[test]
fn what_a_model_insists_on_is_marked() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps([Step::text(MADE_UP), Step::text(MADE_UP)]))?;
    let ran = world.run(&EXPLAIN)?;
    let marked = "not found in the project: `Shop.Price.refund/3`, `lib/shop/nowhere.ex:99` (excluded and hidden files were not searched)";
    ensure!(
        ran.expect(0)?.trim_end().ends_with(marked),
        "{}",
        ran.transcript()
    );
    let asked = world.model.as_ref().map(|model| model.bill().len());
    ensure!(asked == Some(2), "asked {asked:?} times");
    Ok(())
}

const TESTS: &str = r#"defmodule Shop.PriceTest do
  use ExUnit.Case, async: true

  test "waits" do
    Process.sleep(10)
    assert true
  end

  test "adds" do
    assert Shop.Price.plus(1, 2) == 3
  end

  test "adds again" do
    assert Shop.Price.plus(1, 2) == 3
  end
end
"#;

#[test]
fn tests_of_a_model_stay_for_what_they_prove() -> Result<()> {
    let path = "test/shop/price_test.exs";
    let proposal = Step::tool("write_file", json!({ "path": path, "content": TESTS }));
    let world = World::scripted_shop(Script::of_steps([proposal]))?;
    let before = world.files()?;
    let create = ["create", "tests", "Shop.Price", "--model", "scripted"];
    let ran = world.run(&[&create[..], &["--yes"]].concat())?;
    let report = ran.expect(0).context("the tests of the model")?;
    for says in [
        "Kept 1 of 3 tests",
        "Score ",
        "- waits: asserts nothing",
        "- adds again: covers no extra line",
    ] {
        ensure!(
            report.contains(says),
            "no {says:?} in\n{}",
            ran.transcript()
        );
    }
    let written = world.read(path)?;
    ensure!(
        written.contains("test \"adds\" do") && !written.contains("sleep"),
        "{written}"
    );
    world.mix_test(&[path])?;
    world.run(&["undo", "--yes"])?.expect(0)?;
    ensure!(world.files()? == before, "undo left something behind");
    Ok(())
}
