//! Models behind OpenRouter and Vertex AI.

use aiex_dialect::{
    Dialect, Lessons, Message, Quirks, Refusal, RefusalKind, Reply, Request, Role, StreamReader,
};
use bytes::Bytes;
use serde_json::{Value, json};

const CHAT: Dialect = Dialect::OpenaiChat;

fn refusal(error: &Value) -> Refusal {
    Refusal::from_provider(
        400,
        &http::HeaderMap::new(),
        json!({"error": error}).to_string().as_bytes(),
    )
}

#[test]
fn sealed_reasoning_goes_back_whole_until_a_server_refuses_it() {
    let detail = |text, seal| json!([{"type": "reasoning.text", "index": 0, "text": text, "signature": seal}]);
    let extra = json!({"google": {"thought_signature": "b3du"}});
    let call = json!({"id": "c7", "function": {"name": "grep", "arguments": "{}"}, "extra_content": extra});
    let (mut reader, mut events) = (StreamReader::new(CHAT, "s"), Vec::new());
    for choice in [
        json!({"delta": {"reasoning_details": detail("Search ", "")}}),
        json!({"delta": {"reasoning_details": detail("first.", "")}}),
        json!({"delta": {"tool_calls": [call]}}),
        json!({"delta": {"reasoning_details": detail("", "c2ln")}, "finish_reason": "tool_calls"}),
    ] {
        let frame = format!("data: {}\n\n", json!({"choices": [choice]}));
        reader.feed(frame.as_bytes(), &mut events).unwrap();
    }
    reader.finish(&mut events).unwrap();
    let answer = Message {
        role: Role::Assistant,
        content: Reply::from_events(events).unwrap().content,
    };
    let request = Request {
        messages: vec![Message::text(Role::User, "find it"), answer],
        ..Request::default()
    };
    let body = Bytes::from(CHAT.write_request(&request, Quirks::default()).unwrap());
    let sent = &serde_json::from_slice::<Value>(&body).unwrap()["messages"][1];
    assert_eq!(sent["reasoning_details"], detail("Search first.", "c2ln"));
    assert_eq!(sent["tool_calls"][0]["extra_content"], extra);

    let mut lessons = Lessons::default();
    let unknown = refusal(&json!({"message": "unknown property reasoning_details"}));
    assert!(lessons.learn(CHAT, &unknown, &body, false));
    let bare = String::from_utf8(lessons.apply(CHAT, body, false).to_vec()).unwrap();
    assert!(
        bare.contains("grep") && !bare.contains("signature"),
        "{bare}"
    );
}

#[test]
fn cache_marks_reach_only_the_models_that_need_them() {
    let mark = json!({"type": "ephemeral", "ttl": "1h"});
    let body = json!({"model": "m", "max_tokens": 9,
        "system": [{"type": "text", "text": "Be brief.", "cache_control": mark}],
        "messages": [
            {"role": "user", "content": "find it"},
            {"role": "assistant", "content": [{"type": "tool_use", "id": "c", "name": "grep", "input": {}}]},
            {"role": "user", "content": [{"type": "tool_result", "tool_use_id": "c", "content": "a.ex", "cache_control": mark}]}]});
    let request = Dialect::Anthropic
        .parse_request(body.to_string().as_bytes())
        .unwrap();
    for cache_marks in [true, false] {
        let quirks = Quirks {
            cache_marks,
            ..Quirks::default()
        };
        let sent: Value =
            serde_json::from_slice(&CHAT.write_request(&request, quirks).unwrap()).unwrap();
        let marked =
            [0, 1, 3].map(|at| sent["messages"][at]["content"][0]["cache_control"] == mark);
        assert_eq!(marked, [cache_marks, false, cache_marks], "{sent}");
    }
}

#[test]
fn the_upstream_reason_is_told_in_any_form() {
    let inner = json!({"error": {"message": "no room", "code": "context_length_exceeded"}});
    for (raw, kind) in [
        (json!(inner.to_string()), RefusalKind::TooLarge),
        (inner, RefusalKind::TooLarge),
        (json!({"message": "no room"}), RefusalKind::Invalid),
        (json!("no room"), RefusalKind::Invalid),
    ] {
        let told = refusal(&json!({"message": "Upstream failed", "metadata": {"raw": raw}}));
        assert_eq!(told.kind, kind);
        assert!(
            told.message.ends_with("Upstream failed: no room"),
            "{told:?}"
        );
    }
}

#[test]
fn vertex_has_its_own_addresses_and_bodies() {
    let project = "https://v.example/v1/projects/shop/locations/eu";
    for (dialect, publisher, stream, method) in [
        (Dialect::Gemini, "google", false, "generateContent"),
        (Dialect::Anthropic, "anthropic", false, "rawPredict"),
        (Dialect::Anthropic, "anthropic", true, "streamRawPredict"),
    ] {
        let full = format!("{project}/publishers/{publisher}/");
        for base in [project, &full] {
            assert_eq!(
                dialect.url(base, "m@1", stream),
                format!("{full}models/m@1:{method}")
            );
            assert!(dialect.wants_bearer(base));
            assert_eq!(dialect.token_count_url(base), None);
        }
    }
    assert!(!Dialect::Gemini.wants_bearer("https://v.example/v1/publishers/google"));
    let body = Bytes::from(r#"{"model":"m","max_tokens":1}"#);
    assert_eq!(
        Dialect::Anthropic.body_for("https://a.example", body.clone()),
        body
    );
    assert_eq!(
        Dialect::Anthropic.body_for(project, body),
        r#"{"max_tokens":1,"anthropic_version":"vertex-2023-10-16"}"#
    );
}
