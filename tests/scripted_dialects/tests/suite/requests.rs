//! What each dialect refuses, and that it says why in its own shape.
#![allow(
    clippy::unwrap_used,
    reason = "a failed step of a test is a failed test"
)]

use aiex_scripted_dialects::{Asked, Dialect, Refusal, Speaker};
use serde_json::{Value, json};

fn read(dialect: Dialect, body: &Value) -> Result<Asked, Refusal> {
    let path = "/v1beta/models/m:streamGenerateContent?alt=sse";
    dialect.read(body, &path.parse().unwrap())
}

/// Every body is refused with a 400 or 404 whose message has the words.
fn check(dialect: Dialect, refused: &[(Value, &str)]) {
    for (body, words) in refused {
        let refusal = read(dialect, body).unwrap_err();
        assert!(matches!(refusal.status, 400 | 404));
        let error = refusal.body(dialect, "req_1");
        let message = error["error"]["message"]
            .as_str()
            .or(error["error"].as_str());
        assert!(message.unwrap().contains(words), "{body}\nsays {error}");
    }
}

/// The speakers of a good conversation.
fn speakers(dialect: Dialect, body: &Value) -> Vec<Speaker> {
    let asked = read(dialect, body).unwrap();
    asked.turns.iter().map(|turn| turn.speaker).collect()
}

#[test]
fn chat_completions() {
    let user = json!({"role": "user", "content": "x"});
    let call =
        json!({"id": "c1", "type": "function", "function": {"name": "f", "arguments": "{}"}});
    let called = json!({"role": "assistant", "tool_calls": [call]});
    let result = json!({"role": "tool", "tool_call_id": "c1", "content": "r"});
    let ask = |messages: Value| json!({"model": "m", "messages": messages});
    let good = ask(json!([user, called, result]));
    assert_eq!(
        speakers(Dialect::OpenAi, &good),
        [Speaker::User, Speaker::Assistant, Speaker::Tool]
    );
    let open = json!({"type": "function", "function": {"name": "f", "strict": true, "parameters": {"type": "object", "properties": {"a": {}}}}});
    check(
        Dialect::OpenAi,
        &[
            (json!({"messages": [user]}), "model"),
            (ask(json!([])), "messages"),
            (ask(json!([{"role": "robot", "content": "x"}])), "robot"),
            (
                ask(json!([user, result])),
                "preceding message with 'tool_calls'",
            ),
            (ask(json!([user, called])), "c1"),
            (ask(json!([user, called, user])), "c1"),
            (
                json!({"model": "m", "messages": [user], "tools": []}),
                "empty array",
            ),
            (
                json!({"model": "m", "messages": [user], "tools": [open]}),
                "additionalProperties",
            ),
            (
                json!({"model": "m", "messages": [user], "stream_options": {}}),
                "stream_options",
            ),
        ],
    );
}

#[test]
fn responses() {
    let user = json!({"role": "user", "content": "x"});
    let call = json!({"type": "function_call", "call_id": "c1", "name": "f", "arguments": "{}"});
    let result = json!({"type": "function_call_output", "call_id": "c1", "output": "r"});
    let said = json!({"role": "assistant", "content": [{"type": "output_text", "text": "y"}]});
    let ask = |input: Value| json!({"model": "m", "input": input});
    let good = ask(json!([user, said, call, result]));
    assert_eq!(
        speakers(Dialect::Responses, &good),
        [Speaker::User, Speaker::Assistant, Speaker::Tool],
        "all items of one answer are one turn"
    );
    assert_eq!(
        speakers(Dialect::Responses, &ask(json!("x"))),
        [Speaker::User]
    );
    let of_one_answer = |index: usize| {
        let call_id = format!("c{index}");
        let call = json!({"type": "function_call", "id": format!("fc_0123456789abcdef00{index}000"), "call_id": call_id, "name": "f", "arguments": "{}"});
        [
            call,
            json!({"type": "function_call_output", "call_id": call_id, "output": "r"}),
        ]
    };
    let items = [
        vec![user.clone()],
        of_one_answer(0).into(),
        of_one_answer(1).into(),
    ]
    .concat();
    assert_eq!(
        speakers(Dialect::Responses, &ask(json!(items))),
        [
            Speaker::User,
            Speaker::Assistant,
            Speaker::Tool,
            Speaker::Tool
        ],
        "also when results stand between them"
    );
    let told = json!({"role": "user", "content": [{"type": "output_text", "text": "y"}]});
    check(
        Dialect::Responses,
        &[
            (json!({"input": "x"}), "model"),
            (ask(json!(null)), "input"),
            (ask(json!([{"role": "robot", "content": "x"}])), "robot"),
            (ask(json!([{"type": "dream"}])), "dream"),
            (ask(json!([user, result])), "No tool call found"),
            (ask(json!([user, call])), "No tool output found"),
            (ask(json!([told])), "input_text"),
            (
                ask(json!([{"type": "reasoning", "id": "rs_1", "summary": []}])),
                "not persisted",
            ),
            (
                json!({"model": "m", "input": "x", "max_output_tokens": 2}),
                ">= 16",
            ),
        ],
    );
}

