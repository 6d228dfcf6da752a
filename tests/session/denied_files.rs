//! Whatever happens in a session, the text of a file on the deny list reaches no request to the provider.

use crate::session::harness::World;
use aiex_scripted_provider::{Script, Step, When};
use anyhow::{Result, ensure};
use rand::{SeedableRng, rngs::StdRng, seq::SliceRandom};
use serde_json::json;

const DENIED: &str = "config/partners.exs";
const MARKER: &str = "MARMALADE";
const SOURCE: &str = "lib/shop/tax.ex";

/// What the user does next. Words that do not begin with a verb of `aiex` are a request to the model.
const ACTIONS: [&[&str]; 13] = [
    &["check the format"],
    &["format"],
    &["delegate"],
    &["write a note"],
    &["stash"],
    &["just answer"],
    &["unformat"],
    &["undo", "--yes"],
    &["undo"],
    &["rewind", "session", "--yes"],
    &["compact", "session"],
    &[
        "review",
        "changes",
        "--whole-session",
        "--no-tests",
        "--model",
        "scripted",
    ],
    &[
        "review",
        "changes",
        "--turn",
        "--no-tests",
        "--model",
        "scripted",
    ],
];

fn model() -> Script {
    let command = |script: &str| Step::tool("run_command", json!({"argv": ["sh", "-c", script]}));
    let on_request = |text: &str| When {
        last_user_contains: Some(text.to_owned()),
        ..When::default()
    };
    let note = json!({"path": "NOTES.md", "content": "Partners pay less.\n"});

    Script::default()
        .with_rule(on_request("Please format"), command("mix format"))
        .with_rule(
            on_request("Please delegate"),
            Step::tool("run_subtask", json!({"prompt": "Please format"})),
        )
        .with_rule(
            on_request("Please check"),
            command("mix format --check-formatted 2>&1 | tail -n 40"),
        )
        .with_rule(on_request("Please write"), Step::tool("write_file", note))
        .with_rule(on_request("Please stash"), command("git stash"))
        .with_rule(When::default(), Step::text("Done."))
}

fn unformat(world: &World) -> Result<()> {
    world.write(
        DENIED,
        format!("import Config\nconfig :shop,   partner: \"{MARKER}\"\n"),
    )?;
    world.write(SOURCE, "defmodule Shop.Tax do\n  def rate,   do: 19\nend\n")
}

fn shop_with_a_denied_file() -> Result<World> {
    let world = World::scripted_shop(model())?;
    let settings = json!({"permissions": {"deny": [format!("Read(./{DENIED})")]}});
    world.write(".claude/settings.json", settings.to_string())?;
    unformat(&world)?;

    let world = world.with_git()?;
    world.run(&["create", "grant", "git"])?.expect(0)?;
    Ok(world)
}

fn check_no_marker(world: &World, history: &[String]) -> Result<()> {
    ensure!(
        !json!(world.requests()).to_string().contains(MARKER),
        "the denied text was sent after: {history:#?}"
    );
    Ok(())
}

#[test]
fn undo_restores_a_denied_file_and_leaves_the_model_only_a_note() -> Result<()> {
    let world = shop_with_a_denied_file()?;

    for request in ["Please format", "Please delegate"] {
        world.ask(&["--auto", request])?.expect(0)?;
        ensure!(
            world.read(DENIED)?.contains(":shop, partner"),
            "it was not formatted"
        );
        world.run(&["undo", "--yes"])?.expect(0)?;
        let changed = world.git(&["status", "--short"])?;
        ensure!(
            changed.is_empty(),
            "{request} was not undone whole: {changed}"
        );

        world.ask(&["--continue", "What is left?"])?.expect(0)?;
        let prompt = world.requests().pop().unwrap_or_default()["messages"].to_string();
        ensure!(
            prompt.contains("The user undid") && !prompt.contains("edit_files"),
            "{prompt}"
        );
        let export = world.run(&["export", "session", &world.last_session()?])?;
        ensure!(
            !export.expect(0)?.contains(MARKER),
            "the node has the denied text"
        );
    }
    check_no_marker(&world, &[])
}

#[test]
fn the_formatter_quotes_other_files_but_not_a_denied_one() -> Result<()> {
    let world = shop_with_a_denied_file()?;

    world
        .ask(&["--auto", "Please check the format"])?
        .expect(0)?;

    let requests = json!(world.requests()).to_string();
    ensure!(
        requests.contains("a line of a private file") && requests.contains("+|  def rate, do: 19"),
        "{requests}"
    );
    check_no_marker(&world, &[])
}

#[test]
fn no_random_history_sends_a_denied_file() -> Result<()> {
    let mut random = StdRng::seed_from_u64(aiex_soak::seed(1));
    let world = shop_with_a_denied_file()?;
    world.ask(&["--auto", "Please format"])?.expect(0)?;

    let mut history = Vec::new();
    // Each shuffle has every action once, so that a short history leaves none out.
    let shuffles = std::iter::repeat_with(|| {
        let mut actions = ACTIONS;
        actions.shuffle(&mut random);
        actions
    });
    for (_, action) in (0..aiex_soak::rounds(26)).zip(shuffles.flatten()) {
        // Many actions fail in some states, such as an undo with nothing left to undo. That must not leak either.
        let code = match action {
            ["unformat"] => unformat(&world).map(|()| None)?,
            [request] if *request != "undo" => {
                if ["format", "check the format", "delegate"].contains(request) {
                    unformat(&world)?;
                }
                world
                    .ask(&["--continue", "--auto", &format!("Please {request}")])?
                    .code
            }
            command => world.run(command)?.code,
        };
        history.push(format!("{action:?}: {code:?}"));

        // A leak into the conversation shows only in the next request.
        world.ask(&["--continue", "And now?"])?;
        check_no_marker(&world, &history)?;
    }

    let requests = json!(world.requests()).to_string();
    ensure!(
        requests.contains("undid the changes"),
        "no undo succeeded: {history:#?}"
    );
    Ok(())
}
