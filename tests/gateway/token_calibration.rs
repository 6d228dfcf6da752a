//! What a node has learnt of a model's token counts.

use crate::gateway::harness::World;
use aiex_scripted_provider::{Script, Step};
use anyhow::{Context as _, Result};
use serde_json::json;

#[test]
fn the_factor_survives_a_restart_but_not_another_model() -> Result<()> {
    let usage = json!({"wrong_usage": {"input_tokens": 45_000, "output_tokens": 2}});
    let script = Script::of_steps([Step::text("Yes.").fault(serde_json::from_value(usage)?)]);
    let mut world = World::start(script, "")?;
    world.aiex(&format!("ask --model over-openai {}", "a,1,".repeat(7_000)))?;
    let factor = |world: &World| {
        let shown = world.aiex("show context --json --model over-openai")?;
        anyhow::Ok(shown.split_once(" × ").map(|it| it.1[..4].to_owned()))
    };
    let learnt = factor(&world)?.context("nothing was learnt")?;
    world.node.stop()?;
    world.node.restart()?;
    assert_eq!(factor(&world)?, Some(learnt));

    let config = world.home.path().join("node.toml");
    std::fs::write(
        &config,
        std::fs::read_to_string(&config)?.replace("openai/scripted", "openai/other"),
    )?;
    world.node.restart()?;
    assert_eq!(factor(&world)?, None);
    Ok(())
}