#[test]
fn anthropic() {
    let user = json!({"role": "user", "content": "x"});
    let block = json!({"type": "tool_use", "id": "c1", "name": "f", "input": {}});
    let called = json!({"role": "assistant", "content": [block]});
    let result = json!({"role": "user", "content": [{"type": "tool_result", "tool_use_id": "c1", "content": "r"}]});
    let ask = |messages: Value| json!({"model": "m", "max_tokens": 9, "messages": messages});
    let good = ask(json!([user, called, result]));
    assert_eq!(
        speakers(Dialect::Anthropic, &good),
        [Speaker::User, Speaker::Assistant, Speaker::Tool]
    );
    check(
        Dialect::Anthropic,
        &[
            (json!({"model": "m", "messages": [user]}), "max_tokens"),
            (ask(json!([{"role": "system", "content": "x"}])), "role"),
            (ask(json!([user, result])), "tool_use_id"),
            (ask(json!([user, called, user])), "c1"),
            (ask(json!([called, result])), "first message"),
        ],
    );
}

#[test]
fn gemini() {
    let content = |role: &str, part: Value| json!({"role": role, "parts": [part]});
    let user = content("user", json!({"text": "x"}));
    let call = |signature: &str| {
        content(
            "model",
            json!({"functionCall": {"name": "f", "args": {}}, "thoughtSignature": signature}),
        )
    };
    let skipped = call("skip_thought_signature_validator");
    let result = content(
        "user",
        json!({"functionResponse": {"name": "f", "response": {"r": 1}}}),
    );
    let ask = |contents: Value| json!({"contents": contents});
    assert_eq!(
        speakers(Dialect::Gemini, &ask(json!([user, skipped, result]))),
        [Speaker::User, Speaker::Assistant, Speaker::Tool]
    );
    let unsigned = content("model", json!({"function_call": {"name": "f", "args": {}}}));
    assert!(
        read(Dialect::Gemini, &ask(json!([user, unsigned, result, user]))).is_ok(),
        "only the current turn must be signed"
    );
    let text = content(
        "user",
        json!({"functionResponse": {"name": "f", "response": "r"}}),
    );
    let schema = json!([{"functionDeclarations": [{"name": "f", "parameters": {"type": "OBJECT", "$schema": "x"}}]}]);
    check(
        Dialect::Gemini,
        &[
            (json!({"messages": []}), "Unknown name \"messages\""),
            (ask(json!([])), "contents is not specified"),
            (
                ask(json!([content("assistant", json!({"text": "x"}))])),
                "valid role",
            ),
            (
                ask(json!([content("user", json!({"txt": "x"}))])),
                "Unknown name \"txt\"",
            ),
            (
                ask(json!([content("user", json!({}))])),
                "oneof field 'data'",
            ),
            (ask(json!([user, result])), "immediately after"),
            (
                ask(json!([user, skipped])),
                "number of function response parts",
            ),
            (
                ask(json!([user, skipped, user])),
                "number of function response parts",
            ),
            (
                ask(json!([user, unsigned, result])),
                "missing a thought_signature",
            ),
            (ask(json!([user, call("AAAA"), result])), "Corrupted"),
            (ask(json!([user, skipped, text])), "protobuf.Struct"),
            (json!({"contents": [user], "tools": schema}), "$schema"),
            (
                json!({"contents": [user], "generationConfig": {"responseSchema": {}}}),
                "response_mime_type",
            ),
        ],
    );
}

#[test]
fn ollama() {
    let user = json!({"role": "user", "content": "x"});
    let call = |arguments: Value| json!({"role": "assistant", "tool_calls": [{"function": {"name": "f", "arguments": arguments}}]});
    let ask = |messages: Value| json!({"model": "m", "messages": messages});
    let result = json!({"role": "tool", "tool_name": "f", "content": "r"});
    let good = ask(json!([user, call(json!({})), result]));
    assert_eq!(
        speakers(Dialect::Ollama, &good),
        [Speaker::User, Speaker::Assistant, Speaker::Tool]
    );
    assert!(
        read(Dialect::Ollama, &good).unwrap().stream,
        "unless told otherwise"
    );
    check(
        Dialect::Ollama,
        &[
            (json!({"messages": [user]}), "model is required"),
            (
                ask(json!([{"role": "robot", "content": "x"}])),
                "invalid role",
            ),
            (ask(json!([user, call(json!("{}"))])), "arguments"),
            (ask(json!([{"role": "user", "content": ["x"]}])), "content"),
            (json!({"model": "m", "format": "yaml"}), "invalid format"),
        ],
    );
}
