//! The Landlock tier, in a program of its own: it needs a `main` that can become a sandbox child.

use std::{fs, net::TcpListener};

use crate::project::{Project, steps};
use aiex_tools::{BaseTree, Policy, ToolStatus, VerdictPurpose, VerdictRequest, sandbox::Tier};
use serde_json::json;

pub const TESTS: &[(&str, fn())] = &[
    ("nothing_outside_is_reached", nothing_outside_is_reached),
    ("mix_works", mix_works),
    ("own_directories_are_hidden", own_directories_are_hidden),
    ("copies_read_the_repository", copies_read_the_repository),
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

/// No directory can be shown at another path here, so a copy has links to the siblings, and a base lacks their old versions.
fn copies_read_the_repository() {
    let project = project();
    let test = r#"defmodule RateTest do
  use ExUnit.Case
  @tag :tmp_dir
  test "reads", %{tmp_dir: dir} do
    File.mkdir!(Path.join(dir, ".git"))
    assert File.read!("../rates/low") == "7"
  end
end
"#;
    project.put("test/rate_test.exs", test);
    project.put("../rates/low", "7");
    project.put("../.gitignore", ".env\nstate\n");
    project.put("../.env", "s3cret");

    let script =
        "git init -q; git add -A; git -c user.name=a -c user.email=a@example.com commit -qm first";
    let mut shell = std::process::Command::new("sh");
    shell
        .args(["-ec", script])
        .env("GIT_CONFIG_GLOBAL", "/dev/null");
    assert!(
        shell
            .current_dir(project.outside(""))
            .status()
            .unwrap()
            .success()
    );

    let verify = |base, in_copy| {
        let mut request = VerdictRequest::new(VerdictPurpose::Request, base);
        (request.paths, request.in_copy) = (vec![".".to_owned()], in_copy);
        project.executor.verify_changes(&request).unwrap()
    };
    let verdict = verify(BaseTree::default(), true);
    assert!(steps(&verdict).contains("tests=passed"), "{verdict:?}");

    project.put("../rates/low", "8");
    let base = project.executor.git().base_since("HEAD").unwrap();
    assert!(!base.is_whole);
    let verdict = verify(base, false);
    assert!(
        aiex_tools::describe(&verdict).contains("Assertion with == failed"),
        "{verdict:?}"
    );

    let outcome = project.run(
        "run_command",
        json!({"argv": ["cat", "../rates/low", "../.env"]}),
    );
    assert!(
        outcome.output.contains("Permission denied") && !outcome.output.contains("s3cret"),
        "{outcome:?}"
    );
}
