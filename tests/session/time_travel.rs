//! Checkpoints, rewinding, comparing forks and replaying, by their verbs.

mod whose_work;

use crate::session::harness::World;
use aiex_scripted_provider::{Script, Step};
use anyhow::{Result, ensure};
use serde_json::json;

fn ok(world: &World, line: &str) -> Result<String> {
    Ok(world
        .run(&Vec::from_iter(line.split(' ')))?
        .expect(0)?
        .to_owned())
}

#[test]
fn what_a_command_changed_is_shown_exported_and_put_back() -> Result<()> {
    let world = World::shop()?;
    let before = world.files()?;
    ok(&world, "create checkpoint --tag start")?;
    world
        .run(&[
            "run",
            "command",
            "sh",
            "-c",
            "rm -r lib/shop; printf '\\0' > lib/blob; chmod 700 mix.exs",
        ])?
        .expect(0)?;
    let (after, shown) = (world.files()?, ok(&world, "show checkpoint 2")?);
    for expected in [
        "created lib/blob (binary)",
        "-defmodule Shop.Price do",
        "to 700",
    ] {
        ensure!(
            shown.contains(expected) && ok(&world, "compare checkpoint start")?.contains(expected),
            "{shown}"
        );
    }
    ok(&world, "export checkpoint start -o ../copy")?;
    ensure!(world.read("../copy/lib/shop/price.ex")?.contains("plus"));
    world
        .run(&["export", "checkpoint", "start", "-o", "../copy"])?
        .expect(1)?;
    world.run(&["restore", "checkpoint", "start"])?.expect(5)?;
    ok(&world, "restore checkpoint start --dry-run")?;
    ensure!(world.files()? == after);
    ok(&world, "restore checkpoint start --yes")?;
    ensure!(world.files()? == before);
    ok(&world, "restore checkpoint 3 --before --yes")?;
    ensure!(world.files()? == after);
    Ok(())
}

#[test]
fn two_ways_from_one_point_are_compared_and_one_is_replayed() -> Result<()> {
    let way = |new: &str| {
        [
            Step::tool(
                "edit_file",
                json!({"path": "lib/shop/price.ex", "edits": [{"old": "amount == 0", "new": new}]}),
            ),
            Step::text("Done."),
        ]
    };
    let mut world = World::scripted_shop(
        Script::default()
            .with_conversation("generous", way("amount <= 0"))
            .with_conversation("picky", way("amount === 0")),
    )?;
    ok(
        &world,
        "create price scripted/demo-model --input 2 --output 8",
    )?;
    let before = world.files()?;
    ok(&world, "ask --yes --model scripted generous")?;
    let (first, generous) = (world.last_session()?, world.files()?);
    for (line, files, is_first) in [
        ("--yes", &before, false),
        ("--undo --yes", &generous, true),
        ("--only code --yes", &before, true),
        ("--only conversation", &before, false),
    ] {
        ok(&world, &format!("rewind session {line}"))?;
        ensure!(
            world.files()? == *files && (world.last_session()? == first) == is_first,
            "{line}"
        );
    }
    ok(&world, "ask --continue --yes --model scripted picky")?;
    ok(&world, "rename session second way")?;
    let found = ok(&world, "list sessions PICKY")?;
    ensure!(
        found.lines().count() == 2 && found.contains("second way · picky"),
        "{found}"
    );
    let compared = ok(&world, &format!("compare session {first}"))?;
    ensure!(
        compared.contains("amount <= 0\n+  def free?(amount), do: amount === 0")
            && compared.contains("$0.0"),
        "{compared}"
    );

    ok(
        &world,
        &format!("export session {first} -o ../first.ndjson"),
    )?;
    world.node.kill()?;
    replay_without_a_cluster(&world)
}

fn replay_without_a_cluster(world: &World) -> Result<()> {
    world.write(
        "../first.ndjson",
        format!(
            "\u{feff}{}",
            world.read("../first.ndjson")?.replace('\n', "\r\n")
        ),
    )?;
    let now = world.files()?;
    ensure!(
        ok(world, "replay session ../first.ndjson")?.contains("0 of 1 calls differ")
            && world.files()? == now
    );
    world.write(
        "lib/broken.ex",
        "defmodule Broken do\n  def a, do: b()\nend\n",
    )?;
    ensure!(
        world
            .run(&["replay", "session", "../first.ndjson"])?
            .expect(6)?
            .contains("compile passed then")
    );
    Ok(())
}
