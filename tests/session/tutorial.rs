//! `docs/tutorial.md` word for word, in an empty home.

use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, ScriptedModel, binary, run_to_end};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::fmt::Write as _;

const TUTORIAL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/tutorial.md");
const NEXT: &str = "<next command>\n";

/// Each command with the lines that are shown of its output. A block of `sh` is one command.
fn commands(page: &str) -> Vec<(String, Vec<&str>)> {
    let mut commands: Vec<(String, Vec<&str>)> = Vec::new();
    for block in page.split("```").skip(1).step_by(2) {
        commands.extend(
            block
                .strip_prefix("sh\n")
                .map(|it| (it.to_owned(), Vec::new())),
        );
        for line in block.strip_prefix("console\n").unwrap_or_default().lines() {
            match (line.strip_prefix("$ "), commands.last_mut()) {
                (Some(command), _) => commands.push((command.to_owned(), Vec::new())),
                (None, Some((_, shown))) => shown.push(line),
                (None, None) => {}
            }
        }
    }
    commands
}

/// Breaks the reader's test, and repairs it.
fn model() -> Result<ScriptedModel> {
    let edit = |old: &str, new: &str| {
        let edits = json!([{"old": old, "new": new}]);
        Step::tool(
            "edit_file",
            json!({"path": "lib/shop/cart.ex", "edits": edits}),
        )
    };
    ScriptedModel::start(Script::of_steps([
        edit("sum(prices) >= 5000", "prices == []"),
        edit("prices == []", "prices == [] or sum(prices) >= 5000"),
        Step::text("An empty cart now ships for free."),
    ]))
}

#[test]
fn the_tutorial_shows_what_its_commands_print() -> Result<()> {
    let (page, home) = (std::fs::read_to_string(TUTORIAL)?, tempfile::tempdir()?);
    let commands = commands(&page);
    ensure!(commands.len() > 5, "the page has no commands");
    let programs = binary("aiex")?.with_file_name("");
    let mut script = format!(
        "set -e; exec 2>&1; PATH='{}':$PATH; trap 'aiex stop local' EXIT\n",
        programs.display()
    );
    let model = model()?;
    for (command, _) in &commands {
        // the reader has a key from here on
        if command.starts_with("aiex create config") {
            writeln!(
                script,
                "export OLLAMA_HOST=127.0.0.1:0 OPENAI_API_KEY=sk-test OPENAI_BASE_URL={}/v1",
                model.root()
            )?;
        }
        writeln!(script, "{command}\nprintf '{NEXT}'")?;
    }
    let user = CommandLine::new(home.path(), home.path(), None)?;
    let ran = run_to_end(&mut user.program("bash", ["-c", &script])?)?;
    for ((command, shown), printed) in commands.iter().zip(ran.expect(0)?.split(NEXT)) {
        let mut rest = printed;
        // `…` stands for what is left out
        for part in shown.iter().flat_map(|line| line.split('…')).map(str::trim) {
            let found = rest.split_once(part);
            rest = found
                .with_context(|| format!("`{command}` does not print `{part}`:\n{printed}"))?
                .1;
        }
    }
    Ok(())
}
