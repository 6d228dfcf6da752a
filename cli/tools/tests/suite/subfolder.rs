//! A project in a subfolder of its repository: the rest of the work tree is a part of its verdicts.

use std::process::Command;

use aiex_contract::VerdictOutcome;
use aiex_tools::{
    BaseTree, Policy, PreparedCall, ToolOutcome, ToolStatus, Verdict, VerdictPurpose,
    VerdictRequest, describe,
};
use serde_json::json;

use crate::project::{Project, check_outcome};

const RATES: &str =
    r#"for file <- Path.wildcard("../rates/**/*.txt"), do: assert(File.read!(file) =~ "%")"#;

/// Runs a script at the top of the repository. The state directory lies there, too, and Git does not ignore it.
fn at_top(project: &Project, script: &str) {
    let script = format!(
        "ci() {{ git add -A -- . ':!state'; git -c user.name=a -c user.email=a@example.com commit -qm work; }}\n{script}"
    );
    let mut shell = Command::new("sh");
    shell
        .args(["-ec", &script])
        .current_dir(project.outside(""));

    let output = shell
        .env("GIT_CONFIG_GLOBAL", "/dev/null")
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
}

fn put_test(project: &Project, name: &str, body: &str) {
    let text = format!(
        "defmodule :{name}_test do\n  use ExUnit.Case\n\n  test \"{name}\" do\n    {body}\n  end\nend\n"
    );
    project.put(&format!("test/{name}_test.exs"), &text);
}

fn with_rates(project: Project) -> Project {
    put_test(&project, "rates", RATES);
    at_top(
        &project,
        "git init -qb main; mkdir rates; echo 7% > rates/low.txt; echo a > README; ci",
    );
    project
}

fn suite(project: &Project, in_copy: bool) -> Verdict {
    let request = VerdictRequest {
        paths: vec![".".to_owned()],
        in_copy,
        ..VerdictRequest::new(VerdictPurpose::Tests, BaseTree::default())
    };
    project.executor.verify_changes(&request).unwrap()
}

fn change(project: &Project, base: BaseTree) -> Verdict {
    let request = VerdictRequest::new(VerdictPurpose::Request, base);
    project.executor.verify_changes(&request).unwrap()
}

#[track_caller]
fn check_passes(verdict: &Verdict, files_run: usize) {
    let tests = verdict.steps.iter().find_map(|step| step.tests.as_ref());
    let found = (verdict.outcome(), tests.map(|tests| tests.files.ran));
    assert_eq!(
        found,
        (VerdictOutcome::Passed, Some(files_run)),
        "{}",
        describe(verdict)
    );
}

#[track_caller]
fn check_fails(verdict: &Verdict) {
    assert!(verdict.has_failed(), "{}", describe(verdict));
}

#[test]
fn what_a_test_reads_or_lists_beside_the_project_is_an_input() {
    let project = with_rates(Project::new());
    check_passes(&suite(&project, false), 2);

    at_top(&project, "echo b > README");
    check_passes(&suite(&project, true), 0);

    at_top(&project, "echo 8 > rates/low.txt");
    check_fails(&suite(&project, true));

    at_top(&project, "echo 7% > rates/low.txt");
    check_passes(&suite(&project, false), 0);

    at_top(&project, "mkdir rates/new; echo 19 > rates/new/high.txt");
    check_fails(&suite(&project, false));
}

#[test]
fn the_base_has_the_earlier_siblings() {
    let project = with_rates(Project::new());
    let since_head = || change(&project, project.executor.git().base_since("HEAD").unwrap());

    at_top(
        &project,
        "mkdir rates/new; echo 19 > rates/new/high.txt; echo 8% > rates/low.txt",
    );
    check_fails(&since_head());

    at_top(&project, "ci; git rm -q README; echo 9% > rates/low.txt");
    let verdict = since_head();
    assert!(
        describe(&verdict).contains("no new failures"),
        "{}",
        describe(&verdict)
    );
}

