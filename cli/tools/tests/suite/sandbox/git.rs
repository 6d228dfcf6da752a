//! `read_git`, with the real Git.

use std::{fs, os::unix::fs::PermissionsExt, path::Path, process::Command};

use aiex_tools::{
    Config, Executor, OutsideDirectory, PathRule, Policy, Restrictions, ToolCall, ToolStatus,
};
use serde_json::json;

use crate::project::{Project, check_outcome};

pub fn git(directory: &Path, words: &[&str]) -> String {
    let mut command = Command::new("git");
    command.args([
        "-c",
        "user.name=Tester",
        "-c",
        "user.email=tester@example.com",
    ]);
    command.env("GIT_CONFIG_GLOBAL", "/dev/null");
    let output = command.args(words).current_dir(directory).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

/// The repository's top is `top`, as seen from the project.
fn changed_project(top: &str) -> Project {
    let project = Project::bare();
    for (path, text) in [
        ("lib/a.ex", "old\n"),
        ("Vault/key", "s3cret\n"),
        ("a.pem", "s3cret\n"),
    ] {
        project.put(path, text);
    }
    project.put(&format!("{top}/.gitignore"), "*.log\nstate\n");
    project.put("../beside.txt", "beside\n");
    for words in [&["init"][..], &["add", "."], &["commit", "-m", "Begin"]] {
        git(&project.path(top), words);
    }
    for path in ["lib/a.ex", "lib/b.ex", "debug.log"] {
        project.put(path, "new\n");
    }
    project
}

#[test]
fn changes_and_history_are_read_also_below_the_top_of_a_repository() {
    for top in [".", ".."] {
        let project = changed_project(top);
        for (arguments, expected) in [
            (
                json!({"command": "diff"}),
                "+++ b/lib/a.ex\n@@ -1 +1 @@\n-old\n+new\nUntracked files:\nlib/b.ex\n",
            ),
            (json!({"command": "status"}), "\n M lib/a.ex\n?? lib/b.ex\n"),
            (json!({"command": "log", "path": "lib"}), "Begin\n"),
            (json!({"command": "show", "revision": "HEAD"}), "+old\n"),
            (
                json!({"command": "blame", "path": "lib/a.ex", "revision": "HEAD"}),
                "Tester",
            ),
            (
                json!({"command": "diff", "revision": "HEAD...HEAD"}),
                "nothing to show",
            ),
        ] {
            let outcome = project.run("read_git", arguments);
            check_outcome(&outcome, ToolStatus::Ok, expected);
            assert!(
                !outcome.output.contains("beside") && !outcome.output.contains("debug.log"),
                "{outcome:?}"
            );
        }
        let outcome = project.run("read_git", json!({"command": "log", "revision": "nope"}));
        check_outcome(&outcome, ToolStatus::Failed, "'nope'");
        let outcome = project.run("run_command", json!({"argv": ["git", "log"]}));
        check_outcome(&outcome, ToolStatus::Ok, "Begin");
    }
}

#[test]
fn files_whose_versions_are_cut_off_are_named() {
    let project = changed_project(".");
    let top = project.path(".");
    git(&top, &["update-ref", "refs/remotes/origin/main", "HEAD"]);
    fs::write(project.path("lib/a.ex"), b"caf\xe9\n").unwrap();
    for number in 3..=401 {
        project.put(&format!("lib/m{number:03}.ex"), "new\n");
    }
    git(&top, &["add", "lib"]);
    git(&top, &["commit", "-m", "Many"]);
    let commits = project.executor.git().unmerged_commits().unwrap();
    assert_eq!(commits.versions["lib/m400.ex"], ["new\n"]);
    assert_eq!(Vec::from_iter(commits.lacking_versions), ["lib/m401.ex"]);
}

#[test]
fn a_git_that_would_ignore_our_settings_is_not_asked() {
    let project = Project::bare();
    project.put(".git/HEAD", "");
    project.put(
        "../bin/git",
        "#!/bin/sh\ncase $1 in --config-env*) exit 129;; esac\n",
    );
    let path = project.outside("bin");
    fs::set_permissions(path.join("git"), PermissionsExt::from_mode(0o755)).unwrap();
    let executor = Executor::new(Config {
        project_root: project.path(""),
        state_dir: project.outside("other-state"),
        search_path: path.display().to_string(),
        policy: Policy {
            outside: vec![OutsideDirectory {
                path,
                writable: false,
            }],
            ..Policy::default()
        },
        syntax: None,
        variables: Default::default(),
    });
    let outcome = executor.unwrap().run(&ToolCall {
        call_id: "1".into(),
        name: "read_git".into(),
        arguments: json!({"command": "status"}).to_string(),
    });
    check_outcome(&outcome, ToolStatus::Failed, "older than 2.31");
}

#[test]
fn no_repository_and_no_commit_are_told_apart() {
    let project = Project::bare();
    let diff = || project.run("read_git", json!({"command": "diff"}));
    check_outcome(&diff(), ToolStatus::Failed, "not in a Git repository");
    project.put("a.ex", "first\n");
    git(&project.path("."), &["init"]);
    git(&project.path("."), &["add", "."]);
    check_outcome(&diff(), ToolStatus::Ok, "+first");
}

#[test]
fn the_history_of_a_closed_file_is_closed() {
    let rules = Restrictions {
        unreadable: vec![PathRule {
            paths: vec!["vault".into(), "*.pem".into()],
            except: Vec::new(),
            explanation: "ask the lead".into(),
        }],
        ..Restrictions::default()
    };
    for top in [".", ".."] {
        let project = changed_project(top);
        let outcome = project.shell(&rules, "git diff; git show HEAD:./a.pem; cat .git/HEAD");
        check_outcome(&outcome, ToolStatus::Failed, "use read_git");
        assert!(
            !outcome.output.contains("s3cret") && !outcome.output.contains("ref:"),
            "{outcome:?}"
        );
        let blob = git(&project.path("."), &["rev-parse", "HEAD:./a.pem"]);
        let other = git(&project.path("."), &["rev-parse", "HEAD:./lib/a.ex"]);
        for (arguments, status, expected) in [
            (json!({"command": "diff"}), ToolStatus::Ok, "+new"),
            (
                json!({"command": "show"}),
                ToolStatus::Ok,
                "left out by the policy: vault, *.pem",
            ),
            (
                json!({"command": "show", "revision": blob}),
                ToolStatus::Failed,
                "Git failed",
            ),
            (
                json!({"command": "diff", "revision": format!("{blob}..{other}")}),
                ToolStatus::Failed,
                "Git failed",
            ),
            (
                json!({"command": "blame", "path": "./Vault/key", "revision": "HEAD"}),
                ToolStatus::Denied,
                "ask the lead",
            ),
        ] {
            let outcome = project.run_under(&rules, "read_git", arguments);
            check_outcome(&outcome, status, expected);
            assert!(!outcome.output.contains("s3cret"), "{outcome:?}");
        }
    }
}

#[test]
fn no_program_that_a_repository_names_is_run() {
    let project = changed_project(".");
    project.put(".gitattributes", "* filter=a.b diff=c\n");
    let config = fs::read_to_string(project.path(".git/config")).unwrap();
    let program = "\"echo planted >&2; echo planted; true\"";
    let hostile = format!(
        "{config}[core]\nfsmonitor = {program}\npager = {program}\n[diff]\nexternal = {program}\n\
         [diff \"c\"]\ntextconv = {program}\n[filter \"a.b\"]\nclean = {program}\nrequired = true\n"
    );
    project.put(".git/config", &hostile);
    let control = ["-c", "filter.a.b.required=false", "diff"];
    assert!(git(&project.path("."), &control).contains("planted"));
    for command in ["status", "diff", "log", "show", "blame"] {
        let outcome = project.run("read_git", json!({"command": command, "path": "lib/a.ex"}));
        assert!(
            outcome.status == ToolStatus::Ok && !outcome.output.contains("planted"),
            "{outcome:?}"
        );
    }
    project.put(
        ".git/config",
        &format!("{config}[filter \"a\u{200b}\"]\nclean = {program}\n"),
    );
    check_outcome(
        &project.run("read_git", json!({"command": "diff"})),
        ToolStatus::Failed,
        "not plain ASCII",
    );
}

#[test]
fn git_in_a_command_ignores_what_the_persons_git_does() {
    for is_global in [true, false] {
        let project = changed_project(".");
        let (list, home) = (project.path("../home/list"), project.path("../home"));
        project.put("../home/list", ".envrc\n.idea/\ns3cret\n");
        project.put(".envrc", "");
        project.put(".idea/a b", "");
        let file = if is_global {
            "../home/.gitconfig"
        } else {
            ".git/config"
        };
        git(
            &project.path("."),
            &[
                "config",
                "--file",
                file,
                "core.excludesFile",
                list.to_str().unwrap(),
            ],
        );
        let executor = Executor::new(Config {
            project_root: project.path("."),
            state_dir: home.join("state"),
            policy: Policy::default(),
            syntax: None,
            search_path: "/usr/bin:/bin".into(),
            variables: [("HOME".into(), home.display().to_string())].into(),
        });
        let arguments =
            json!({"argv": ["sh", "-c", "git clean -fd; cat $(git config core.excludesFile)"]})
                .to_string();
        let outcome = executor.unwrap().run(&ToolCall {
            call_id: "c".into(),
            name: "run_command".into(),
            arguments,
        });
        check_outcome(&outcome, ToolStatus::Ok, "Removing lib/b.ex");
        assert!(project.path(".envrc").exists() && project.path(".idea/a b").exists());
        // a command can make a repository that names any file
        assert_eq!(outcome.output.contains("s3cret"), is_global);
    }
}
