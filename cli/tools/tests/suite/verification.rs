//! What a change must not leave behind: broken neighbours, calls of nothing, files out of format.

use crate::project::{Project, steps};
use aiex_tools::ToolOutcome;
use serde_json::{Value, json};

/// What the applications of an umbrella say of the places they share.
const SHARED: &str =
    "build_path: \"../../_build\", deps_path: \"../../deps\", lockfile: \"../../mix.lock\", ";

/// The text of a mix.exs.
fn mixfile(app: &str, more: &str, deps: &str) -> String {
    let name = app.to_uppercase();
    format!(
        "defmodule {name}.MixProject do\n  use Mix.Project\n\n  def project do\n    [app: :{app}, version: \"0.1.0\", {more}deps: [{deps}]]\n  end\nend\n"
    )
}

/// A test file with one assertion.
fn test_file(module: &str, assertion: &str) -> String {
    format!(
        "defmodule {module}Test do\n  use ExUnit.Case\n\n  test \"it\" do\n    assert {assertion}\n  end\nend\n"
    )
}

/// Puts an application `a` with `A.twice/1` and its test below the directory.
fn put_application_a(project: &Project, directory: &str, more: &str) {
    let put = |name: &str, text: &str| project.put(&format!("{directory}/{name}"), text);
    put("mix.exs", &mixfile("a", more, ""));
    put(
        "lib/a.ex",
        "defmodule A do\n  def twice(n), do: n * 2\nend\n",
    );
    put("test/test_helper.exs", "ExUnit.start()\n");
    put("test/a_test.exs", &test_file("A", "A.twice(1) == 2"));
}

/// Applications `a` and `b` in one umbrella; `b` gets the module.
fn umbrella(module: &str) -> Project {
    let project = Project::bare();
    let root = "defmodule Mall.MixProject do\n  use Mix.Project\n\n  def project do\n    [apps_path: \"apps\", version: \"0.1.0\", deps: []]\n  end\nend\n";
    project.put("mix.exs", root);
    put_application_a(&project, "apps/a", SHARED);
    project.put(
        "apps/b/mix.exs",
        &mixfile("b", SHARED, "{:a, in_umbrella: true}"),
    );
    project.put("apps/b/lib/b.ex", module);
    project.put("apps/b/test/test_helper.exs", "ExUnit.start()\n");
    project.put("apps/b/test/b_test.exs", &test_file("B", "B.run(2) == 4"));
    project
}

/// Renames `A.twice/1` in its own application only.
fn rename_in_a(project: &Project, directory: &str) -> ToolOutcome {
    let file = |name: &str| json!({"path": format!("{directory}/{name}"), "edits": [{"old": "twice", "new": "double"}]});
    project.run(
        "edit_files",
        json!({"files": [file("lib/a.ex"), file("test/a_test.exs")]}),
    )
}

fn verdict(outcome: &ToolOutcome) -> String {
    steps(outcome.verdict.as_ref().unwrap())
}

fn edit(path: &str, old: &str, new: &str) -> Value {
    json!({"path": path, "edits": [{"old": old, "new": new}]})
}

#[test]
fn a_neighbour_that_calls_by_a_made_up_name_is_tested() {
    let module =
        "defmodule B do\n  def run(n), do: apply(A, String.to_atom(\"tw\" <> \"ice\"), [n])\nend\n";
    let project = umbrella(module);
    let outcome = rename_in_a(&project, "apps/a");
    assert!(
        verdict(&outcome).ends_with("compile=passed tests=failed"),
        "{}",
        outcome.output
    );
    assert!(outcome.output.contains("BTest"), "{}", outcome.output);
}

#[test]
fn the_configuration_of_an_umbrella_reaches_the_tests_of_all_applications() {
    let module = "defmodule B do\n  def run(n), do: n * Application.get_env(:b, :factor)\nend\n";
    let project = umbrella(module);
    let shared = format!("config_path: \"../../config/config.exs\", {SHARED}");
    project.put("apps/b/mix.exs", &mixfile("b", &shared, ""));
    project.put("config/config.exs", "import Config\nconfig :b, factor: 2\n");
    let outcome = project.run("edit_file", edit("config/config.exs", "2", "3"));
    assert!(verdict(&outcome).ends_with("tests=failed"), "{outcome:?}");
}

#[test]
fn a_neighbour_that_calls_what_is_gone_fails_the_compile_step() {
    let project = umbrella("defmodule B do\n  def run(n), do: A.twice(n)\nend\n");
    let good = edit("apps/a/lib/a.ex", "n * 2", "2 * n");
    let outcome = project.run("edit_file", good);
    assert!(
        verdict(&outcome).ends_with("compile=passed tests=passed"),
        "{}",
        outcome.output
    );
    let outcome = rename_in_a(&project, "apps/a");
    assert!(
        verdict(&outcome).contains("compile=failed"),
        "{}",
        outcome.output
    );
    let says = "apps/b/lib/b.ex:2: A.twice/1 is undefined or private";
    assert!(outcome.output.contains(says), "{}", outcome.output);
}

