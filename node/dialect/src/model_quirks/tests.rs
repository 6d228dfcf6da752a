//! Requests that newer models refuse, asked again until the scripted dialects take them.

use super::*;
use aiex_scripted_dialects::Dialect as Server;
use http::HeaderMap;
use serde_json::{Value, json};

const fn server(dialect: Dialect) -> Server {
    match dialect {
        Dialect::OpenaiChat => Server::OpenAi,
        Dialect::OpenaiResponses => Server::Responses,
        Dialect::Anthropic => Server::Anthropic,
        Dialect::Gemini => Server::Gemini,
        Dialect::Ollama => Server::Ollama,
    }
}

/// What the server says to a body; none when it takes it.
fn refused(dialect: Dialect, model: &str, body: &[u8]) -> Option<Refusal> {
    let body: Value = serde_json::from_slice(body).unwrap();
    let path = format!("/v1beta/models/{model}:generateContent");
    let told = server(dialect).read(&body, &path.parse().unwrap()).err()?;
    let text = told.body(server(dialect), "req_1").to_string();
    Some(Refusal::from_provider(
        told.status,
        &HeaderMap::new(),
        text.as_bytes(),
    ))
}

/// A plain question with `more`.
fn question(dialect: Dialect, model: &str, more: &Value) -> Bytes {
    let mut body = match dialect {
        Dialect::Gemini => json!({"contents": [{"role": "user", "parts": [{"text": "x"}]}]}),
        Dialect::OpenaiResponses => json!({"model": model, "input": "x"}),
        Dialect::Anthropic => {
            json!({"model": model, "max_tokens": 9, "messages": [{"role": "user", "content": "x"}]})
        }
        _ => json!({"model": model, "messages": [{"role": "user", "content": "x"}]}),
    };
    for (name, value) in more.as_object().unwrap() {
        body[name] = value.clone();
    }
    Bytes::from(body.to_string())
}

/// Asks until the body is taken, and gives it with the number of refusals.
fn taught(lessons: &mut Lessons, dialect: Dialect, model: &str, body: &Bytes) -> (Value, usize) {
    for refusals in 0..9 {
        let sent = lessons.apply(dialect, body.clone(), false);
        let Some(refusal) = refused(dialect, model, &sent) else {
            return (serde_json::from_slice(&sent).unwrap(), refusals);
        };
        let learnt = lessons.learn(dialect, &refusal, &sent, false);
        assert!(learnt, "{refusal}\nteaches nothing about {sent:?}");
    }
    panic!("{body:?} is never taken");
}

/// `more` is refused by the model, healed into `expected`, and right at once the next time.
fn check(dialect: Dialect, model: &str, more: &Value, expected: &Value) {
    let body = question(dialect, model, more);
    let mut lessons = Lessons::default();
    let (sent, refusals) = taught(&mut lessons, dialect, model, &body);
    assert!(refusals > 0, "{model} takes {more}");
    for (name, value) in expected.as_object().unwrap() {
        assert_eq!(&sent[name], value, "{name} of {sent} for {model}");
    }
    assert_eq!(taught(&mut lessons, dialect, model, &body).1, 0);
    let plain = question(dialect, model, &json!({}));
    assert_eq!(lessons.apply(dialect, plain.clone(), false), plain);
}

#[test]
fn claude_is_asked_without_what_it_refuses() {
    let tools = json!([{"name": "f", "input_schema": {"type": "object"}}]);
    let newest = "claude-opus-5-6";
    for (dialect, model, more, expected) in [
        (
            Dialect::Anthropic,
            newest,
            json!({"temperature": 0, "top_k": 5}),
            json!({"temperature": null, "top_k": null, "max_tokens": 9}),
        ),
        (
            Dialect::Anthropic,
            newest,
            json!({"max_tokens": 9000, "thinking": {"type": "enabled", "budget_tokens": 5000, "display": "summarized"}}),
            json!({"thinking": {"type": "adaptive", "display": "summarized"}, "output_config": {"effort": "medium"}}),
        ),
        (
            Dialect::Anthropic,
            newest,
            json!({"thinking": {"type": "disabled"}}),
            json!({"thinking": null, "output_config": {"effort": "low"}}),
        ),
        (
            Dialect::Anthropic,
            "claude-haiku-4-5",
            json!({"thinking": {"type": "adaptive"}}),
            json!({"thinking": null}),
        ),
        (
            Dialect::Anthropic,
            newest,
            json!({"tools": tools, "tool_choice": {"type": "tool", "name": "f", "disable_parallel_tool_use": true}}),
            json!({"tools": tools, "tool_choice": {"type": "auto", "disable_parallel_tool_use": true}}),
        ),
        (
            Dialect::Anthropic,
            "claude-sonnet-4-5",
            json!({"max_tokens": 128_000}),
            json!({"max_tokens": 64_000}),
        ),
    ] {
        check(dialect, model, &more, &expected);
    }
}

