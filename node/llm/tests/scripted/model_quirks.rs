//! Models of 2026 over every dialect: what they refuse is asked otherwise, once, and known from then on.

use crate::harness::*;
use crate::passthrough::{CHAT, MESSAGES, received};
use aiex_llm::{ClientCall, StreamEvent};
use aiex_scripted_provider::{Part, Script, Step};
use aiex_session::{ContentBlock, Message, Role};
use bytes::Bytes;
use http::HeaderMap;
use serde_json::{Value, json};

fn call(dialect: aiex_dialect::Dialect, more: &Value) -> ClientCall {
    let mut body = json!({"messages": [{"role": "user", "content": "Hi"}]});
    if dialect == MESSAGES {
        body["max_tokens"] = json!(99);
    }
    for (name, value) in more.as_object().unwrap() {
        body[name] = value.clone();
    }
    body["model"] = json!("large");
    let body = Bytes::from(body.to_string());
    ClientCall::new(dialect, body, &HeaderMap::new(), "call-1".into(), 7).unwrap()
}

/// Tools that chat completions take.
fn tools() -> Value {
    let function = json!({"name": "read", "parameters": {"type": "object", "properties": {}}});
    json!([{"type": "function", "function": function}])
}

/// Asked twice, the model refuses before the first answer alone.
async fn check(dialect: Dialect, model: &'static str, client: aiex_dialect::Dialect, more: Value) {
    let script = Script::default().with_conversation("", vec![Step::text("Yes.")]);
    let world = World::of(dialect, script)
        .model(model)
        .attempts(1)
        .start()
        .await;
    for stream in [false, true] {
        let mut more = more.clone();
        more["stream"] = json!(stream);
        let answer = world.gateway.pass(call(client, &more)).await;
        let answer = answer.unwrap_or_else(|error| panic!("{model} {more}: {error}"));
        let (text, ended) = received(answer).await;
        ended.unwrap();
        assert!(text.contains("Yes."), "{text}");
    }
    let refused = world
        .provider
        .bill()
        .iter()
        .filter(|it| it.status == 400)
        .count();
    let last_two = &world.provider.bill()[refused..];
    assert!(refused > 0, "{model} takes {more}");
    assert_eq!(
        last_two.len(),
        2,
        "{model} is asked {refused} times too often"
    );
    assert!(last_two.iter().all(|it| it.status == 200), "{model}");
}

#[tokio::test]
async fn what_a_model_refuses_is_asked_otherwise_once() {
    for (dialect, model, client, more) in [
        (
            Dialect::Anthropic,
            "claude-opus-5-6",
            CHAT,
            json!({"temperature": 0}),
        ),
        (
            Dialect::Anthropic,
            "claude-opus-5-6",
            MESSAGES,
            json!({"temperature": 0}),
        ),
        (
            Dialect::Anthropic,
            "claude-opus-5-6",
            CHAT,
            json!({"tools": tools(), "tool_choice": "required", "reasoning_effort": "none"}),
        ),
        (
            Dialect::Responses,
            "gpt-6-astra",
            CHAT,
            json!({"reasoning_effort": "none"}),
        ),
        (
            Dialect::OpenAi,
            "gpt-6",
            CHAT,
            json!({"tools": tools(), "temperature": 0}),
        ),
        (
            Dialect::Gemini,
            "gemini-3.7-flash",
            CHAT,
            json!({"reasoning_effort": "minimal"}),
        ),
        (
            Dialect::Ollama,
            "gemma3",
            CHAT,
            json!({"reasoning_effort": "high"}),
        ),
    ] {
        check(dialect, model, client, more).await;
    }
}

#[tokio::test]
async fn a_session_on_chat_completions_goes_over_to_responses() {
    let steps = [
        Step::tool("read", json!({"path": "a"})),
        Step::text("Done."),
    ];
    let world = World::of(Dialect::OpenAi, Script::of_steps(steps));
    let world = world.model("gpt-5.6").attempts(1).start().await;
    let reply = ask(&world.gateway, request("Read it.")).await.unwrap();
    assert!(matches!(
        reply.content.last(),
        Some(ContentBlock::ToolUse { .. })
    ));
    let bill = world.provider.bill();
    let told: Vec<_> = bill.iter().map(|it| (&*it.dialect, it.status)).collect();
    assert_eq!(told, [("openai", 400), ("openai-responses", 200)]);
}

