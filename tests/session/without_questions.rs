//! What a model can do when nobody is there to ask, and what it cannot.

use crate::session::harness::{World, check_has, check_results};
use aiex_scripted_provider::{Script, Step};
use anyhow::{Result, ensure};
use serde_json::{Value, json};

fn looking(script: &str) -> Value {
    json!({"argv": ["sh", "-c", script], "read_only": true})
}

#[test]
fn looking_and_testing_need_no_question_and_change_nothing() -> Result<()> {
    let service = std::net::TcpListener::bind("127.0.0.1:0")?;
    let port = service.local_addr()?.port();
    let calls = Step::tool(
        "run_command",
        looking("echo kept > $SCRATCH/note; touch deps/x || rm README.md"),
    )
    .and_tool("run_command", looking("cat $SCRATCH/note"))
    .and_tool(
        "run_command",
        looking(&format!("bash -c 'echo > /dev/tcp/127.0.0.1/{port}'")),
    )
    .and_tool("run_tests", json!({"paths": ["test/shop_test.exs:5"]}))
    .and_tool("search_text", json!({"pattern": "def plus", "context": 1}))
    .and_tool("read_file", json!({"path": "shot.png"}))
    .and_tool("read_file", json!({"path": "guide/a.txt"}))
    .and_tool("run_command", json!({"argv": ["mkdir", "-v", "a", "b"]}));
    let world = World::scripted_shop(Script::of_steps([
        calls,
        Step::tool("run_command", json!({"argv": ["mkdir", "-v", "ab"]})),
    ]))?
    .with_git()?;
    world.write("shot.png", b"\x89PNG\r\n\x1a\n")?;
    for path in ["deps/.keep", "guide/a.txt"] {
        world.write(path, "")?;
    }
    world.write("guide/AGENTS.md", "Be terse.")?;
    world
        .run(&["create", "grant", "service", &format!("localhost:{port}")])?
        .expect(0)?;
    world
        .run(&["create", "rule", "--prefix", "--", "mkdir", "-v", "a"])?
        .expect(0)?;

    world.ask(&["look"])?.expect(5)?;
    check_results(
        &world.last_results()?,
        &[
            ("failed", "Read-only"),
            ("ok", "kept"),
            ("failed", "refused"),
            ("ok", "1 test, 0 failures"),
            ("ok", "-  @spec plus"),
            ("ok", "image/png"),
            ("ok", "Be terse."),
            ("ok", "created directory"),
            ("denied", ""),
        ],
    )?;
    ensure!(world.read("deps/x").is_err() && world.read("README.md").is_ok());
    check_has(
        &world.requests()[1].to_string(),
        &[
            "image_url",
            "Today is 20",
            "Git: main; uncommitted changes: 2.",
            "runs here.",
            "service localhost",
        ],
    )
}

#[test]
fn the_policy_can_still_want_a_yes_for_a_read_only_command() -> Result<()> {
    let world = World::scripted_shop(Script::of_steps([
        Step::tool("run_command", json!({"argv": ["ls"]})),
        Step::text("Seen."),
    ]))?;
    world.ask(&["look"])?.expect(0)?;
    world.set_policy(
        "[[rule]]\nname = \"ask\"\neffect = \"approve\"\naction = \"command\"\non = [\"ls*\"]\n",
    )?;
    world.ask(&["look"])?.expect(5).map(drop)
}
