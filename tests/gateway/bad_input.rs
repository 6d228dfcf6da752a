//! Whatever comes in, the answer is a refusal in the caller's dialect, and the node goes on.

use crate::gateway::client::{Answer, Client};
use crate::gateway::harness::{World, script};
use aiex_tests::{CommandLine, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::time::Duration;

const CHAT: &str = "/v1/chat/completions";
const PATHS: [&str; 4] = [CHAT, "/v1/responses", "/v1/messages", "/v1/embeddings"];
const ASKED: &str =
    r#"{"model":"over-openai","max_tokens":9,"messages":[{"role":"user","content":"say text"}]}"#;
/// Bodies with some of their bytes changed.
const DAMAGED_BODIES: u64 = 500;

fn bearer(token: &str) -> String {
    format!("authorization: Bearer {token}\r\n")
}

/// The error object of any of the three dialects.
fn error_of(answer: &Answer) -> Result<Value> {
    let mut body: Value =
        serde_json::from_str(&answer.body).with_context(|| answer.body.clone())?;
    let error = body["error"].take();
    ensure!(
        error["message"].is_string(),
        "no error object: {}",
        answer.body
    );
    Ok(error)
}

#[test]
fn nobody_is_anonymous() -> Result<()> {
    let world = World::start(script(), "")?;
    let token = world.node.token()?;
    let other = if token.ends_with('x') { 'y' } else { 'x' };
    let wrong = format!("{}{other}", &token[..token.len() - 1]);
    let mut client = Client::connect(&world.node.address)?;
    for path in PATHS {
        for headers in [
            String::new(),
            bearer(""),
            bearer(&wrong),
            format!("x-api-key: {wrong}\r\n"),
        ] {
            let answer = client.ask(path, &headers, ASKED.as_bytes())?;
            ensure!(answer.status == 401, "{path} {headers}: {answer:?}");
            ensure!(
                answer.headers.contains("x-should-retry: false"),
                "{answer:?}"
            );
            error_of(&answer)?;
        }
    }
    let answer = client.ask(CHAT, &format!("x-api-key: {token}\r\n"), ASKED.as_bytes())?;
    ensure!(answer.status == 200, "{answer:?}");
    Ok(())
}

#[test]
fn a_revoked_token_and_a_wrong_role_open_nothing() -> Result<()> {
    let world = World::start(script(), "")?;
    let cli = CommandLine::new(world.home.path(), world.home.path(), Some(&world.node))?;
    let made = |role: &str| -> Result<Value> {
        let ran = cli.run(["create", "token", "--user", "eve", "--role", role, "--json"])?;
        Ok(serde_json::from_str(ran.expect(0)?)?)
    };
    let mut client = Client::connect(&world.node.address)?;
    let mut status = |token: &Value| -> Result<u16> {
        let token = token["token"].as_str().context("no token")?;
        Ok(client.ask(CHAT, &bearer(token), ASKED.as_bytes())?.status)
    };
    ensure!(status(&made("viewer")?)? == 403, "a viewer asked a model");
    let token = made("developer")?;
    ensure!(status(&token)? == 200, "a developer was refused");
    let id = token["info"]["token_id"].as_str().context("no id")?;
    cli.run(["revoke", "token", id])?.expect(0)?;
    let limit = Duration::from_secs(2);
    wait_until("the revoked token is refused", limit, || {
        Ok(status(&token)? == 401)
    })
}

#[test]
fn what_cannot_be_read_is_refused_by_name() -> Result<()> {
    let world = World::start(script(), "")?;
    let identity = bearer(&world.node.token()?);
    let deep = format!("{{\"model\":{}", "[".repeat(1 << 20));
    let unknown = ASKED.replace("over-openai", "over-there");
    let cases = [
        ("", 400, "body"),
        ("[]", 400, "body"),
        ("model=large", 400, "body"),
        (&deep, 400, "body"),
        (r#"{"messages":[]}"#, 400, "model"),
        (r#"{"model":"a","model":"b"}"#, 400, "model"),
        (&unknown, 404, "model"),
    ];
    for path in PATHS {
        let mut client = Client::connect(&world.node.address)?;
        for (body, status, field) in cases {
            let answer = client.ask(path, &identity, body.as_bytes())?;
            let shown = &body[..body.len().min(80)];
            ensure!(answer.status == status, "{path} {shown}: {answer:?}");
            let error = error_of(&answer)?;
            let named = error["param"] == field || error["message"].to_string().contains(field);
            ensure!(named, "{path} {shown}: {field} is not named: {answer:?}");
        }
        let packed = format!("{identity}content-encoding: gzip\r\n");
        let answer = client.ask(path, &packed, b"\x1f\x8b")?;
        ensure!(
            answer.status == 400 && answer.body.contains("content-encoding"),
            "{answer:?}"
        );
        let large = vec![b' '; (32 << 20) + 1];
        let answer = client.ask(path, &identity, &large)?;
        ensure!(
            answer.status == 413 && answer.body.contains("32 MiB"),
            "{answer:?}"
        );
    }
    let mut client = Client::connect(&world.node.address)?;
    let latin = ASKED.replace("say text", "Gr__e").into_bytes();
    let latin: Vec<u8> = latin
        .into_iter()
        .map(|byte| if byte == b'_' { 0xfc } else { byte })
        .collect();
    let answer = client.ask(CHAT, &identity, &latin)?;
    ensure!(
        error_of(&answer)?["message"] == "body: not UTF-8",
        "{answer:?}"
    );
    let spaced = ASKED.replace("over-openai", "over-openai ");
    let answer = client.ask(CHAT, &identity, spaced.as_bytes())?;
    ensure!(
        answer.body.contains(r#"no model \"over-openai \""#),
        "{answer:?}"
    );
    Ok(())
}

/// A base URL without `/v1`, or with too much of it, is told; so is a probe that takes this port for the other one.
#[test]
fn an_address_that_nobody_serves_is_never_a_success() -> Result<()> {
    let world = World::start(script(), "")?;
    let identity = bearer(&world.node.token()?);
    let mut client = Client::connect(&world.node.address)?;
    for (path, named) in [
        ("/chat/completions", "probably /v1/chat/completions"),
        ("//v1/chat/completions", "probably /v1/chat/completions"),
        ("/v1/v1/messages", "probably /v1/messages"),
        ("/v1/audio/speech", "/v1/audio/speech"),
        ("/health", "operations port"),
        ("/", "operations port"),
    ] {
        let json = format!("{identity}content-type: application/json\r\n");
        for headers in [&identity, &json] {
            let answer = client.ask(path, headers, ASKED.as_bytes())?;
            ensure!(answer.status == 404, "{path}: {answer:?}");
            let message = error_of(&answer)?["message"].to_string();
            ensure!(message.contains(named), "{path}: {message}");
        }
    }
    let answer = client.ask("/v1/models", &identity, b"{}")?;
    ensure!(answer.status == 405, "{answer:?}");
    ensure!(answer.headers.contains("allow: get"), "{answer:?}");
    Ok(())
}

/// A text that was cut inside an emoji reaches every provider, untouched or translated.
#[test]
fn half_an_emoji_is_no_reason_to_refuse() -> Result<()> {
    let world = World::start(script(), "")?;
    let identity = bearer(&world.node.token()?);
    let mut client = Client::connect(&world.node.address)?;
    for provider in [
        "openai",
        "openai-responses",
        "anthropic",
        "gemini",
        "ollama",
    ] {
        let asked = ASKED.replace("over-openai", &format!("over-{provider}"));
        let asked = asked.replace("say text", r"say text \ud83d");
        // the least that a provider of the responses dialect takes
        let asked = asked.replace("\"max_tokens\":9", "\"max_tokens\":16");
        for path in [CHAT, "/v1/messages"] {
            let answer = client.ask(path, &identity, asked.as_bytes())?;
            ensure!(answer.status == 200, "{path} over {provider}: {answer:?}");
        }
    }
    Ok(())
}

/// JSON whose depth is hidden in strings that `serde_json` parses again (RUSTSEC-2026-0650). Fits the 64 KiB of `/mcp`.
fn nested_in_raw_values() -> String {
    // Each layer stays below the parser's limit of 128 levels.
    const LEVELS: usize = 120;
    const LAYERS: usize = 66;
    let open = "[".repeat(LEVELS);
    let close = "]".repeat(LEVELS);
    (0..LAYERS).fold("0".to_owned(), |inner, _| {
        let escaped = inner.replace('\\', r"\u005c").replace('"', r"\u0022");
        format!(r#"{{"$serde_json::private::RawValue":"{open}{escaped}{close}"}}"#)
    })
}

#[test]
fn hidden_nesting_does_not_overflow_the_stack() -> Result<()> {
    let world = World::start(script(), "")?;
    let identity = bearer(&world.node.token()?);
    let headers = format!(
        "{identity}content-type: application/json\r\naccept: application/json, text/event-stream\r\n"
    );
    let body = nested_in_raw_values();
    let answer = Client::connect(&world.node.address)?.ask("/mcp", &headers, body.as_bytes())?;
    ensure!(answer.status == 400, "{answer:?}");

    let answer = Client::connect(&world.node.address)?.ask(CHAT, &identity, ASKED.as_bytes())?;
    ensure!(answer.status == 200, "{answer:?}");
    Ok(())
}

#[test]
fn damaged_bodies_are_answered() -> Result<()> {
    let world = World::start(script(), "")?;
    let identity = bearer(&world.node.token()?);
    let mut client = Client::connect(&world.node.address)?;
    let (mut seed, mut refused) = (aiex_soak::seed(0x5eed), 0);
    let bodies = aiex_soak::rounds(DAMAGED_BODIES) as usize;
    println!("seed {seed:#x}");
    let mut next = |below: usize| {
        // an odd multiplier and the upper bits: enough to spread damage
        seed = seed.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
        (seed >> 33) as usize % below
    };
    for number in 0..bodies {
        let mut body = ASKED.as_bytes().to_vec();
        for _ in 0..=next(4) {
            if body.len() == 1 {
                break;
            }
            let at = next(body.len());
            match next(3) {
                0 => body[at] = b"\"\\{}[],:0\n\xff\x00"[next(12)],
                1 => drop(body.remove(at)),
                _ => body.truncate(at.max(1)),
            }
        }
        let answer = client.ask(PATHS[number % PATHS.len()], &identity, &body)?;
        let body = String::from_utf8_lossy(&body).into_owned();
        ensure!(answer.status < 500, "{body}: {answer:?}");
        if answer.status != 200 {
            error_of(&answer)?;
            refused += 1;
        }
    }
    println!("{refused} of {bodies} refused, the others were still good");
    ensure!(refused > bodies / 2, "only {refused} were refused");
    Ok(())
}
