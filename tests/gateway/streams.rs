//! Many answers at once, none of them short of a frame, and nothing of them kept.

use crate::gateway::client::Client;
use crate::gateway::harness::World;
use aiex_scripted_provider::{Outcome, Script, Step};
use aiex_tests::wait_until;
use anyhow::{Context, Result, ensure};
use std::time::Duration;

/// Streams at once.
const STREAMS: usize = 1_000;
/// Bytes of stack for a reader, so that a thousand of them are cheap.
const STACK_BYTES: usize = 256 << 10;
/// Longest that a node may keep what its streams took.
const KEPT: Duration = Duration::from_secs(60);

const ASKED: &str = r#"{"model":"over-openai","stream":true,"stream_options":{"include_usage":true},"messages":[{"role":"user","content":"Hi"}]}"#;

#[test]
fn a_thousand_streams_lose_no_frame() -> Result<()> {
    let world = start()?;
    let received = read_streams(&world, STREAMS)? as u64;
    let bill = world.provider.bill();
    let sent: u64 = bill.iter().map(|attempt| attempt.frames_sent).sum();
    let whole = bill
        .iter()
        .all(|attempt| attempt.outcome == Outcome::Complete);
    println!("{STREAMS} streams: {sent} frames sent, {received} received");
    ensure!(
        whole && bill.len() == STREAMS,
        "{} calls for {STREAMS} streams",
        bill.len()
    );
    ensure!(received == sent, "{sent} frames sent, {received} received");
    Ok(())
}

#[test]
fn the_memory_of_a_thousand_streams_is_given_back() -> Result<()> {
    let world = start()?;
    // the code and the connections that every call needs are no part of the question
    read_streams(&world, 1)?;
    let node = world.node.pid().context("the node has ended")?;
    let idle = resident_kib(node)?;
    read_streams(&world, STREAMS)?;
    let after = resident_kib(node)?;
    println!("resident memory: {idle} KiB when idle, {after} KiB after {STREAMS} streams");
    let given_back = || Ok(resident_kib(node)? * 10 <= idle * 12);
    wait_until("the memory is given back", KEPT, given_back)
}

fn start() -> Result<World> {
    let slow = Step {
        delay_ms: 50,
        ..Step::text("and one more word ".repeat(10))
    };
    World::start(Script::of_steps([slow]), "")
}

/// Frames received by `count` clients that read an answer each, all at once.
fn read_streams(world: &World, count: usize) -> Result<usize> {
    let (address, token) = (world.node.address.clone(), world.node.token()?);
    let headers = format!("authorization: Bearer {token}\r\nconnection: close\r\n");
    let reader = || -> Result<usize> {
        let mut client = Client::connect(&address)?;
        client.send("/v1/chat/completions", &headers, ASKED.as_bytes())?;
        let (status, head) = client.head()?;
        ensure!(status == 200, "{head}");
        let text = String::from_utf8(client.rest()?)?;
        ensure!(text.contains("data: [DONE]"), "an answer without its end");
        Ok(text.matches("data: ").count())
    };
    std::thread::scope(|scope| {
        let readers: Vec<_> = (0..count)
            .map(|_| {
                let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
                thread.spawn_scoped(scope, reader)
            })
            .collect::<Result<_, _>>()?;
        let joined = readers.into_iter().map(|reader| reader.join());
        joined
            .map(|count| count.ok().context("a reader panicked")?)
            .sum()
    })
}

/// Resident memory of a process, by `/proc`.
fn resident_kib(process: u32) -> Result<u64> {
    let status = std::fs::read_to_string(format!("/proc/{process}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib = line.and_then(|rest| rest.trim().strip_suffix(" kB"));
    Ok(kib.context("no VmRSS")?.trim().parse()?)
}
