//! A whole task in the chat on three nodes: ask, plan, edit two files, a failing test, repair, rewind, steer, approve,
//! detach, attach from a second terminal, and `kill -9` of the leading node in between. `make screens` keeps its pictures.

use crate::session::harness::{colleague, shop};
use crate::session::tmux::{Terminal, WITHIN};
use aiex_scripted_provider::{Script, Step, When};
use aiex_tests::{Cluster, CommandLine, ScriptedModel, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::fs;

const PRICE: &str = "lib/shop/price.ex";
const IDLE: &str = "\n/help";
const POLICY: &str =
    "[[agent.approval]]\nwhen = [\"deletion\"]\npeople = 2\nfrom = [\"role:lead\"]\n";
const PLAN: &str = "## Plan\n1. Add `Shop.Price.discount/2`, in **whole cents**.\n2. Test it.\n\n```elixir\nShop.Price.discount(1000, 10) # 900\n```";
const TEST: &str = "defmodule Shop.PriceTest do\n  use ExUnit.Case\n\n  test \"a tenth off\" do\n    assert Shop.Price.discount(1000, 10) == 900\n  end\nend\n";

fn script() -> Script {
    let edit = |old: &str, new: &str| json!({"path": PRICE, "edits": [{"old": old, "new": new}]});
    let asked = |text: &str| When {
        last_user_contains: Some(text.into()),
        ..When::default()
    };
    let discount = edit(
        "do: a + b\n",
        "do: a + b\n\n  def discount(cents, percent), do: div(cents * percent, 100)\n",
    );
    let files = json!({"files": [discount, {"path": "test/shop/price_test.exs", "content": TEST}]});
    let answered = |text: &str| When {
        last_tool_contains: Some(text.into()),
        ..When::default()
    };
    Script::of_steps([
        Step::text(PLAN),
        Step::tool("edit_files", files),
        Step::text("That is the rebate, not the price.")
            .and_tool("edit_file", edit("do: div(", "do: cents - div(")),
        Step::text("The discount is there, and its test passes."),
        Step::tool("edit_file", edit("in cents", "in euro cents")),
        Step::text("It says euro now."),
    ])
    .with_rule(
        asked("Run the whole suite"),
        Step::tool("run_command", json!({"argv": ["mix", "test"]})),
    )
    .with_rule(
        asked("drop the sample"),
        Step::tool("read_file", json!({"path": "test/shop_test.exs"})),
    )
    // first, because the result of the deletion also shows the file's text
    .with_rule(
        answered("deleted test/shop_test.exs"),
        Step::text("The suite is green, and the sample is gone."),
    )
    .with_rule(
        answered("defmodule ShopTest"),
        Step::tool(
            "edit_files",
            json!({"files": [{"path": "test/shop_test.exs", "delete": true}]}),
        ),
    )
}

#[test]
fn a_task_goes_through_two_terminals_two_people_and_the_death_of_its_node() -> Result<()> {
    let home = tempfile::tempdir()?;
    let (project, model) = (shop(home.path())?, ScriptedModel::start(script())?);
    let mut cluster = Cluster::start(home.path(), 3, Some(&(model.node_config() + POLICY)))?;
    let nodes = cluster.endpoints();
    let admin = CommandLine::new(home.path(), &project, None)?
        .with_endpoint(Some(&nodes))
        .with_token(Some(cluster.token()));
    wait_until("every shard has three copies", 3 * WITHIN, || {
        let shards = admin.run(["list", "shards", "--json"])?.document()?;
        let is_whole = |shard: &serde_json::Value| {
            shard["replicas"][2].is_string() && shard["under_replicated"] == false
        };
        let is_healthy = admin
            .run(["show", "cluster", "--json"])?
            .stdout
            .contains(r#""health":"healthy""#);
        Ok(is_healthy
            && shards["shards"]
                .as_array()
                .is_some_and(|all| all.iter().all(is_whole)))
    })?;
    let ana = colleague(&admin, &nodes, home.path(), "ana", "developer")?;
    let lea = colleague(&admin, &nodes, home.path(), "lea", "lead")?;

    let first = Terminal::open(ana.clone(), 100, 34)?;
    first.enter("cd ../shop; aiex chat --model scripted", "Ask, or tell")?;
    build_and_repair(&first)?;
    let repaired = fs::read_to_string(project.join(PRICE))?;
    change_and_rewind(&first)?;
    ensure!(fs::read_to_string(project.join(PRICE))? == repaired);

    steer_at_a_question(&first)?;
    first.enter("/share session --with lea", "lea may watch")?;
    let screen = first.wait_for("waiting for you")?;
    let leader = (1..=3)
        .position(|number| screen.contains(&format!(" · n{number} ")))
        .context(screen)?;
    cluster.nodes[leader].kill()?;
    first.press(&["r", "Enter"], "this needs 2 people")?;
    let left = first.press(&["C-d"], "the turn is still running")?;
    let attach = left
        .lines()
        .find_map(|line| line.split_once("come back with: "))
        .context("no way back")?
        .1;

    // from a directory that is not the project
    let second = Terminal::open(ana, 100, 34)?;
    second.enter(attach, "[a]ll of this turn")?;
    second.press(&["y", "Enter"], "agreed to by ana")?;
    let third = Terminal::open(lea, 100, 34)?;
    third.enter(attach, "Make this change?")?;
    third.wait_for("ana drives")?;
    third.keep("6-colleague")?;
    ensure!(
        project.join("test/shop_test.exs").exists(),
        "one yes was enough"
    );
    third.press(&["y", "Enter"], "the sample is gone")?;
    let screen = second.wait_for(IDLE)?;
    ensure!(screen.contains("lea watches · scripted"), "{screen}");
    ensure!(
        screen.matches("approved by lea").count() == 1 && !screen.contains("error["),
        "{screen}"
    );
    ensure!(!project.join("test/shop_test.exs").exists());
    second.enter("/list rules", "never    mix test").map(drop)
}

fn steer_at_a_question(terminal: &Terminal) -> Result<()> {
    terminal.press(
        &["C-c", "Run the whole suite", "Enter"],
        "Run this command?",
    )?;
    terminal.enter(
        "/steer turn Then drop the sample test",
        "steered: Then drop",
    )?;
    terminal.keep("5-steer")
}

fn build_and_repair(terminal: &Terminal) -> Result<()> {
    terminal.enter("How would discounts fit in?", "2. Test it.")?;
    terminal.wait_for(IDLE)?;
    terminal.enter("Go ahead", "[h]unk by hunk")?;
    terminal.keep("1-plan")?;
    terminal.press(&["y", "Enter", "C-t"], "not the price")?;
    let failed = terminal.wait_for("Make this change?")?;
    ensure!(failed.contains("a tenth off"), "{failed}");
    terminal.keep("2-failing-test")?;
    terminal.press(&["y", "Enter", "C-t"], "its test passes")?;
    terminal.wait_for(IDLE)?;
    terminal.keep("3-repaired")
}

fn change_and_rewind(terminal: &Terminal) -> Result<()> {
    terminal.enter("Say that these are euros", "Make this change?")?;
    terminal.press(&["y", "Enter"], "It says euro now")?;
    terminal.wait_for(IDLE)?;
    terminal.press(&["Escape"], "Esc again")?;
    terminal.press(&["Escape"], "▸ 3  Say that")?;
    terminal.keep("4-rewind")?;
    terminal.press(&["Enter"], "Restore these files?")?;
    let screen = terminal.press(&["y", "Enter"], "back before turn 3")?;
    ensure!(
        !screen.contains("It says euro") && screen.contains("─\n› Say that these are euros"),
        "{screen}"
    );
    Ok(())
}
