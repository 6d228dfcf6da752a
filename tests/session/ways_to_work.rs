//! Modes, effort, images, cost, memory and the project's own checks, through `aiex ask`.

use crate::session::harness::{World, check_has, check_results};
use aiex_scripted_provider::{Script, Step};
use anyhow::{Result, ensure};
use serde_json::json;

const PRICE: &str = "lib/shop/price.ex";

fn edit() -> Step {
    Step::tool(
        "edit_file",
        json!({"path": PRICE, "edits": [{"old": "in cents", "new": "in yen"}]}),
    )
}

fn greeting() -> Result<World> {
    World::scripted_shop(Script::of_steps([
        Step::text("Hello."),
        Step::text("Again."),
    ]))
}

#[test]
fn a_plan_changes_nothing_and_accepted_edits_cover_no_command_or_deletion() -> Result<()> {
    let deletes = json!({"files": [{"path": "README.md", "delete": true}]});
    let world = World::scripted_shop(
        Script::default()
            .with_conversation("delete", [Step::tool("edit_files", deletes)])
            .with_conversation("plan", [edit(), Step::text("1. Say yen.")])
            .with_conversation(
                "",
                [
                    edit(),
                    Step::tool("run_command", json!({"argv": ["touch", "x"]})),
                ],
            ),
    )?;
    let before = world.files()?;
    check_has(&world.ask(&["--plan", "plan it"])?.stdout, &["1. Say yen."])?;
    check_has(&world.requests()[0].to_string(), &["Plan only."])?;
    world.ask(&["--accept-edits", "delete it"])?.expect(5)?;
    ensure!(world.files()? == before);
    world.ask(&["--accept-edits", "say yen"])?.expect(5)?;
    check_results(&world.last_results()?, &[("ok", PRICE), ("denied", "")])
}

#[test]
fn effort_holds_for_one_turn_and_an_image_stays_in_the_conversation() -> Result<()> {
    let world = greeting()?;
    let picture = [&b"\x89PNG\r\n\x1a\n"[..], &vec![7; 6 << 20]].concat();
    world.write("../shot.png", picture)?;
    world
        .ask(&[
            "--effort",
            "high",
            "--image",
            "../shot.png",
            "what is this?",
        ])?
        .expect(0)?;
    world.ask(&["--continue", "and now?"])?.expect(0)?;
    let requests = world.requests();
    ensure!(requests[0]["reasoning_effort"] == "high" && requests[1]["reasoning_effort"].is_null());
    for request in requests.iter().map(ToString::to_string) {
        ensure!(request.contains("data:image/png;base64,iVBOR") && request.len() > 8 << 20);
    }
    world.check_whole(&world.last_session()?)?;
    world.write("../text.png", "words")?;
    let refused = world.ask(&["--image", "../text.png", "this?"])?;
    refused.expect(2)?;
    check_has(&refused.stderr, &["is not a PNG"])
}

#[test]
fn a_cost_without_a_price_is_unknown_and_not_zero() -> Result<()> {
    let world = greeting()?;
    world.ask(&["hello"])?.expect(0)?;
    let shown = world.run(&["show", "cost"])?;
    ensure!(
        shown.expect(0)?.contains("unknown") && !shown.stdout.contains('$'),
        "{}",
        shown.stdout
    );
    let price = [
        "create",
        "price",
        "scripted/demo-model",
        "--input",
        "3",
        "--output",
        "3",
        "--cache-read",
        "3",
    ];
    world.run(&price)?.expect(0)?;
    let (_, lines) = world.json(&["ask", "--model", "scripted", "hello"])?;
    let result = &lines[lines.len() - 1];
    let tokens = ["input_tokens", "output_tokens"].iter();
    let tokens: u64 = tokens.filter_map(|it| result["usage"][it].as_u64()).sum();
    ensure!(
        tokens > 0 && result["micro_dollars"] == 3 * tokens,
        "{result}"
    );
    ensure!(world.document(&["show", "cost"])?["micro_dollars"] == 3 * tokens);
    Ok(())
}

#[test]
fn a_later_session_has_what_was_noted_and_reads_a_personal_skill() -> Result<()> {
    let home = tempfile::tempdir()?;
    let skill = home.path().canonicalize()?.join("release/SKILL.md");
    let steps = [
        Step::tool("read_file", json!({"path": skill}))
            .and_tool("read_file", json!({"path": home.path().join("private")})),
        Step::text("Read."),
    ];
    let world = World::scripted_shop(Script::of_steps(steps))?;
    std::fs::create_dir(home.path().join("release"))?;
    std::fs::write(
        &skill,
        "---\ndescription: Cuts a release\n---\nSteps\nTag it first.",
    )?;
    std::fs::write(home.path().join("private"), "")?;
    world.write("../home/.claude/skills/.keep", "")?;
    std::os::unix::fs::symlink(
        home.path().join("release"),
        world.home.path().join("home/.claude/skills/release"),
    )?;
    world
        .run(&["create", "memory", "prices are in cents"])?
        .expect(0)?;
    world
        .run(&["create", "memory", "--personal", "answer in German"])?
        .expect(0)?;
    ensure!(world.read("AGENTS.md")? == "## Notes\n\n- prices are in cents\n");
    world.ask(&["how is it released?"])?;
    check_has(
        &world.requests()[0].to_string(),
        &["prices are in cents", "answer in German", "Cuts a release"],
    )?;
    check_results(
        &world.last_results()?,
        &[("ok", "Tag it first."), ("denied", "")],
    )
}

#[test]
fn a_check_of_the_project_joins_the_verdict_once_it_is_granted() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps([
        edit(),
        Step::text("Done."),
        Step::text("It stays."),
    ]))?;
    let (check, before) = ("touch ran; ! grep -r yen lib", world.read(PRICE)?);
    world.write(".aiex.toml", format!("checks = [{check:?}]\n"))?;
    let ungranted = world.ask(&["--yes", "say yen"])?;
    ungranted.expect(0)?;
    check_has(&ungranted.transcript(), &["not granted"])?;
    world.write(PRICE, before)?;
    world.run(&["create", "grant", "check", check])?.expect(0)?;
    let granted = world.ask(&["--yes", "say yen"])?;
    granted.expect(6)?;
    check_has(&granted.transcript(), &["lib/shop/price.ex:  @moduledoc"])?;
    ensure!(
        world.read("ran").is_err(),
        "a check has written to the project"
    );
    Ok(())
}

#[test]
fn a_project_check_judges_a_change_of_javascript_alone() -> Result<()> {
    let write = json!({"path": "assets/app.js", "content": "debugger"});
    let world = World::scripted_shop(Script::of_steps([
        Step::tool("write_file", write),
        Step::text("Done."),
        Step::text("It stays."),
    ]))?;
    let check = "! grep -r debugger assets";
    world.run(&["create", "grant", "check", check])?.expect(0)?;
    world.ask(&["--yes", "add a hook"])?.expect(6)?;
    let world = world.with_git()?;
    world.write("assets/app.js", "hooks")?;
    world.run(&["verify", "changes"])?.expect(0)?;
    Ok(())
}
