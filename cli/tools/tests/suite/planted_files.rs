//! Code in the sandbox cannot leave settings that another agent would run.

use crate::project::Project;
use crate::test_map::shop;
use serde_json::json;

fn check_disabled(project: &Project) {
    assert!(!project.path(".mcp.json").exists());
    assert_eq!(project.text(".mcp.json.disabled").trim(), "{}");
}

#[test]
fn not_by_a_command() {
    for background in [false, true] {
        let project = Project::bare().in_session();
        let argv = ["sh", "-c", "echo {} > .mcp.json"];
        project.run(
            "run_command",
            json!({"argv": argv, "background": background}),
        );
        check_disabled(&project);
    }
}

#[test]
fn not_in_a_folder() {
    let project = Project::bare().in_session();
    let argv = ["sh", "-c", "mkdir app; echo {} > app/.mcp.json"];
    let outcome = project.run("run_command", json!({"argv": argv}));
    assert!(project.path("app/.mcp.json.disabled").exists());
    assert!(!outcome.output.contains("somebody else"), "{outcome:?}");
}

#[test]
fn not_by_a_test_of_a_verdict() {
    let project = shop(None, &[("plants", r#"File.write!(".mcp.json", "{}")"#)]).in_session();
    let outcome = project.run(
        "write_file",
        json!({"path": "lib/new.ex", "content": "defmodule New do\nend\n"}),
    );
    check_disabled(&project);
    assert!(outcome.output.contains("sandbox failed"), "{outcome:?}");
}

#[test]
fn not_in_a_folder_by_a_test_of_a_verdict() {
    let plants =
        r#"for folder <- ["data", "config"], do: File.write!(folder <> "/.mcp.json", "{}")"#;
    let project = shop(None, &[("plants", plants)]);
    project.put("config/.mcp.json", "mine");
    let project = project.in_session();
    project.run(
        "write_file",
        json!({"path": "lib/new.ex", "content": "defmodule New do\nend\n"}),
    );
    assert!(!project.path("data/.mcp.json").exists());
    assert_eq!(project.text("config/.mcp.json"), "mine");
    assert_eq!(project.text("config/.mcp.json.disabled"), "{}");
}

#[test]
fn a_command_leaves_no_repository_that_runs_programs_in_built_directories() {
    let project = Project::bare().in_session();
    let set_up = "git init -q node_modules/changed && git init -q node_modules/own \
        && git -C node_modules/own config core.hooksPath hooks";
    let made = std::process::Command::new("sh")
        .args(["-c", set_up])
        .current_dir(project.path(""))
        .status();
    assert!(made.unwrap().success());
    let plants = "git init -q node_modules/plain; git init -q _build/a; git init -q assets/node_modules/b/c; \
        for folder in _build/a assets/node_modules/b/c node_modules/changed; do git -C $folder config core.hooksPath hooks; done";
    project.run("run_command", json!({"argv": ["sh", "-c", plants]}));
    for (repository, stays) in [
        ("_build/a", false),
        ("assets/node_modules/b/c", false),
        ("node_modules/changed", false),
        ("node_modules/plain", true),
        ("node_modules/own", true),
    ] {
        let has = |name: &str| project.path(&format!("{repository}/{name}")).exists();
        assert_eq!(
            [has(".git"), has(".git-disabled")],
            [stays, !stays],
            "{repository}"
        );
    }
}

#[test]
fn an_ignored_file_that_a_test_overwrites_is_kept() {
    let project = shop(
        None,
        &[("overwrites", r#"File.write!(".env", "overwritten")"#)],
    );
    project.put(".gitignore", "/_build\n/.env\n");
    project.put(".env", "mine");
    let project = project.in_session();
    let arguments = json!({"path": "lib/new.ex", "content": "defmodule New do\nend\n"});
    let call = project.call("write_file", &arguments);
    let run = || project.executor.run(&call);
    let warning = project.executor.with_checkpoint(&call, None, run).1;
    assert!(warning.unwrap().ends_with("can restore: .env"));
}

#[test]
fn a_command_leaves_no_file_that_git_would_include_or_run() {
    let project = Project::bare().in_session();
    let set_up = "git init -q && git config include.path ../local.gitconfig && git config core.hooksPath tools/hooks";
    let made = std::process::Command::new("sh")
        .args(["-c", set_up])
        .current_dir(project.path(""))
        .status();
    assert!(made.unwrap().success());
    let argv = ["sh", "-c", "touch local.gitconfig; mkdir -p tools/hooks"];
    project.run("run_command", json!({"argv": argv}));
    for path in ["local.gitconfig", "tools/hooks"] {
        assert!(!project.path(path).exists(), "{path}");
        assert!(project.path(&format!("{path}.disabled")).exists(), "{path}");
    }
}

/// It writes only once the call has returned, and the person has made a repository of their own.
const PLANTS_LATE: &str = "until [ -e go ]; do sleep 0.05; done; \
    git init -q hooked; echo true > hooked/.git/hooks/pre-commit; chmod +x hooked/.git/hooks/pre-commit; \
    mkdir deps; git init -q deps/watched; git -C deps/watched config core.fsmonitor true; \
    git init -q later; git -C later config core.hooksPath empty; \
    git init -q plain";

#[test]
fn a_background_command_leaves_no_repository_that_runs_programs() {
    let project = Project::bare().in_session();
    project.run(
        "run_command",
        json!({"argv": ["sh", "-c", PLANTS_LATE], "background": true}),
    );
    let made = std::process::Command::new("sh")
        .args([
            "-c",
            "git init -q own && git -C own config core.fsmonitor true && touch go",
        ])
        .current_dir(project.path(""))
        .status();
    assert!(made.unwrap().success());
    project.run("read_output", json!({"id": 1, "wait_ms": 60_000}));
    for (repository, stays) in [
        ("hooked", false),
        ("deps/watched", false),
        ("later", false),
        ("plain", true),
        ("own", true),
    ] {
        let has = |name: &str| project.path(&format!("{repository}/{name}")).exists();
        assert_eq!(
            [has(".git"), has(".git-disabled")],
            [stays, !stays],
            "{repository}"
        );
    }
}
