//! A write keeps what the person has saved since the session saw the file.

use super::*;

const TEXT: &str = "title\n\none\n\ntwo\n";

/// The model has read the file, and the person has added to it since.
fn saved_since() -> Kit {
    let kit = kit();
    kit.executor.follow_session("s", 0).unwrap();
    kit.put("a.js", TEXT);
    kit.run("read_file", json!({"path": "a.js"}));
    kit.put("a.js", &format!("{TEXT}\nmine\n"));
    kit
}

fn write(kit: &Kit, content: &str) -> ToolOutcome {
    kit.run("write_file", json!({"path": "a.js", "content": content}))
}

#[test]
fn a_save_outlasts_every_write_until_the_model_has_read_it() {
    let kit = saved_since();
    let other = kit.again();
    other.follow_session("other", 0).unwrap();
    other.note_shown("a.js", &content_hash(&kit.text("a.js")), true);
    write(&kit, &TEXT.replace("title", "first"));
    kit.run(
        "edit_file",
        json!({"path": "a.js", "edits": [{"old": "first", "new": "second"}]}),
    );
    kit.run("read_file", json!({"path": "a.js", "end_line": 2}));
    let told = &content_hash(&kit.text("a.js"))[..12];
    kit.run(
        "write_file",
        json!({"path": "a.js", "content": TEXT, "expected_hash": told}),
    );
    assert_eq!(kit.text("a.js"), format!("{TEXT}\nmine\n"));
    kit.run("read_file", json!({"path": "a.js", "start_line": 5}));
    write(&kit, TEXT);
    assert_eq!(kit.text("a.js"), TEXT);
}

#[test]
fn what_cannot_be_merged_is_refused() {
    let kit = saved_since();
    for outcome in [
        write(&kit, &format!("{TEXT}three\n")),
        kit.run(
            "edit_files",
            json!({"files": [{"path": "a.js", "delete": true}]}),
        ),
    ] {
        assert!(
            outcome.output.contains("read the file again"),
            "{outcome:?}"
        );
    }
    assert!(kit.text("a.js").ends_with("mine\n"));
}

#[test]
fn an_unread_file_is_replaced_only_if_it_is_older_than_the_session() {
    for (began, expected) in [(0, "title\n\n1\n\ntwo\n"), (i64::MAX, "new\n")] {
        let kit = kit();
        kit.executor.follow_session("s", began).unwrap();
        kit.put("a.js", TEXT);
        kit.run(
            "edit_file",
            json!({"path": "a.js", "edits": [{"old": "one", "new": "1"}]}),
        );
        write(&kit, "new\n");
        assert_eq!(kit.text("a.js"), expected);
    }
}

#[test]
fn a_file_in_a_prompt_is_a_base() {
    let kit = saved_since();
    for (is_whole, status) in [(false, ToolStatus::Failed), (true, ToolStatus::Ok)] {
        kit.executor
            .note_shown("a.js", &content_hash(&kit.text("a.js")), is_whole);
        assert_eq!(write(&kit, &format!("{TEXT}three\n")).status, status);
    }
}

#[test]
fn a_command_does_not_make_an_unread_file_known() {
    let kit = kit();
    kit.executor.follow_session("s", 0).unwrap();
    kit.put("a.js", "1\nmine\n");
    kit.executor.note_command_change(&crate::FileChange {
        path: "a.js".into(),
        before: Some("one\nmine\n".into()),
        after: Some(kit.text("a.js")),
    });
    assert_eq!(write(&kit, "2\n").status, ToolStatus::Failed);
}

#[test]
fn a_text_that_another_file_has_still_gets_the_line_ends_of_this_one() {
    let kit = saved_since();
    kit.put("b.js", "old\r\n");
    kit.run("read_file", json!({"path": "b.js"}));
    kit.run("write_file", json!({"path": "b.js", "content": TEXT}));
    assert_eq!(kit.text("b.js"), TEXT.replace('\n', "\r\n"));
}

/// The person has saved the file during the session, and the model has not read it here.
fn unread() -> Kit {
    let kit = kit();
    kit.executor.follow_session("s", 0).unwrap();
    kit.put("a.js", TEXT);
    kit
}

