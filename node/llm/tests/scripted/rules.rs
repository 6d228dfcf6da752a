//! What clients of one dialect send, kept within the rules of the provider's: the scripted provider checks them all.

use crate::harness::*;
use crate::passthrough::{CHAT, MESSAGES, received};
use aiex_llm::{ClientAnswer, ClientCall, Error};
use aiex_scripted_provider::{Script, Step};
use bytes::Bytes;
use http::HeaderMap;
use serde_json::{Value, json};

/// One pixel.
const PNG: &str = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";

async fn pass(
    world: &World,
    dialect: aiex_dialect::Dialect,
    mut body: Value,
) -> Result<ClientAnswer, Error> {
    body["model"] = json!("large");
    body["max_tokens"] = json!(99);
    let body = Bytes::from(body.to_string());
    let call = ClientCall::new(dialect, body, &HeaderMap::new(), "call-1".into(), 7);
    world.gateway.pass(call.unwrap()).await
}

/// A client's request is answered by providers of every dialect.
async fn check(name: &str, client: aiex_dialect::Dialect, body: Value) {
    for dialect in Dialect::EVERY {
        let script = Script::default().with_conversation("", vec![Step::text("Yes."); 4]);
        let world = World::of(dialect, script).attempts(1).start().await;
        if dialect.client() == client {
            continue; // its own bytes go on
        }
        let answer = pass(&world, client, body.clone()).await;
        let answer = answer.unwrap_or_else(|error| panic!("{name} to {dialect:?}: {error}"));
        let (text, _) = received(answer).await;
        assert!(text.contains("Yes."), "{name} to {dialect:?}: {text}");
    }
}

fn function(name: &str, parameters: Value) -> Value {
    json!({"type": "function", "function": {"name": name, "parameters": parameters}})
}

fn called(id: &str, path: &str) -> Value {
    let arguments = json!({"path": path}).to_string();
    json!({"id": id, "type": "function", "function": {"name": "read", "arguments": arguments}})
}

#[tokio::test]
async fn histories_as_clients_keep_them_are_taken() {
    let ask = |messages: Value| json!({"messages": messages, "tools": [function("read", json!({"type": "object"}))]});
    let user = json!({"role": "user", "content": "Compare them."});
    let calls = json!({"role": "assistant", "content": null, "tool_calls": [called("c", "a"), called("c", "b")]});
    let result = |text: &str| json!({"role": "tool", "tool_call_id": "c", "content": text});
    let again = json!({"role": "assistant", "content": "", "tool_calls": [called("c", "d")]});
    check(
        "one id for three calls",
        CHAT,
        ask(json!([
            user,
            calls,
            result("A"),
            result("B"),
            again,
            result("D")
        ])),
    )
    .await;
    let silent = json!({"role": "assistant", "content": ""});
    check("a silent answer", CHAT, ask(json!([user, silent, user]))).await;
    let blank = json!({"role": "assistant", "content": " \n"});
    check(
        "an answer of white space",
        CHAT,
        ask(json!([user, blank, user])),
    )
    .await;
    let begun = json!({"role": "assistant", "content": "They differ in \n"});
    check("an answer to go on with", CHAT, ask(json!([user, begun]))).await;
}

#[tokio::test]
async fn tools_as_clients_offer_them_are_taken() {
    let long = "mcp__browser_tools__".to_owned() + &"measure_the_page_".repeat(8);
    let user = json!([{"role": "user", "content": "What time is it?"}]);
    for (name, parameters) in [
        ("now", json!({})),
        ("now", json!({"type": "object"})),
        ("now", json!({"properties": {"zone": {"type": "string"}}})),
        ("clock.now", json!({})),
        ("1st_clock", json!({})),
        (&long, json!({})),
    ] {
        let body = json!({"messages": user, "tools": [function(name, parameters)]});
        check(name, CHAT, body).await;
    }
    let idle =
        json!({"messages": user, "tools": [], "tool_choice": "auto", "parallel_tool_calls": true});
    check("a choice of nothing", CHAT, idle).await;
}

#[tokio::test]
async fn images_with_a_wrong_name_are_taken() {
    for kind in ["image/png", "image/jpg", "image/jpeg", "image/PNG"] {
        let image =
            json!({"type": "image_url", "image_url": {"url": format!("data:{kind};base64,{PNG}")}});
        let body = json!({"messages": [{"role": "user", "content": [image]}]});
        check(kind, CHAT, body).await;
    }
}