#[tokio::test]
async fn a_session_goes_on_without_tools_where_a_server_has_none() {
    let script = Script::default().with_conversation("", vec![Step::text("Yes."); 2]);
    let world = World::of(Dialect::Ollama, script);
    let world = world.model("gemma3").attempts(1).start().await;
    for _ in 0..2 {
        let reply = ask(&world.gateway, request("Read it.")).await.unwrap();
        let yes = "Yes.".to_owned();
        assert_eq!(reply.content, [ContentBlock::Text { text: yes }]);
    }
    let told: Vec<u16> = world.provider.bill().iter().map(|it| it.status).collect();
    assert_eq!(told, [400, 200, 200]);

    // who reads the answer with a tool of his own would wait for calls in vain
    let asked = call(CHAT, &json!({"tools": tools()}));
    let error = world.gateway.pass(asked).await.err().unwrap();
    assert!(error.message.contains("does not support tools"), "{error}");
}

#[tokio::test]
async fn thoughts_that_claude_keeps_to_itself_are_asked_for() {
    let steps = || Script::of_steps([Step::default().and_thinking("First I look.")]);
    let world = World::of(Dialect::Anthropic, steps());
    let world = world.model("claude-opus-5").start().await;
    let more = json!({"reasoning_effort": "high", "stream": true});
    let answer = world.gateway.pass(call(CHAT, &more)).await.unwrap();
    let (text, _) = received(answer).await;
    assert!(text.contains(r#""reasoning_content":"First I"#), "{text}");
    let world = World::of(Dialect::Anthropic, steps());
    let world = world.model("claude-opus-5").effort("high").start().await;
    let events = said(&world.gateway, request("Look.")).await.unwrap();
    let thinks = |event: &StreamEvent| matches!(event, StreamEvent::ThinkingDelta(_));
    assert!(events.iter().any(thinks), "{events:?}");
}

#[tokio::test]
async fn an_answer_that_its_provider_withdraws_is_asked_for_again() {
    let withdrawn = Step {
        stop_word: Some("schema_enforcement_failed".into()),
        ..Step::tool("read", json!({"path": "a"}))
    };
    let world = World::of(Dialect::Anthropic, Script::of_steps([withdrawn]));
    let world = world.with_spare().start().await;
    let answer = world.gateway.pass(call(CHAT, &json!({}))).await.unwrap();
    assert_eq!(answer.target, "spare/scripted");
}

#[tokio::test]
async fn a_client_without_a_limit_gets_what_the_model_can_say() {
    for (model, expected) in [("claude-opus-5", 128_000), ("scripted", 32_000)] {
        let script = Script::default().with_conversation("", vec![Step::text("Yes.")]);
        let world = World::of(Dialect::Anthropic, script);
        let world = world.model(model).start().await;
        for _ in 0..2 {
            let answer = world.gateway.pass(call(CHAT, &json!({}))).await;
            received(answer.unwrap()).await.1.unwrap();
        }
        let asked = world.provider.requests();
        let limits: Vec<&Value> = asked.iter().map(|body| &body["max_tokens"]).collect();
        assert_eq!(limits, [expected, expected]);
    }
}

#[tokio::test]
async fn every_answer_has_a_name_of_its_own() {
    // Ollama names none, and Claude Code joins answers of one name
    let script = Script::default().with_conversation("", vec![Step::text("Yes.")]);
    let world = World::of(Dialect::Ollama, script).start().await;
    for stream in [false, true] {
        let asked = call(MESSAGES, &json!({"stream": stream}));
        let (text, _) = received(world.gateway.pass(asked).await.unwrap()).await;
        assert!(text.contains(r#""id":"call-1""#), "{text}");
    }
}

#[tokio::test]
async fn a_session_whose_prompt_changes_goes_on_with_the_newest_claude() {
    let step = |text: &str| {
        let mut step = Step::default().and_thinking("I think.");
        step.say.push(Part::Text(text.into()));
        step
    };
    let script = Script::of_steps([step("One."), step("Two."), step("Three.")]);
    let world = World::of(Dialect::Anthropic, script);
    let world = world.model("claude-opus-5-6").effort("high").start().await;
    let mut asked = request("Begin.");
    for (system, said) in [
        ("Be kind.", "One."),
        ("Be brief.", "Two."),
        ("Be brief.", "Three."),
    ] {
        asked.system = system.into();
        let reply = ask(&world.gateway, asked.clone()).await.unwrap();
        assert!(format!("{:?}", reply.content).contains(said), "{reply:?}");
        let content = reply.content;
        asked.messages.extend([
            Message {
                role: Role::Assistant,
                content,
            },
            user("Go on."),
        ]);
    }
    let statuses: Vec<u16> = world.provider.bill().iter().map(|it| it.status).collect();
    assert_eq!(
        statuses,
        [200, 400, 200, 200],
        "the old thinking is refused once"
    );
}
