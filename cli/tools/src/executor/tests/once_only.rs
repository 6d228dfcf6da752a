//! One call, one effect: repeated, interrupted and at the same time.

use super::*;

#[test]
fn a_repeated_id_is_answered_and_not_done_again() {
    let kit = kit();
    kit.put("log", "start\n");
    let arguments = json!({"path": "log", "edits": [{"old": "start\n", "new": "start\nline\n"}], "verify": false});
    let first = kit.call("one", "edit_file", &arguments);
    assert_eq!(kit.call("one", "edit_file", &arguments), first);
    let after_restart = kit.again().run(&ToolCall {
        call_id: "one".into(),
        name: "edit_file".into(),
        arguments: arguments.to_string(),
    });
    assert_eq!(after_restart, first);
    assert_eq!(kit.text("log"), "start\nline\n");
    let other = kit.call("one", "edit_file", &json!({"path": "log", "edits": []}));
    assert!(
        other.output.contains("already used with other arguments"),
        "{}",
        other.output
    );
    assert_eq!(
        kit.call("one", "edit_file", &arguments),
        first,
        "the refusal must not replace the answer"
    );
}

/// A write whose executor died right after the intent: rolled forward once, from the kept texts.
#[test]
fn an_interrupted_write_is_completed_at_the_next_start() {
    let kit = kit();
    kit.put("a", "1\n");
    kit.put("b", "2\n");
    let arguments = json!({"files": [{"path": "a", "content": "one\n"}, {"path": "b", "content": "two\n"}], "verify": false});
    let call = ToolCall {
        call_id: "cut".into(),
        name: "edit_files".into(),
        arguments: arguments.to_string(),
    };
    let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
    let keep = |text: &str| {
        Some(
            kit.executor
                .contents
                .put(text, crate::content_store::Keep::Durably)
                .unwrap(),
        )
    };
    let file = |path: &str, before: &str, after: &str| crate::ledger::IntendedFile {
        path: path.into(),
        before: keep(before),
        after: keep(after),
    };
    let intent = Intent::Write {
        files: vec![file("a", "1\n", "one\n"), file("b", "2\n", "two\n")],
        summary: "changed a\nchanged b\n".into(),
        put_back: None,
    };
    kit.executor.ledger.intend(&key, &intent).unwrap();
    kit.put("a", "one\n");
    let next = kit.again();
    assert_eq!(kit.text("b"), "two\n", "the second file is rolled forward");
    let outcome = next.run(&call);
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    assert!(
        outcome.output.contains("applied once"),
        "{}",
        outcome.output
    );
    assert_eq!(outcome.changes.len(), 2);
    kit.put("a", "later\n");
    assert_eq!(next.run(&call), outcome);
    assert_eq!(kit.text("a"), "later\n");
}

#[test]
fn an_interrupted_write_stops_at_a_file_someone_else_changed() {
    let kit = kit();
    kit.put("a", "else\n");
    let call = ToolCall {
        call_id: "cut".into(),
        name: "write_file".into(),
        arguments: "{}".into(),
    };
    let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
    let keep = |text: &str| {
        Some(
            kit.executor
                .contents
                .put(text, crate::content_store::Keep::Durably)
                .unwrap(),
        )
    };
    let file = crate::ledger::IntendedFile {
        path: "a".into(),
        before: keep("1\n"),
        after: keep("one\n"),
    };
    kit.executor
        .ledger
        .intend(
            &key,
            &Intent::Write {
                files: vec![file],
                summary: String::new(),
                put_back: None,
            },
        )
        .unwrap();
    let outcome = kit.again().run(&call);
    assert_eq!(outcome.status, ToolStatus::Failed);
    assert!(
        outcome.output.contains("changed by someone else"),
        "{}",
        outcome.output
    );
    assert_eq!(kit.text("a"), "else\n");
}

#[test]
fn an_interrupted_command_is_not_guessed() {
    let kit = kit();
    let call = ToolCall {
        call_id: "cut".into(),
        name: "run_command".into(),
        arguments: "{\"argv\":[\"mix\",\"ecto.migrate\"]}".into(),
    };
    let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
    kit.executor
        .ledger
        .intend(&key, &Intent::command(false))
        .unwrap();
    let outcome = kit.again().run(&call);
    assert_eq!(outcome.status, ToolStatus::Failed);
    assert!(
        outcome.output.contains("its effect is unknown"),
        "{}",
        outcome.output
    );
}