#[tokio::test]
async fn what_a_tool_shows_stays_no_obstacle_in_later_turns() {
    let source =
        |kind: &str, data: &str| json!({"type": "base64", "media_type": kind, "data": data});
    let shown = [
        json!({"type": "image", "source": source("image/png", PNG)}),
        json!({"type": "document", "source": source("application/pdf", "JVBERi0x")}),
        json!({"type": "document", "source": {"type": "text", "media_type": "text/plain", "data": "Hi"}}),
        json!({"type": "document", "source": {"type": "url", "url": "https://h/a.pdf"}}),
        json!({"type": "image", "source": {"type": "file", "file_id": "file_1"}}),
        json!({"type": "search_result", "source": "x", "title": "y", "content": [{"type": "text", "text": "z"}]}),
    ];
    let tool = json!({"name": "Read", "input_schema": {"type": "object"}});
    let call = |id: &str| json!({"type": "tool_use", "id": id, "name": "Read", "input": {}});
    let result = |id: &str, content: Value| json!({"type": "tool_result", "tool_use_id": id, "content": content});
    for part in shown {
        let content = json!([{"type": "text", "text": "shot.png"}, part]);
        let body = json!({"tools": [tool], "messages": [
            {"role": "user", "content": "What do they show?"},
            {"role": "assistant", "content": [call("a"), call("b")]},
            {"role": "user", "content": [result("a", content.clone()), result("b", json!([part]))]},
            {"role": "assistant", "content": "A pixel."},
            {"role": "user", "content": "Which colour?"}]});
        check(&part.to_string(), MESSAGES, body).await;
    }
}

#[tokio::test]
async fn an_image_of_a_tool_is_shown_behind_the_results() {
    let script = Script::of_steps([Step::text("never"), Step::text("A pixel.")]);
    let world = World::of(Dialect::OpenAi, script).start().await;
    let image = json!({"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": PNG}});
    let body = json!({"messages": [
        {"role": "user", "content": "What does shot.png show?"},
        {"role": "assistant", "content": [{"type": "tool_use", "id": "a", "name": "Read", "input": {}}]},
        {"role": "user", "content": [{"type": "tool_result", "tool_use_id": "a", "content": [{"type": "text", "text": "shot.png"}, image]},
            {"type": "text", "text": "Be brief."}]}]});
    pass(&world, MESSAGES, body).await.unwrap();
    let sent = &world.provider.requests()[0]["messages"];
    assert_eq!(
        sent[2]["content"],
        "shot.png\n[image 1: see the next message]"
    );
    let shown = &sent[3]["content"];
    assert_eq!(sent[3]["role"], "user");
    assert_eq!(shown[0]["text"], "[image 1]");
    assert_eq!(
        shown[1]["image_url"]["url"],
        format!("data:image/png;base64,{PNG}")
    );
    assert_eq!(shown[2]["text"], "Be brief.");
}

#[tokio::test]
async fn a_client_reads_its_own_names_of_tools() {
    let body = json!({"messages": [{"role": "user", "content": "Read a."}], "tools": [function("repo.read", json!({}))]});
    for dialect in Dialect::EVERY
        .into_iter()
        .filter(|dialect| *dialect != Dialect::OpenAi)
    {
        let world = World::of(dialect, Script::of_steps([Step::text("x")]))
            .start()
            .await;
        pass(&world, CHAT, body.clone()).await.unwrap();
        let sent = world.provider.requests()[0]["tools"].to_string();
        let name = sent
            .split('"')
            .find(|word| word.starts_with("repo"))
            .unwrap();
        for stream in [false, true] {
            let script = Script::of_steps([Step::default().and_tool(name, json!({"path": "a"}))]);
            let world = World::of(dialect, script).start().await;
            let mut body = body.clone();
            body["stream"] = json!(stream);
            let (text, ended) = received(pass(&world, CHAT, body).await.unwrap()).await;
            ended.unwrap();
            assert!(
                text.contains(r#""name":"repo.read""#),
                "{dialect:?}: {text}"
            );
        }
    }
}

#[tokio::test]
async fn a_refusal_names_the_clients_field_and_the_providers_dialect() {
    let world = World::of(Dialect::Anthropic, Script::default())
        .start()
        .await;
    let user = json!([{"role": "user", "content": "Hi"}]);
    for (more, expected) in [
        (
            ("stop", json!(["\n"])),
            "stop: cannot be translated (anthropic); leave it out",
        ),
        (
            ("n", json!(2)),
            "n: cannot be translated (anthropic); request only one completion",
        ),
        (
            ("logprobs", json!(true)),
            "logprobs: cannot be translated (anthropic); leave it out",
        ),
    ] {
        let mut body = json!({"messages": user});
        body[more.0] = more.1;
        let error = pass(&world, CHAT, body).await.err().unwrap();
        assert!(error.message.starts_with(expected), "{error}");
    }
    let world = World::of(Dialect::Responses, Script::default())
        .start()
        .await;
    let body = json!({"messages": user, "stop_sequences": ["END"]});
    let error = pass(&world, MESSAGES, body).await.err().unwrap();
    let expected = "stop_sequences: cannot be translated (openai-responses); leave them out";
    assert!(error.message.starts_with(expected), "{error}");
}
