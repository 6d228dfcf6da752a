//! A day in the chat: plan, steps, edits without questions, review, commit, and the screens between. `make screens` keeps
//! its pictures.

use crate::session::harness::{World, check_has};
use crate::session::tmux::{Terminal, WITHIN};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::wait_until;
use anyhow::{Result, ensure};
use serde_json::json;

const PRICE: &str = "lib/shop/price.ex";
const IDLE: &str = "\n/help";
const PLAN: &str = "1. Let `Shop.Price.plus/2` take `nil` as nothing.\n2. Review its callers.";

fn day() -> Result<World> {
    let steps = |first, second| json!({"steps": [{"text": "Take nil as nothing", "status": first}, {"text": "Review the callers", "status": second}]});
    let clause = "  def plus(nil, b), do: b\n  def plus(a, b)";
    let edit = json!({"path": PRICE, "edits": [{"old": "  def plus(a, b)", "new": clause}]});
    let world = World::scripted_shop(Script::of_steps([
        Step::tool(
            "query_code",
            json!({"query": "callers", "target": "Shop.Price.plus/2"}),
        ),
        Step::default()
            .and_thinking("Orders fold over it.")
            .and_text(PLAN),
        Step::tool("update_steps", steps("in_progress", "pending")),
        Step::tool("edit_file", edit),
        Step::tool("update_steps", steps("completed", "in_progress")),
        Step::text("A line without a price adds nothing now."),
        Step::tool(
            "commit",
            json!({"message": "Take a missing price as nothing", "branch": "missing-price"}),
        ),
        Step::text("It is on its own branch."),
    ]))?;
    world.write("test/order_test.exs", "defmodule Shop.OrderTest do\n  use ExUnit.Case\n  test \"sums\", do: assert(Shop.Order.total([1, 2]) == 3)\nend\n")?;
    let price = [
        "create",
        "price",
        "scripted/demo-model",
        "--input",
        "3",
        "--output",
        "15",
    ];
    world.run(&price)?.expect(0)?;
    world.with_git()
}

#[test]
fn a_change_is_planned_made_reviewed_and_committed() -> Result<()> {
    let world = day()?;
    let terminal = Terminal::open(world.cli()?, 100, 34)?;
    terminal.enter("aiex chat --model scripted", "Ask, or tell")?;
    terminal.press(&["BTab"], "── accept edits")?;
    terminal.press(&["BTab"], "── auto")?;
    terminal.press(&["BTab"], "── plan")?;
    let screen = terminal.enter(
        "Some lines have no price. What now?",
        "Carry out this plan?",
    )?;
    check_has(&screen, &["2. Review its callers."])?;
    ensure!(!screen.contains("Orders fold"), "{screen}");
    terminal.wait_for("cost $0.")?;
    terminal.keep("7-plan-mode")?;
    wait_until("the bell has rung", WITHIN, || {
        Ok(terminal
            .tmux(&["display", "-p", "#{window_bell_flag}"])?
            .trim()
            == "1")
    })?;
    terminal.press(&["C-o"], "Orders fold over it.")?;
    let screen = terminal.press(&["C-o", "a", "Enter"], "adds nothing now")?;
    check_has(&screen, &["[x] Take nil as nothing", "── accept edits"])?;
    terminal.wait_for(IDLE)?;
    terminal.wait_for("%)")?;

    let screen = terminal.enter(
        "/review changes --no-model",
        "changes that are not committed: 1 file",
    )?;
    check_has(
        &screen,
        &["called at lib/shop/order.ex:8", "no affected test runs: 11"],
    )?;
    terminal.keep("8-review")?;
    terminal.enter("Commit it", "Commit to the new branch missing-price")?;
    terminal.wait_for("[y]es")?;
    terminal.keep("9-commit")?;
    terminal.press(&["y", "Enter"], "its own branch")?;
    ensure!(world.git(&["log", "-1", "--format=%D"])? == "HEAD -> missing-price\n");
    terminal.wait_for(IDLE)?;
    terminal.enter("/diff main", "changes since main: 1 file")?;
    terminal.enter("/context", "tokens, counted with").map(drop)
}

#[test]
fn files_commands_and_sessions_are_picked_from_lists() -> Result<()> {
    let script = Script::default()
        .with_conversation("Explain cart briefly", [Step::text("It holds lines.")])
        .with_conversation("Write AGENTS.md", [Step::text("I read first.")])
        .with_conversation("", [Step::text("An earlier answer.")]);
    let world = World::scripted_shop(script)?;
    world.write("assets/js/app.js", "import {Socket} from \"phoenix\"\n")?;
    world.write(
        ".claude/commands/brief.md",
        "---\ndescription: explains in short\n---\nExplain $ARGUMENTS briefly",
    )?;
    let terminal = Terminal::open(world.cli()?, 100, 24)?;
    terminal.enter(
        "AIEX_MODEL=scripted aiex 'about the vouchers'",
        "An earlier answer.",
    )?;
    terminal.wait_for("cost unknown")?;
    terminal.press(&["C-f"], "▸ lib/")?;
    terminal.press(&["price"], "def plus(a, b)")?;
    terminal.keep("10-files")?;
    terminal.press(&["Enter"], "› @lib/shop/price.ex")?;
    terminal.press(&["@app.j"], "▸ @assets/js/app.js")?;
    terminal.press(&["C-c", "/new", "Enter"], "Ask, or tell")?;
    terminal.press(&["/bri"], "explains in short")?;
    terminal.enter("ef cart", "It holds lines.")?;
    terminal.wait_for(IDLE)?;
    terminal.enter("/new", "Ask, or tell")?;
    terminal.enter("/init", "I read first.")?;
    terminal.wait_for(IDLE)?;
    terminal.enter("/resume", "Open which session?")?;
    terminal.enter("vouch", "An earlier answer.").map(drop)
}

#[test]
fn mentioned_files_that_the_prompt_lacks_are_named() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps([Step::text("They are empty.")]))?;
    world.write("lib/.gitignore", "hidden.ex")?;
    world.write("lib/hidden.ex", "")?;
    let mut request = "Compare @lib/hidden.ex @lib/gone.ex".to_owned();
    for n in 1..=12 {
        world.write(&format!("lib/m{n}.ex"), format!("defmodule M{n} do\nend\n"))?;
        request += &format!(" @lib/m{n}.ex");
    }
    let ran = world.run(&["ask", "--model", "scripted", &request])?;
    ran.expect(0)?;
    check_has(
        &ran.stderr,
        &[
            "left out: lib/m11.ex, lib/m12.ex\n",
            "@lib/hidden.ex is not attached: it is ignored",
            "@lib/gone.ex is not attached: there is no",
        ],
    )
}

#[test]
fn a_mentioned_file_is_attached_or_named() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps([Step::text("Seen.")]))?;
    world.write("docs/a b.md", "Zebras pay nothing.\n")?;
    world.write("assets/app.js", "let a = 1\n")?;
    let ran = world.run(&[
        "ask",
        "--model",
        "scripted",
        "See @docs/a\\ b.md and @assets/app.js.",
    ])?;
    ran.expect(0)?;
    check_has(&ran.stderr, &["only the path of assets/app.js,"])?;
    check_has(&world.requests()[0].to_string(), &["Zebras pay nothing."])
}
