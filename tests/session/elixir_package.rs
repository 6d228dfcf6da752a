//! The hex package: its own suite, each Mix task and an IEx session in a project that depends on it by path.

use crate::session::harness::World;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{Ran, binary, copy_tree, run_to_end};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::fs::File;
use std::path::{Path, PathBuf};

/// The package in this checkout.
fn package() -> PathBuf {
    PathBuf::from("../cli/elixir")
}

/// The project `shop` with the package among its dependencies.
fn shop() -> Result<World> {
    let world = World::shop()?;
    depend_on_package(&world)?;
    Ok(world)
}

fn depend_on_package(world: &World) -> Result<()> {
    let package = package().canonicalize()?;
    let dependency = format!(
        "{{:aiex, path: {:?}, only: :dev, runtime: false}}",
        package.display().to_string()
    );
    let mix_exs = world.read("mix.exs")?;
    let none = "    [\n      # {:dep_from_hexpm";
    ensure!(mix_exs.contains(none), "another mix.exs: {mix_exs}");
    let with = format!("    [\n      {dependency}\n      # {{:dep_from_hexpm");
    world.write("mix.exs", mix_exs.replace(none, &with))
}

fn mix(world: &World, args: &[&str]) -> Result<Ran> {
    run_to_end(&mut world.cli()?.program("mix", args)?)
}

/// Runs a task that must end with `code` and say `needle` on stdout or stderr.
fn check(world: &World, args: &[&str], code: i32, needle: &str) -> Result<Ran> {
    let ran = mix(world, args)?;
    ran.expect(code).with_context(|| args.join(" "))?;
    let said = ran.stdout.contains(needle) || ran.stderr.contains(needle);
    ensure!(said, "{args:?}: no {needle:?} in\n{}", ran.transcript());
    Ok(ran)
}

#[test]
fn the_package_passes_its_own_suite_on_every_elixir() -> Result<()> {
    let home = tempfile::tempdir()?;
    let copy = home.path().join("aiex");
    copy_tree(&package(), &copy)?;
    for args in [
        &["format", "--check-formatted"][..],
        &["compile", "--warnings-as-errors"],
        &["test", "--seed", "1"],
    ] {
        let mut command = std::process::Command::new("mix");
        command
            .args(args)
            .current_dir(&copy)
            .env("HOME", home.path())
            .env("AIEX_BINARY", binary("aiex")?)
            .env("AIEX_NODE_BINARY", binary("aiex-node")?);
        let ran = run_to_end(&mut command)?;
        let said = ran.expect(0).with_context(|| args.join(" "))?;
        if args[0] == "test" {
            ensure!(said.contains(" doctests"), "{said}");
            ensure!(!said.contains("excluded"), "{said}");
        }
    }
    Ok(())
}

#[test]
fn each_task_does_its_work() -> Result<()> {
    let world = shop()?;
    check(
        &world,
        &["ai.explain", "Shop.Price.plus/2"],
        0,
        "lib/shop/price.ex:",
    )?;
    check(
        &world,
        &["ai.ask", "what", "adds", "amounts?"],
        0,
        "No model is configured",
    )?;
    for (task, said) in [
        ("ai.doctor", "mix.exs and the test configuration load"),
        ("ai.index", "other chunks"),
    ] {
        check(&world, &[task], 0, said)?;
    }
    let json = check(&world, &["ai.analyze", "lib", "--json"], 0, "Shop.Price")?;
    let document = json.stdout.lines().last().context("no document")?;
    let document: Value = serde_json::from_str(document)?;
    ensure!(document["totals"]["modules"] == 3, "{document}");
    let before = world.files()?;
    let module = ["ai.gen.module", "Shop.Cart", "--kind", "struct"];
    check(
        &world,
        &[&module[..], &["--dry-run"]].concat(),
        0,
        "defstruct",
    )?;
    check(&world, &module, 5, "Allow edit_files?")?;
    ensure!(
        world.files()? == before,
        "a dry run or a denial wrote a file"
    );
    let made = check(
        &world,
        &[&module[..], &["--yes"]].concat(),
        0,
        "2 files changed in",
    )?;
    ensure!(
        made.stdout.contains("tests passed"),
        "{}",
        made.transcript()
    );
    check(&world, &["ai.undo", "--yes"], 0, "deleted: ")?;
    ensure!(world.files()? == before, "undo left something behind");
    check(
        &world,
        &["ai.gen.tests", "Shop.Price", "--yes"],
        0,
        "passed 3 times",
    )?;
    ensure!(
        world
            .read("test/shop/price_test.exs")?
            .contains("doctest Shop.Price")
    );
    let rename = [
        "ai.refactor",
        "rename-function",
        "Shop.Price.plus/2",
        "add",
        "--yes",
    ];
    check(&world, &rename, 0, "files changed in")?;
    ensure!(world.read("lib/shop/order.ex")?.contains("&Price.add/2"));
    Ok(())
}

