//! Questions over plain HTTP, where no tool runs.

use crate::gateway::harness::World;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::run_to_end;
use anyhow::{Result, ensure};
use serde_json::json;
use std::process::Command;

#[test]
fn a_model_that_calls_tools_is_told_so_and_still_answers() -> Result<()> {
    let script = Script::of_steps([
        Step::tool("run_command", json!({"argv": ["ls"]})),
        Step::tool("write_file", json!({"path": "a.txt", "content": "1"})),
        Step::text("It adds."),
    ]);
    let world = World::start(script, "")?;
    let task = json!({"task": "ask", "text": "What does it do?"});
    let body = json!({"project": "shop", "files": {}, "task": task, "model": "over-openai"});
    let mut curl = Command::new("curl");
    curl.args(["-s", "--noproxy", "*", "--json", &body.to_string()])
        .args(["--oauth2-bearer", &world.node.token()?])
        .arg(format!("http://{}/aiex/v1/turns", world.node.address));
    let answer = run_to_end(&mut curl)?.stdout;
    for expected in [r#""text":"It adds.""#, r#""exit_code":0"#] {
        ensure!(answer.contains(expected), "{answer}");
    }
    Ok(())
}
