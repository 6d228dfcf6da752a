//! Fields that multiply a price, through a real node and its ledger.

use crate::harness::{World, script};
use aiex_tests::{installed, run_to_end, wait_until};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::process::Command;
use std::time::Duration;

const HEARD_WITHIN: Duration = Duration::from_secs(30);

#[test]
fn every_field_of_the_sdks_is_classed() -> Result<()> {
    let ran =
        run_to_end(Command::new(installed("judges/bin/python")?).arg("gateway/request_fields.py"))?;
    let mut fields: Vec<_> = ran.expect(0)?.lines().collect();
    ensure!(fields.len() > 80, "{fields:?}");
    fields.retain(|name| !aiex_dialect::is_classed_field(name));
    ensure!(
        fields.is_empty(),
        "add to field_classes.rs of aiex-dialect: {fields:?}"
    );
    Ok(())
}

#[test]
fn a_money_budget_reserves_for_a_field_or_refuses_it() -> Result<()> {
    let world = World::start(script(), "")?;
    let token = world.node.token()?;
    let ask = |fields| world.chat(&token, "over-openai", fields);
    let ask_priority = |model| {
        world.chat(
            &token,
            model,
            json!({"service_tier": "priority", "max_tokens": 50}),
        )
    };
    let list = json!({"scripted": {"litellm_provider": "maker", "input_cost_per_token": 5e-6, "output_cost_per_token": 25e-6}});
    std::fs::write(world.home.path().join("list.json"), list.to_string())?;
    world.aiex("import prices list.json --dry-run")?;
    world.aiex_says("list prices", "no prices")?;
    world.aiex_says(
        "import prices list.json",
        "openai/scripted (from maker): $5.00 in",
    )?;
    world.aiex_says("import prices list.json", "unchanged")?;
    ensure!(ask_priority("over-openai")?.status == 200, "no budget yet");

    world.aiex("create budget money 2 --per month")?;
    wait_until("the tier is refused", HEARD_WITHIN, || {
        let answer = ask_priority("over-openai")?;
        Ok(answer.status == 400 && answer.body.contains("--tier priority="))
    })?;
    ensure!(
        ask_priority("over-anthropic")?.status == 200,
        "translation drops the tier"
    );
    ensure!(ask(json!({"n": 3, "max_tokens": 30_000}))?.status == 429);

    let sent_limit = || {
        ensure!(ask(json!({}))?.status == 200);
        Ok(world.provider.requests().pop().unwrap_or_default()["max_completion_tokens"].take())
    };
    ensure!(sent_limit()?.as_u64().is_some_and(|it| it <= 16_384));
    world.aiex_says("create budget money 900 --per month", "(was $2.00)")?;
    wait_until("no limit is added", HEARD_WITHIN, || {
        Ok(sent_limit()? == Value::Null)
    })?;

    world.aiex_says(
        "create price openai/scripted --input 6 --output 25 --tier priority=2 --above 9000=12,30",
        "was: $5.00 in",
    )?;
    world.aiex_says(
        "list prices",
        "above 9000 tokens $12.00 in, $30.00 out; priority ×2",
    )?;
    wait_until("the tier has a price", HEARD_WITHIN, || {
        Ok(ask_priority("over-openai")?.status == 200)
    })
}