#[test]
fn errors_have_a_hint_and_the_exit_code_of_the_program() -> Result<()> {
    let world = shop()?;
    // The tasks come from the dependency, so the project itself may be broken.
    world.write(
        "lib/shop/broken.ex",
        "defmodule Shop.Broken do\n  def half(",
    )?;
    check(&world, &["ai.explain", "Shop.Price"], 0, "Shop.Price")?;
    check(
        &world,
        &["ai.analyze", "lib/shop/broken.ex"],
        6,
        "does not parse",
    )?;
    check(&world, &["ai.explain", "Shop.Prise"], 1, "did you mean")?;
    check(&world, &["ai.explain"], 2, "usage: mix ai.explain")?;
    check(
        &world,
        &["ai.gen.module", "shop"],
        2,
        "is not a valid module name",
    )?;
    check(&world, &["ai.explain", "Shop", "--dept", "2"], 1, "--dept")?;
    let mut without = world.cli()?.program("mix", ["ai.explain", "Shop"])?;
    let ran = run_to_end(
        without
            .env_remove("AIEX_BINARY")
            .env_remove("AIEX_ENDPOINT"),
    )?;
    ran.expect(1)?;
    ensure!(
        ran.stderr.contains("mix aiex.install_binary"),
        "{}",
        ran.stderr
    );
    Ok(())
}

#[test]
fn questions_need_no_program() -> Result<()> {
    let world = shop()?;
    let before = world.files()?;
    for (args, code, needle) in [
        (
            &["ai.explain", "Shop.Price.plus/2"][..],
            0,
            "(lib/shop/price.ex:",
        ),
        (&["ai.explain", "lib/shop/price.ex"], 0, "Amounts of money"),
        (
            &["ai.ask", "what adds amounts?"],
            0,
            "No model is configured",
        ),
        (&["ai.explain", "Shop.Prise"], 1, "did you mean"),
        (
            &["ai.explain", "Shop", "--endpoint", "127.0.0.1:1"],
            7,
            "cannot be reached",
        ),
        (
            &["ai.gen.module", "Shop.Cart", "--yes"],
            1,
            "needs the program aiex",
        ),
        (&["ai.doctor"], 0, "by HTTP"),
    ] {
        let mut without = world.cli()?.program("mix", args)?;
        let ran = run_to_end(without.env_remove("AIEX_BINARY"))?;
        ran.expect(code).with_context(|| args.join(" "))?;
        let said = ran.stdout.contains(needle) || ran.stderr.contains(needle);
        ensure!(said, "{args:?}: no {needle:?} in\n{}", ran.transcript());
    }
    ensure!(world.files()? == before, "a question changed a file");
    Ok(())
}

#[test]
fn a_model_answers_without_tools_where_there_is_no_program() -> Result<()> {
    let steps = [
        Step::tool("read_file", json!({"path": "lib/shop/price.ex"})),
        Step::text("`plus/2` adds them."),
    ];
    let world = World::scripted_shop(Script::of_steps(steps))?;
    depend_on_package(&world)?;
    let mut without = world
        .cli()?
        .program("mix", ["ai.ask", "--model", "scripted", "what adds?"])?;
    let ran = run_to_end(without.env_remove("AIEX_BINARY"))?;
    ensure!(
        ran.expect(0)?.contains("`plus/2` adds them."),
        "{}",
        ran.transcript()
    );
    Ok(())
}

#[test]
fn a_project_is_prepared_once() -> Result<()> {
    let world = shop()?;
    let before = world.files()?;
    check(
        &world,
        &["aiex.install", "--dry-run"],
        0,
        "* creating .iex.exs",
    )?;
    ensure!(world.files()? == before, "a dry run wrote a file");
    check(&world, &["aiex.install"], 0, "* creating .aiex.toml")?;
    let prepared = world.files()?;
    ensure!(prepared.len() == before.len() + 2);
    check(&world, &["aiex.install"], 0, "* unchanged .iex.exs")?;
    ensure!(
        world.files()? == prepared,
        "the second run changed something"
    );
    // The program, from where it was built to where the package looks last.
    let program = binary("aiex")?.display().to_string();
    let wrong = ["aiex.install_binary", &program, "--sha256", "00"];
    check(&world, &wrong, 6, "nothing was installed")?;
    check(&world, &["aiex.install_binary", &program], 0, "installed ")?;
    let mut installed = world.cli()?.program("mix", ["ai.explain", "Shop.Price"])?;
    run_to_end(installed.env_remove("AIEX_BINARY"))?.expect(0)?;
    Ok(())
}

