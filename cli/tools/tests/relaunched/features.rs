//! One table of what users need of a sandbox, on every tier that this system has.

use std::process::Command;

use aiex_contract::Need;
use aiex_policy::EntryOutcome;
use aiex_tools::{Attendance, Grant, Policy, Restrictions, ToolStatus, sandbox::Tier};
use serde_json::json;

use crate::{
    egress::{allowing, greet, server},
    project::{Project, check_outcome},
};

pub const TESTS: &[(&str, fn())] = &[
    ("private_files_are_hidden", || {
        on_every_tier(private_files_are_hidden);
    }),
    ("only_listed_hosts_are_reached", || {
        on_every_tier(only_listed_hosts_are_reached);
    }),
    ("git_commits_inside", || on_every_tier(git_commits_inside)),
    ("an_inner_repository_gains_no_hooks", || {
        on_every_tier(an_inner_repository_gains_no_hooks);
    }),
    ("no_child_outlives_its_command", || {
        on_every_tier(no_child_outlives_its_command);
    }),
    ("the_doctor_finds_all_that_a_verdict_needs", || {
        on_every_tier(the_doctor_finds_all_that_a_verdict_needs);
    }),
];

fn on_every_tier(test: fn(&Project)) {
    let tiers: &[Tier] = if cfg!(target_os = "macos") {
        &[Tier::Seatbelt]
    } else {
        &[Tier::Bubblewrap, Tier::Landlock]
    };
    for tier in tiers {
        println!("on {}", tier.name());
        let grants = vec![Grant::Service(Grant::ALL_PORTS)]
            .into_iter()
            .filter(|_| tier.shares_loopback())
            .collect();
        let mut policy = Policy {
            sandbox: Some(*tier),
            attendance: Attendance::Asked,
            grants,
            ..Policy::default()
        };
        let added = policy
            .deny_list
            .add("Read(config/key.txt)", "settings", None);
        assert_eq!(added, EntryOutcome::Obeyed);
        let project = Project::with_policy(policy).in_session();
        project.put(".gitignore", ".env\nconfig/key.txt\n/_build/\n");
        git(
            &project,
            "git init -q -b main && git config user.name Tester && git config user.email tester@example.com && git add . && git commit -qm Begin",
        );
        test(&project);
    }
}

fn git(project: &Project, script: &str) -> String {
    let output = Command::new("sh")
        .args(["-c", script])
        .env("GIT_CONFIG_GLOBAL", "/dev/null")
        .current_dir(project.path(""))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn private_files_are_hidden(project: &Project) {
    project.put(".env", "s3cret\n");
    project.put("config/key.txt", "s3cret\n");
    project.put("config/open.txt", "open\n");
    let real = project.path(".env");
    let code = format!(
        r#"{{4000 + 321, File.read(".env"), File.read("config/key.txt"), File.read({real:?})}}"#
    );
    for (tool, arguments, expected) in [
        ("evaluate", json!({"code": code}), "4321"),
        (
            "run_command",
            json!({"argv": ["cat", ".env", "config/key.txt", "config/open.txt"]}),
            "open",
        ),
        (
            "run_command",
            json!({"argv": ["sh", "-c", "cp .env config/key.txt lib; ln .env lib/a; mv config lib; cat lib/.env lib/key.txt lib/a lib/config/key.txt; echo end"]}),
            "end",
        ),
    ] {
        let (call, prepared) = project.prepare(tool, arguments).unwrap();
        let outcome = project.run_prepared(&call, prepared.unasked());
        assert!(
            outcome.output.contains(expected) && !format!("{outcome:?}").contains("s3cret"),
            "{outcome:?}"
        );
    }
    assert_eq!(project.text(".env"), "s3cret\n");
}

fn an_inner_repository_gains_no_hooks(project: &Project) {
    git(
        project,
        "git init -q vendor/changed && git init -q vendor/own && git -C vendor/own config core.hooksPath hooks",
    );
    let script = "echo '[core] hooksPath = hooks' >> vendor/changed/.git/config; touch vendor/ran";
    let outcome = project.run("run_command", json!({"argv": ["sh", "-c", script]}));
    assert!(project.path("vendor/ran").exists(), "{outcome:?}");
    let settings = std::fs::read_to_string(project.path("vendor/changed/.git/config"));
    assert!(
        !settings.is_ok_and(|text| text.contains("hooksPath")),
        "{outcome:?}"
    );
    assert!(project.path("vendor/own/.git").exists(), "{outcome:?}");
}

fn only_listed_hosts_are_reached(project: &Project) {
    let ((listed, _), (other, count)) = (server(greet), server(greet));
    let rules = allowing("127.0.0.1", listed);
    let fetch = |port| format!("curl -fsS --noproxy '' http://127.0.0.1:{port}");
    check_outcome(
        &project.shell(&rules, &fetch(listed)),
        ToolStatus::Ok,
        "welcome",
    );
    check_outcome(
        &project.shell(&rules, &fetch(other)),
        ToolStatus::Failed,
        "403",
    );
    assert_eq!(count.load(std::sync::atomic::Ordering::SeqCst), 0);
}

fn git_commits_inside(project: &Project) {
    let script = "git switch -c work && echo a >lib/a.txt && git add -A && git commit -m Second";
    let (call, prepared) = project
        .prepare("run_command", json!({"argv": ["sh", "-c", script]}))
        .unwrap();
    assert_eq!(prepared.effect.needs(), [Need::Git]);
    check_outcome(
        &project.run_prepared(&call, prepared),
        ToolStatus::Ok,
        "Second",
    );
    assert_eq!(
        git(project, "git status -sb && git log --format=%s && git fsck"),
        "## work\nSecond\nBegin\n"
    );
}

fn no_child_outlives_its_command(project: &Project) {
    let seconds = format!("600.{}", std::process::id());
    let code = format!(
        r#"port = Port.open({{:spawn, "sh -c 'echo up; exec sleep {seconds}'"}}, []); receive do: ({{^port, _}} -> IO.puts("started"))"#
    );
    let outcome = project.run_under(
        &Restrictions::default(),
        "run_command",
        json!({"argv": ["elixir", "-e", code]}),
    );
    check_outcome(&outcome, ToolStatus::Ok, "started");
    let is_gone = || {
        Ok(!git(project, "ps -Ao args")
            .lines()
            .any(|line| line == format!("sleep {seconds}")))
    };
    aiex_tests::wait_until(
        "the child ends",
        std::time::Duration::from_secs(30),
        is_gone,
    )
    .unwrap();
}

fn the_doctor_finds_all_that_a_verdict_needs(project: &Project) {
    project.put("deps/native/c_src/a.c", "");
    let lines = project.executor.checkup();
    let passed = Vec::from_iter(
        lines
            .iter()
            .filter(|line| line.found.is_ok())
            .map(|line| line.name),
    );
    assert_eq!(
        passed,
        ["elixir", "tmp", "git", "loopback", "mix", "deps", "cc"],
        "{lines:?}"
    );
}