fn short_hash(kit: &Kit) -> String {
    content_hash(&kit.text("a.js"))[..12].to_owned()
}

fn write_on(kit: &Kit, hash: &str, content: &str) -> ToolOutcome {
    let arguments = json!({"path": "a.js", "content": content, "expected_hash": hash});
    kit.run("write_file", arguments)
}

#[test]
fn a_refusal_gives_no_way_to_replace_an_unread_file() {
    let kit = unread();
    let refusal = write_on(&kit, "000000000000", "new\n");
    assert!(!refusal.output.contains(&short_hash(&kit)), "{refusal:?}");
    write_on(&kit, &short_hash(&kit), "new\n");
    assert_eq!(kit.text("a.js"), TEXT);
}

#[test]
fn a_hash_from_another_machine_does_not_prove_that_the_whole_file_was_read() {
    for is_saved_again in [false, true] {
        let kit = unread();
        let other = kit.again();
        other.follow_session("other", 0).unwrap();
        other.note_shown("a.js", &content_hash(TEXT), true);
        let told = short_hash(&kit);
        if is_saved_again {
            kit.put("a.js", &TEXT.replace("title", "saved"));
        }
        write_on(&kit, &told, "title\n\none\n");
        assert!(kit.text("a.js").ends_with("two\n"), "{is_saved_again}");
    }
}

#[test]
fn an_unread_save_is_replaced_or_deleted_only_after_every_line_was_read() {
    let kit = unread();
    let read = |start: u32, end: u32| {
        let arguments = json!({"path": "a.js", "start_line": start, "end_line": end});
        kit.run("read_file", arguments)
    };
    for (start, end) in [(4, 5), (1, 2)] {
        read(start, end);
        let refusal = write_on(&kit, &short_hash(&kit), "new\n");
        assert!(refusal.output.contains("all of it"), "{refusal:?}");
        let delete = json!({"files": [{"path": "a.js", "delete": true}]});
        kit.run("edit_files", delete);
        assert_eq!(kit.text("a.js"), TEXT);
    }
    read(3, 3);
    write(&kit, "new\n");
    assert_eq!(kit.text("a.js"), "new\n");
}

#[test]
fn a_prompt_with_a_part_of_an_unread_save_does_not_let_it_be_replaced() {
    let kit = unread();
    for (is_whole, expected) in [(false, TEXT), (true, "new\n")] {
        kit.executor
            .note_shown("a.js", &content_hash(TEXT), is_whole);
        write(&kit, "new\n");
        assert_eq!(kit.text("a.js"), expected);
    }
}

#[test]
fn the_hash_of_an_earlier_read_is_a_base() {
    let kit = saved_since();
    kit.run("read_file", json!({"path": "a.js"}));
    write_on(
        &kit,
        &content_hash(TEXT)[..12],
        &TEXT.replace("title", "new"),
    );
    assert_eq!(kit.text("a.js"), "new\n\none\n\ntwo\n\nmine\n");
}

#[test]
fn an_edit_that_names_a_base_does_not_make_an_unread_file_known() {
    for hash in ["000000000000".to_owned(), content_hash(TEXT)] {
        let kit = unread();
        let edits = json!([{"old": "one", "new": "1"}]);
        kit.run(
            "edit_file",
            json!({"path": "a.js", "edits": edits, "expected_hash": hash}),
        );
        write(&kit, "new\n");
        assert_eq!(kit.text("a.js"), TEXT.replace("one", "1"));
    }
}

#[test]
fn the_hash_of_a_partly_read_version_is_no_base_after_a_save_or_a_fork() {
    for is_fork in [false, true] {
        let mut kit = saved_since();
        kit.run("read_file", json!({"path": "a.js", "end_line": 2}));
        let told = short_hash(&kit);
        if is_fork {
            kit.executor = kit.again();
            kit.executor.follow_session("fork", 0).unwrap();
        } else {
            kit.put("a.js", &kit.text("a.js").replace("title", "saved"));
        }
        write_on(&kit, &told, TEXT);
        assert!(kit.text("a.js").ends_with("mine\n"), "{is_fork}");
    }
}
