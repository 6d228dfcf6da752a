//! Rules that real providers have and that no schema tells, each once broken and once kept.
#![allow(
    clippy::unwrap_used,
    reason = "a failed step of a test is a failed test"
)]

use aiex_scripted_dialects::Dialect;
use serde_json::{Value, json};

/// The message of the refusal; empty for a good request.
fn refused(dialect: Dialect, body: &Value) -> String {
    let path = "/v1beta/models/m:generateContent".parse().unwrap();
    let refusal = dialect.read(body, &path).err();
    refusal.map_or_else(String::new, |refusal| refusal.message)
}

fn check(dialect: Dialect, cases: &[(Value, &str)]) {
    for (body, expected) in cases {
        let message = refused(dialect, body);
        let right = match expected.is_empty() {
            true => message.is_empty(),
            false => message.contains(expected),
        };
        assert!(right, "{body}\nsays {message:?}");
    }
}

#[test]
fn anthropic() {
    let user = json!({"role": "user", "content": "x"});
    let ask = |messages: Value| json!({"model": "m", "max_tokens": 9, "messages": messages});
    let said = |content: Value| ask(json!([{"role": "user", "content": content}]));
    let with = |name: &str, value: Value| {
        let mut body = ask(json!([user]));
        body[name] = value;
        body
    };
    let image = |kind: &str, data: &str| {
        said(
            json!([{"type": "image", "source": {"type": "base64", "media_type": kind, "data": data}}]),
        )
    };
    let tool = |name: &str| json!([{"name": name, "input_schema": {"type": "object"}}]);
    let begun = |text: &str| ask(json!([user, {"role": "assistant", "content": text}]));
    let call = json!({"role": "assistant", "content": [{"type": "tool_use", "id": "a", "name": "f", "input": {}}]});
    let result = json!({"role": "user", "content": [{"type": "tool_result", "tool_use_id": "a"}]});
    let pdf = json!([{"type": "document", "source": {"type": "base64", "media_type": "application/pdf", "data": "JVBE"}}]);
    check(
        Dialect::Anthropic,
        &[
            (image("image/png", "iVBORw"), ""),
            (said(pdf), ""),
            (image("image/jpg", "/9j/4A"), "Input should be 'image/jpeg'"),
            (
                image("image/png", "/9j/4A"),
                "appears to be a image/jpeg image",
            ),
            (with("stop_sequences", json!(["END"])), ""),
            (with("stop_sequences", json!(["\n"])), "non-whitespace"),
            (with("tools", tool(&"x".repeat(128))), ""),
            (with("tools", tool("a.b")), "should match pattern"),
            (begun("It is"), ""),
            (begun("It is "), "trailing whitespace"),
            (said(json!(" ")), "non-whitespace text"),
            (
                said(json!([{"type": "text", "text": " "}, {"type": "text", "text": "x"}])),
                "",
            ),
            (ask(json!([user, call, result])), ""),
            (
                ask(json!([user, call, result, call, result])),
                "ids must be unique",
            ),
        ],
    );
}

#[test]
fn openai() {
    let user = json!({"role": "user", "content": "x"});
    let tool = |name: &str, parameters: Value| {
        let function = json!({"name": name, "parameters": parameters});
        json!({"model": "m", "messages": [user], "tools": [{"type": "function", "function": function}]})
    };
    let empty = json!({"type": "object", "properties": {}});
    let shown =
        json!([{"type": "image_url", "image_url": {"url": "data:image/png;base64,iVBORw"}}]);
    let call = json!({"id": "a", "type": "function", "function": {"name": "f", "arguments": "{}"}});
    let result = json!({"role": "tool", "tool_call_id": "a", "content": shown});
    check(
        Dialect::OpenAi,
        &[
            (tool(&"x".repeat(64), empty.clone()), ""),
            (tool(&"x".repeat(65), empty.clone()), "string too long"),
            (tool("a.b", empty), "does not match pattern"),
            (tool("f", json!({"type": "object"})), "missing properties"),
            (
                json!({"model": "m", "messages": [{"role": "user", "content": shown}]}),
                "",
            ),
            (
                json!({"model": "m", "messages": [user, {"role": "assistant", "tool_calls": [call]}, result]}),
                "only allowed for messages with role 'user'",
            ),
            (
                json!({"model": "m", "messages": [user], "tool_choice": "auto"}),
                "only allowed when 'tools' are specified",
            ),
        ],
    );
}

#[test]
fn gemini() {
    let tool = |name: &str| json!({"contents": [{"parts": [{"text": "x"}]}], "tools": [{"functionDeclarations": [{"name": name}]}]});
    check(
        Dialect::Gemini,
        &[
            (tool("a.b-c"), ""),
            (tool("7zip"), "Must start with a letter"),
            (tool(&"x".repeat(65)), "maximum length of 64"),
        ],
    );
}