#[test]
fn the_others_are_asked_without_what_they_refuse() {
    for (dialect, model, more, expected) in [
        (
            Dialect::OpenaiChat,
            "gpt-6",
            json!({"temperature": 0, "top_p": 0.5, "reasoning_effort": "minimal", "max_tokens": 50}),
            json!({"temperature": null, "top_p": null, "reasoning_effort": "low", "max_completion_tokens": 50}),
        ),
        (
            Dialect::OpenaiResponses,
            "gpt-6-astra",
            json!({"reasoning": {"effort": "none", "summary": "auto"}}),
            json!({"reasoning": {"effort": "low", "summary": "auto"}}),
        ),
        (
            Dialect::Gemini,
            "gemini-3.7-flash",
            json!({"generationConfig": {"presencePenalty": 0.1, "frequencyPenalty": 0.2, "thinkingConfig": {"thinkingLevel": "MINIMAL"}}}),
            json!({"generationConfig": {"thinkingConfig": {"thinkingLevel": "LOW"}}}),
        ),
        (
            Dialect::Gemini,
            "gemini-2.5-flash",
            json!({"generationConfig": {"topK": 3, "thinkingConfig": {"thinkingLevel": "LOW"}}}),
            json!({"generationConfig": {"topK": 3}}),
        ),
        (
            Dialect::Gemini,
            "gemini-2.5-pro",
            json!({"generationConfig": {"thinkingConfig": {"thinkingBudget": 0}}}),
            json!({"generationConfig": {"thinkingConfig": {"thinkingBudget": 128}}}),
        ),
        (
            Dialect::Ollama,
            "gemma3:4b",
            json!({"think": "high", "stream": false}),
            json!({"think": null, "stream": false}),
        ),
    ] {
        check(dialect, model, &more, &expected);
    }
}

#[test]
fn a_client_s_own_mistake_and_what_an_answer_means_teach_nothing() {
    let body = question(
        Dialect::OpenaiChat,
        "m",
        &json!({"temperature": 3, "stop": ["x"], "store": true, "user": "u", "tool_choice": "required", "response_format": {"type": "json_object"}}),
    );
    for message in [
        "Invalid 'temperature': must be less than or equal to 2",
        "Unsupported parameter: 'stop' is not supported with this model.",
        "'response_format' of type 'json_object' is not supported with this model.",
        "Invalid 'messages': empty array.",
        "Tool choice 'read' not found in 'tools' parameter, tool_choice.",
        "The file could not be stored for this user.",
    ] {
        let refusal = Refusal::new(RefusalKind::Invalid, message);
        let mut lessons = Lessons::default();
        assert!(
            !lessons.learn(Dialect::OpenaiChat, &refusal, &body, false),
            "{message}"
        );
    }
}

#[test]
fn tools_beside_reasoning_go_to_responses_or_without_reasoning() {
    let function = json!({"name": "f", "parameters": {"type": "object", "properties": {}}});
    let tools = json!([{"type": "function", "function": function}]);
    let body = question(Dialect::OpenaiChat, "gpt-5.6", &json!({"tools": tools}));
    let refusal = refused(Dialect::OpenaiChat, "gpt-5.6", &body).unwrap();
    let mut lessons = Lessons::default();
    assert!(lessons.learn(Dialect::OpenaiChat, &refusal, &body, true));
    assert!(lessons.wants_responses());
    // a server between that has chat completions alone
    assert!(lessons.miss_responses() && !lessons.wants_responses());
    assert!(!Lessons::default().miss_responses());
    let (sent, _) = taught(&mut lessons, Dialect::OpenaiChat, "gpt-5.6", &body);
    assert_eq!(
        (&sent["reasoning_effort"], &sent["tools"]),
        (&json!("none"), &tools)
    );
}

