//! What tests leave in their `tmp_dir` does not reach later runs. The other files in `tmp/` are the person's.

use aiex_contract::VerdictOutcome;
use aiex_tools::{BaseTree, ToolStatus, VerdictPurpose, VerdictRequest, describe};
use serde_json::json;

use crate::project::{Project, check_outcome};

const MAKES_REPOSITORY: &str =
    r#"File.mkdir!(Path.join(dir, ".git")); File.write!(Path.join(dir, ".aiex.toml"), "")"#;

fn put_test(project: &Project, folder: &str, body: &str) {
    let text = format!(
        "defmodule CheckoutTest do\n  use ExUnit.Case\n  @tag :tmp_dir\n  test \"works\", %{{tmp_dir: dir}} do\n    {body}\n  end\nend\n"
    );
    project.put(&format!("{folder}/test/checkout_test.exs"), &text);
}

#[track_caller]
fn check_passes_twice(project: &Project) {
    let mut request = VerdictRequest::new(VerdictPurpose::Tests, BaseTree::default());
    request.paths = vec![".".to_owned()];
    request.tests.ignores_records = true;

    for _ in 0..2 {
        let verdict = project.executor.verify_changes(&request).unwrap();
        assert_eq!(
            verdict.outcome(),
            VerdictOutcome::Passed,
            "{}",
            describe(&verdict)
        );
    }
}

#[test]
fn each_run_of_an_umbrella_gets_empty_directories_and_its_reports_stay() {
    let project = Project::new();
    let mix_file = |name: &str, settings: &str| {
        format!(
            "defmodule {name}.MixProject do\n  use Mix.Project\n  def project, do: [{settings}, version: \"0.1.0\"]\nend\n"
        )
    };
    project.put("mix.exs", &mix_file("All", r#"apps_path: "apps""#));
    project.put("apps/git/mix.exs", &mix_file("Git", "app: :git"));
    project.put("apps/git/test/test_helper.exs", "ExUnit.start()\n");
    project.put("apps/git/.gitignore", "/tmp\n");
    project.put("apps/git/tmp/CheckoutTest/earlier/.git/HEAD", "");
    project.put("apps/git/tmp/notes", "the person's");

    let lists = r#"refute File.exists?("tmp/CheckoutTest/earlier"); File.write!("tmp/report", "x", [:append])"#;
    put_test(
        &project,
        "apps/git",
        &format!("{lists}; {MAKES_REPOSITORY}"),
    );

    check_passes_twice(&project);
    assert_eq!(project.text("apps/git/tmp/notes"), "the person's");
    assert_eq!(project.text("apps/git/tmp/report"), "xx");
}

#[test]
fn a_command_may_clear_a_tmp_dir_but_not_the_persons_clone() {
    let project = Project::new();
    project.put("tmp/CheckoutTest/test-works-1/.git/HEAD", "");
    project.put("tmp/clone/.git/HEAD", "");

    let script = "rm -r tmp/CheckoutTest && ! rm -r tmp/clone/.git";
    let outcome = project.run("run_command", json!({"argv": ["sh", "-c", script]}));
    check_outcome(&outcome, ToolStatus::Ok, "");
}

#[test]
fn tests_that_remove_tmp_itself_get_the_real_folder() {
    let project = Project::new();
    project.put("tmp/left", "");
    put_test(
        &project,
        ".",
        &format!(r#"File.rm_rf!("tmp"); File.mkdir_p!(dir); {MAKES_REPOSITORY}"#),
    );

    check_passes_twice(&project);
}
