//! Quick looks and splices.

use super::*;

#[test]
fn a_look_tells_what_admission_needs() {
    let cases = [
        (
            Dialect::OpenaiChat,
            r#"{"model":"m","max_tokens":5,"messages":[]}"#,
            false,
            Some(5),
        ),
        (
            Dialect::OpenaiChat,
            r#"{"model":"m","max_tokens":5,"max_completion_tokens":7,"stream":true}"#,
            true,
            Some(7),
        ),
        (
            Dialect::OpenaiResponses,
            r#"{"stream":true,"model":"m","max_output_tokens":9,"input":""}"#,
            true,
            Some(9),
        ),
        (
            Dialect::Anthropic,
            r#"{ "model" : "m", "max_tokens" : 8 }"#,
            false,
            Some(8),
        ),
        (
            Dialect::Ollama,
            r#"{"model":"m","options":{"num_predict":-1}}"#,
            true,
            None,
        ),
        (
            Dialect::Ollama,
            r#"{"model":"m","stream":false,"options":{"num_predict":3}}"#,
            false,
            Some(3),
        ),
    ];
    for (dialect, body, stream, limit) in cases {
        let glance = Glance::of(dialect, body.as_bytes()).unwrap();
        assert_eq!(glance.model.as_deref(), Some("m"), "{body}");
        assert_eq!(
            (glance.stream, glance.output_tokens_max),
            (stream, limit),
            "{body}"
        );
    }
    let body = br#"{"contents":[],"generationConfig":{"maxOutputTokens":4}}"#;
    let glance = Glance::of(Dialect::Gemini, body).unwrap();
    assert_eq!(
        (glance.model.as_deref(), glance.output_tokens_max),
        (None, Some(4))
    );
    assert_eq!(glance.splice(body, "other"), &body[..]);
}

#[test]
fn a_splice_changes_the_name_alone() {
    let body = "{\n  \"messages\" : [ {\"role\":\"user\", \"content\":\"model \\\"m\\\" \\u00e9 é\"} ],\n\t\"model\":\"m\\u002f1\" , \"x\":1.0e2}";
    for dialect in [
        Dialect::OpenaiChat,
        Dialect::OpenaiResponses,
        Dialect::Anthropic,
    ] {
        let glance = Glance::of(dialect, body.as_bytes()).unwrap();
        assert_eq!(glance.model.as_deref(), Some("m/1"));
        let spliced = glance.splice(body.as_bytes(), "new \"name\"");
        let expected = body.replace(r#""m\u002f1""#, r#""new \"name\"""#);
        assert_eq!(std::str::from_utf8(&spliced).unwrap(), expected);
    }
}

#[test]
fn a_chat_stream_is_made_to_end_with_its_usage() {
    let cases = [
        (
            r#"{"model":"m","stream":true}"#,
            r#"{"stream_options":{"include_usage":true},"model":"n","stream":true}"#,
        ),
        (
            r#"{"stream_options":null,"model":"m","stream":true}"#,
            r#"{"stream_options":{"include_usage":true},"model":"n","stream":true}"#,
        ),
        (
            r#"{"model":"m","stream":true,"stream_options":{ }}"#,
            r#"{"model":"n","stream":true,"stream_options":{"include_usage":true }}"#,
        ),
        (
            r#"{"model":"m","stream":true,"stream_options":{"x":1}}"#,
            r#"{"model":"n","stream":true,"stream_options":{"include_usage":true,"x":1}}"#,
        ),
        (
            r#"{"model":"m","stream":true,"stream_options":{"include_usage": false}}"#,
            r#"{"model":"n","stream":true,"stream_options":{"include_usage": true}}"#,
        ),
    ];
    for (body, expected) in cases {
        let glance = Glance::of(Dialect::OpenaiChat, body.as_bytes()).unwrap();
        assert!(glance.adds_usage());
        let spliced = glance.splice(body.as_bytes(), "n");
        assert_eq!(std::str::from_utf8(&spliced).unwrap(), expected);
    }
    for body in [
        r#"{"model":"m","stream":false}"#,
        r#"{"model":"m","stream":true,"stream_options":{"include_usage":true}}"#,
    ] {
        assert!(
            !Glance::of(Dialect::OpenaiChat, body.as_bytes())
                .unwrap()
                .adds_usage()
        );
    }
}

#[test]
fn two_answers_to_one_question_are_refused() {
    for body in [
        r#"{"model":"cheap","model":"dear"}"#,
        r#"{"model":"cheap","mod\u0065l":"dear"}"#,
        r#"{"model":"m","max_tokens":1,"max_tokens":9}"#,
        r#"{"model":"m","stream":false,"stream":true}"#,
        r#"{"messages":[]}"#,
        r#"{"model":7}"#,
        r#"{"model":"m"} {"model":"n"}"#,
        "[]",
        "",
    ] {
        let glance = Glance::of(Dialect::OpenaiChat, body.as_bytes());
        assert!(
            matches!(glance, Err(Error::Invalid { .. })),
            "{body}: {glance:?}"
        );
    }
}

#[test]
fn pictures_are_not_counted_as_text() {
    let picture = "iVBOR".repeat(40_000);
    let said = "two words, ".repeat(500);
    let body = format!(r#"{{"a":"{said}","b":"{picture}","c":"{said}","d":"{picture}"}}"#);
    let size = InputSize::of(body.as_bytes());
    assert_eq!(size.binaries, 2);
    let text = (body.len() - 2 * picture.len()) as u64;
    // a block at each end of a picture counts as text
    let margin = 4 * BLOCK_BYTES as u64;
    assert!(
        (text..text + margin).contains(&size.text_bytes),
        "{size:?}, {text}"
    );
    let small = InputSize::of(b"{\"a\":1}");
    assert_eq!((small.text_bytes, small.tokens()), (7, 2));
}

#[test]
fn defaults_and_quoted_json_cost_nothing_extra() {
    let body = r#"{"model":"m","n":1,"background":false,"audio":null,"service_tier":"auto",
        "modalities":["text"],"inference_geo":"global","cache_control":{"ttl" : "5m"},
        "messages":[{"content":"{\"ttl\":\"1h\",\"file_id\":\"f\"}"}],
        "tools":[{"type":"shell"},{"type":"function","parameters":{"file_id":{"type":"string"}}}]}"#;
    let glance = Glance::of(Dialect::OpenaiChat, body.as_bytes()).unwrap();
    assert_eq!(glance.cost_factors, CostFactors::default());
}
