//! Whom budgets and rules bind: a person in several teams, on one model, in any spelling of their address.

use crate::gateway::harness::{World, script};
use aiex_tests::wait_until;
use anyhow::{Context, Result};
use serde_json::json;
use std::time::Duration;

const HEARD_WITHIN: Duration = Duration::from_secs(30);
const POLICY: &str = r#"[[rule]]
name = "no-models-for-data"
effect = "deny"
action = "model"
on = ["*"]
who = ["team:data"]
"#;

#[test]
fn a_person_is_bound_by_all_that_names_them() -> Result<()> {
    let world = World::start(script(), "")?;
    let made = world.aiex("create token --user Ida@Shop.example --role developer")?;
    let token = made
        .split_whitespace()
        .find(|it| it.starts_with("aiex_"))
        .context("no token")?;
    let gets = |model, status: u16| {
        wait_until(&format!("{model} answers {status}"), HEARD_WITHIN, || {
            Ok(world.chat(token, model, json!({}))?.status == status)
        })
    };
    gets("over-openai", 200)?;
    wait_until("the call is counted", HEARD_WITHIN, || {
        Ok(world.aiex("show usage --by user")?.contains("Ida@"))
    })?;
    world.aiex_says(
        "create budget requests 0 --per month --user IDA@shop.example --model over-openai",
        "from now on; 1 already used",
    )?;
    gets("over-openai", 429)?;
    gets("over-gemini", 200)?;
    world.aiex_says(
        "remove budget requests/month/user:ida@SHOP.example,model:over-openai",
        "its usage is forgotten",
    )?;

    world.aiex("create budget requests 900 --per hour --user joe --policy strict")?;
    world.aiex("create budget requests 800 --per hour --user joe")?;
    let listed = world.aiex("list budgets --json")?;
    anyhow::ensure!(listed.contains("strict"), "the policy was reset: {listed}");

    let token_id = token.split('_').nth(1).context("no id")?;
    world.aiex_says(
        &format!("create budget requests 1000 --per day --token {token_id}"),
        "limits only gateway calls",
    )?;

    world.aiex_says(
        "create team web --member ida@shop.example,joe",
        "joe joined web",
    )?;
    world.aiex_says("create team data --member IDA@shop.example", "also in web")?;
    for team in ["web", "data"] {
        world.aiex(&format!("create budget requests 0 --per day --team {team}"))?;
        gets("over-openai", 429)?;
        world.aiex(&format!("remove budget requests/day/team:{team}"))?;
        gets("over-openai", 200)?;
    }
    std::fs::write(world.home.path().join("policy.toml"), POLICY)?;
    world.aiex("set policy policy.toml")?;
    gets("over-openai", 403)?;
    world.aiex_says("remove member ida@shop.example --team data", "is in web")?;
    gets("over-openai", 200)?;
    world.aiex_says(
        "create team data --member joe --move",
        "joe left the team web",
    )
}
