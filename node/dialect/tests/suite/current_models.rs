//! What clients of every dialect say, written for models of 2026 and judged by the scripted dialects.

use aiex_dialect::{Dialect, Quirks};
use aiex_scripted_dialects::{Dialect as Server, signature};
use serde_json::{Value, json};

/// Reads a client's body, writes it for a provider, and lets the provider's model judge it.
fn written(client: Dialect, body: &Value, provider: Dialect, model: &str) -> Value {
    let mut request = client.parse_request(body.to_string().as_bytes()).unwrap();
    request.model = model.into();
    let body = provider.write_request(&request, Quirks::default()).unwrap();
    let body: Value = serde_json::from_slice(&body).unwrap();
    let server = match provider {
        Dialect::OpenaiChat => Server::OpenAi,
        Dialect::OpenaiResponses => Server::Responses,
        Dialect::Anthropic => Server::Anthropic,
        Dialect::Gemini => Server::Gemini,
        Dialect::Ollama => Server::Ollama,
    };
    let path = format!("/v1beta/models/{model}:generateContent");
    let judged = server.read(&body, &path.parse().unwrap());
    assert!(judged.is_ok(), "{judged:?}\nof {body}");
    body
}

#[test]
fn thinking_without_text_comes_home_as_thinking() {
    let signature = signature("I think.", "");
    let call = json!({"type": "tool_use", "id": "c", "name": "read", "input": {}});
    let redacted = json!({"type": "redacted_thinking", "data": "c2VjcmV0"});
    let thinking = json!({"type": "thinking", "thinking": "", "signature": signature});
    let answer = json!({"id": "m", "model": "claude", "type": "message", "role": "assistant",
        "content": [redacted, thinking, call], "stop_reason": "tool_use", "usage": {}});
    let reply = Dialect::Anthropic.parse_reply(answer.to_string().as_bytes(), "s");
    // Codex keeps the items and sends them back with the result
    let told = Dialect::OpenaiResponses
        .write_reply(&reply.unwrap())
        .unwrap();
    let told: Value = serde_json::from_slice(&told).unwrap();
    let mut input = vec![json!({"role": "user", "content": "x"})];
    input.extend(told["output"].as_array().unwrap().iter().cloned());
    let id = &told["output"][2]["call_id"];
    input.push(json!({"type": "function_call_output", "call_id": id, "output": "r"}));
    let body = json!({"model": "large", "input": input});
    let sent = written(
        Dialect::OpenaiResponses,
        &body,
        Dialect::Anthropic,
        "claude-opus-4-8",
    );
    let content = &sent["messages"][1]["content"];
    assert_eq!((&content[0], &content[1]), (&redacted, &thinking));
}

#[test]
fn instructions_in_mid_conversation_become_words_of_the_user() {
    let body = json!({"model": "large", "instructions": "Be kind.", "input": [
        {"role": "developer", "content": "Ask before you write."},
        {"role": "user", "content": "x"},
        {"role": "assistant", "content": "y"},
        {"role": "developer", "content": "Write freely."},
        {"role": "user", "content": "z"}]});
    for (provider, model) in [
        (Dialect::Anthropic, "claude-opus-5-6"),
        (Dialect::Gemini, "gemini-4"),
    ] {
        let sent = written(Dialect::OpenaiResponses, &body, provider, model).to_string();
        let late = sent.find("<instructions>\\nWrite freely.").unwrap();
        assert!(late > sent.find("\"y\"").unwrap() && late < sent.find("\"z\"").unwrap());
        assert_eq!(sent.matches("<instructions>").count(), 1, "{sent}");
    }
}

#[test]
fn a_tool_that_may_wait_is_a_tool() {
    let tool = json!({"name": "later", "defer_loading": true, "input_schema": {"type": "object"}});
    let body = json!({"model": "large", "max_tokens": 9, "tools": [tool],
        "messages": [{"role": "user", "content": "x"}]});
    let sent = written(Dialect::Anthropic, &body, Dialect::Ollama, "qwen3");
    assert_eq!(sent["tools"][0]["function"]["name"], "later");
}

