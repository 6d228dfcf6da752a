//! What a call costs a node, as counts and at two sizes: a request's size adds next to nothing.

use crate::gateway::client::Client;
use crate::gateway::harness::World;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{WorkCounts, metric_total, wait_until};
use anyhow::{Result, ensure};
use serde_json::json;
use std::time::{Duration, Instant};

const CALLS: u64 = 40;
const MESSAGE_BYTES: u64 = 1_000;
const SEARCHED: &str = "aiex_llm_redaction_searched_bytes_total";

#[test]
fn a_large_call_costs_about_what_a_small_one_does() -> Result<()> {
    let answer = Step::text("word ".repeat(60));
    let world = World::start(Script::default().with_conversation("", [answer]), "")?;
    let small = measure(&world, 1)?;
    let large = measure(&world, 150)?;
    ensure!(
        large.allocations <= small.allocations * 2,
        "{small:?}, {large:?}"
    );
    Ok(())
}

/// Streams the answers to requests of so many messages, of which one is new each time, and checks the bounds of one call.
fn measure(world: &World, messages: u64) -> Result<WorkCounts> {
    let node = &world.node;
    let headers = format!("authorization: Bearer {}\r\n", node.token()?);
    let mut client = Client::connect(&node.address)?;
    let mut ask = |number: u64| {
        let first = messages * 1_000 + number;
        client.send(
            "/v1/chat/completions",
            &headers,
            request(first..first + messages).as_bytes(),
        )?;
        let (status, head) = client.head()?;
        ensure!(status == 200, "{head}");
        while client.line()? != "0\r\n" {}
        client.line().map(drop)
    };
    let all_replicated = || {
        let is_empty = || Ok(metric_total(node, "aiex_audit_spool_bytes")? == 0);
        wait_until(
            "the audit records are replicated",
            Duration::from_secs(60),
            is_empty,
        )
    };
    ask(0)?;
    all_replicated()?;
    let (searched, begun) = (metric_total(node, SEARCHED)?, Instant::now());
    let calls = WorkCounts::during(node, || (1..=CALLS).try_for_each(&mut ask))?;
    let searched = metric_total(node, SEARCHED)? - searched;
    // A call has no entry or sync of its own: audit records go twice a second, and usage once.
    let batches = 3 * (begun.elapsed().as_secs() + 2);
    for (what, count, most) in [
        ("Raft entries", calls.raft_entries, batches),
        ("syncs", calls.syncs, batches),
        ("bytes of log", calls.log_bytes, (CALLS + 1) * 1_300),
        ("bytes read", calls.read_bytes, CALLS * 2_000),
        ("allocations", calls.allocations, CALLS * 1_200),
        (
            "bytes allocated",
            calls.allocated_bytes,
            CALLS * (400_000 + 5 * messages * MESSAGE_BYTES),
        ),
        (
            "bytes searched",
            searched,
            CALLS * (MESSAGE_BYTES + 200 + 4 * messages),
        ),
    ] {
        ensure!(
            count <= most,
            "{CALLS} calls of {messages} kB: {count} {what}, at most {most}"
        );
    }
    Ok(calls)
}

fn request(messages: std::ops::Range<u64>) -> String {
    let line = "  def total(order), do: {:ok, \"sum\", order.price}\n";
    let code = line.repeat(MESSAGE_BYTES as usize / line.len());
    let message = |number| json!({"role": "user", "content": format!("# {number}\n{code}")});
    let messages: Vec<_> = messages.map(message).collect();
    json!({"model": "over-openai", "stream": true, "messages": messages}).to_string()
}
