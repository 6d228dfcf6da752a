//! Calls against a real directory: the answers and the records. No Elixir here.

use std::{fs, os::unix::fs::symlink};

use aiex_project::{OutsideDirectory, digest::content_hash};
use serde_json::{Value, json};

use super::*;
use crate::ToolStatus;

mod guess_path;
mod large_files;
mod once_only;
mod seen_versions;
mod traversal;

struct Kit {
    project: tempfile::TempDir,
    state: tempfile::TempDir,
    executor: Executor,
    next: std::cell::Cell<u32>,
}

fn config(project: &Path, state: &Path) -> Config {
    Config {
        project_root: project.to_owned(),
        state_dir: state.join("tools"),
        policy: Policy::default(),
        syntax: None,
        search_path: String::new(),
        variables: Default::default(),
    }
}

fn kit() -> Kit {
    let (project, state) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let executor = Executor::new(config(project.path(), state.path())).unwrap();
    Kit {
        project,
        state,
        executor,
        next: std::cell::Cell::new(0),
    }
}

impl Kit {
    fn put(&self, path: &str, text: &str) {
        let path = self.project.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn text(&self, path: &str) -> String {
        fs::read_to_string(self.project.path().join(path)).unwrap()
    }

    fn call(&self, id: &str, name: &str, arguments: &Value) -> ToolOutcome {
        self.executor.run(&ToolCall {
            call_id: id.into(),
            name: name.into(),
            arguments: arguments.to_string(),
        })
    }

    /// Runs under a fresh id, without verification.
    fn run(&self, name: &str, mut arguments: Value) -> ToolOutcome {
        self.next.set(self.next.get() + 1);
        if name.contains("write") || name.contains("edit") {
            arguments["verify"] = json!(false);
        }
        self.call(&format!("auto-{}", self.next.get()), name, &arguments)
    }

    fn again(&self) -> Executor {
        Executor::new(config(self.project.path(), self.state.path())).unwrap()
    }
}

#[test]
fn read_shows_a_header_and_the_very_bytes() {
    let kit = kit();
    kit.put("lib/a.ex", "one\n\ttwo \\\\\r\nthree");
    let outcome = kit.run("read_file", json!({"path": "lib/a.ex"}));
    let hash = content_hash("one\n\ttwo \\\\\r\nthree");
    assert_eq!(
        outcome.output,
        format!(
            "lib/a.ex lines 1-3 of 3 hash {}\none\n\ttwo \\\\\r\nthree",
            &hash[..12]
        )
    );
    assert_eq!(
        (
            outcome.accesses[0].operation.as_str(),
            outcome.accesses[0].decision.as_str()
        ),
        ("read", "allowed")
    );
    let part = kit.run(
        "read_file",
        json!({"path": "lib/a.ex", "start_line": 2, "end_line": 2}),
    );
    assert!(part.output.ends_with("\n\ttwo \\\\\r\n"), "{}", part.output);
    let beyond = kit.run("read_file", json!({"path": "lib/a.ex", "start_line": 9}));
    assert!(
        beyond.output.contains("the file has 3"),
        "{}",
        beyond.output
    );
}

#[test]
fn a_long_file_is_shown_in_parts_that_join() {
    let kit = kit();
    let text: String = (1..=5_000)
        .map(|n| format!("line {n} {}\n", "x".repeat(20)))
        .collect();
    kit.put("long.txt", &text);
    let (mut start, mut joined) = (1, String::new());
    loop {
        let outcome = kit.run(
            "read_file",
            json!({"path": "long.txt", "start_line": start}),
        );
        assert!(outcome.output.len() <= crate::OUTPUT_BYTES_MAX);
        let (_, body) = outcome.output.split_once('\n').unwrap();
        match body.rsplit_once("[cut; continue with start_line ") {
            Some((part, next)) => {
                joined.push_str(part);
                start = next.trim_end_matches(']').parse().unwrap();
            }
            None => {
                joined.push_str(body);
                break;
            }
        }
    }
    assert_eq!(joined, text);
}

#[test]
fn every_bad_path_has_its_message_and_is_denied_or_failed() {
    let kit = kit();
    symlink("/etc", kit.project.path().join("link")).unwrap();
    fs::write(kit.project.path().join("binary"), b"a\0b").unwrap();
    for (path, status, message) in [
        ("../../etc/passwd", ToolStatus::Denied, "it contains `..`"),
        ("/etc/passwd", ToolStatus::Denied, "it is absolute"),
        ("link/passwd", ToolStatus::Denied, "passes a symbolic link"),
        ("a\0b", ToolStatus::Denied, "NUL byte"),
        (
            "binary",
            ToolStatus::Failed,
            "binary file (NUL byte at offset 1)",
        ),
        ("missing.ex", ToolStatus::Failed, "does not exist"),
        (".", ToolStatus::Failed, "a directory, not a regular file"),
    ] {
        for (tool, mut arguments) in [
            ("read_file", json!({})),
            ("edit_file", json!({"edits": [{"old": "a", "new": "b"}]})),
        ] {
            arguments["path"] = json!(path);
            let outcome = kit.run(tool, arguments);
            assert_eq!(
                outcome.status, status,
                "{tool} {path:?}: {}",
                outcome.output
            );
            assert!(
                outcome.output.contains(message),
                "{tool} {path:?}: {}",
                outcome.output
            );
            assert!(outcome.output.contains("\nhint: "), "{}", outcome.output);
            let decision = if status == ToolStatus::Denied {
                "denied"
            } else {
                "allowed"
            };
            assert_eq!(outcome.accesses.last().unwrap().decision, decision);
        }
    }
    let outcome = kit.run(
        "write_file",
        json!({"path": ".git/hooks/post-commit", "content": "x"}),
    );
    assert_eq!(
        (outcome.status, outcome.accesses[0].operation.as_str()),
        (ToolStatus::Denied, "write")
    );
}

#[test]
fn arguments_are_read_strictly() {
    let kit = kit();
    for (name, arguments, message) in [
        ("read_file", "{\"path\": 3}", "expected a string"),
        ("read_file", "{\"file\": \"x\"}", "unknown field `file`"),
        ("read_file", "{\"path\": \"a\"", "EOF"),
        ("no_such", "{}", "there is no tool named `no_such`"),
        (
            "edit_file",
            "{\"path\": \"a\"}",
            "either `edits` or `patch`",
        ),
        (
            "search_text",
            "{\"pattern\": \"(\"}",
            "not a valid regular expression",
        ),
        ("list_files", "{\"glob\": \"[\"}", "`glob`"),
        (
            "edit_files",
            "{\"files\": [{\"path\": \"a\", \"delete\": true, \"content\": \"\"}]}",
            "exactly one of",
        ),
        (
            "run_command",
            r#"{"argv": ["mix x/../y"]}"#,
            "the program alone",
        ),
        (
            "run_command",
            r#"{"argv": ["mix"], "env": {"A=": ""}}"#,
            "not a valid variable name",
        ),
        (
            "read_git",
            r#"{"command": "show", "revision": "HEAD:a"}"#,
            "one commit or range",
        ),
        (
            "read_git",
            r#"{"command": "diff", "revision": "--output=a"}"#,
            "one commit or range",
        ),
    ] {
        let outcome = kit.executor.run(&ToolCall {
            call_id: format!("{name} {arguments}"),
            name: name.into(),
            arguments: arguments.into(),
        });
        assert_ne!(outcome.status, ToolStatus::Ok);
        assert!(
            outcome.output.contains(message),
            "{name} {arguments}: {}",
            outcome.output
        );
    }
}

#[test]
fn list_and_search_find_sources() {
    let kit = kit();
    kit.put(".gitignore", "ignored/\n");
    kit.put("lib/a.ex", "def run(x), do: x\n");
    kit.put("ignored/b.ex", "def run(x), do: x\n");
    kit.put("README.md", "def run(x)\n");
    assert_eq!(
        kit.run("list_files", json!({"glob": "*.ex"})).output,
        "lib/a.ex"
    );
    assert_eq!(
        kit.run("list_files", json!({"limit": 1})).output,
        ".gitignore\n[2 more; raise `limit` or narrow `glob`]"
    );
    assert_eq!(
        kit.run(
            "search_text",
            json!({"pattern": "run\\(", "glob": "lib/**"})
        )
        .output,
        "lib/a.ex:1:def run(x), do: x"
    );
    assert_eq!(
        kit.run(
            "search_text",
            json!({"pattern": "run(x)", "fixed": true, "limit": 1})
        )
        .output
        .lines()
        .count(),
        3
    );
    assert_eq!(
        kit.run("search_text", json!({"pattern": "nothing"})).output,
        "no matches in 3 files\n[not searched, ignored by Git: ignored]"
    );
}

#[test]
fn an_edit_answers_hash_diff_and_change() {
    let kit = kit();
    kit.put("lib/a.ex", "a\nb\nc\n");
    let outcome = kit.run(
        "edit_file",
        json!({"path": "lib/a.ex", "edits": [{"old": "b", "new": "B"}]}),
    );
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    assert_eq!(kit.text("lib/a.ex"), "a\nB\nc\n");
    assert!(
        outcome.output.contains(&format!(
            "hash {} lib/a.ex",
            &content_hash("a\nB\nc\n")[..12]
        )),
        "{}",
        outcome.output
    );
    assert!(
        outcome.output.contains("@@ -1,3 +1,3 @@\n a\n-b\n+B\n c\n"),
        "{}",
        outcome.output
    );
    assert_eq!(outcome.changes[0].before.as_deref(), Some("a\nb\nc\n"));
    assert_eq!(outcome.changes[0].after.as_deref(), Some("a\nB\nc\n"));
    let operations: Vec<_> = outcome
        .accesses
        .iter()
        .map(|access| access.operation.as_str())
        .collect();
    assert_eq!(operations, ["read", "write"]);
}

#[test]
fn several_files_change_together_or_not_at_all() {
    let kit = kit();
    kit.put("a", "1\n");
    kit.put("b", "2\n");
    kit.put("c", "3\n");
    let refused = kit.run("edit_files", json!({"files": [
        {"path": "a", "content": "one\n"}, {"path": "b", "edits": [{"old": "absent", "new": "x"}]}]}));
    assert_eq!(refused.status, ToolStatus::Failed);
    assert_eq!(kit.text("a"), "1\n");
    // a directory stands where the second file should go: the first must be put back
    fs::create_dir_all(kit.project.path().join("d/x")).unwrap();
    let refused = kit.run(
        "edit_files",
        json!({"files": [{"path": "a", "content": "one\n"}, {"path": "a/x", "content": "y"}]}),
    );
    assert_eq!(refused.status, ToolStatus::Failed, "{}", refused.output);
    assert_eq!(kit.text("a"), "1\n");
    let done = kit.run("edit_files", json!({"files": [
        {"path": "a", "content": "one\n"}, {"path": "b", "delete": true}, {"path": "new/e", "content": "5\n"}]}));
    assert_eq!(done.status, ToolStatus::Ok, "{}", done.output);
    assert_eq!(
        (kit.text("a").as_str(), kit.text("new/e").as_str()),
        ("one\n", "5\n")
    );
    assert!(!kit.project.path().join("b").exists());
    let patch =
        "*** Begin Patch\n*** Update File: c\n@@\n-3\n+three\n*** Delete File: a\n*** End Patch";
    assert_eq!(
        kit.run("edit_files", json!({"patch": patch})).status,
        ToolStatus::Ok
    );
    assert_eq!(kit.text("c"), "three\n");
    let twice = kit.run(
        "edit_files",
        json!({"files": [{"path": "c", "content": "x"}, {"path": "./c", "content": "y"}]}),
    );
    assert!(twice.output.contains("named twice"), "{}", twice.output);
}

#[test]
fn changes_made_meanwhile_are_merged_or_reported() {
    let kit = kit();
    let base = "def a do\n  1\nend\n\ndef b do\n  2\nend\n\ndef c do\n  3\nend\n";
    kit.put("lib/a.ex", base);
    kit.run("read_file", json!({"path": "lib/a.ex"}));
    // somebody renames what the edit quotes as context
    kit.put("lib/a.ex", &base.replace("def c do\n  3", "def d do\n  4"));
    let edit = json!({"path": "lib/a.ex", "edits": [{"old": "def a do\n  1\nend\n\ndef b do\n  2\nend\n\ndef c do\n", "new": "def a do\n  10\nend\n\ndef b do\n  2\nend\n\ndef c do\n"}]});
    let outcome = kit.run("edit_file", edit);
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    assert!(
        outcome.output.contains("merged from the version last seen"),
        "{}",
        outcome.output
    );
    assert_eq!(
        kit.text("lib/a.ex"),
        base.replace("  1\n", "  10\n")
            .replace("def c do\n  3", "def d do\n  4")
    );

    let hash = content_hash(base)[..12].to_owned();
    let whole = kit.run("write_file", json!({"path": "lib/a.ex", "content": base.replace("  1\n", "  99\n"), "expected_hash": hash}));
    assert_eq!(whole.status, ToolStatus::Failed, "{}", whole.output);
    assert!(
        whole.output.contains("changed since it was read"),
        "{}",
        whole.output
    );
    let merged = kit.run("write_file", json!({"path": "lib/a.ex", "content": base.replace("  2\n", "  20\n"), "expected_hash": hash}));
    assert_eq!(merged.status, ToolStatus::Ok, "{}", merged.output);
    assert!(
        kit.text("lib/a.ex").contains("  10\n")
            && kit.text("lib/a.ex").contains("  20\n")
            && kit.text("lib/a.ex").contains("def d")
    );
    let unknown = kit.run(
        "write_file",
        json!({"path": "lib/a.ex", "content": "x", "expected_hash": content_hash("never seen")}),
    );
    assert_eq!(unknown.status, ToolStatus::Failed);
}

#[test]
fn what_a_file_held_before_comes_back_byte_for_byte() {
    let kit = kit();
    let odd = "a\r\nb\nc\r\nd";
    kit.put("lib/a.ex", odd);
    let write = |content: &str| {
        let arguments = json!({"path": "lib/a.ex", "content": content});
        let outcome = kit.run("write_file", arguments);
        assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
        kit.text("lib/a.ex")
    };
    assert_eq!(write("a\nx\nc\nd\ne\n"), "a\r\nx\nc\r\nd\r\ne\r\n");
    assert_eq!(write(odd), odd);
}

#[test]
fn outside_paths_need_the_allowlist() {
    let (project, state, outside) = (
        tempfile::tempdir().unwrap(),
        tempfile::tempdir().unwrap(),
        tempfile::tempdir().unwrap(),
    );
    fs::write(outside.path().join("guide.md"), "hello\n").unwrap();
    let mut config = config(project.path(), state.path());
    config.policy.outside.push(OutsideDirectory {
        path: outside.path().to_owned(),
        writable: false,
    });
    let executor = Executor::new(config).unwrap();
    let path = outside.path().canonicalize().unwrap().join("guide.md");
    let run = |name: &str, arguments: Value| {
        executor.run(&ToolCall {
            call_id: format!("{name}{arguments}"),
            name: name.into(),
            arguments: arguments.to_string(),
        })
    };
    assert!(
        run("read_file", json!({"path": path}))
            .output
            .ends_with("\nhello\n")
    );
    let write = run("write_file", json!({"path": path, "content": "x"}));
    assert_eq!(write.status, ToolStatus::Denied);
    assert!(
        write.output.contains("outside the project and read-only"),
        "{}",
        write.output
    );
}

#[test]
fn state_inside_the_project_is_no_part_of_it() {
    let project = tempfile::tempdir().unwrap();
    let place = config(project.path(), project.path());
    let executor = Executor::new(place).unwrap();
    let read = executor.run(&ToolCall {
        call_id: "1".into(),
        name: "list_files".into(),
        arguments: json!({"path": "tools"}).to_string(),
    });
    assert!(
        read.output.contains("it is internal to aiex"),
        "{}",
        read.output
    );
    let within = config(&project.path().join("tools/calls"), project.path());
    assert!(Executor::new(within).is_err());
}