#[test]
fn an_answer_of_thinking_alone_is_left_out() {
    let thinking = json!({"type": "thinking", "thinking": "", "signature": signature("x", "")});
    let said = json!({"type": "text", "text": "Half"});
    let body = |content: Value| {
        json!({"model": "large", "max_tokens": 9, "messages": [
            {"role": "user", "content": "x"},
            {"role": "assistant", "content": content},
            {"role": "user", "content": "y"}]})
    };
    for (content, left) in [
        (json!([thinking]), 0),
        (json!([thinking, said, thinking]), 2),
    ] {
        let sent = written(
            Dialect::Anthropic,
            &body(content),
            Dialect::Anthropic,
            "claude-opus-5",
        );
        let answer = sent["messages"]
            .as_array()
            .unwrap()
            .iter()
            .find(|it| it["role"] == "assistant");
        let blocks = answer.map_or(0, |it| it["content"].as_array().unwrap().len());
        assert_eq!(blocks, left, "{sent}");
    }
}

#[test]
fn open_schemas_and_idle_penalties_are_no_obstacle() {
    let schema =
        json!({"type": "object", "properties": {"a": {"type": "object", "properties": {}}}});
    let format = json!({"type": "json_schema", "json_schema": {"name": "n", "schema": schema}});
    let user = json!([{"role": "user", "content": "x"}]);
    let body = json!({"model": "large", "messages": user, "response_format": format,
        "presence_penalty": 0, "frequency_penalty": 0.0});
    for (provider, model) in [
        (Dialect::Anthropic, "claude-opus-5-6"),
        (Dialect::Gemini, "gemini-4"),
    ] {
        written(Dialect::OpenaiChat, &body, provider, model);
    }
}

#[test]
fn ollama_reads_its_thoughts_while_it_works() {
    let call = |id: &str| json!([{"id": id, "type": "function", "function": {"name": "read", "arguments": "{}"}}]);
    let thought = |text: &str, id: &str| json!({"role": "assistant", "content": null, "reasoning_content": text, "tool_calls": call(id)});
    let result = |id: &str| json!({"role": "tool", "tool_call_id": id, "content": "r"});
    let body = json!({"model": "large", "messages": [
        {"role": "user", "content": "x"}, thought("Old plan.", "a"), result("a"),
        {"role": "assistant", "content": "Done."},
        {"role": "user", "content": "y"}, thought("New plan.", "b"), result("b")]});
    let sent = written(Dialect::OpenaiChat, &body, Dialect::Ollama, "qwen3").to_string();
    assert!(
        sent.contains("New plan.") && !sent.contains("Old plan."),
        "{sent}"
    );
    assert!(sent.contains(r#""truncate":false"#), "{sent}");
}

#[test]
fn thinking_needs_no_thinking_before_it_and_no_force_beside_it() {
    let call =
        json!({"id": "a", "type": "function", "function": {"name": "read", "arguments": "{}"}});
    let tools = json!([{"type": "function", "function": {"name": "read", "parameters": {"type": "object"}}}]);
    let messages = json!([{"role": "user", "content": "x"}, {"role": "assistant", "tool_calls": [call]},
        {"role": "tool", "tool_call_id": "a", "content": "r"}]);
    let mut body =
        json!({"model": "large", "reasoning_effort": "high", "tools": tools, "messages": messages});
    let sent = written(
        Dialect::OpenaiChat,
        &body,
        Dialect::Anthropic,
        "claude-opus-4-8",
    );
    assert_eq!(sent["thinking"]["type"], "adaptive");
    body["tool_choice"] = json!("required");
    let sent = written(
        Dialect::OpenaiChat,
        &body,
        Dialect::Anthropic,
        "claude-opus-4-8",
    );
    assert_eq!(sent["thinking"], Value::Null);
}
