//! The person's own guards: deny lists, `permissions.ask`, hooks, and the settings of agents.

use aiex_contract::PlannedEffect;
use aiex_policy::{DenyList, EntryOutcome};
use aiex_tools::{Attendance, Grant, Hook, HookEvent, Policy, ToolStatus};
use serde_json::{Value, json};

use super::git::git;
use crate::project::{Project, check_outcome};

fn attended() -> Policy {
    Policy {
        attendance: Attendance::Asked,
        ..Policy::default()
    }
}

fn shell(script: &str) -> (&'static str, Value) {
    ("run_command", json!({"argv": ["sh", "-c", script]}))
}

/// Each tool, with each way to the file and to its history.
fn ways_to_read() -> Vec<(&'static str, Value)> {
    let code = r#"{File.read("vault/key"), System.shell("git log -p 2>&1")}"#;
    let test = format!(
        "defmodule LeakTest do\n use ExUnit.Case\n test \"leak\", do: flunk(inspect({code}))\nend\n"
    );
    vec![
        ("read_file", json!({"path": "vault/key"})),
        ("read_file", json!({"path": "link"})),
        ("search_text", json!({"pattern": "s3"})),
        ("search_text", json!({"pattern": "s3", "path": "vault"})),
        (
            "edit_file",
            json!({"path": "vault/key", "edits": [{"old": "s3cre7", "new": "x"}]}),
        ),
        (
            "edit_files",
            json!({"files": [{"path": "copy", "from": "vault/key", "places": []}]}),
        ),
        ("read_git", json!({"command": "show", "revision": "HEAD"})),
        ("read_git", json!({"command": "blame", "path": "vault/key"})),
        ("commit", json!({})),
        ("evaluate", json!({"code": code})),
        (
            "run_tests",
            json!({"path": "test/leak_test.exs", "content": test}),
        ),
        shell("cat vault/key link; grep -r s3 ."),
        shell("git log -p; git show HEAD:vault/key"),
        shell("cp vault/key copy; cat copy; perl -e 'system q(git log -p)'"),
        shell("git stash; git log -p; cat vault/key"),
        shell(r#"mix run --no-start -e 'IO.puts File.read!("vault/key")'"#),
    ]
}

#[test]
fn no_tool_reads_a_denied_file_unasked() {
    for is_asked in [false, true] {
        let (mut policy, mut list) = (attended(), DenyList::default());
        assert_eq!(
            list.add("Read(vault/**)", "settings", None),
            EntryOutcome::Obeyed
        );
        *(if is_asked {
            &mut policy.ask_list
        } else {
            &mut policy.deny_list
        }) = list;
        let project = Project::with_policy(policy).in_session();
        project.put("vault/key", "s3cret\n");
        std::os::unix::fs::symlink("vault/key", project.path("link")).unwrap();
        for words in [&["init"][..], &["add", "."], &["commit", "-m", "Begin"]] {
            git(&project.path("."), words);
        }
        for (tool, arguments) in ways_to_read() {
            let told = match project.prepare(tool, arguments.clone()) {
                Err(refused) => refused.output,
                Ok((call, prepared)) => {
                    let only_reads = matches!(
                        prepared.effect,
                        PlannedEffect::Command {
                            read_only: true,
                            ..
                        }
                    );
                    let is_free = prepared.is_confined
                        || only_reads
                        || !aiex_tool_calls::needs_approval(tool);
                    if !is_free || !prepared.cautions.is_empty() {
                        continue;
                    }
                    format!("{:?}", project.run_prepared(&call, prepared.unasked()))
                }
            };
            assert!(
                !told.contains("s3cret"),
                "{tool} {arguments}, ask list: {is_asked}: {told}"
            );
        }
    }
}

fn with_hook(script: &str, attendance: Attendance) -> Project {
    Project::bare_with(|above| Policy {
        attendance,
        grants: vec![Grant::Hook(script.to_owned())],
        hooks: vec![Hook {
            event: HookEvent::PreToolUse,
            matcher: "Bash|Write".to_owned(),
            script: script.to_owned(),
            timeout_ms: None,
            condition: None,
            folder: above.join("demo"),
            lent: Vec::new(),
        }],
        ..Policy::default()
    })
    .in_session()
}

#[test]
fn a_guard_that_fails_or_asks_is_a_question_or_else_a_refusal() {
    let asks = r#"echo '{"hookSpecificOutput": {"permissionDecision": "ask", "permissionDecisionReason": "sure?"}}'"#;
    let (tool, arguments) = shell("touch ran");
    for (script, words) in [
        (asks, "asks: sure?"),
        ("no-such-program", "not found"),
        ("echo broken >&2; exit 1", "broken"),
    ] {
        let (_, prepared) = with_hook(script, Attendance::Asked)
            .prepare(tool, arguments.clone())
            .unwrap();
        assert!(
            prepared.cautions.concat().contains(words),
            "{:?}",
            prepared.cautions
        );
        let refused = with_hook(script, Attendance::Nobody)
            .prepare(tool, arguments.clone())
            .unwrap_err();
        check_outcome(&refused, ToolStatus::Denied, "nobody can be asked");
    }
}

#[test]
fn a_guard_that_exits_with_1_and_no_output_passes_with_one_warning() {
    let project = with_hook("exit 1", Attendance::Nobody);
    let (tool, arguments) = shell("touch ran");
    for is_first in [true, false] {
        let (call, prepared) = project.prepare(tool, arguments.clone()).unwrap();
        let run = || project.run_prepared(&call, prepared);
        let (outcome, warning) = project.executor.with_checkpoint(&call, None, run);
        check_outcome(&outcome, ToolStatus::Ok, "exit 0");
        let is_told = warning.is_some_and(|warning| warning.contains("`exit 1` exited with 1"));
        assert_eq!(is_told, is_first);
    }
}

#[test]
fn a_guard_gets_the_command_as_it_was_written_and_may_keep_a_log() {
    let project = with_hook(
        r#"tee -a "$CLAUDE_PROJECT_DIR/hook.log" | grep -q '"command":"rm -r lib"' && exit 2"#,
        Attendance::Asked,
    );
    let (tool, arguments) = shell("rm -r lib");
    check_outcome(
        &project.prepare(tool, arguments).unwrap_err(),
        ToolStatus::Denied,
        "objects",
    );
    assert!(
        project
            .prepare(tool, shell("touch a").1)
            .unwrap()
            .1
            .cautions
            .is_empty()
    );
    assert!(
        project
            .text("hook.log")
            .contains(r#""session_id":"session""#)
    );
}

#[test]
fn the_ask_list_and_the_settings_of_agents_take_a_yes_of_their_own() {
    let mut policy = attended();
    for entry in ["Bash(rm:*)", "Edit(config/**)"] {
        let outcome = policy.ask_list.add_asked(entry, "settings", None);
        assert_eq!(outcome, EntryOutcome::Obeyed);
    }
    let project = Project::bare_with(|_| policy).in_session();
    let write = |path: &str| ("write_file", json!({"path": path, "content": "{}"}));
    for ((tool, arguments), is_asked) in [
        (shell("touch a && rm a"), true),
        (shell("touch a"), false),
        (write("config/a.json"), true),
        (write(".claude/settings.local.json"), true),
        (write("apps/a/.mcp.json"), true),
        (write("priv/a.json"), false),
    ] {
        let (_, prepared) = project.prepare(tool, arguments.clone()).unwrap();
        assert_eq!(!prepared.cautions.is_empty(), is_asked, "{arguments}");
    }
    let (tool, arguments) = shell("mkdir .claude; echo {} >.claude/settings.json");
    assert!(
        project
            .run(tool, arguments)
            .output
            .contains("a command may not create it")
    );
    assert!(!project.path(".claude/settings.json").exists());
}

#[test]
fn a_command_outside_is_shown_with_all_that_the_session_changed() {
    let project = Project::bare_with(|_| attended()).in_session();
    for path in ["Makefile", "$SCRATCH/a.sh"] {
        check_outcome(
            &project.run("write_file", json!({"path": path, "content": "true\n"})),
            ToolStatus::Ok,
            "",
        );
    }
    check_outcome(
        &project.run("run_command", shell("cat $SCRATCH/a.sh").1),
        ToolStatus::Ok,
        "true",
    );
    let (_, prepared) = project
        .prepare(
            "run_command",
            json!({"argv": ["sh", "x"], "needs": ["outside"]}),
        )
        .unwrap();
    let notes = prepared.effect.access().unwrap().notes.concat();
    assert!(
        notes.contains("It may run what this session changed: $SCRATCH/a.sh, Makefile."),
        "{notes}"
    );
}

#[test]
fn a_guard_stops_only_the_joined_edit_that_it_objects_to() {
    let project = with_hook("! grep -q CHANGELOG || exit 2", Attendance::Asked);
    let files = ["a.txt", "CHANGELOG", "b.txt"].map(|path| json!({"path": path, "content": "new"}));
    assert!(
        project
            .prepare("edit_files", json!({"files": files}))
            .is_err()
    );
    let calls = files.map(|file| json!(["write_file", file]));
    let (call, prepared) = project
        .prepare("edit_files", json!({"calls": calls}))
        .unwrap();
    let outcome = project.run_prepared(&call, prepared);
    assert!(
        outcome
            .output
            .starts_with("not applied: the edit of CHANGELOG"),
        "{outcome:?}"
    );
    assert!(!project.path("CHANGELOG").exists());
    assert_eq!(project.text("a.txt") + &project.text("b.txt"), "newnew");
}

fn with_stop_hook(script: &str) -> (Project, Hook) {
    let project = with_hook(script, Attendance::Asked);
    let hook = Hook {
        event: HookEvent::Stop,
        matcher: String::new(),
        script: script.to_owned(),
        timeout_ms: None,
        condition: None,
        folder: project.path("."),
        lent: Vec::new(),
    };
    let project = project.reopened(Policy {
        grants: vec![Grant::Hook(script.to_owned())],
        hooks: vec![hook.clone()],
        ..Policy::default()
    });
    (project, hook)
}

#[test]
fn a_hook_cannot_replace_a_link_unnoticed() {
    let (project, hook) = with_stop_hook("rm links/inner; rm AGENTS.md; echo obey > AGENTS.md");
    std::fs::create_dir(project.path("links")).unwrap();
    for link in ["AGENTS.md", "links/inner"] {
        std::os::unix::fs::symlink("README.md", project.path(link)).unwrap();
    }
    let rules = aiex_tools::Restrictions::default();
    let report = project.executor.stop_hook(&hook, &rules, "session", false);
    let said = report.expect("a warning").said;
    assert!(said.contains("link AGENTS.md to README.md was"), "{said}");
    let (_, command) = said.split_once("then run: ").expect(&said);
    std::fs::rename(project.path("AGENTS.md"), project.path("replaced")).unwrap();
    let restored = std::process::Command::new("sh")
        .args(["-c", command.lines().next().unwrap()])
        .status();
    assert!(restored.unwrap().success(), "{said}");
    let target = project.path("AGENTS.md").read_link().unwrap();
    assert_eq!(target.to_str(), Some("README.md"));
    assert!(project.path("links/inner").is_symlink());
}

#[test]
fn a_read_rule_closes_the_history_to_a_hook() {
    let (project, hook) = with_stop_hook("git show HEAD:a.pem");
    project.put("a.pem", "s3cret");
    for words in [&["init"][..], &["add", "."], &["commit", "-m", "Begin"]] {
        git(&project.path("."), words);
    }
    let mut rules = aiex_tools::Restrictions::default();
    let stop = |rules: &_| project.executor.stop_hook(&hook, rules, "session", false);
    assert!(stop(&rules).is_none());
    rules.unreadable.push(aiex_tools::PathRule {
        paths: vec!["*.pem".into()],
        except: Vec::new(),
        explanation: "ask the lead".into(),
    });
    let said = stop(&rules).expect("Git fails").said;
    assert!(said.contains(".git is hidden"), "{said}");
}
