//! A key file that changes while the node runs, and what people see of a refused key.

use crate::gateway::harness::{PROVIDER_KEY, World, script};
use aiex_tests::{metric_total, wait_until};
use anyhow::{Result, ensure};
use serde_json::json;
use std::time::Duration;

#[test]
fn a_replaced_key_file_needs_no_restart() -> Result<()> {
    let world = World::start(script(), "")?;
    let token = world.node.token()?;
    let status = |model| anyhow::Ok(world.chat(&token, model, json!({}))?.status);
    let file = world.home.path().join("provider.key");
    std::fs::write(&file, "")?;
    ensure!(status("over-openai")? == 200, "an empty file keeps the key");

    std::fs::write(&file, "sk-of-last-year")?;
    wait_until("the key is refused", Duration::from_secs(30), || {
        Ok(status("over-openai")? == 500)
    })?;
    world.aiex_says("list models", "s ago: auth)")?;
    ensure!(metric_total(&world.node, "aiex_llm_target_up")? == 0);

    std::fs::write(&file, PROVIDER_KEY)?;
    ensure!(
        status("over-gemini")? == 200,
        "a refusal reads the file at once"
    );
    ensure!(status("over-openai")? == 200, "the cooldown ends");
    ensure!(metric_total(&world.node, "aiex_llm_target_up")? == 2);
    world.aiex_says("list models", "openai/scripted (ok)")
}
