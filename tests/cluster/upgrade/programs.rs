//! Terminal programs and nodes of two releases together.

use super::earlier;
use super::team_data::Estate;
use aiex_tests::{binary, run_to_end};
use anyhow::{Context, Result, ensure};
use std::ffi::OsStr;
use std::path::Path;
use std::process::Command;

#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn the_earlier_program_works_with_a_node_of_today() -> Result<()> {
    a_day(&binary("aiex-node")?, &earlier("aiex")?)
}

#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn the_program_of_today_works_with_an_earlier_node() -> Result<()> {
    a_day(&earlier("aiex-node")?, &binary("aiex")?)
}

/// The old defaults are the settings of all who wrote none, so they must be valid and mean the same.
#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn settings_of_the_earlier_release_keep_their_meaning() -> Result<()> {
    let home = tempfile::tempdir()?;
    let file = home.path().join("node.toml");
    let dump = |program: &Path, more: &[&OsStr]| {
        let ran = run_to_end(Command::new(program).arg("--dump-config").args(more))?;
        ran.expect(0).map(str::to_owned)
    };
    let then = dump(&earlier("aiex-node")?, &[])?;
    std::fs::write(&file, &then)?;
    let config = [OsStr::new("--config"), file.as_os_str()];
    // Today's models think and work for longer than these allowed by default.
    let lengthened = [
        "first_byte_ms ",
        "first_output_ms ",
        "silence_ms ",
        "total_ms ",
        "model_calls_max ",
        "tool_calls_max ",
        "turn_tokens_max ",
        "turn_ms_max ",
        "prompt_tokens_max ",
        "output_tokens_max ",
    ];
    for (now, changed) in [
        (dump(&binary("aiex-node")?, &config)?, &[][..]),
        (dump(&binary("aiex-node")?, &[])?, &lengthened),
    ] {
        let mut lines = now.lines();
        let stays = |line: &&str| !changed.iter().any(|key| line.starts_with(key));
        for line in then.lines().filter(stays) {
            ensure!(
                lines.any(|it| it == line),
                "{line:?} is gone or moved:\n{now}"
            );
        }
    }
    Ok(())
}

/// What people do all day, each step with the result it always had.
fn a_day(node: &Path, aiex: &Path) -> Result<()> {
    let estate = Estate::start(node, &[], None)?;
    estate.furnish(aiex)?;
    estate.inventory(aiex)?;
    let made = estate.project.join("lib/shop/tax.ex");
    ensure!(made.exists(), "no module was made");
    estate.run(aiex, &["undo", "--yes"])?;
    ensure!(!made.exists(), "undo left the module");
    let rename = [
        "refactor",
        "code",
        "rename-function",
        "Shop.hello/0",
        "greet",
        "--yes",
    ];
    estate.run(aiex, &rename)?;
    let source = std::fs::read_to_string(estate.project.join("lib/shop.ex"))?;
    ensure!(source.contains("def greet do"), "{source}");

    let said = estate.run(aiex, &["ask", "--model", "over-anthropic", "and now?"])?;
    ensure!(
        said.stdout.contains("It greets the world."),
        "{}",
        said.transcript()
    );
    let again = [
        "ask",
        "--continue",
        "--json",
        "--model",
        "over-gemini",
        "once more",
    ];
    estate.run(aiex, &again)?;
    let shown = estate
        .run(aiex, &["show", "session", "--json"])?
        .document()?;
    ensure!(shown["session"]["turns"] == 2, "{shown}");
    let file = estate.home.path().join("session.ndjson");
    let path = file.to_str().context("a path")?;
    estate.run(aiex, &["export", "session", "-o", path])?;
    estate.run(aiex, &["import", "session", path])?;
    for args in [
        &["explain", "code", "Shop"][..],
        &["show", "context", "what is greeted?"],
        &["resume", "session"],
        &["show", "cluster"],
        &["list", "nodes"],
        &["list", "shards"],
        &["list", "models"],
        &["show", "keys"],
        &["rotate", "keys", "--wait"],
        &["doctor"],
    ] {
        estate.run(aiex, args)?;
    }
    let refused = estate
        .user(aiex)?
        .with_token(Some("aiex_no_token"))
        .run(["list", "sessions"])?;
    refused.expect(3)?;
    Ok(())
}
