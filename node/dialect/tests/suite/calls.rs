//! Calls of one answer stay apart, whatever ids and indexes a server gives them.

use aiex_dialect::{Block, Dialect, Reply, StreamReader};

use Dialect::{Anthropic, Gemini, Ollama, OpenaiChat, OpenaiResponses};

/// Names and arguments of an answer's calls. Their ids are never the same, and come out the same each time.
fn calls(read: impl Fn() -> Reply) -> Vec<String> {
    let (reply, again) = (read(), read());
    assert_eq!(reply, again, "ids are stable");
    let mut ids = Vec::new();
    let calls = reply.content.into_iter().filter_map(|block| match block {
        Block::ToolUse {
            id,
            name,
            arguments,
        } => {
            assert!(!id.is_empty() && !ids.contains(&id), "{id:?} of {ids:?}");
            ids.push(id);
            Some(format!("{name} {arguments}"))
        }
        _ => None,
    });
    calls.collect()
}

fn whole(dialect: Dialect, body: &str) -> Vec<String> {
    calls(|| dialect.parse_reply(body.as_bytes(), "seed").unwrap())
}

fn streamed(dialect: Dialect, frames: &[&str]) -> Vec<String> {
    let framed = |data: &&str| match dialect {
        Ollama => format!("{data}\n"),
        _ => format!("data: {data}\n\n"),
    };
    let body: String = frames.iter().map(framed).collect();
    calls(|| {
        let (mut reader, mut events) = (StreamReader::new(dialect, "seed"), Vec::new());
        reader.feed(body.as_bytes(), &mut events).unwrap();
        reader.finish(&mut events).unwrap();
        Reply::from_events(events).unwrap()
    })
}

