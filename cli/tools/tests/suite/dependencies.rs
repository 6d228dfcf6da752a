//! Projects whose dependencies are at hand: in `deps`, or beside the project.

use crate::project::{Project, steps};
use aiex_tools::{OutsideDirectory, Policy};
use serde_json::json;
use std::fs;
use std::path::Path;

/// Writes a project with one function, `Dep.one/0`.
fn write_dependency(root: &Path) {
    fs::create_dir_all(root.join("lib")).unwrap();
    let mixfile = "defmodule Dep.MixProject do\n  use Mix.Project\n  def project, do: [app: :dep, version: \"0.1.0\"]\nend\n";
    fs::write(root.join("mix.exs"), mixfile).unwrap();
    let module = "defmodule Dep do\n  def one, do: 1\nend\n";
    fs::write(root.join("lib/dep.ex"), module).unwrap();
}

fn depend_on(project: &Project, path: &str) {
    let mixfile = project.text("mix.exs").replace(
        "    [\n      # {:dep_from_hexpm",
        &format!("    [\n      {{:dep, path: {path:?}}}\n      # {{:dep_from_hexpm"),
    );
    project.put("mix.exs", &mixfile);
}

/// Makes the project depend on the path and call it; gives the steps of the verification.
fn verified(project: &Project, path: &str) -> String {
    depend_on(project, path);
    let edit = json!({"old": "do\n    :world\n", "new": "do\n    if Dep.one() == 1, do: :world\n"});
    let outcome = project.run("edit_file", json!({"path": "lib/demo.ex", "edits": [edit]}));
    steps(outcome.verdict.as_ref().unwrap())
}

#[test]
fn present_dependencies_work_offline() {
    let project = Project::new();
    write_dependency(&project.path("deps/dep"));
    let steps = verified(&project, "deps/dep");
    assert!(steps.ends_with("compile=passed tests=passed"), "{steps}");
    let test =
        "defmodule DepTest do\n  use ExUnit.Case\n  test \"one\", do: assert Dep.one() == 1\nend\n";
    let report = project.report(json!({"path": "test/dep_test.exs", "content": test}));
    assert!(report.passed(), "{report:?}");
}

#[test]
fn dependencies_outside_of_the_project_are_seen_when_allowed() {
    let other = tempfile::tempdir().unwrap();
    write_dependency(other.path());
    let allowed = OutsideDirectory {
        path: other.path().to_owned(),
        writable: false,
    };
    for (outside, status) in [(vec![], "skipped"), (vec![allowed], "passed")] {
        let project = Project::with_policy(Policy {
            outside,
            ..Policy::default()
        });
        let steps = verified(&project, other.path().to_str().unwrap());
        let expected = format!("compile={status} tests={status}");
        assert!(steps.ends_with(&expected), "{steps}");
    }
}

#[test]
fn a_dependency_beside_the_project_is_beside_its_copy_elsewhere() {
    let other = tempfile::tempdir().unwrap();
    write_dependency(other.path());
    let outside = vec![OutsideDirectory {
        path: other.path().to_owned(),
        writable: false,
    }];
    let project = Project::with_policy(Policy {
        outside,
        ..Policy::default()
    });
    let name = other.path().file_name().unwrap().to_str().unwrap();
    depend_on(&project, &format!("../../{name}"));
    let test =
        "defmodule DepTest do\n  use ExUnit.Case\n  test \"one\", do: assert Dep.one() == 1\nend\n";
    let trial =
        json!({"path": "test/dep_test.exs", "content": test, "seeds": [1, 2], "elsewhere": true});
    let report = project.report(trial);
    assert!(report.passed() && report.runs[1].elsewhere, "{report:?}");
}