#[test]
fn an_umbrella_is_one_project_from_its_root_and_from_an_application() -> Result<()> {
    let world = shop()?;
    let umbrella = world.home.path().join("mall");
    let new = |args: &[&str], directory: &Path| {
        let mut mix = std::process::Command::new("mix");
        run_to_end(mix.arg("new").args(args).current_dir(directory))?.expect(0)?;
        Ok::<_, anyhow::Error>(())
    };
    new(&["mall", "--umbrella"], world.home.path())?;
    new(&["till"], &umbrella.join("apps"))?;
    new(&["stall"], &umbrella.join("apps"))?;
    let dependency = format!(
        "[{{:aiex, path: {:?}, only: :dev, runtime: false}}]",
        package().canonicalize()?.display().to_string()
    );
    for (file, none) in [("mix.exs", "    []"), ("apps/till/mix.exs", "    [\n")] {
        let file = umbrella.join(file);
        let text = std::fs::read_to_string(&file)?;
        let (head, tail) = text.rsplit_once(none).context("another mix.exs")?;
        let rest = if none.ends_with('\n') {
            tail.split_once("    ]").context("no end")?.1
        } else {
            tail
        };
        std::fs::write(&file, format!("{head}    {dependency}{rest}"))?;
    }
    let run = |directory: &Path, args: &[&str]| {
        run_to_end(&mut world.cli_in(directory)?.program("mix", args)?)
    };
    let till = umbrella.join("apps/till");
    for directory in [&umbrella, &till] {
        let ran = run(directory, &["ai.explain", "Stall.hello/0"])?;
        ensure!(
            ran.expect(0)?.contains("apps/stall/lib/stall.ex:"),
            "{}",
            ran.transcript()
        );
    }
    let modules = |directory: &Path, args: &[&str]| {
        let ran = run(directory, &[&["ai.analyze", "--json"], args].concat())?;
        let document: Value =
            serde_json::from_str(ran.expect(0)?.lines().last().context("no document")?)?;
        let names = document["modules"].as_array().context("no modules")?.iter();
        Ok::<_, anyhow::Error>(
            names
                .map(|module| module["module"].to_string())
                .collect::<String>(),
        )
    };
    ensure!(
        modules(&umbrella, &[])?.contains("Stall") && modules(&umbrella, &[])?.contains("Till")
    );
    ensure!(!modules(&umbrella, &["--app", "till"])?.contains("Stall"));
    ensure!(!modules(&till, &[])?.contains("Stall"));
    let ran = run(&umbrella, &["ai.gen.module", "Stall.Price", "--yes"])?;
    ran.expect(0)?;
    ensure!(
        umbrella.join("apps/stall/lib/stall/price.ex").is_file(),
        "{}",
        ran.transcript()
    );
    let ran = run(&till, &["aiex.install"])?;
    ran.expect(2)?;
    ensure!(ran.stderr.contains("hint: run it there"), "{}", ran.stderr);
    Ok(())
}

#[test]
fn a_session_of_iex_has_the_functions() -> Result<()> {
    let world = shop()?;
    mix(&world, &["aiex.install"])?.expect(0)?;
    let typed = r#"
ai_explain Shop.Price
ai_explain &Shop.Price.plus/2
ai_explain Enum
ai_explain "Shop.Prise"
ai_complete "Shop.Price.fr"
ai_complete "Enum.map_i"
ai_ask "what adds amounts?"
ai_test Shop.Price
IO.puts "and " <> "on"
"#;
    let lines = world.home.path().join("typed");
    std::fs::write(&lines, typed)?;
    let before = world.files()?;
    let mut iex = world.cli()?.program("iex", ["-S", "mix"])?;
    let ran = run_to_end(iex.stdin(File::open(lines)?))?;
    let said = ran.expect(0)?;
    for needle in [
        "Amounts of money, in cents.",
        "lib/shop/price.ex:",
        "`reverse(enumerable)`",
        "Shop.Price.free?/1",
        "Enum.map_intersperse(enumerable, separator, mapper)",
        "No model is configured",
        "Would write test/shop/price_test.exs",
        "and on",
    ] {
        ensure!(
            said.contains(needle),
            "no {needle:?} in\n{}",
            ran.transcript()
        );
    }
    ensure!(ran.stderr.contains("did you mean"), "{}", ran.transcript());
    ensure!(!said.contains("do not show this result"), "{said}");
    ensure!(world.files()? == before, "a file was written");
    Ok(())
}

#[test]
fn the_compiler_shows_calls_that_macros_write() -> Result<()> {
    let world = shop()?;
    let source = "defmodule Shop.Log do
  defmacro logged(value), do: quote(do: unquote(__MODULE__).write(unquote(value)))
  def write(value), do: value
end

defmodule Shop.Desk do
  import Shop.Log
  def sell(thing), do: logged(thing)
end
";
    world.write("lib/shop/desk.ex", source)?;
    let explain = ["ai.explain", "Shop.Log.write/1"];
    let before = check(&world, &explain, 0, "Shop.Log.write/1")?;
    ensure!(!before.stdout.contains("Shop.Desk"), "{}", before.stdout);
    check(
        &world,
        &["ai.index", "--trace"],
        0,
        "1 of them seen by the compiler only",
    )?;
    let said = "`Shop.Desk`: 1 call of `write/1`, seen by the compiler";
    check(&world, &explain, 0, said)?;
    // What the compiler saw holds for the text it compiled.
    world.write("lib/shop/desk.ex", source.replace("logged(thing)", "thing"))?;
    let after = check(&world, &explain, 0, "Shop.Log.write/1")?;
    ensure!(!after.stdout.contains("Shop.Desk"), "{}", after.stdout);
    Ok(())
}
