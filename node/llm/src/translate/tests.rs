//! What the agent asks reaches every dialect, and what models say comes back.

use super::*;
use crate::request::ToolSpec;
use aiex_dialect::Quirks;
use aiex_session::Task;
use serde_json::{Value, json};

fn asked(messages: Vec<aiex_session::Message>) -> ModelRequest {
    ModelRequest {
        wants_long_cache: false,
        model: "m".into(),
        system: "be brief".into(),
        messages,
        tools: vec![ToolSpec {
            name: "read".into(),
            description: "reads".into(),
            input_schema: json!({"type": "object"}).into(),
        }],
        output_tokens_max: 4_096,
        temperature: Some(0.7),
        call_id: "c".into(),
        task: Task::ask("x"),
        workspace_id: String::new(),
        payer: crate::Payer::default(),
        prompt_tokens: 0,
    }
}

fn message(role: aiex_session::Role, content: Vec<ContentBlock>) -> aiex_session::Message {
    aiex_session::Message { role, content }
}

fn text(text: &str) -> ContentBlock {
    ContentBlock::Text { text: text.into() }
}

fn call(id: &str) -> ContentBlock {
    ContentBlock::ToolUse {
        id: id.into(),
        name: "read".into(),
        arguments: "{\"p\": 1.0}".into(),
    }
}

fn result(id: &str) -> ContentBlock {
    ContentBlock::ToolResult {
        failed_step: None,
        id: id.into(),
        output: "no".into(),
        is_error: true,
    }
}

fn thought(signature: Option<&str>) -> ContentBlock {
    ContentBlock::Thinking {
        text: "hm".into(),
        signature: signature.map(str::to_owned),
    }
}

fn written(
    dialect: Dialect,
    messages: Vec<aiex_session::Message>,
    options: &ProviderConfig,
) -> Value {
    let request = request("large", &asked(messages), options).unwrap();
    let body = dialect.write_request(&request, Quirks::default()).unwrap();
    serde_json::from_slice(&body).unwrap()
}

fn options() -> ProviderConfig {
    ProviderConfig::new("p", crate::config::Dialect::Anthropic, "http://h")
}

/// A turn with a signed thought, a call and its result behind a later remark.
fn conversation() -> Vec<aiex_session::Message> {
    use aiex_session::Role::{Assistant, User};
    vec![
        message(User, vec![text("read it")]),
        message(Assistant, vec![thought(Some("s+/=")), call("t1")]),
        message(User, vec![text("and now"), result("t1")]),
    ]
}

#[test]
fn the_stable_prefix_is_marked_for_the_cache() {
    let mark = json!({"type": "ephemeral"});
    let body = written(Dialect::Anthropic, conversation(), &options());
    assert_eq!(body["system"][0]["cache_control"], mark);
    assert_eq!(body["tools"][0]["cache_control"], mark);
    let last = &body["messages"][2]["content"];
    assert_eq!(
        (&last[0]["type"], &last[0]["cache_control"]),
        (&json!("tool_result"), &Value::Null)
    );
    assert_eq!(
        (&last[1]["text"], &last[1]["cache_control"]),
        (&json!("and now"), &mark)
    );
    assert_eq!(body["messages"][1]["content"][0]["signature"], "s+/=");
    assert_eq!(body["temperature"], 0.7, "as people write it");
    let unmarked = ProviderConfig {
        prompt_cache: false,
        ..options()
    };
    let body = written(Dialect::Anthropic, conversation(), &unmarked);
    assert!(!body.to_string().contains("cache_control"));
}

#[test]
fn every_dialect_is_asked_for_the_same() {
    for dialect in Dialect::ALL {
        let body = written(dialect, conversation(), &options()).to_string();
        for said in ["be brief", "read it", "and now", "reads"] {
            assert!(body.contains(said), "{dialect}: {body}");
        }
    }
}

#[test]
fn thinking_is_asked_for_within_the_output_limit() {
    let thinking = |messages, tokens| {
        let options = ProviderConfig {
            thinking_tokens: Some(tokens),
            ..options()
        };
        written(Dialect::Anthropic, messages, &options)["thinking"].clone()
    };
    let budget = json!({"type": "enabled", "budget_tokens": 2_048});
    assert_eq!(thinking(conversation(), 10_000), budget);
    assert_eq!(
        thinking(conversation(), 1_000),
        Value::Null,
        "below the least"
    );
    let mut foreign = conversation();
    foreign[1].content.remove(0);
    assert_eq!(
        thinking(foreign, 2_000),
        Value::Null,
        "the open call was made without thinking"
    );
}

#[test]
fn what_a_session_keeps_goes_back_to_its_provider_alone() {
    for home in Dialect::ALL {
        let reply = Reply {
            content: vec![
                Block::Thinking {
                    text: "hm".into(),
                    signature: Some(Signature {
                        dialect: home,
                        value: "{\"sealed\":1}".into(),
                    }),
                },
                Block::ToolUse {
                    id: "t1".into(),
                    name: "read".into(),
                    arguments: String::new(),
                },
            ],
            stop: Stop::ToolUse,
            ..Reply::default()
        };
        let answer = answer(reply).unwrap();
        let ContentBlock::ToolUse { arguments, .. } = &answer.content[1] else {
            panic!("{answer:?}");
        };
        assert_eq!(
            (arguments.as_str(), answer.stop),
            ("{}", StopReason::ToolUse)
        );
        let messages = vec![message(aiex_session::Role::Assistant, answer.content)];
        for provider in [Dialect::Anthropic, Dialect::OpenaiResponses] {
            let body = written(provider, messages.clone(), &options()).to_string();
            assert_eq!(
                body.contains("sealed"),
                provider == home,
                "{home} to {provider}"
            );
        }
    }
}

#[test]
fn refusals_keep_their_meaning() {
    let mean = |kind| {
        let refusal = Refusal {
            retry_after_ms: Some(5),
            ..Refusal::new(kind, "x")
        };
        refused(refusal).kind
    };
    let retry_after_ms = Some(5);
    assert_eq!(
        mean(RefusalKind::RateLimited),
        ErrorKind::RateLimited { retry_after_ms }
    );
    assert_eq!(
        mean(RefusalKind::Overloaded),
        ErrorKind::Overloaded { retry_after_ms }
    );
    assert_eq!(
        mean(RefusalKind::TooLarge),
        ErrorKind::ContextTooLong {
            window_tokens: None
        }
    );
    assert_eq!(mean(RefusalKind::Permission), ErrorKind::Auth);
}
