//! What newer models refuse and older ones take.
#![allow(
    clippy::unwrap_used,
    reason = "a failed step of a test is a failed test"
)]

use aiex_scripted_dialects::{Dialect, Thoughts, signature};
use serde_json::{Value, json};

/// The message of the refusal of `more` beside a plain question; empty for a good request.
fn refused(dialect: Dialect, model: &str, more: &Value) -> String {
    let mut body = match dialect {
        Dialect::Gemini => json!({"contents": [{"role": "user", "parts": [{"text": "x"}]}]}),
        Dialect::Responses => json!({"input": "x"}),
        _ => json!({"max_tokens": 9, "messages": [{"role": "user", "content": "x"}]}),
    };
    if dialect == Dialect::OpenAi {
        body["max_tokens"] = Value::Null;
    }
    for (name, value) in more.as_object().unwrap() {
        body[name] = value.clone();
    }
    body["model"] = json!(model);
    let path = format!("/v1beta/models/{model}:generateContent");
    let refusal = dialect.read(&body, &path.parse().unwrap()).err();
    refusal.map_or_else(String::new, |refusal| refusal.message)
}

/// Each request is refused by the first model, with the words, and taken by the second.
fn check(dialect: Dialect, cases: &[(&str, &str, Value, &str)]) {
    for (newer, older, more, words) in cases {
        let said = refused(dialect, newer, more);
        assert!(said.contains(words), "{newer} {more}\nsays {said:?}");
        assert_eq!(refused(dialect, older, more), "", "{older} {more}");
        assert_eq!(refused(dialect, "m", more), "", "any other name, {more}");
    }
}

#[test]
fn openai() {
    let function = json!({"name": "f", "parameters": {"type": "object", "properties": {}}});
    let tools = json!([{"type": "function", "function": function}]);
    let reasoning = "Function tools with reasoning_effort are not supported";
    check(
        Dialect::OpenAi,
        &[
            (
                "gpt-5.4",
                "gpt-4.1",
                json!({"tools": tools, "reasoning_effort": "low"}),
                reasoning,
            ),
            ("gpt-5.6", "gpt-5.4", json!({"tools": tools}), reasoning),
            (
                "gpt-6",
                "gpt-5.4",
                json!({"temperature": 0}),
                "'temperature' is not supported",
            ),
            (
                "gpt-6-astra",
                "gpt-5.6",
                json!({"reasoning_effort": "none"}),
                "Supported values are: 'low'",
            ),
            (
                "gpt-5.1",
                "gpt-4.1",
                json!({"max_tokens": 9}),
                "Use 'max_completion_tokens'",
            ),
        ],
    );
    check(
        Dialect::Responses,
        &[(
            "gpt-5.6",
            "gpt-5.1",
            json!({"reasoning": {"effort": "minimal"}}),
            "'minimal' is not supported with the 'gpt-5.6' model",
        )],
    );
}

#[test]
fn anthropic() {
    let tools = json!([{"name": "f", "input_schema": {"type": "object"}}]);
    let (newest, old) = ("claude-opus-5-6", "claude-opus-4-5");
    let begun =
        json!([{"role": "user", "content": "x"}, {"role": "assistant", "content": "It is"}]);
    check(
        Dialect::Anthropic,
        &[
            (
                newest,
                old,
                json!({"temperature": 0}),
                "`temperature` is deprecated",
            ),
            (
                newest,
                old,
                json!({"max_tokens": 4096, "thinking": {"type": "enabled", "budget_tokens": 1024}}),
                "thinking.type.enabled",
            ),
            (
                old,
                newest,
                json!({"thinking": {"type": "adaptive"}}),
                "adaptive thinking is not supported",
            ),
            (
                newest,
                "claude-opus-5",
                json!({"thinking": {"type": "disabled"}}),
                "thinking.type.disabled",
            ),
            (
                newest,
                old,
                json!({"tools": tools, "tool_choice": {"type": "any"}}),
                "tool_choice: type",
            ),
            (
                "claude-sonnet-4-6",
                old,
                json!({"messages": begun}),
                "assistant message prefill",
            ),
            (
                old,
                newest,
                json!({"max_tokens": 128_000}),
                "max_tokens: 128000 > 64000",
            ),
        ],
    );
}

#[test]
fn gemini_and_ollama() {
    let level =
        |level: &str| json!({"generationConfig": {"thinkingConfig": {"thinkingLevel": level}}});
    check(
        Dialect::Gemini,
        &[
            (
                "gemini-3.8-flash",
                "gemini-3-pro",
                json!({"generationConfig": {"presencePenalty": 0.5}}),
                "Penalty",
            ),
            (
                "gemini-3.7-flash",
                "gemini-3-flash",
                level("MINIMAL"),
                "level MINIMAL",
            ),
            (
                "gemini-2.5-flash",
                "gemini-3-flash",
                level("LOW"),
                "Thinking level",
            ),
            (
                "gemini-2.5-pro",
                "gemini-2.5-flash",
                json!({"generationConfig": {"thinkingConfig": {"thinkingBudget": 0}}}),
                "Budget 0",
            ),
        ],
    );
    check(
        Dialect::Ollama,
        &[
            (
                "gemma3:27b",
                "qwen3",
                json!({"think": true}),
                "does not support thinking",
            ),
            (
                "gemma3:27b",
                "qwen3",
                json!({"tools": [{"type": "function", "function": {"name": "read"}}]}),
                "does not support tools",
            ),
        ],
    );
}

/// A conversation in which a model has thought, as the caller sends it back.
fn thought(system: &str, signature: &str) -> Value {
    let thinking = json!({"type": "thinking", "thinking": "", "signature": signature});
    json!({"model": "claude-opus-5-6", "max_tokens": 9, "system": system, "messages": [
        {"role": "user", "content": "x"},
        {"role": "assistant", "content": [thinking, {"type": "text", "text": "y"}]},
        {"role": "user", "content": "z"}]})
}

#[test]
fn thinking_is_bound_to_the_conversation_before_it() {
    let read = |body: &Value| Dialect::Anthropic.read(body, &"/v1/messages".parse().unwrap());
    let mut first = thought("Be kind.", "");
    first["messages"].as_array_mut().unwrap().truncate(1);
    let asked = read(&first).unwrap();
    assert_eq!(asked.thoughts, Thoughts::Omitted);
    let signature = signature("I think.", &asked.bound_to);
    assert!(read(&thought("Be kind.", &signature)).is_ok());
    let changed = thought("Be brief.", &signature);
    let refusal = read(&changed).unwrap_err();
    assert!(
        refusal.message.contains("bound to a different"),
        "{refusal:?}"
    );
    let mut dropped = changed;
    dropped["thinking"] =
        json!({"type": "adaptive", "block_binding": {"prefix_mismatch_behavior": "drop_block"}});
    assert!(read(&dropped).is_ok());
}