#[test]
fn a_changed_application_that_was_broken_before_is_not_checked_beside_a_sound_one() {
    let project = umbrella("defmodule B do\n  def run(n), do: A.twice(n)\nend\n");
    project.put(
        "apps/b/lib/old.ex",
        "defmodule B.Old do\n  def run, do: nope()\nend\n",
    );
    let outcome = project.run("edit_file", edit("apps/b/lib/b.ex", "twice(n)", "twice(0)"));
    let verdict = outcome.verdict.as_ref().unwrap();
    let obstacle = verdict.obstacle().expect(&outcome.output);
    assert!(obstacle.cause.contains("old.ex"), "{obstacle:?}");
}

#[test]
fn only_a_fixture_may_stay_broken_beside_a_sound_project() {
    const BROKEN: &str = "defmodule B do\n  def run, do: nope(1)\nend\n";
    for (directory, has_tests, is_fixture) in [
        ("a/test/fixtures/b", false, true),
        ("a/test/end_to_end", true, false),
        ("a/tools/test/b", false, false),
    ] {
        let project = Project::bare();
        put_application_a(&project, "a", "");
        let module = format!("{directory}/lib/b.ex");
        project.put(&format!("{directory}/mix.exs"), &mixfile("b", "", ""));
        project.put(&module, BROKEN);
        if has_tests {
            let helper = format!("{directory}/test/test_helper.exs");
            project.put(&helper, "ExUnit.start()\n");
        }
        let outcome = project.run("edit_file", edit(&module, "nope(1)", "nope(2)"));
        let is_checked = outcome.verdict.as_ref().unwrap().obstacle().is_none();
        assert_eq!(is_checked, is_fixture, "{directory}: {}", outcome.output);
    }
}

#[test]
fn a_neighbour_that_was_broken_before_is_left_out_and_named() {
    let project = umbrella("defmodule B do\n  def run(n), do: A.twice(n)\nend\n");
    project.put(
        "apps/c/mix.exs",
        &mixfile("c", SHARED, "{:a, in_umbrella: true}"),
    );
    project.put(
        "apps/c/lib/c.ex",
        "defmodule C do\n  def run, do: A.twice(nope())\nend\n",
    );
    let outcome = project.run("edit_file", edit("apps/a/lib/a.ex", "n * 2", "2 * n"));
    assert!(
        verdict(&outcome).ends_with("compile=passed tests=passed"),
        "{}",
        outcome.output
    );
    for says in [
        "apps/c was neither compiled nor tested: it does not compile without the change either",
        "apps/b: 1 test, 0 failures",
    ] {
        assert!(outcome.output.contains(says), "{}", outcome.output);
    }
}

#[test]
fn every_project_with_a_changed_file_is_verified() {
    let project = Project::bare();
    put_application_a(&project, "one", "");
    project.put("two/mix.exs", &mixfile("two", "", ""));
    project.put(
        "two/lib/two.ex",
        "defmodule Two do\n  def run, do: 1\nend\n",
    );
    let files = [
        edit("one/lib/a.ex", "n * 2", "2 * n"),
        edit("two/lib/two.ex", "1", "nope()"),
    ];
    let outcome = project.run("edit_files", json!({ "files": files }));
    assert!(
        verdict(&outcome).contains("compile=failed"),
        "{}",
        outcome.output
    );
    assert!(
        outcome.output.contains("undefined function nope/0"),
        "{}",
        outcome.output
    );
}

#[test]
fn a_new_call_of_nothing_fails_and_old_ones_do_not_count() {
    let project = Project::new().in_session();
    let old = "defmodule Old do\n  def run, do: Missing.call(1)\n\n  def more, do: 1\nend\n";
    project.put("lib/old.ex", old);
    // the old warning moves by a line, first unknown, then known from the last time
    for (old, new) in [
        (
            "defmodule Old do\n",
            "defmodule Old do\n  @moduledoc \"Old.\"\n",
        ),
        ("\"Old.\"\n", "\"Old.\"\n\n"),
    ] {
        let outcome = project.run("edit_file", edit("lib/old.ex", old, new));
        assert!(
            verdict(&outcome).contains("compile=passed"),
            "{}",
            outcome.output
        );
    }
    let gift = "defmodule Gift do\n  def run(list), do: Enum.mapp(list, &String.upcase/1)\nend\n";
    let outcome = project.run(
        "write_file",
        json!({"path": "lib/gift.ex", "content": gift}),
    );
    assert!(
        verdict(&outcome).contains("compile=failed"),
        "{}",
        outcome.output
    );
    let says = "lib/gift.ex:2: Enum.mapp/2 is undefined or private";
    assert!(outcome.output.contains(says), "{}", outcome.output);
    assert!(
        !outcome.output.contains("Missing.call"),
        "{}",
        outcome.output
    );
    // another change does not make it old
    let other = project.run(
        "edit_file",
        edit("lib/old.ex", "more, do: 1", "more, do: 2"),
    );
    assert!(
        verdict(&other).contains("compile=failed"),
        "{}",
        other.output
    );
    let mended = project.run("edit_file", edit("lib/gift.ex", "mapp", "map"));
    assert!(
        verdict(&mended).contains("compile=passed"),
        "{}",
        mended.output
    );
}

