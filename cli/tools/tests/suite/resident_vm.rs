//! The VM that stays, the build that it starts from, and the Elixir that it is.

use std::{fs, os::unix::fs::PermissionsExt, process::Command};

use crate::project::{Project, steps};
use aiex_tools::{ToolOutcome, Verdict};
use serde_json::json;

const PASSED: &str = "parse=passed format=passed compile=passed tests=passed";

fn test_file(module: &str, body: &str) -> String {
    format!(
        "defmodule {module}Test do\n  use ExUnit.Case\n\n  test \"it\" do\n    {body}\n  end\nend\n"
    )
}

/// Adds a function to `Demo`.
fn add(project: &Project, function: &str) -> ToolOutcome {
    let new = format!("  {function}\n\n  @doc \"\"\"\n  Hello");
    let edits = json!([{"old": "  @doc \"\"\"\n  Hello", "new": new}]);
    project.run("edit_file", json!({"path": "lib/demo.ex", "edits": edits}))
}

#[track_caller]
fn passed(outcome: ToolOutcome) -> Verdict {
    let verdict = outcome.verdict.clone().unwrap();
    assert_eq!(steps(&verdict), PASSED, "{}", outcome.output);
    verdict
}

fn by_hand(project: &Project, program: &str, words: &[&str]) {
    let mut command = Command::new(program);
    command.args(words).current_dir(project.path(""));
    let ran = command.output().unwrap();
    assert!(ran.status.success(), "{ran:?}");
}

#[test]
fn what_a_test_leaves_behind_is_gone_for_the_next_verdict_on_every_elixir() {
    let project = Project::new();
    let body = r#"assert Demo.hello()
    assert Application.get_env(:demo, :left) == nil and System.get_env("LEFT") == nil
    assert :persistent_term.get(:left, nil) == nil and Process.whereis(Left) == nil
    refute Code.ensure_loaded?(LeftModule)
    Application.put_env(:demo, :left, 1)
    System.put_env("LEFT", "1")
    :persistent_term.put(:left, 1)
    Agent.start(fn -> :ets.new(:left, [:named_table]) end, name: Left)
    Code.eval_string("defmodule LeftModule, do: nil")"#;
    project.put("test/demo_test.exs", &test_file("Demo", body));
    let printable = "defstruct []\n  defimpl(String.Chars, do: def(to_string(_), do: \"\"))";
    assert!(!passed(add(&project, printable)).warm);
    let second = add(&project, "def two, do: 2");
    assert!(!second.output.contains("consolidated"), "{second:?}");
    assert!(passed(second).warm);
    let confirm = json!({"paths": ["lib/demo.ex"], "confirm": true});
    assert!(!passed(project.run("verify", confirm)).warm);
}

#[test]
fn what_the_type_checker_proves_fails_and_other_warnings_do_not_on_every_elixir() {
    let version = Command::new("elixir").arg("--short-version").output();
    let has_checker = version.unwrap().stdout.as_slice() >= b"1.18".as_slice();
    let project = Project::new();
    passed(add(&project, "def unused(argument), do: 1"));
    for (function, says) in [
        ("def key(%URI{} = uri), do: uri.hots", "hots"),
        (
            "def sum, do: Integer.to_string(\"1\")",
            "incompatible types",
        ),
    ] {
        let outcome = add(&project, function);
        let failed = steps(outcome.verdict.as_ref().unwrap()).contains("compile=failed");
        assert_eq!(failed, has_checker, "{}", outcome.output);
        assert!(!failed || outcome.output.contains(says), "{outcome:?}");
    }
}

#[test]
fn a_file_that_the_sandbox_hides_is_not_the_fault_of_an_edit() {
    let project = Project::new();
    project.put("../keys/key", "1");
    let body = format!("assert File.read!({:?})", project.outside("keys/key"));
    project.put(
        "test/key_test.exs",
        &test_file("Key", &format!("{body} && Demo.hello()")),
    );
    let verdict = add(&project, "def one, do: 1").verdict.unwrap();
    let remedy = &verdict.obstacle().unwrap().remedy;
    assert!(remedy.contains("read_outside"), "{remedy}");
}

#[test]
fn configuration_of_other_environments_is_compiled_on_every_elixir() {
    let project = Project::new();
    project.put(
        "config/prod.exs",
        "import Config\nconfig :demo, key: raise(\"not run\")\n",
    );
    passed(add(&project, "def one, do: 1"));
    let edits = json!([{"old": "config :demo", "new": "confg :demo"}]);
    let edit = json!({"path": "config/prod.exs", "edits": edits});
    let outcome = project.run("edit_file", edit);
    assert!(
        outcome.verdict.as_ref().unwrap().has_failed(),
        "{outcome:?}"
    );
    assert!(outcome.output.contains("function confg/2"), "{outcome:?}");
}

#[test]
fn a_source_that_went_with_its_template_does_not_come_back_empty() {
    let project = Project::new();
    project.put("lib/page.txt", "");
    project.put(
        "lib/page.ex",
        "defmodule Page do\n  @external_resource \"lib/page.txt\"\nend\n",
    );
    passed(add(&project, "def one, do: 1"));
    for gone in ["lib/page.ex", "lib/page.txt"] {
        fs::remove_file(project.path(gone)).unwrap();
    }
    passed(add(&project, "def two, do: 2"));
    assert!(!project.path("lib/page.ex").exists());
}