#[test]
fn an_answer_that_was_begun_is_gone_on_with() {
    let begun =
        json!([{"role": "user", "content": "x"}, {"role": "assistant", "content": "It is"}]);
    let body = question(
        Dialect::Anthropic,
        "claude-opus-5",
        &json!({"messages": begun}),
    );
    let (sent, _) = taught(
        &mut Lessons::default(),
        Dialect::Anthropic,
        "claude-opus-5",
        &body,
    );
    assert_eq!(sent["messages"][1], begun[1]);
    assert_eq!(sent["messages"][2]["role"], "user");
    let parts = |text: &str| json!([{"text": text}]);
    let begun =
        json!([{"role": "user", "parts": parts("x")}, {"role": "model", "parts": parts("y")}]);
    let body = question(Dialect::Gemini, "gemini-4", &json!({"contents": begun}));
    taught(&mut Lessons::default(), Dialect::Gemini, "gemini-4", &body);
    // the client speaks the provider's dialect and hears what the provider says
    let refusal = refused(Dialect::Gemini, "gemini-4", &body).unwrap();
    assert!(!Lessons::default().learn(Dialect::Gemini, &refusal, &body, true));
}

#[test]
fn reasoning_of_another_account_is_left_out_from_then_on() {
    let call = json!({"type": "tool_use", "id": "c", "name": "f", "input": {}});
    let thinking = json!({"type": "thinking", "thinking": "", "signature": "sig+/of-elsewhere"});
    let conversation = |blocks: Value| {
        json!({"max_tokens": 9, "messages": [
            {"role": "user", "content": "x"},
            {"role": "assistant", "content": [thinking]},
            {"role": "user", "content": "y"},
            {"role": "assistant", "content": blocks},
            {"role": "user", "content": [{"type": "tool_result", "tool_use_id": "c", "content": "r"}]}]})
    };
    let more = conversation(json!([thinking, call]));
    let body = question(Dialect::Anthropic, "claude-opus-5-6", &more);
    let mut lessons = Lessons::default();
    let (sent, _) = taught(&mut lessons, Dialect::Anthropic, "claude-opus-5-6", &body);
    assert_eq!(sent["messages"].as_array().unwrap().len(), 4);
    assert_eq!(sent["messages"][2]["content"], json!([call]));
    let (_, refusals) = taught(&mut lessons, Dialect::Anthropic, "claude-opus-5-6", &body);
    assert_eq!(refusals, 0, "the conversation pays once");

    let sealed =
        json!({"type": "reasoning", "id": "rs_1", "summary": [], "encrypted_content": "elsewhere"});
    let call = json!({"type": "function_call", "id": "fc_1", "call_id": "c", "name": "f", "arguments": "{}"});
    let result = json!({"type": "function_call_output", "call_id": "c", "output": "r"});
    let user = json!({"role": "user", "content": "x"});
    let more = json!({"input": [user, sealed, call, result]});
    let body = question(Dialect::OpenaiResponses, "m", &more);
    let (sent, _) = taught(
        &mut Lessons::default(),
        Dialect::OpenaiResponses,
        "m",
        &body,
    );
    assert_eq!(sent["input"][1]["id"], Value::Null, "{sent}");
}

#[test]
fn a_limit_of_output_makes_room_for_the_conversation() {
    let message = "input length and `max_tokens` exceed context limit: 150000 + 64000 > 200000, decrease input length or `max_tokens` and try again";
    let body = question(Dialect::Anthropic, "m", &json!({"max_tokens": 64_000}));
    let text =
        json!({"type": "error", "error": {"type": "invalid_request_error", "message": message}});
    let refusal = Refusal::from_provider(400, &HeaderMap::new(), text.to_string().as_bytes());
    let mut lessons = Lessons::default();
    assert!(lessons.learn(Dialect::Anthropic, &refusal, &body, false));
    let sent = lessons.apply(Dialect::Anthropic, body, false);
    assert!(String::from_utf8_lossy(&sent).contains(r#""max_tokens":32000"#));
    // it does not fit even so: the client shortens the conversation
    assert!(!lessons.learn(Dialect::Anthropic, &refusal, &sent, false));
    assert_eq!(refusal.kind, RefusalKind::TooLarge);
}