#[test]
fn a_call_that_a_renamed_function_loses_is_new() {
    let project = Project::new();
    let caller = "defmodule Caller do\n  name = :hello\n  def run, do: Demo.unquote(name)()\nend\n";
    project.put("lib/caller.ex", caller);
    let files = ["lib/demo.ex", "test/demo_test.exs"].map(|path| {
        let text = project.text(path).replace("hello", "greet");
        json!({"path": path, "content": text})
    });
    let outcome = project.run("edit_files", json!({ "files": files }));
    assert!(
        verdict(&outcome).contains("compile=failed"),
        "{}",
        outcome.output
    );
    let says = "lib/caller.ex:3: Demo.hello/0 is undefined or private";
    assert!(outcome.output.contains(says), "{}", outcome.output);
}

#[test]
fn other_new_warnings_are_shown_and_do_not_fail() {
    let project = Project::new();
    let unused = edit(
        "lib/demo.ex",
        "do\n    :world\n",
        "do\n    left = 1\n    :world\n",
    );
    let outcome = project.run("edit_file", unused);
    assert!(
        verdict(&outcome).ends_with("compile=passed tests=passed"),
        "{}",
        outcome.output
    );
    let says = "variable \"left\" is unused";
    assert!(outcome.output.contains(says), "{}", outcome.output);
    let later = project.run("edit_file", edit("lib/demo.ex", "left = 1", "left = 2"));
    assert!(!later.output.contains(says), "{}", later.output);
}

#[test]
fn all_changed_files_are_formatted_by_the_rules_of_their_application() {
    let project = umbrella("defmodule B do\n  def run(n), do: A.twice(n)\nend\n");
    project.put("apps/b/.formatter.exs", "[line_length: 40]\n");
    let call = "IO.inspect([1111111, 2222222], label: \"long\")";
    let file = |path: String| json!({"path": path, "content": format!("{call} \n")});
    let mut files: Vec<Value> = (0..14)
        .map(|n| file(format!("apps/a/priv/s{n}.exs")))
        .collect();
    files.push(file("apps/b/priv/s.exs".into()));
    let outcome = project.run("edit_files", json!({ "files": files }));
    assert!(
        verdict(&outcome).contains("format=passed"),
        "{}",
        outcome.output
    );
    for n in 0..14 {
        let text = project.text(&format!("apps/a/priv/s{n}.exs"));
        assert_eq!(
            text,
            "IO.inspect([1_111_111, 2_222_222], label: \"long\")\n"
        );
    }
    let narrow = project.text("apps/b/priv/s.exs");
    assert_eq!(
        narrow,
        "IO.inspect([1_111_111, 2_222_222],\n  label: \"long\"\n)\n"
    );
}

#[test]
fn more_than_twenty_affected_test_files_run() {
    let project = Project::new();
    for n in 0..24 {
        let wanted = if n == 23 { ":moon" } else { ":world" };
        let text = test_file(&format!("Demo{n}"), &format!("Demo.hello() == {wanted}"));
        project.put(&format!("test/demo_{n:02}_test.exs"), &text);
    }
    let outcome = project.run(
        "edit_file",
        edit(
            "lib/demo.ex",
            ":world\n  end",
            ":world\n  end\n\n  def more, do: 1",
        ),
    );
    assert!(
        verdict(&outcome).ends_with("tests=failed"),
        "{}",
        outcome.output
    );
    assert!(outcome.output.contains("Demo23Test"), "{}", outcome.output);
}

#[test]
fn an_example_without_its_dependencies_is_left_out_and_named() {
    let project = Project::bare();
    put_application_a(&project, ".", "");
    project.put(
        "example/mix.exs",
        &mixfile("example", "", "{:a, path: \"..\"}, {:kit, git: \"../kit\"}"),
    );
    let outcome = project.run("edit_file", edit("lib/a.ex", "n * 2", "2 * n"));
    assert!(
        verdict(&outcome).ends_with("tests=passed")
            && outcome
                .output
                .contains("example was neither compiled nor tested"),
        "{}",
        outcome.output
    );
}

#[test]
fn only_the_formatters_inputs_must_be_formatted_on_every_elixir() {
    let project = Project::new();
    project.put("priv/own/.formatter.exs", "[inputs: [\"*.exs\"]]");
    let rules = r#"[inputs: ["lib/*.ex"], subdirectories: ["priv/*"]]"#;
    project.put(".formatter.exs", rules);
    for (path, expected) in [
        (
            "priv/other/a.exs",
            "format skipped: priv/other/a.exs is not among the inputs",
        ),
        (
            "priv/own/a.exs",
            "format failed: priv/own/a.exs is not formatted",
        ),
    ] {
        project.put(path, "x  =  1\n");
        let outcome = project.run("verify", json!({"paths": [path]}));
        assert!(outcome.output.contains(expected), "{}", outcome.output);
    }
}