/// A dependency from Git that says its version, and notes in its own folder each time that it is compiled.
fn publish(project: &Project, version: u32) {
    let put = |name: &str, text: &str| project.put(&format!("../origin/{name}"), text);
    put(
        "mix.exs",
        "defmodule Dep.MixProject do\n  use Mix.Project\n  def project, do: [app: :dep, version: \"1.0.0\"]\nend\n",
    );
    put(
        "lib/dep.ex",
        &format!(
            "defmodule Dep do\n  File.write!(\"compiled\", \"x\", [:append])\n  def version, do: {version}\nend\n"
        ),
    );
    commit(project, "../origin");
}

fn commit(project: &Project, directory: &str) {
    let git = |words: &[&str]| {
        let who = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
        by_hand(
            project,
            "git",
            &[&["-C", directory], &who[..], words].concat(),
        );
    };
    git(&["init", "--quiet"]);
    git(&["add", "."]);
    git(&["commit", "--quiet", "--message", "a version"]);
}

#[test]
fn dependencies_come_from_the_developers_build_and_follow_the_lock_on_every_elixir() {
    let project = Project::new();
    publish(&project, 1);
    let dependency = format!(
        "[\n      {{:dep, git: {:?}}}\n      # {{",
        project.outside("origin")
    );
    let mixfile = project
        .text("mix.exs")
        .replacen("[\n      # {", &dependency, 1);
    project.put("mix.exs", &mixfile);
    let expect = |version: u32| {
        let body = format!("assert Demo.hello() && Dep.version() == {version}");
        project.put("test/demo_test.exs", &test_file("Demo", &body));
    };
    expect(1);
    let missing = add(&project, "def zero, do: 0").verdict.unwrap();
    let obstacle = missing.obstacle().unwrap();
    assert!(obstacle.remedy.contains("mix deps.get"), "{missing:?}");

    by_hand(&project, "mix", &["deps.get"]);
    by_hand(&project, "mix", &["test"]);
    passed(add(&project, "def one, do: 1"));
    assert_eq!(project.text("deps/dep/compiled"), "x");

    publish(&project, 2);
    by_hand(&project, "mix", &["deps.update", "dep"]);
    expect(2);
    assert!(!passed(add(&project, "def two, do: 2")).warm);
}

#[test]
fn a_version_may_come_from_the_git_directory_above_the_project() {
    let project = Project::new();
    let version = r#"version: "0.1.0+" <> String.trim(elem({_, 0} = System.cmd("git", ~w(rev-parse HEAD)), 0))"#;
    let mixfile = project.text("mix.exs");
    project.put("mix.exs", &mixfile.replace("version: \"0.1.0\"", version));
    project.put("../.gitignore", "state\n");
    commit(&project, "..");
    passed(add(&project, "def one, do: 1"));
}

/// A version manager in the manner of asdf: scripts that read a file in the home directory, which no sandbox has.
fn with_shims(version: &str) -> Project {
    let mut project = Project::new();
    let (shims, chosen) = (project.outside("shims"), project.outside("chosen"));
    fs::create_dir(&shims).unwrap();
    fs::write(&chosen, version).unwrap();
    let path = crate::project::variable("PATH").unwrap();
    for name in ["elixir", "mix", "erl"] {
        let script = format!(
            "#!/bin/sh\ngrep -q good {chosen:?} || {{ echo 'No version is set for {name}' >&2; exit 126; }}\n\
             export PATH={path:?} REGION=north\nexec {name} \"$@\"\n"
        );
        fs::write(shims.join(name), script).unwrap();
        fs::set_permissions(shims.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    project.search(&shims.display().to_string());
    project
}

#[test]
fn a_shim_is_asked_where_elixir_is() {
    passed(add(&with_shims("good"), "def one, do: 1"));
    let project = with_shims("good");
    project.put("config/runtime.exs", "System.fetch_env!(\"REGION\")\n");
    let verdict = add(&project, "def one, do: 1").verdict.unwrap();
    let remedy = &verdict.obstacle().unwrap().remedy;
    assert!(remedy.ends_with("grant variable REGION"), "{remedy}");
    let verdict = add(&with_shims("none"), "def one, do: 1").verdict.unwrap();
    let cause = &verdict.obstacle().unwrap().cause;
    assert!(cause.contains("No version is set for elixir"), "{cause}");
}

#[test]
fn erlang_modules_stay_in_the_developers_build_on_every_elixir() {
    let project = Project::new();
    for name in ["kept", "gone"] {
        project.put(&format!("src/{name}.erl"), &format!("-module({name}).\n"));
    }
    by_hand(&project, "env", &["MIX_ENV=test", "mix", "compile"]);
    fs::remove_file(project.path("src/gone.erl")).unwrap();
    let body = "assert Demo.hello()\n    assert Code.ensure_loaded?(:kept)\n    refute Code.ensure_loaded?(:gone)";
    project.put("test/demo_test.exs", &test_file("Demo", body));
    let outcome = add(&project, "def two, do: 2");
    assert!(!outcome.output.contains("not counted"), "{outcome:?}");
    passed(outcome);
    for name in ["kept", "gone"] {
        let beam = format!("_build/test/lib/demo/ebin/{name}.beam");
        assert!(project.path(&beam).exists(), "{beam}");
    }
}
