//! What the model can ask of the code graph, of documentation and of the web.

use crate::session::harness::{World, check_results};
use aiex_scripted_provider::{Script, Step};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

const CALLERS: usize = 50;
const PLUS: &str = "Shop.Price.plus/2";

fn caller_path(number: usize) -> String {
    format!("lib/shop/report_{number}.ex")
}

/// A module of 40 lines that calls `plus` once.
fn caller(number: usize) -> String {
    let others = (0..7).map(|it| {
        format!("\n  @doc \"The rows of column {it}.\"\n  def column_{it}(rows) do\n    Enum.map(rows, &elem(&1, {it}))\n  end\n")
    });
    format!(
        "defmodule Shop.Report{number} do\n  alias Shop.Price\n\n  def sum(a, b), do: Price.plus(a, b)\n{}end\n",
        String::from_iter(others)
    )
}

fn with_callers(steps: Vec<Step>) -> Result<World> {
    let world = World::scripted_shop(Script::of_steps(steps))?;
    for number in 0..CALLERS {
        world.write(&caller_path(number), caller(number))?;
    }
    Ok(world)
}

fn rename() -> Step {
    let arguments = json!({"operation": "rename_function", "target": PLUS, "name": "add"});
    Step::tool("refactor", arguments)
}

/// The tokens of all requests and answers of one turn, as the provider bills them.
fn tokens_of(steps: Vec<Step>) -> Result<u64> {
    let world = with_callers(steps)?;
    world
        .ask(&["--yes", "who calls plus? Rename it to add"])?
        .expect(0)?;
    let renamed = world.files()?.into_values();
    let renamed = renamed.filter(|it| String::from_utf8_lossy(it).contains("Price.add"));
    ensure!(
        renamed.count() == CALLERS + 2,
        "{:#?}",
        world.last_results()?
    );
    let cost = world.document(&["show", "cost"])?;
    let count = |name| cost["turns"][0]["usage"][name].as_u64().context("no usage");
    Ok(count("input_tokens")? + count("output_tokens")?)
}

#[test]
fn callers_and_a_rename_of_fifty_files_fit_a_small_prompt() -> Result<()> {
    let callers = Step::tool("query_code", json!({"query": "callers", "target": PLUS}));
    let tokens = tokens_of(vec![callers, rename(), Step::text("Renamed.")])?;
    ensure!(tokens <= 20_000, "{tokens}");
    Ok(())
}

#[test]
fn a_rename_warns_of_a_sibling_project_that_uses_this_one() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps(vec![rename(), Step::text("Renamed.")]))?;
    let mix = "defmodule Till do\n  def project, do: [app: :till, deps: [{:shop, path: \"../shop\"}]]\nend\n";
    world.write("../till/mix.exs", mix)?;
    let said = world.ask(&["--yes", "rename"])?.transcript();
    ensure!(said.contains("till depends on this project"), "{said}");
    Ok(())
}

#[test]
fn a_refactoring_keeps_to_the_policy_and_is_undone_whole() -> Result<()> {
    let world = with_callers(vec![rename(), Step::text("Tried.")])?;
    let before = world.files()?;
    for (effect, action, on) in [
        ("deny", "tool", "edit_files"),
        ("deny", "write", "lib/shop/report_7.ex"),
        ("approve", "write", "lib/shop/report_7.ex"),
        ("deny", "read", "lib/shop/report_7.ex"),
    ] {
        world.set_policy(&format!(
            "[[rule]]\nname = \"kept\"\neffect = \"{effect}\"\naction = \"{action}\"\non = [\"{on}\"]\n"
        ))?;
        let said = world.ask(&["--yes", "rename"])?.transcript();
        ensure!(
            world.files()? == before && said.contains("kept"),
            "{effect} {action}: {said}"
        );
    }
    world.run(&["set", "policy", "--back-to", "0"])?.expect(0)?;
    world.ask(&["rename"])?.expect(5)?;
    world.ask(&["--yes", "rename"])?.expect(0)?;
    ensure!(world.read(&caller_path(7))?.contains("Price.add"));
    world.run(&["undo", "--yes"])?.expect(0)?;
    ensure!(world.files()? == before);
    Ok(())
}

#[test]
fn one_reply_reads_the_graph_and_the_installed_documentation_on_every_elixir() -> Result<()> {
    let query = |query, target| json!({"query": query, "target": target});
    let calls = [
        (
            "query_code",
            query("outline", "lib/shop/price.ex"),
            "def free?/1",
        ),
        ("query_code", query("callers", PLUS), "lib/shop/order.ex:8"),
        ("query_code", query("tests", "Shop"), "test/shop_test.exs"),
        ("query_code", query("findings", "Risky"), "to_atom"),
        ("query_code", query("explain", PLUS), "Adds two amounts"),
        (
            "read_docs",
            json!({"target": "Cash.round/1"}),
            "Rounds as in 9.9.9",
        ),
        (
            "read_docs",
            json!({"target": "Cash.round/1", "source": true}),
            "trunc(amount)",
        ),
        (
            "read_docs",
            json!({"target": "cash"}),
            "deps/cash/lib/cash.ex",
        ),
        (
            "read_docs",
            json!({"target": "Enum.frequencies/1"}),
            "Returns a map with keys",
        ),
        (
            "read_docs",
            json!({"target": ":lists.reverse/1"}),
            "reverse",
        ),
    ];
    let add = |step: Step, (tool, arguments, _): &(&str, serde_json::Value, _)| {
        step.and_tool(*tool, arguments.clone())
    };
    let reply = calls.iter().fold(Step::text("Looking."), add);
    let world = World::scripted_shop(Script::of_steps([reply, Step::text("Seen.")]))?;
    world.write(
        "lib/risky.ex",
        "defmodule Risky do\n  def run(text), do: String.to_atom(text)\nend\n",
    )?;
    let cash = "defmodule Cash do\n  @doc \"Rounds as in 9.9.9.\"\n  def round(amount), do: trunc(amount)\nend\n";
    world.write("deps/cash/lib/cash.ex", cash)?;
    world.ask(&["what is there?"])?.expect(0)?;
    check_results(
        &world.last_results()?,
        &calls.map(|(_, _, part)| ("ok", part)),
    )
}

#[test]
fn a_page_comes_only_after_a_yes_and_from_a_host_of_the_policy() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let host = format!("localhost:{}", listener.local_addr()?.port());
    let fetch = Step::tool("fetch_page", json!({"url": format!("http://{host}/ecto")}));
    let world = World::scripted_shop(Script::of_steps([fetch, Step::text("Read.")]))?;
    world.ask(&["--yes", "what does it say?"])?;
    check_results(&world.last_results()?, &[("denied", &host)])?;
    world.set_policy(&format!(
        "[[rule]]\nname = \"docs\"\neffect = \"allow\"\naction = \"connect\"\non = [\"{host}\"]\n"
    ))?;
    world.ask(&["what does it say?"])?.expect(5)?;
    listener.set_nonblocking(true)?;
    ensure!(listener.accept().is_err(), "it was reached without a yes");
    listener.set_nonblocking(false)?;
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept()?;
        let head = BufReader::new(&stream).lines().map_while(Result::ok);
        head.take_while(|line| !line.is_empty()).for_each(drop);
        stream.write_all(
            b"HTTP/1.0 200 OK\r\ncontent-type: text/html\r\n\r\n<h1>Ecto</h1><p>Queries</p>",
        )
    });
    world.ask(&["--yes", "what does it say?"])?.expect(0)?;
    check_results(&world.last_results()?, &[("ok", "# Ecto\n\nQueries")])
}