#[test]
fn a_dependency_by_path_needs_no_grant_and_is_an_input() {
    let project = Project::new();
    let mix_file = |name: &str, more: &str| {
        format!(
            "defmodule :{name}_mix do\n  use Mix.Project\n  def project, do: [app: :{name}, version: \"0.1.0\"{more}]\nend\n"
        )
    };
    project.put(
        "mix.exs",
        &mix_file("demo", r#", deps: [{:tax, path: "../tax"}]"#),
    );
    project.put("../tax/mix.exs", &mix_file("tax", ""));
    project.put(
        "../tax/lib/tax.ex",
        "defmodule Tax do\n  def rate, do: 7\nend\n",
    );
    put_test(&project, "tax", "assert Tax.rate() == 7");
    at_top(&project, "git init -qb main; mkdir tax/_build; ci");
    check_passes(&suite(&project, false), 2);

    project.put(
        "../tax/lib/tax.ex",
        "defmodule Tax do\n  def rate, do: 7\n  def name, do: :vat\nend\n",
    );
    check_passes(&suite(&project, false), 0);

    project.put(
        "../tax/lib/tax.ex",
        "defmodule Tax do\n  def rate, do: 8\n  def name, do: :vat\nend\n",
    );
    check_fails(&change(
        &project,
        project.executor.git().base_since("HEAD").unwrap(),
    ));
}

#[test]
fn a_hidden_file_that_a_test_looks_at_is_named_until_it_is_granted() {
    let project = with_rates(Project::new());
    at_top(
        &project,
        "echo /rates/local > .gitignore; mkdir rates/local; echo 5% > rates/local/own.txt",
    );

    for _ in 0..2 {
        let verdict = suite(&project, false);
        let cause = verdict.obstacle().map(|obstacle| obstacle.cause.as_str());
        assert_eq!(
            cause,
            Some("the tests read ../rates/local, which the sandbox hides"),
            "{}",
            describe(&verdict)
        );
    }

    let granted = aiex_tools::OutsideDirectory {
        path: project.outside("rates/local"),
        writable: false,
    };
    let project = project.reopened(Policy {
        outside: vec![granted],
        ..Policy::default()
    });
    check_passes(&suite(&project, false), 1);

    at_top(&project, "echo 5 > rates/local/own.txt");
    check_fails(&suite(&project, false));
}

#[test]
fn a_hidden_file_is_also_named_without_records_and_at_compile_time_on_every_elixir() {
    let project = with_rates(Project::new());
    at_top(
        &project,
        "echo /rates/local > .gitignore; mkdir rates/local; echo 5 > rates/local/own.txt",
    );
    let cause = |verdict: &Verdict| verdict.obstacle().map(|obstacle| obstacle.cause.clone());
    let expected = Some("the tests read ../rates/local, which the sandbox hides".to_owned());

    // A run of named tests makes no records.
    let mut request = VerdictRequest::new(VerdictPurpose::Tests, BaseTree::default());
    request.paths = vec![".".to_owned()];
    request.tests.paths = vec![(
        aiex_project::WorkspacePath::root().child("test/rates_test.exs"),
        String::new(),
    )];
    let named = project.executor.verify_changes(&request).unwrap();
    assert_eq!(cause(&named), expected, "{}", describe(&named));

    put_test(&project, "rates", "assert Rates.local() == []");
    project.put(
        "lib/rates.ex",
        "defmodule Rates do\n  @local Path.wildcard(\"../rates/local/*\")\n  def local, do: @local\nend\n",
    );

    // The second verdict compiles nothing, and may run nothing.
    for _ in 0..2 {
        let verdict = suite(&project, false);
        assert_eq!(cause(&verdict), expected, "{}", describe(&verdict));
    }
}

#[test]
fn a_failure_through_an_ignored_generated_source_is_not_called_old() {
    let project = Project::new();
    let generate = |rate: u8| {
        project.put("rate.txt", &rate.to_string());
        project.put(
            "lib/generated.ex",
            &format!("defmodule Generated do\n  def rate, do: {rate}\nend\n"),
        );
    };
    generate(7);
    put_test(&project, "rate", "assert Generated.rate() == 7");
    at_top(
        &project,
        "git init -qb main; echo generated.ex > .gitignore; ci",
    );

    generate(8);
    let verdict = change(&project, project.executor.git().base_since("HEAD").unwrap());

    check_fails(&verdict);
    assert!(describe(&verdict).contains("Git ignores lib/generated.ex"));
}

#[test]
fn commands_read_the_repository_but_nothing_private_and_write_nothing() {
    let mut policy = Policy::default();
    policy.deny_list.add("Read(*.salary)", "settings", None);
    let project = Project::bare_with(|_| policy);
    at_top(
        &project,
        "git init -qb main; mkdir billing; echo local.yml > billing/.gitignore; echo shared > billing/shared.yml
        echo s3cret > billing/ana.salary; ci; echo s3cret | tee .env billing/local.yml state/key",
    );

    let script = "echo x >> ../billing/shared.yml; touch ../new; cat ../billing/* ../.env ../state/key; true";
    let outcome = project.run("run_command", json!({"argv": ["sh", "-c", script]}));
    check_outcome(&outcome, ToolStatus::Ok, "shared\n");
    assert!(!outcome.output.contains("s3cret"), "{}", outcome.output);
    assert!(
        project.text("../billing/shared.yml") == "shared\n" && !project.outside("new").exists()
    );
}

#[test]
fn another_agent_has_work_if_it_changed_only_a_sibling() {
    let project = with_rates(Project::bare());
    let earlier_files = || {
        let changes = project
            .executor
            .guest_work("guest")
            .unwrap()
            .changes(None)
            .unwrap()?;
        assert!(changes.base.is_whole);

        let files = changes.base.without_work[0].iter().map(|(name, blob)| {
            format!(
                "{name}={}",
                blob.as_ref()
                    .and_then(|blob| blob.text())
                    .unwrap_or_default()
            )
        });
        Some(String::from_iter(files))
    };

    at_top(
        &project,
        "git switch -qc other; echo 1% > rates/other.txt; ci; git switch -q main; echo person > README",
    );
    project
        .executor
        .guest_work("guest")
        .unwrap()
        .begin()
        .unwrap();
    at_top(&project, "touch README rates/low.txt; git switch -q other");
    assert_eq!(earlier_files(), None);

    at_top(&project, "echo 8 > rates/low.txt; ci");
    assert_eq!(earlier_files().unwrap(), "../rates/low.txt=7%\n");

    at_top(&project, "echo agent > README");
    assert_eq!(
        earlier_files().unwrap(),
        "../README=person\n../rates/low.txt=7%\n"
    );
}

#[test]
fn clones_that_keep_their_objects_elsewhere_have_a_base_in_the_sandbox() {
    for options in [
        "--reference origin",
        "--separate-git-dir kept",
        "--filter=blob:none",
    ] {
        let project = Project::bare();
        at_top(
            &project,
            &format!(
                "git init -qb main origin; cd origin; git config uploadpack.allowFilter true; echo 0 > code; ci; cd ..
                git clone -q {options} \"file://$PWD/origin\" demo; touch demo/new"
            ),
        );

        let base = project.executor.git().base_since("HEAD").unwrap();
        assert!(
            base.is_whole && base.paths().eq(["new"]),
            "{options}: {base:?}"
        );
    }
}

#[test]
fn a_sessions_command_has_work_if_it_edits_a_sibling_but_not_if_git_brings_one() {
    let project = with_rates(Project::bare()).in_session();
    project.put("mix.exs", "");
    at_top(
        &project,
        "ci; git switch -qc ahead; echo 1% > rates/other.txt; ci; git switch -q main",
    );

    let leaves_work = |script: &str| {
        let call = project.call("run_command", &json!({"argv": ["sh", "-c", script]}));
        let run = || {
            at_top(&project, script);
            ToolOutcome {
                status: ToolStatus::Ok,
                output: String::new(),
                accesses: Vec::new(),
                changes: Vec::new(),
                verdict: None,
            }
        };

        let outside = PreparedCall::of_own_command(Vec::new());
        project.executor.with_checkpoint(&call, Some(&outside), run);
        project.executor.has_unchecked_work()
    };

    assert!(!leaves_work("git merge -q ahead"));
    assert!(leaves_work("echo 8 > rates/low.txt"));
    assert!(!project.executor.base().is_whole);
}
