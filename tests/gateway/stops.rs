//! A node that stops in the middle of answers: the last word of each is an error in the client's own dialect.

use crate::gateway::client::Client;
use crate::gateway::harness::World;
use aiex_scripted_provider::{Fault, Script, Step};
use aiex_tests::wait_until;
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::time::Duration;

/// Short, so that the test is.
const GRACE: &str = "\n[node]\nshutdown_grace_ms = 4000\n";
const ARRIVAL_MAX: Duration = Duration::from_secs(30);
const SAYS: &str = "this node is stopping";
const HINT: &str = "try again";

/// How a client asks, and how it is told.
struct Way {
    path: &'static str,
    /// Where the text of a stream begins.
    first: &'static str,
    /// The error inside of the last event.
    error: fn(&Value) -> &Value,
    status: u16,
}

const WAYS: [Way; 3] = [
    Way {
        path: "/v1/chat/completions",
        first: "\"content\":\"",
        error: |event| &event["error"],
        status: 503,
    },
    Way {
        path: "/v1/responses",
        first: "response.output_text.delta",
        error: |event| match event["type"] == "response.failed" {
            true => &event["response"]["error"],
            false => &Value::Null,
        },
        status: 503,
    },
    Way {
        path: "/v1/messages",
        first: "text_delta",
        error: |event| match event["type"] == "error" {
            true => &event["error"],
            false => &Value::Null,
        },
        status: 529,
    },
];

fn asked(way: &Way, model: &str, words: &str, stream: bool) -> Vec<u8> {
    let field = match way.path {
        "/v1/responses" => "input",
        _ => "messages",
    };
    let mut body = json!({"model": model, "stream": stream});
    body[field] = json!([{"role": "user", "content": words}]);
    if way.path == "/v1/messages" {
        body["max_tokens"] = 900.into();
    }
    body.to_string().into_bytes()
}

/// `talk` stalls in mid-answer, anything else before it.
fn stalling() -> Script {
    let stalled = |fault| Step {
        always: Some(fault),
        ..Step::text("The beginning of a long answer. ".repeat(20))
    };
    let breaks = stalled(Fault::StallAfterFrames {
        after_frames: 8,
        ms: 60_000,
    });
    let hangs = stalled(Fault::DelayFirstByte { ms: 60_000 });
    Script::default()
        .with_conversation("talk", [breaks])
        .with_conversation("", [hangs])
}

#[test]
fn answers_that_a_stop_cuts_end_with_an_error_that_says_so() -> Result<()> {
    let mut world = World::start(stalling(), GRACE)?;
    let identity = format!("authorization: Bearer {}\r\n", world.node.token()?);
    let mut streams = Vec::new();
    let mut wholes = Vec::new();
    for way in &WAYS {
        for provider in [
            "openai",
            "openai-responses",
            "anthropic",
            "gemini",
            "ollama",
        ] {
            let model = format!("over-{provider}");
            let mut client = Client::connect(&world.node.address)?;
            client.send(way.path, &identity, &asked(way, &model, "talk", true))?;
            let (status, head) = client.head()?;
            ensure!(status == 200, "{head}");
            while !client.line()?.contains(way.first) {}
            streams.push((way, provider, client));
        }
        let mut client = Client::connect(&world.node.address)?;
        client.send(
            way.path,
            &identity,
            &asked(way, "over-openai", "wait", false),
        )?;
        wholes.push((way, client));
    }
    // A request that the node has not read yet is turned away by the stop, not cut.
    let sent = streams.len() + wholes.len();
    wait_until("the provider has every request", ARRIVAL_MAX, || {
        Ok(world.provider.requests().len() == sent)
    })?;
    let code = world.node.stop()?;
    for (way, provider, mut client) in streams {
        let rest = String::from_utf8(client.rest()?)?;
        println!("{} over {provider}: {rest}", way.path);
        let is_whole = rest.ends_with("\r\n0\r\n\r\n");
        ensure!(
            is_whole,
            "{} over {provider}: cut off after {rest:?}",
            way.path
        );
        let mut events = rest.lines().filter_map(|line| line.strip_prefix("data: "));
        let last = events.rfind(|data| *data != "[DONE]");
        let last: Value = serde_json::from_str(last.context("nothing came any more")?)?;
        tells(&(way.error)(&last)["message"], &rest)?;
        if way.path == "/v1/responses" {
            let continues = last["sequence_number"] != 0 && last["response"]["id"] != "";
            ensure!(continues, "over {provider}: of another response: {last}");
        }
    }
    for (way, mut client) in wholes {
        let (status, head) = client.head()?;
        let body = String::from_utf8(client.rest()?)?;
        println!("{} whole: {status} {head}{body}", way.path);
        ensure!(status == way.status, "{}: {head}{body}", way.path);
        let body: Value = serde_json::from_str(&body)?;
        tells(&body["error"]["message"], &head)?;
    }
    ensure!(code == Some(0), "exit {code:?}: {}", world.node.log()?);
    Ok(())
}

fn tells(message: &Value, all: &str) -> Result<()> {
    let message = message.as_str().unwrap_or_default();
    let is_told = message.contains(SAYS) && message.contains(HINT);
    ensure!(is_told, "{message:?} does not tell of the stop: {all}");
    Ok(())
}
