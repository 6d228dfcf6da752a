//! Fields that multiply a price, through a real node and its ledger.

use crate::gateway::client::Client;
use crate::gateway::harness::{World, script};
use aiex_scripted_provider::Script;
use aiex_scripted_provider::priced::{self, Dialect, Dice};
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
        let answer = ask(json!({}))?;
        ensure!(answer.status == 200);
        let sent =
            world.provider.requests().pop().unwrap_or_default()["max_completion_tokens"].take();
        let told = answer.headers.lines().find_map(|line| {
            line.strip_prefix("aiex-output-limit: ")?
                .parse::<u64>()
                .ok()
        });
        ensure!(told == sent.as_u64(), "{sent} was sent: {answer:?}");
        Ok(sent)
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

/// The prices of [`priced`].
const PRICE: &str = "--input 4 --cache-read 1 --cache-write 5 --cache-write-long 8 --output 20 --above 300=8,30 --search 0.01 \
    --tier flex=0.5 --tier scale=1.2 --tier priority=2 --tier fast=5 --tier ultrafast=6 --tier regional=1.1";
const DIALECTS: [(Dialect, &str); 4] = [
    (Dialect::OpenAi, "/v1/chat/completions"),
    (Dialect::Responses, "/v1/responses"),
    (Dialect::Anthropic, "/v1/messages"),
    (
        Dialect::Gemini,
        "/v1beta/models/over-gemini:generateContent",
    ),
];
/// Less than what a round's requests would cost.
const DOLLARS_A_ROUND: u64 = 150;
const REQUESTS_A_ROUND: u64 = 500;
const CALLERS: u64 = 20;

/// Sends one caller's share of a round, and counts the calls that the budget had no room for.
fn send_generated(world: &World, (dialect, path): (Dialect, &str), seed: u64) -> Result<u64> {
    let headers = format!("authorization: Bearer {}\r\n", world.node.token()?);
    let (mut client, mut dice, mut refused) =
        (Client::connect(&world.node.address)?, Dice(seed), 0);
    for _ in 0..REQUESTS_A_ROUND / CALLERS {
        let body = priced::request(dialect, &format!("over-{}", dialect.name()), &mut dice)?;
        let answer = client.ask(path, &headers, body.as_bytes())?;
        ensure!(
            [200, 400, 429, 503, 529].contains(&answer.status),
            "{answer:?}: {body}"
        );
        refused += u64::from(answer.status == 429);
    }
    Ok(refused)
}

/// `AIEX_ROUNDS=20` sends 10,000. The budget grows with each round.
#[test]
fn generated_requests_stay_within_a_money_budget_by_the_providers_bill() -> Result<()> {
    let world = &World::start(
        Script {
            priced_fields: true,
            ..Script::default()
        },
        "",
    )?;
    for (dialect, _) in DIALECTS {
        world.aiex(&format!("create price {}/scripted {PRICE}", dialect.name()))?;
    }
    for round in 1..=aiex_soak::rounds(1) {
        let dollars = round * DOLLARS_A_ROUND;
        world.aiex(&format!("create budget money {dollars} --per month"))?;
        let refused: u64 = std::thread::scope(|scope| {
            let callers: Vec<_> = (0..CALLERS)
                .zip(DIALECTS.into_iter().cycle())
                .map(|(caller, it)| {
                    scope.spawn(move || send_generated(world, it, round * CALLERS + caller))
                })
                .collect();
            callers
                .into_iter()
                .map(|it| it.join().unwrap())
                .sum::<Result<_>>()
        })?;
        let (bill, mut usage) = (world.provider.bill(), Value::Null);
        let billed: u64 = bill.iter().map(|it| it.cost_micro_usd).sum();
        wait_until("every call is counted", HEARD_WITHIN, || {
            usage =
                serde_json::from_str::<Value>(&world.aiex("show usage --json")?)?["total"].take();
            Ok(usage["calls"] == bill.len())
        })?;
        let [counted, estimated] =
            ["micro_usd", "uncertain_micro_usd"].map(|it| usage[it].as_u64().unwrap());
        println!("budget ${dollars}: billed {billed}, refused {refused}, usage {usage}");
        ensure!(billed <= dollars * 1_000_000 && (counted - estimated..=counted).contains(&billed));
        ensure!(
            refused > 0 && billed > dollars * 500_000,
            "the budget was not tested"
        );
    }
    Ok(())
}
