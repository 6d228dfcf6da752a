//! Failing tests are compared with the session's beginning.

use crate::session::harness::{World, check_has};
use aiex_scripted_provider::{Script, Step};
use anyhow::Result;
use serde_json::json;

const TESTS: &str = r#"defmodule Shop.PriceTest do
  use ExUnit.Case
  test "adds", do: assert(Shop.Price.plus(1, 2) == 3)
  test "old", do: assert(Shop.Price.free?(1))
end
"#;

#[test]
fn only_what_failed_before_the_session_and_was_not_asked_for_is_excused() -> Result<()> {
    let edits = [
        ("price", "a + b", "a - b"),
        ("order", "the shop", "a shop"),
        ("price", "a - b", "b + a"),
        ("order", "a shop", "our shop"),
    ];
    let steps = edits.into_iter().flat_map(|(file, old, new)| {
        [
            Step::tool(
                "edit_file",
                json!({"path": format!("lib/shop/{file}.ex"), "edits": [{"old": old, "new": new}]}),
            ),
            Step::text("Done."),
        ]
    });
    let world = World::scripted_shop(Script::of_steps(steps))?;
    world.write("test/shop/price_test.exs", TESTS)?;
    for (words, code, list, name) in [
        (&["break it"][..], 6, "newly_failing", "adds"),
        (
            &["--continue", "change another file"],
            6,
            "newly_failing",
            "adds",
        ),
        (&["--continue", "repair it"], 0, "repaired", "adds"),
        (
            &["--continue", "make price_test.exs pass."],
            6,
            "must_pass",
            "old",
        ),
    ] {
        let (ran, lines) =
            world.json(&[&["ask", "--yes", "--model", "scripted"], words].concat())?;
        ran.expect(code)?;
        let tests = &lines[lines.len() - 1]["verdict"]["steps"][3]["tests"];
        assert_eq!(
            tests[list],
            json!([format!("test/shop/price_test.exs: test {name}")]),
            "{tests}"
        );
        assert_eq!(tests["failing_before"][0].is_string(), name != "old");
    }
    Ok(())
}

#[test]
fn a_command_that_must_pass_decides_also_without_a_change() -> Result<()> {
    let writes = Step::tool("write_file", json!({"path": "a.txt", "content": "a"}));
    let world = World::scripted_shop(
        Script::default()
            .with_conversation("mend", [Step::text("Done."), writes, Step::text("Now.")])
            .with_conversation("", vec![Step::text("Done."); 2]),
    )?;
    let ask = |request| world.ask(&["--yes", "--must-pass", "cat a.txt", request]);
    ask("leave it")?.expect(6)?;
    check_has(ask("mend it")?.expect(0)?, &["Now."])?;
    world.set_policy(
        "[[rule]]\nname = \"no-cat\"\neffect = \"deny\"\naction = \"command\"\non = [\"cat *\"]\n",
    )?;
    ask("leave it")?.expect(8).map(drop)
}

#[test]
fn a_test_file_that_did_not_compile_before_is_named_and_the_others_run() -> Result<()> {
    let edit = json!({"path": "lib/shop/price.ex", "edits": [{"old": "a + b", "new": "b + a"}]});
    let world = World::scripted_shop(Script::of_steps([
        Step::tool("edit_file", edit),
        Step::text("Done."),
    ]))?;
    world.write(
        "test/old_test.exs",
        TESTS
            .replace("Shop.PriceTest", "OldTest")
            .replace("ExUnit.Case", "Absent"),
    )?;
    world.write(
        "test/shop/price_test.exs",
        TESTS.replace("assert(Shop.Price.free", "refute(Shop.Price.free"),
    )?;
    let ran = world.ask(&["--yes", "swap them"])?;
    ran.expect(0)?;
    check_has(
        &ran.stderr,
        &[
            "tests: no new failures",
            "test/old_test.exs: does not compile",
        ],
    )
}
