//! Unreadable and unwritable files, through every tool.

use aiex_tools::{OutsideDirectory, PathRule, Policy, Restrictions, ToolStatus, sandbox::Tier};
use serde_json::json;

use crate::project::{Project, check_outcome, denied, steps};

const SECRETS: [&str; 4] = [
    "priv/cert/a.pem",
    "vault/key",
    "deps/x/b.pem",
    "locked/in/c.pem",
];

fn rules() -> Restrictions {
    let rule = |paths: &[&str], except: &str| PathRule {
        paths: paths.iter().map(ToString::to_string).collect(),
        except: vec![except.into()],
        explanation: "ask the lead".into(),
    };
    Restrictions {
        covers_needs: false,
        unreadable: vec![rule(&["*.pem", "vault/*"], "priv/cert/public.pem")],
        unwritable: vec![rule(&["locked", "ci"], "ci/notes")],
        ungranted: vec![],
        hosts: Vec::new(),
    }
}

fn planted(project: Project) -> Project {
    for path in SECRETS {
        project.put(path, "s3cret\n");
    }
    for path in [
        "locked/in/file",
        "ci/job",
        "ci/notes",
        "priv/cert/public.pem",
    ] {
        project.put(path, "open\n");
    }
    project
}

/// The directory above the project is allowed too, which is a second way to each file.
fn project() -> Project {
    planted(Project::bare_with(|above| Policy {
        outside: vec![OutsideDirectory {
            path: above.to_owned(),
            writable: true,
        }],
        ..Policy::default()
    }))
}

#[test]
fn file_tools_judge_the_path_that_is_really_used() {
    let project = project();
    let check = |tool, arguments, record: &str| {
        let outcome = project.run_under(&rules(), tool, arguments);
        check_outcome(&outcome, ToolStatus::Denied, "ask the lead");
        assert_eq!(denied(&outcome), [record]);
        assert!(!format!("{outcome:?}").contains("s3cret"));
    };
    let absolute = project.path("vault/key").display().to_string();
    for path in ["vault/key", "./vault//key/", "/vault/key", "key", &absolute] {
        check("read_file", json!({"path": path}), "read vault/key");
        let edit = json!({"path": path, "edits": [{"old": "s3cre7", "new": "x"}]});
        check("edit_file", edit, "write vault/key");
    }
    check("verify", json!({"paths": ["vault/key"]}), "read vault/key");
    check(
        "write_file",
        json!({"path": "CI/new", "content": "x"}),
        "write CI/new",
    );
    let moved = json!({"files": [{"path": "copy", "from": "vault/key", "places": []}]});
    check("edit_files", moved, "write vault/key");
    let files = json!([{"path": "free", "content": "x"}, {"path": "job", "delete": true}]);
    check("edit_files", json!({"files": files}), "delete ci/job");
    assert!(!project.path("free").exists());
    let patch = "--- a/ci/job\n+++ b/ci/job\n@@ -1 +1 @@\n-open\n+x\n";
    check("edit_files", json!({"patch": patch}), "write ci/job");
    let found = project.run_under(&rules(), "search_text", json!({"pattern": "s3|open"}));
    assert!(
        found.output.lines().count() == 5 && !found.output.contains("s3cret"),
        "{found:?}"
    );
    check_outcome(
        &found,
        ToolStatus::Ok,
        "reading is ask the lead: locked/in/c.pem, ",
    );
    let later = project.run("read_file", json!({"path": "key"}));
    check_outcome(&later, ToolStatus::Ok, "s3cret");
}

#[test]
fn commands_neither_see_nor_move_nor_change_such_files() {
    let project = project();
    let script = r#"
        grep -r s3 .
        for deed in 'mv priv p' 'mv priv/cert priv/c' 'mv vault v' 'mv ci c' 'ln priv/cert/a.pem priv/cert/l' \
            'rm ci/job' 'chmod 777 ci/job' 'echo >ci/job' 'echo >locked/in/new' 'echo >vault/new' \
            'echo >priv/cert/a.pem' 'echo >ci/notes' 'mv priv/cert/public.pem priv/cert/free' 'grep -q open ci/job'
        do sh -c "$deed" 2>/dev/null && printf 1 || printf 0; done
    "#;
    let outcome = project.shell(&rules(), script);
    check_outcome(&outcome, ToolStatus::Ok, "\n00000000000111");
    project.shell(&rules(), "chmod 0 priv/cert");
    let opened = project.shell(&rules(), "chmod 755 priv/cert; cat priv/cert/a.pem");
    assert!(!format!("{outcome:?}{opened:?}").contains("s3cret"));
    project.shell(&Restrictions::default(), "chmod 755 priv/cert");
    assert!(SECRETS.iter().all(|path| project.text(path) == "s3cret\n"));
}