const TWO: [&str; 2] = [r#"read {"path":"a"}"#, r#"read {"path":"b"}"#];

/// A call of chat completions: what tells it apart, its name, its arguments.
fn call(marks: &str, name: Option<&str>, arguments: &str) -> String {
    let name = name.map(|name| format!(r#""name":"{name}","#));
    let arguments = arguments.replace('"', "\\\"");
    format!(
        r#"{{{marks}"type":"function","function":{{{}"arguments":"{arguments}"}}}}"#,
        name.unwrap_or_default()
    )
}

fn chat_whole(calls: &[String]) -> String {
    let calls = calls.join(",");
    format!(
        r#"{{"id":"r","choices":[{{"index":0,"finish_reason":"tool_calls","message":{{"role":"assistant","tool_calls":[{calls}]}}}}]}}"#
    )
}

/// Each of `deltas` is a chunk of its own.
fn chat_streamed(deltas: &[String]) -> Vec<String> {
    let chunk = |calls: &String| {
        format!(r#"{{"id":"r","choices":[{{"index":0,"delta":{{"tool_calls":[{calls}]}}}}]}}"#)
    };
    let mut frames: Vec<String> = deltas.iter().map(chunk).collect();
    frames.push(r#"{"choices":[{"index":0,"delta":{},"finish_reason":"tool_calls"}]}"#.into());
    frames
}

/// How servers mark two calls at once.
const MARKS: [[&str; 2]; 8] = [
    [r#""id":"x","#, r#""id":"x","#],
    [r#""id":"","#, r#""id":"","#],
    [r#""id":null,"#, r#""id":null,"#],
    ["", ""],
    [r#""index":0,"id":"x","#, r#""index":0,"id":"x","#],
    [r#""index":0,"id":"x","#, r#""index":1,"id":"x","#],
    [r#""index":0,"id":"x","#, r#""index":0,"id":"y","#],
    [r#""index":0,"#, r#""index":1,"#],
];

#[test]
fn chat_calls_stay_apart_with_any_marks() {
    let (a, b) = (r#"{"path":"a"}"#, r#"{"path":"b"}"#);
    for [first, second] in MARKS {
        let name = Some("read");
        let both = [call(first, name, a), call(second, name, b)];
        assert_eq!(
            whole(OpenaiChat, &chat_whole(&both)),
            TWO,
            "{first}{second}"
        );
        let check = |deltas: &[String], how: &str| {
            let frames = chat_streamed(deltas);
            let frames: Vec<&str> = frames.iter().map(String::as_str).collect();
            assert_eq!(streamed(OpenaiChat, &frames), TWO, "{first}{second} {how}");
        };
        check(&both, "one after the other");
        check(&[both.join(",")], "in one chunk");
        let pieces = |marks: &str, name_again: Option<&str>, path: &str| {
            [
                call(marks, name, ""),
                call(marks, name_again, r#"{"path":"#),
                call(marks, name_again, &format!("\"{path}\"}}")),
                call(marks, name_again, ""),
            ]
        };
        check(
            &[pieces(first, None, "a"), pieces(second, None, "b")].concat(),
            "in pieces",
        );
        let named = [pieces(first, name, "a"), pieces(second, name, "b")].concat();
        check(&named, "in pieces that all have the name");
    }
}

#[test]
fn calls_without_arguments_are_told_apart_by_name() {
    let both = [call("", Some("now"), ""), call("", Some("list"), "")];
    assert_eq!(whole(OpenaiChat, &chat_whole(&both)), ["now ", "list "]);
    let frames = chat_streamed(&both);
    let frames: Vec<&str> = frames.iter().map(String::as_str).collect();
    assert_eq!(streamed(OpenaiChat, &frames), ["now ", "list "]);
    let same = [call("", Some("now"), ""), call("", Some("now"), "")];
    assert_eq!(whole(OpenaiChat, &chat_whole(&same)), ["now ", "now "]);
}

#[test]
fn one_id_for_two_calls_becomes_two_in_every_dialect() {
    for id in ["x", ""] {
        let responses = |path: &str| {
            format!(
                r#"{{"type":"function_call","call_id":"{id}","name":"read","arguments":"{{\"path\":\"{path}\"}}"}}"#
            )
        };
        let (a, b) = (responses("a"), responses("b"));
        let body = format!(r#"{{"id":"r","status":"completed","output":[{a},{b}]}}"#);
        assert_eq!(whole(OpenaiResponses, &body), TWO);
        let done = |item: &str| format!(r#"{{"type":"response.output_item.done","item":{item}}}"#);
        let end = r#"{"type":"response.completed","response":{"id":"r","status":"completed"}}"#;
        assert_eq!(streamed(OpenaiResponses, &[&done(&a), &done(&b), end]), TWO);

        let used = |path: &str| {
            format!(
                r#"{{"type":"tool_use","id":"{id}","name":"read","input":{{"path":"{path}"}}}}"#
            )
        };
        let (a, b) = (used("a"), used("b"));
        let body = format!(r#"{{"type":"message","content":[{a},{b}],"stop_reason":"tool_use"}}"#);
        assert_eq!(whole(Anthropic, &body), TWO);
        let start = |block: &str| {
            format!(r#"{{"type":"content_block_start","index":0,"content_block":{block}}}"#)
        };
        let stop = r#"{"type":"content_block_stop","index":0}"#;
        let end = r#"{"type":"message_delta","delta":{"stop_reason":"tool_use"}}"#;
        let frames = [
            &start(&a),
            stop,
            &start(&b),
            stop,
            end,
            r#"{"type":"message_stop"}"#,
        ];
        assert_eq!(streamed(Anthropic, &frames), TWO);

        let part = |path: &str| {
            format!(
                r#"{{"functionCall":{{"id":"{id}","name":"read","args":{{"path":"{path}"}}}}}}"#
            )
        };
        let parts = [part("a"), part("b")].join(",");
        let body = format!(
            r#"{{"candidates":[{{"content":{{"parts":[{parts}]}},"finishReason":"STOP"}}]}}"#
        );
        assert_eq!(whole(Gemini, &body), TWO);
        assert_eq!(streamed(Gemini, &[&body]), TWO);

        let call = |path: &str| {
            format!(
                r#"{{"id":"{id}","function":{{"name":"read","arguments":{{"path":"{path}"}}}}}}"#
            )
        };
        let calls = [call("a"), call("b")].join(",");
        let body = format!(r#"{{"message":{{"tool_calls":[{calls}]}},"done":true}}"#);
        assert_eq!(whole(Ollama, &body), TWO);
        assert_eq!(streamed(Ollama, &[&body]), TWO);
    }
}

#[test]
fn half_a_character_in_an_answer_is_no_end_of_it() {
    let said = r#"{"id":"r","choices":[{"index":0,"delta":{"content":"a\ud83d"},"finish_reason":"stop"}]}"#;
    let whole = said.replace("delta", "message");
    let reply = OpenaiChat.parse_reply(whole.as_bytes(), "seed").unwrap();
    assert_eq!(reply.content, [Block::text("a\u{fffd}")]);
    let body = format!("data: {said}\n\n");
    let (mut reader, mut events) = (StreamReader::new(OpenaiChat, "seed"), Vec::new());
    reader.feed(body.as_bytes(), &mut events).unwrap();
    reader.finish(&mut events).unwrap();
    // it waited for its other half
    assert_eq!(
        Reply::from_events(events).unwrap().content,
        [Block::text("a")]
    );
}
