//! Whole conversations without a cluster: what a client sends and which lines it gets.

use super::*;
use crate::args::Global;
use crate::environment::Environment;
use crate::interrupt::Interrupt;
use crate::output::Output;
use crate::person::Person;
use std::sync::Mutex;

/// Sends `input` from a project with one module; every line that came back, in order.
fn converse(input: &[u8]) -> Vec<Value> {
    let dir = tempfile::tempdir().expect("a directory");
    let root = dir.path().canonicalize().expect("a real path");
    std::fs::write(root.join("a.ex"), "defmodule A do\n  def one, do: 1\nend\n").expect("a file");
    let environment = Environment {
        cwd: root.clone(),
        state_dir: root.join("state"),
        config_dir: root.join("config"),
        ..Environment::default()
    };
    let invocation = Invocation {
        mode: None,
        named: std::sync::OnceLock::new(),
        dispatch: crate::commands::run,
        background: aiex_tools::BackgroundCommands::default(),
        links: Default::default(),
        output: Output::new(&environment, false, true, true),
        environment,
        global: Global::default(),
        interrupt: Interrupt::of_terminal(),
        person: Person::Nobody,
    };
    let lines = Arc::new(Mutex::new(Vec::new()));
    let written = lines.clone();
    let write: WriteLine = Arc::new(move |line| {
        let line = serde_json::from_str(line).expect("every line is JSON");
        written.lock().expect("no panic").push(line);
        Ok(())
    });
    let mut server = Server::new(&invocation, write);
    server.serve(input).expect("served to the end");
    server.requests.in_flight.finish(|| false);
    std::mem::take(&mut *lines.lock().expect("no panic"))
}

/// The last line of the answer to one line.
fn answer(line: &str) -> Value {
    let lines = converse(line.as_bytes());
    lines.last().cloned().expect("an answer")
}

/// Sends a line that must be refused with a hint; `id` is the one that can be read from it.
fn check_refused(line: &str, id: &Value, code: &str, needle: &str) {
    let answer = answer(line);
    assert_eq!(&answer["id"], id, "{line}: {answer}");
    assert_eq!(answer["error"]["code"], code, "{line}: {answer}");
    let message = answer["error"]["message"].as_str().expect("a message");
    assert!(message.contains(needle), "{line}: {message}");
    assert_ne!(answer["error"]["hint"], "", "{line}");
    assert_ne!(answer["exit_code"], 0, "{line}");
}

#[test]
fn what_is_no_request_gets_an_error_and_its_id() {
    for (line, id, needle) in [
        ("nonsense", Value::Null, "not JSON"),
        ("[1]", Value::Null, "not a JSON object"),
        ("{}", Value::Null, "the id must be"),
        (r#"{"id":1.5}"#, Value::Null, "the id must be"),
        (r#"{"id":1}"#, json!(1), "the method is missing"),
        (
            r#"{"id":"a","method":"doctor","params":[]}"#,
            json!("a"),
            "params is not",
        ),
        (
            r#"{"id":1,"method":"doctor","prams":{}}"#,
            json!(1),
            "'prams'",
        ),
        (
            r#"{"id":1,"method":"import_session"}"#,
            json!(1),
            "no method",
        ),
        (
            r#"{"id":1,"method":"hello","params":{"protocol":2}}"#,
            json!(1),
            "protocol 2",
        ),
    ] {
        check_refused(line, &id, "usage", needle);
    }
}

#[test]
fn parameters_are_checked_as_the_command_line_is() {
    for (method, params, code, needle) in [
        ("analyze_code", json!({}), "usage", "<PATH>"),
        (
            "analyze_code",
            json!({"path": "a.ex", "height": 2}),
            "usage",
            "--height",
        ),
        (
            "analyze_code",
            json!({"path": {"a": 1}}),
            "usage",
            "'path' must be",
        ),
        (
            "analyze_code",
            json!({"help": true}),
            "usage",
            "no parameter 'help'",
        ),
        (
            "refactor_code",
            json!({"how": "--help"}),
            "usage",
            "'how' must be",
        ),
        ("ask", json!({"text": "-"}), "usage", "'text' must be"),
        (
            "analyze_code",
            json!({"path": "absent.ex"}),
            "not_found",
            "absent.ex",
        ),
    ] {
        let line = json!({"id": 1, "method": method, "params": params});
        check_refused(&line.to_string(), &json!(1), code, needle);
    }
}

#[test]
fn a_request_is_the_verb_with_its_json_and_its_text() {
    let request = r#"{"id":7,"method":"analyze_code","params":{"path":"a.ex","threads":1}}"#;
    let plain = answer(request);
    assert_eq!(plain["id"], 7);
    assert_eq!(plain["exit_code"], 0);
    assert_eq!(plain["result"]["totals"]["functions"], 1, "{plain}");
    assert!(plain.get("text").is_none(), "{plain}");
    let hello = r#"{"id":0,"method":"hello","params":{"protocol":1,"client":"test","text":true}}"#;
    let lines = converse(format!("{hello}\n\n{request}").as_bytes());
    assert_eq!(lines[0]["result"]["protocol"], 1, "{lines:?}");
    let told = lines.last().expect("an answer");
    assert_eq!(told["result"], plain["result"]);
    let text = told["text"].as_str().expect("text");
    assert!(
        text.starts_with("1 files") && !text.contains('\u{1b}'),
        "{text}"
    );
    let progress = |line: &Value| line["id"] == 7 && line["event"]["type"] == "progress";
    assert!(lines.iter().any(progress), "{lines:?}");
}

#[test]
fn a_line_beyond_the_limit_is_skipped_and_the_next_one_served() {
    let mut input = vec![b'x'; LINE_BYTES_MAX + 2];
    input.extend_from_slice(b"\n{\"id\":1,\"method\":\"cancel\",\"params\":{\"request\":5}}\n");
    let lines = converse(&input);
    assert_eq!(lines.len(), 2, "{lines:?}");
    assert_eq!(lines[0]["error"]["code"], "limit_reached");
    assert_eq!(lines[1]["result"]["cancelled"], false);
}

#[test]
fn the_document_names_every_method() {
    let document = include_str!("../../../../docs/serve-stdio.md");
    for name in methods::names()
        .into_iter()
        .chain(["hello", "cancel", "answer"])
    {
        assert!(document.contains(&format!("| `{name}` |")), "no row {name}");
    }
    for limit in [
        REQUESTS_MAX.to_string(),
        format!("{} MiB", LINE_BYTES_MAX >> 20),
    ] {
        assert!(document.contains(&limit), "no limit {limit}");
    }
}
