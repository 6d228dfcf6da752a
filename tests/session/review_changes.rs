//! `aiex review changes` on the working tree, a branch, a turn and a session.

use crate::session::harness::{World, check_has};
use aiex_scripted_provider::{Script, Step};
use anyhow::{Result, ensure};
use serde_json::json;

const PRICE: &str = "lib/shop/price.ex";
const TEST: &str = "defmodule Shop.OrderTest do\n  use ExUnit.Case\n  test \"sums\", do: assert(Shop.Order.total([1, 2]) == 3)\nend\n";
const PLUS: &str = "  def plus(a, b), do: a + b\n";
const WITH_TEXTS: &str = "  def plus(a, b) when is_binary(a) do\n    {String.to_atom(a), b}\n  end\n\n  def plus(a, b), do: b + a\n";

fn tested_shop(script: Script) -> Result<World> {
    let world = World::scripted_shop(script)?;
    world.write("test/order_test.exs", TEST)?;
    world.with_git()
}

#[test]
fn a_change_comes_with_callers_findings_verdict_untested_lines_and_remarks() -> Result<()> {
    let world = tested_shop(Script::of_steps([Step::text("price.ex:12 makes atoms.")]))?;
    check_has(
        world.run(&["review", "changes"])?.expect(0)?,
        &["no changes"],
    )?;
    let before = world.read(PRICE)?;
    world.write(PRICE, before.replace(PLUS, WITH_TEXTS))?;
    world.write("logo.png", b"\x89PNG\0")?;
    let files = world.files()?;
    let said = world
        .run(&["review", "changes", "--model", "scripted"])?
        .transcript();
    check_has(
        &said,
        &[
            "Shop.Price.plus/2 changed; called at lib/shop/order.ex:8",
            "new finding at line 12",
            "changed lines that no affected test runs: 1",
            "logo.png is not shown",
            "tests ✓",
            "price.ex:12 makes atoms.",
        ],
    )?;
    check_has(
        &json!(world.requests()).to_string(),
        &["`tests` passed", "called at lib/shop/order.ex:8"],
    )?;
    let mut changed = world.files()?;
    changed.retain(|path, content| files.get(path) != Some(content) && path != ".git/aiex-project");
    ensure!(
        changed.is_empty(),
        "a review has changed {:?}",
        changed.keys()
    );

    world.git(&["switch", "--quiet", "--create", "work"])?;
    world.write(PRICE, before.replace("a + b", "a - b"))?;
    world.git(&["commit", "--quiet", "--all", "--message", "Less"])?;
    let (ran, lines) = world.json(&["review", "changes", "--since", "main"])?;
    ran.expect(6)?;
    ensure!(
        lines[0]["files"][0]["path"] == PRICE && lines[0]["remarks"].is_null(),
        "{}",
        lines[0]
    );
    check_has(
        &lines[0]["not_done"].to_string(),
        &["not reviewed by a model"],
    )?;
    let unknown = world.run(&["review", "changes", "--since", "absent"])?;
    check_has(&unknown.stderr, &["absent", "git branch"])
}

#[test]
fn a_turn_and_a_session_have_only_the_models_changes() -> Result<()> {
    let write = |path| Step::tool("write_file", json!({"path": path, "content": "text\n"}));
    let steps = [
        write("one.md"),
        Step::text("One."),
        write("two.md"),
        Step::text("Two."),
    ];
    let world = World::scripted_shop(Script::of_steps(steps))?;
    world.ask(&["--yes", "one"])?.expect(0)?;
    world.ask(&["--yes", "--continue", "two"])?.expect(0)?;
    world.write("mine.md", "by hand")?;
    for (scope, expected) in [
        (&["--turn"][..], json!(["two.md"])),
        (&["--turn", "1"], json!(["one.md"])),
        (&["--whole-session"], json!(["one.md", "two.md"])),
    ] {
        let report = world.document(&[&["review", "changes", "--no-tests"], scope].concat())?;
        let files = report["files"].as_array().into_iter().flatten();
        ensure!(
            json!(Vec::from_iter(files.map(|it| &it["path"]))) == expected,
            "{report}"
        );
    }
    check_has(
        &world.run(&["review", "changes"])?.stderr,
        &["--whole-session"],
    )
}

#[test]
fn a_review_of_binary_files_runs_the_tests() -> Result<()> {
    let world = tested_shop(Script::of_steps([]))?;
    world.write("logo.png", [0, 255])?;
    let ran = world.run(&["review", "changes", "--no-model"])?;
    check_has(&ran.stdout, &["logo.png", "tests ✓"])
}

#[test]
fn a_review_says_when_only_line_endings_changed() -> Result<()> {
    let world = tested_shop(Script::of_steps([]))?;
    let converted = world.read("mix.exs")?.replace('\n', "\r\n");
    for (more, is_said) in [("", true), ("# more\r\n", false)] {
        world.write("mix.exs", format!("{converted}{more}"))?;
        let ran = world.run(&["review", "changes", "--no-tests", "--no-model"])?;
        ensure!(
            ran.expect(0)?.contains("only line endings") == is_said,
            "{}",
            ran.stdout
        );
    }
    Ok(())
}

#[test]
fn a_syntax_error_fails_a_review_without_tests() -> Result<()> {
    let world = tested_shop(Script::of_steps([]))?;
    world.write("lib/broken.ex", "defmodule Broken do def (\n")?;
    let ran = world.run(&["review", "changes", "--no-tests", "--no-model"])?;
    ran.expect(6)?;
    check_has(&ran.stdout, &["lib/broken.ex does not parse"])
}
