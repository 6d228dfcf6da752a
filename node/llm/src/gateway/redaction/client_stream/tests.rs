//! Two texts take turns in one stream, cut into fragments of every size.

use super::*;
use aiex_redaction::{Config, SecretScanner, SeenSecrets};
use serde_json::{Value, json};

const SECRET: &str = "CUST-12345678";

fn placeholders() -> Placeholders {
    let patterns = [("customer".to_owned(), "CUST-[0-9]{8}".to_owned())].into();
    let scanner = SecretScanner::new(&Config { patterns }).unwrap();
    let found = scanner.scan(&SeenSecrets::default(), |search| search(SECRET));
    found.unwrap().unwrap()
}

/// `frame` has the fragment of the text with this number at `pointer`.
async fn check(frame: fn(usize, &str) -> Value, pointer: &str) {
    let texts = [format!("{SECRET}, grade A"), format!("and {SECRET} too")];
    let hidden = texts
        .each_ref()
        .map(|text| placeholders().hide(text).unwrap());
    for size in 1..40 {
        let mut sent = Vec::new();
        for start in (0..40).step_by(size) {
            for (number, text) in hidden.iter().enumerate() {
                let fragment = String::from_iter(text.chars().skip(start).take(size));
                sent.push(Ok(ClientStep::Untouched {
                    bytes: format!("data: {}\n\n", frame(number, &fragment)).into(),
                    events: Vec::new(),
                }));
            }
        }
        let steps = restore(stream::iter(sent).boxed(), placeholders());
        let mut received = [String::new(), String::new()];
        for (at, step) in steps.collect::<Vec<_>>().await.into_iter().enumerate() {
            let ClientStep::Untouched { bytes, .. } = step.unwrap() else {
                panic!("a frame was translated");
            };
            let frame: Value = serde_json::from_slice(&bytes["data:".len()..]).unwrap();
            received[at % 2] += frame.pointer(pointer).unwrap().as_str().unwrap();
        }
        assert_eq!(received, texts, "in fragments of {size}");
    }
}

#[tokio::test]
async fn choices() {
    check(
        |index, text| json!({"choices": [{"index": index, "delta": {"content": text}}]}),
        "/choices/0/delta/content",
    )
    .await;
    check(
        |index, text| json!({"candidates": [{"index": index, "content": {"parts": [{"text": text}]}}]}),
        "/candidates/0/content/parts/0/text",
    )
    .await;
}

#[tokio::test]
async fn calls() {
    check(
        |index, text| json!({"choices": [{"delta": {"tool_calls": [{"index": index, "function": {"arguments": text}}]}}]}),
        "/choices/0/delta/tool_calls/0/function/arguments",
    )
    .await;
    check(
        |index, text| json!({"type": "content_block_delta", "index": index, "delta": {"partial_json": text}}),
        "/delta/partial_json",
    )
    .await;
}

#[tokio::test]
async fn calls_of_custom_tools() {
    check(
        |index, text| json!({"choices": [{"delta": {"tool_calls": [{"index": index, "custom": {"input": text}}]}}]}),
        "/choices/0/delta/tool_calls/0/custom/input",
    )
    .await;
    check(
        |index, text| json!({"type": "response.custom_tool_call_input.delta", "output_index": index, "delta": text}),
        "/delta",
    )
    .await;
}

#[test]
fn a_text_that_has_ended_holds_nothing_back() {
    let frames = [
        json!({"type": "content_block_delta", "index": 0, "delta": {"text": "grade A"}}),
        json!({"type": "content_block_stop", "index": 0}),
    ];
    let sent = frames.map(|frame| {
        Ok(ClientStep::Untouched {
            bytes: format!("data: {frame}\n\n").into(),
            events: Vec::new(),
        })
    });
    let open = stream::iter(sent).chain(stream::pending());
    let received = restore(open.boxed(), placeholders()).take(2).count();
    assert_eq!(futures_util::FutureExt::now_or_never(received), Some(2));
}