#[test]
fn a_forbidden_file_that_a_command_makes_is_told() {
    let outcome = project().shell(&rules(), "echo x > ci/new");
    check_outcome(&outcome, ToolStatus::Denied, "not undone");
    assert_eq!(denied(&outcome), ["write ci/new"]);
}

#[test]
fn a_forbidden_file_that_a_background_command_makes_is_told_once() {
    let project = project().in_session();
    let arguments = json!({"argv": ["sh", "-c", "echo x > ci/new"], "background": true});
    let call = project.call("run_command", &arguments);
    let run = || {
        let started = project.executor.execute_restricted(&call, &rules());
        project.put("mine.pem", "");
        let until_it_ends = json!({"id": 1, "wait_ms": 60_000});
        project.run_under(&rules(), "read_output", until_it_ends);
        started
    };
    let (outcome, warning) = project.executor.with_checkpoint(&call, None, run);
    assert_eq!(denied(&outcome), ["write ci/new"]);
    for told in [outcome.output, warning.unwrap()] {
        assert!(told.contains("not undone: `ci/new`"), "{told}");
    }
    assert_eq!(denied(&project.run("list_files", json!({}))), [""; 0]);
}

#[test]
fn a_forbidden_file_that_an_mcp_tool_makes_is_told() {
    let project = project();
    let call = project.call("mcp__files__write", &json!({}));
    let outcome = project.executor.run_external(&call, &rules(), &[], || {
        project.put("ci/new", "x");
        (ToolStatus::Ok, "done".to_owned(), Vec::new())
    });
    check_outcome(&outcome, ToolStatus::Ok, "not undone");
    assert_eq!(denied(&outcome), ["write ci/new"]);
}

#[test]
fn without_a_sandbox_a_host_list_lets_no_command_run() {
    let project = Project::bare_with(|_| Policy {
        sandbox: Some(Tier::Unsandboxed),
        allow_unsandboxed: true,
        ..Policy::default()
    });
    let hosts = Restrictions {
        hosts: vec!["a.test".into()],
        ..Restrictions::default()
    };
    for background in [false, true] {
        let arguments = json!({"argv": ["sh", "-c", "echo > ran"], "background": background});
        let call = project.call("run_command", &arguments);
        assert!(project.executor.prepare(&call, &hosts).is_err());
        let outcome = project.executor.execute_restricted(&call, &hosts);
        check_outcome(&outcome, ToolStatus::Denied, "needs a sandbox");
        assert!(!project.path("ran").exists());
    }
}

#[test]
fn what_cannot_be_enforced_is_not_run() {
    let open = Project::bare_with(|_| Policy {
        sandbox: Some(Tier::Unsandboxed),
        allow_unsandboxed: true,
        ..Policy::default()
    });
    let crowded = project();
    for number in 0..513 {
        crowded.put(&format!("{number}.pem"), "");
    }
    for (project, reason) in [(open, "need bubblewrap"), (crowded, "512 mounts")] {
        check_outcome(
            &project.shell(&rules(), "echo > ran"),
            ToolStatus::Denied,
            reason,
        );
        assert!(!project.path("ran").exists());
    }
}

#[test]
fn mix_works_behind_the_masks_in_the_tree_and_in_copies() {
    let project = planted(Project::new());
    let test = format!(
        "defmodule MaskTest do\n use ExUnit.Case\n test \"masks\" do\n\
         for path <- {SECRETS:?} do\n assert File.read(path) in [ok: \"\", error: :enoent]\n end\n\
         assert File.write(\"ci/job\", \"\") == {{:error, :erofs}}\n end\nend\n"
    );
    let file = json!({"path": "test/mask_test.exs", "content": test});
    let copied = project.run_under(&rules(), "run_tests", file.clone());
    check_outcome(&copied, ToolStatus::Ok, "masks");
    let written = project.run_under(&rules(), "write_file", file);
    assert!(
        steps(written.verdict.as_ref().unwrap()).ends_with("tests=passed"),
        "{written:?}"
    );
}

#[test]
fn an_mcp_server_sees_no_closed_file() {
    let project = project();
    let words = Vec::from_iter(SECRETS.iter().chain(&["ci/job"]).map(ToString::to_string));
    for (rules, sees) in [(Restrictions::default(), true), (rules(), false)] {
        let launch =
            project
                .executor
                .server_launch("cat".as_ref(), &words, Vec::new(), &[], &rules);
        let said = launch
            .unwrap()
            .run(|mut server| std::io::read_to_string(server.0.stdout.take().unwrap()));
        let said = said.unwrap().unwrap();
        assert!(
            said.contains("open") && said.contains("s3cret") == sees,
            "{said}"
        );
    }
}
