//! A subtask has a context of its own, and everything else from its parent.

use crate::session::harness::{World, check_has, check_results};
use crate::session::serve_stdio::Served;
use aiex_scripted_provider::{Script, Step};
use anyhow::{Result, ensure};
use serde_json::json;

const NOTES: &str = "NOTES.md";

fn delegating() -> Result<World> {
    let child = [
        Step::tool("read_file", json!({"path": "lib/shop/order.ex"})),
        Step::tool(
            "write_file",
            json!({"path": NOTES, "content": "Orders add up.\n"}),
        ),
        Step::text("The notes are written."),
    ];
    let parent = [
        Step::tool("run_subtask", json!({"prompt": "Write the notes"})),
        Step::text("A subtask did it."),
    ];
    World::scripted_shop(
        Script::default()
            .with_conversation("Write the notes", child)
            .with_conversation("", parent),
    )
}

fn sessions(world: &World) -> Result<usize> {
    let listed = world.document(&["list", "sessions"])?;
    Ok(listed["sessions"].as_array().map_or(0, Vec::len))
}

#[test]
fn the_parent_gets_its_answer_its_changes_and_its_cost() -> Result<()> {
    let world = delegating()?;
    let (ran, lines) = world.json(&["ask", "--yes", "--model", "scripted", "delegate this"])?;
    ran.expect(0)?;
    check_results(
        &world.last_results()?,
        &[("ok", "The notes are written.\nchanged NOTES.md")],
    )?;
    let requests = world.requests();
    ensure!(requests.len() == 5 && !requests[1].to_string().contains("delegate this"));
    let [of_subtask, of_parent] = [3, 4].map(|at| requests[at].to_string());
    ensure!(of_subtask.contains("Orders add up") && !of_parent.contains("Orders add up"));
    let tokens = |usage: &serde_json::Value| usage["input_tokens"].as_u64();
    let (result, cost) = (&lines[lines.len() - 1], world.document(&["show", "cost"])?);
    ensure!(
        tokens(&result["usage_with_subtasks"]) > tokens(&result["usage"]),
        "{result}"
    );
    ensure!(
        cost["turns"][0]["usage"] == result["usage_with_subtasks"],
        "{cost}"
    );

    world.run(&["undo", "--yes"])?.expect(0)?;
    ensure!(
        world.read(NOTES).is_err(),
        "undo has left the subtask's file"
    );
    world.ask(&["--yes", "delegate this"])?.expect(0)?;
    world.run(&["rewind", "session", "--yes"])?.expect(0)?;
    ensure!(
        world.read(NOTES).is_err(),
        "rewind has left the subtask's file"
    );
    Ok(())
}

#[test]
fn it_can_do_nothing_that_its_parent_may_not() -> Result<()> {
    let world = delegating()?;
    world.ask(&["delegate this"])?.expect(5)?;
    ensure!(world.requests().len() == 3, "the parent went on after a no");
    world.ask(&["--plan", "delegate this"])?;
    world.ask(&["--dry-run", "delegate this"])?;
    world.set_policy("[[rule]]\nname = \"no-notes\"\neffect = \"deny\"\naction = \"write\"\non = [\"NOTES.md\"]\n")?;
    check_has(
        &world.ask(&["--yes", "delegate this"])?.transcript(),
        &["no-notes"],
    )?;
    ensure!(world.read(NOTES).is_err());
    Ok(())
}

#[test]
fn it_goes_on_after_the_death_of_its_node() -> Result<()> {
    let mut world = delegating()?;
    let mut served = Served::start(&world)?;
    let question = served.ask("delegate this")?;
    world.node.kill()?;
    world.node.restart()?;
    served.reply(1, &question, "yes")?;
    let ended = served.last(1)?;
    ensure!(ended["exit_code"] == 0, "{ended}");
    ensure!(world.read(NOTES).is_ok() && world.requests().len() == 5 && sessions(&world)? == 2);
    Ok(())
}

#[test]
fn it_goes_on_with_its_parent_after_the_death_of_the_program() -> Result<()> {
    let world = delegating()?;
    let mut served = Served::start(&world)?;
    served.ask("delegate this")?;
    drop(served);
    world.run(&["resume", "session", "--yes"])?.expect(0)?;
    ensure!(world.read(NOTES).is_ok() && world.requests().len() == 5 && sessions(&world)? == 2);
    Ok(())
}

#[test]
fn a_small_model_asks_for_renames_in_lines_of_its_answer() -> Result<()> {
    let order = "<think>\nlib/shop/draft.ex\n```elixir\ndefmodule Draft do\nend\n```\nRENAME Shop.Order TO Draft\n</think>\n\
        ```elixir\ndefmodule Shop.Order do\n  def sum(lines), do: max(Enum.reduce(lines, 0, &Price.add/2), 0)\nend\n```\nUse it so:\n```elixir\nsum([])\n```";
    let renames =
        "RENAME Shop.Price.plus/2 TO add\n`RENAME Shop.Order.total/1 TO Shop.Order.sum/1`";
    let script = Script::default()
        .with_conversation("across the codebase", [Step::text(renames)])
        .with_conversation("at least 0", [Step::text(order)])
        .with_conversation("", [Step::text("Nobody.")]);
    let route = "[[llm.route]]\nmodel = \"small\"\ntargets = [\"scripted/demo-model\"]\n[[agent.route]]\nmodel = \"small\"\ntools = \"none\"\n";
    let world = World::scripted_shop_with(script, route)?;
    let ask = |text| world.run(&["ask", "--yes", "--model", "small", text]);
    ask("Rename plus to add and total to sum, across the codebase")?.expect(0)?;
    ask("Make Shop.Order.sum/1 return at least 0")?.expect(0)?;
    check_has(
        &world.requests()[1].to_string(),
        &[
            "def sum(lines) do\\n  Enum.reduce(lines, 0, &Price.add/2)",
            "alias Shop.Price",
        ],
    )?;
    check_has(
        &world.read("lib/shop/order.ex")?,
        &["alias Shop.Price", "max("],
    )?;
    ensure!(world.read("lib/shop/draft.ex").is_err());
    ask("Who calls Shop.Price.add/2?")?.expect(0)?;
    check_has(
        &world.requests()[2].to_string(),
        &["# Shop.Price.add/2", "Shop.Order.sum/1"],
    )
}
