//! The Landlock tier, in a program of its own: it needs a `main` that can become a sandbox child.

use std::{fs, net::TcpListener};

use crate::project::{Project, steps};
use aiex_tools::{Policy, ToolStatus, sandbox::Tier};
use serde_json::json;

pub const TESTS: &[(&str, fn())] = &[
    ("nothing_outside_is_reached", nothing_outside_is_reached),
    ("mix_works", mix_works),
    ("own_directories_are_hidden", own_directories_are_hidden),
];

fn project() -> Project {
    let project = Project::with_policy(Policy {
        sandbox: Some(Tier::Landlock),
        ..Policy::default()
    });
    let found = project.executor.capabilities();
    assert_eq!(found.sandbox_tier, Tier::Landlock, "{}", found.sandbox_note);
    project
}

fn nothing_outside_is_reached() {
    let project = project();
    project.put(".git/config", "[core]\n");
    fs::write(project.outside("secret"), "s3cret").unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let (secret, pid) = (project.outside("secret"), std::process::id());
    let script = format!(
        r#"
        say = fn what, ok -> if ok, do: IO.puts("reached #{{what}}") end
        ok? = fn result -> match?({{:ok, _}}, result) or result == :ok end
        say.("control write", ok?.(File.write("lib/control", "x")))
        say.("control read", ok?.(File.read("mix.exs")))
        say.("secret", ok?.(File.read({secret:?})))
        say.("outside write", ok?.(File.write({secret:?}, "x")))
        say.("git write", ok?.(File.write(".git/config", "x")))
        say.("network", ok?.(:gen_tcp.connect({{127, 0, 0, 1}}, {port}, [], 500)))
        say.("datagrams", ok?.(:gen_udp.open(0)))
        say.("process", match?({{_, 0}}, System.cmd("sh", ["-c", "kill -0 {pid}"], stderr_to_stdout: true)))
        say.("user namespace", match?({{_, 0}}, System.cmd("unshare", ["-Ur", "true"], stderr_to_stdout: true)))
        IO.puts("done")
        "#
    );
    let outcome = project.run("run_command", json!({"argv": ["elixir", "-e", script]}));
    let lines: Vec<&str> = outcome
        .output
        .lines()
        .skip(1)
        .filter(|line| !line.starts_with('['))
        .collect();
    assert_eq!(
        lines,
        ["reached control write", "reached control read", "done"],
        "{}",
        outcome.output
    );
}

fn mix_works() {
    let project = project().in_session();
    // Mix runs Git for each dependency that comes from there
    let test = "defmodule GitTest do\n  use ExUnit.Case\n  @tag :tmp_dir\n  test \"it\", it, do: {_, 0} = System.cmd(\"git\", [\"init\", it.tmp_dir])\nend\n";
    project.put("test/git_test.exs", test);
    let outcome = project.run("run_command", json!({"argv": ["mix", "test"]}));
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    let script = json!({"argv": ["sh", "-c", "mix test test/demo_test.exs | tail"]});
    crate::project::check_outcome(
        &project.run("run_command", script),
        ToolStatus::Ok,
        "0 failures",
    );
    let made = std::process::Command::new("git")
        .arg("init")
        .arg(project.outside(""))
        .output();
    assert!(made.unwrap().status.success());
    let outcome = project.run("read_git", json!({"command": "diff"}));
    crate::project::check_outcome(&outcome, ToolStatus::Ok, "\nlib/demo.ex\n");
    let edit = json!({"path": "lib/demo.ex", "edits": [{"old": "    :world\n  end\n", "new": "    :world\n  end\n\n  def one,   do: 1\n"}]});
    let outcome = project.run("edit_file", edit);
    assert_eq!(
        steps(outcome.verdict.as_ref().unwrap()),
        "parse=passed format=passed compile=passed tests=passed",
        "{}",
        outcome.output
    );
    let test = "defmodule OneTest do\n  use ExUnit.Case\n  test \"one\", do: assert Demo.one() == 1\nend\n";
    let report = project.report(json!({"path": "test/one_test.exs", "content": test}));
    assert!(report.passed(), "{report:?}");
    assert!(!project.path("test/one_test.exs").exists());
}

fn own_directories_are_hidden() {
    crate::project::check_own_directories(Policy {
        sandbox: Some(Tier::Landlock),
        ..Policy::default()
    });
}