#[test]
fn parallel_calls_of_one_id_have_one_effect() {
    let kit = kit();
    kit.put("log", "x\n");
    let call = ToolCall {
        call_id: "same".into(),
        name: "edit_file".into(),
        arguments:
            json!({"path": "log", "edits": [{"old": "x\n", "new": "x\ny\n"}], "verify": false})
                .to_string(),
    };
    let second = kit.again();
    let outcomes: Vec<_> = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..8)
            .map(|index| {
                let executor = if index % 2 == 0 {
                    &kit.executor
                } else {
                    &second
                };
                let call = &call;
                scope.spawn(move || executor.run(call))
            })
            .collect();
        threads
            .into_iter()
            .map(|thread| thread.join().unwrap())
            .collect()
    });
    assert!(outcomes.windows(2).all(|pair| pair[0] == pair[1]));
    assert_eq!(kit.text("log"), "x\ny\n");
}

/// A write whose executor died while it was verified: it can be told what it changed, and an undo can take it back.
#[test]
fn a_change_that_nobody_answered_for_is_known_to_the_next_start() {
    let kit = kit();
    kit.put("a", "1\n");
    let call = ToolCall {
        call_id: "left".into(),
        name: "write_file".into(),
        arguments: json!({"path": "a", "content": "one\n", "verify": false}).to_string(),
    };
    let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
    let keep = |text: &str| {
        let durably = crate::content_store::Keep::Durably;
        Some(kit.executor.contents.put(text, durably).unwrap())
    };
    let intent = Intent::Write {
        files: vec![crate::ledger::IntendedFile {
            path: "a".into(),
            before: keep("1\n"),
            after: keep("one\n"),
        }],
        summary: "changed a\n".into(),
        put_back: None,
    };
    kit.executor.ledger.intend(&key, &intent).unwrap();
    kit.executor.ledger.applied(&key, &intent).unwrap();
    kit.put("a", "one\n");
    let next = kit.again();
    assert_eq!(next.left_unverified(), ["a"]);
    assert_eq!(next.left_unverified(), [""; 0], "told once");
    let outcome = next.recall(&call).expect("it is known");
    assert!(
        outcome
            .output
            .starts_with("interrupted before it was verified"),
        "{}",
        outcome.output
    );
    assert_eq!(outcome.changes[0].before.as_deref(), Some("1\n"));
    assert_eq!(next.recall(&call), Some(outcome));
    let other = ToolCall {
        call_id: "never".into(),
        ..call
    };
    assert_eq!(next.recall(&other), None);
}

#[test]
fn a_large_change_is_a_small_call() {
    let kit = kit();
    let text = "ping\n".repeat(300);
    kit.put("a", &text);
    let places =
        aiex_tool_calls::ByteRanges::gather((0..300).map(|line| (line * 5, line * 5 + 4, "pong")));
    let file = json!({"path": "a", "places": places, "expected_hash": content_hash(&text)});
    let outcome = kit.run("edit_files", json!({"files": [file]}));
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    assert_eq!(kit.text("a"), "pong\n".repeat(300));
    // moved, from a text that is there, and back by the hash of the one that was
    let places = json!([{"steps": [0], "length": 4, "text": "pang"}]);
    let there = content_hash(&kit.text("a"));
    let files = json!([
        {"path": "a", "delete": true, "expected_hash": there},
        {"path": "b", "from": "a", "places": places, "expected_hash": there},
    ]);
    let outcome = kit.run("edit_files", json!({ "files": files }));
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    assert!(kit.text("b").starts_with("pang\npong\n"));
    let back = json!([{"path": "b", "content_hash": content_hash(&text)}]);
    let outcome = kit.run("edit_files", json!({ "files": back }));
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    assert_eq!(kit.text("b"), text);
    let outcome = kit.run(
        "edit_files",
        json!({"files": [{"path": "b", "places": [{"steps": [9999], "length": 1, "text": ""}]}]}),
    );
    assert!(
        outcome.output.contains("do not match the text of `b`"),
        "{}",
        outcome.output
    );
}
