//! A change proves what it claims or is put back; what was wrong before it does not count.

use crate::project::{Project, steps};
use aiex_tools::{PutBack, ToolCall, ToolOutcome, ToolStatus};
use serde_json::{Value, json};

/// Has the shape of a job library: a required and an optional callback, and functions that others may replace.
const JOB: &str = r#"defmodule Acme.Job do
  @callback work(term) :: term
  @callback backoff(integer) :: integer
  @optional_callbacks backoff: 1

  defmacro __using__(_) do
    quote do
      @behaviour Acme.Job
      def backoff(_attempt), do: 15
      def label, do: "job #{secret()}"
      defp secret, do: 1
      defoverridable backoff: 1, label: 0, secret: 0
    end
  end
end
"#;

const MAIL: &str = r#"defmodule Demo.Mail do
  use Acme.Job

  def work(x), do: x
  def backoff(attempt), do: attempt * 60
  def label, do: "mail"
  defp secret, do: 2
  def title(x), do: x
end
"#;

fn jobs() -> Project {
    let project = Project::new();
    project.put("lib/job.ex", JOB);
    project.put("lib/mail.ex", MAIL);
    project
}

/// Renames by search and replace, and claims to have done only that.
fn rename(project: &Project, path: &str, old: &str, new: &str, claim: &[&str]) -> ToolOutcome {
    let text = project.text(path).replace(old, new);
    let arguments = json!({
        "files": [{"path": path, "content": text}], "claim": claim, "put_back": true,
    });
    project.run("edit_files", arguments)
}

fn verdict(outcome: &ToolOutcome) -> String {
    steps(outcome.verdict.as_ref().expect("a verdict"))
}

#[test]
fn what_a_library_may_call_keeps_its_name() {
    let project = jobs();
    for (old, new, claim, reason) in [
        (
            "backoff(",
            "pause(",
            vec!["-def Demo.Mail.backoff/1", "+def Demo.Mail.pause/1"],
            "Demo.Mail uses Acme.Job, which may call backoff/1",
        ),
        (
            "work(",
            "toil(",
            vec!["-def Demo.Mail.work/1", "+def Demo.Mail.toil/1"],
            "Demo.Mail uses Acme.Job, which may call work/1",
        ),
        (
            "def label",
            "def name",
            vec!["-def Demo.Mail.label/0", "+def Demo.Mail.name/0"],
            "`use` brings another label/0 to Demo.Mail, which is called now instead",
        ),
        (
            "defp secret",
            "defp hidden",
            vec!["-defp Demo.Mail.secret/0", "+defp Demo.Mail.hidden/0"],
            "`use` brings another secret/0 to Demo.Mail, which is called now instead",
        ),
    ] {
        let outcome = rename(&project, "lib/mail.ex", old, new, &claim);
        let told = format!("the verification failed at compile: lib/mail.ex:2: {reason}");
        assert_eq!(
            PutBack::read(&outcome.output),
            Some(PutBack::Done(&told)),
            "{}",
            outcome.output
        );
        assert_eq!(outcome.status, ToolStatus::Failed);
        assert_eq!(outcome.changes, []);
        assert_eq!(project.text("lib/mail.ex"), MAIL);
    }
    let claim = ["-def Demo.Mail.title/1", "+def Demo.Mail.heading/1"];
    let outcome = rename(&project, "lib/mail.ex", "title(", "heading(", &claim);
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    assert!(project.text("lib/mail.ex").contains("def heading(x)"));
}

#[test]
fn clauses_that_cannot_be_overridden_are_not_joined_or_left_behind() {
    let project = jobs();
    let base = "defmodule Acme.Base do\n  defmacro __using__(_) do\n    quote do\n      def greet(:base), do: 0\n      defp rank(:base), do: 0\n      def base_rank, do: rank(:base)\n    end\n  end\nend\n";
    project.put("lib/base.ex", base);
    let card = "defmodule Demo.Card do\n  use Acme.Base\n  defp rank(x), do: x\n  def title(x), do: rank(x)\nend\n";
    project.put("lib/card.ex", card);
    for (old, new, claim, reason) in [
        (
            "title(",
            "greet(",
            "+def Demo.Card.greet/1",
            "would get calls",
        ),
        ("rank(", "place(", "-defp Demo.Card.rank/1", "stay behind"),
    ] {
        let outcome = rename(&project, "lib/card.ex", old, new, &[claim]);
        assert!(outcome.output.contains(reason), "{}", outcome.output);
        assert_eq!(project.text("lib/card.ex"), card);
    }
}

#[test]
fn a_function_that_a_library_wraps_is_the_modules_own() {
    let project = jobs();
    // as Phoenix does with a component that has `attr`
    let wrapper = "defmodule Acme.Wrap do\n  defmacro __before_compile__(env) do\n    [{name, 1}] = Module.definitions_in(env.module)\n\n    quote do\n      defoverridable [{unquote(name), 1}]\n      def unquote(name)(x), do: super(x)\n    end\n  end\nend\n";
    project.put("lib/wrap.ex", wrapper);
    let card = "defmodule Demo.Card do\n  @before_compile Acme.Wrap\n  def title(x), do: x\nend\n";
    project.put("lib/card.ex", card);
    let claim = ["-def Demo.Card.title/1", "+def Demo.Card.heading/1"];
    let outcome = rename(&project, "lib/card.ex", "title(", "heading(", &claim);
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
}

#[test]
fn a_new_name_is_not_one_that_a_library_calls() {
    let project = jobs();
    project.put(
        "lib/mail.ex",
        "defmodule Demo.Mail do\n  use Acme.Job\n\n  def work(x), do: x\n  def pause(x), do: x\n  def name, do: 1\nend\n",
    );
    for (old, new, claim, reason) in [
        (
            "def pause(",
            "def backoff(",
            "+def Demo.Mail.backoff/1",
            "Demo.Mail uses Acme.Job, which would call backoff/1 from now on",
        ),
        (
            "def name",
            "def label",
            "+def Demo.Mail.label/0",
            "`use` brings another label/0 to Demo.Mail, which would be replaced",
        ),
    ] {
        let outcome = rename(&project, "lib/mail.ex", old, new, &[claim]);
        assert!(outcome.output.contains(reason), "{}", outcome.output);
        assert!(project.text("lib/mail.ex").contains(old));
    }
}

#[test]
fn a_callback_that_goes_missing_fails_any_change() {
    let project = jobs();
    let edits = json!([{"old": "def work(x)", "new": "def toil(x)"}]);
    let outcome = project.run("edit_file", json!({"path": "lib/mail.ex", "edits": edits}));
    assert!(
        verdict(&outcome).contains("compile=failed"),
        "{}",
        outcome.output
    );
    let says = "function work/1 required by behaviour Acme.Job is not implemented";
    assert!(outcome.output.contains(says), "{}", outcome.output);
}

/// Renames `Demo.hello/0`, which fits wherever it can be checked.
fn rename_hello(project: &Project) -> ToolOutcome {
    let change = |path: &str| {
        let text = project.text(path).replace("hello", "greet");
        json!({"path": path, "content": text})
    };
    let files: Vec<Value> = ["lib/demo.ex", "test/demo_test.exs"].map(change).into();
    let claim = ["-def Demo.hello/0", "+def Demo.greet/0"];
    project.run(
        "edit_files",
        json!({"files": files, "claim": claim, "put_back": true}),
    )
}

fn check_done(project: &Project, outcome: &ToolOutcome, expected: &str, reason: &str) {
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    assert!(verdict(outcome).ends_with(expected), "{}", outcome.output);
    assert!(outcome.output.contains(reason), "{}", outcome.output);
    assert!(project.text("lib/demo.ex").contains("def greet do"));
}

#[test]
fn a_formatter_that_never_worked_blocks_nothing() {
    for (rules, reason) in [
        (
            "[plugins: [Demo.NotThere], inputs: []]",
            "Formatter plugin Demo.NotThere cannot be found",
        ),
        ("raise \"no rules today\"", "no rules today"),
        (
            "[import_deps: [:ecto], inputs: []]",
            "Unknown dependency :ecto",
        ),
    ] {
        let project = Project::new();
        project.put(".formatter.exs", rules);
        let outcome = rename_hello(&project);
        let steps = "format=skipped compile=passed tests=passed";
        check_done(&project, &outcome, steps, reason);
    }
}

#[test]
fn a_file_that_never_compiled_blocks_nothing_and_hides_nothing() {
    let project = Project::new();
    project.put("lib/typing.ex", "defmodule Demo.Typing do\n  d\nend\n");
    project.put(
        "lib/user.ex",
        "defmodule Demo.User do\n  def run, do: %Demo.Typing{}\nend\n",
    );
    let reason = "the project did not compile before, either (lib/typing.ex:2)";
    let outcome = rename_hello(&project);
    check_done(&project, &outcome, "compile=skipped tests=skipped", reason);
    // what does compile is checked all the same
    project.put(
        "lib/caller.ex",
        "defmodule Caller do\n  def run, do: Demo.greet()\nend\n",
    );
    let text = project.text("lib/demo.ex");
    let outcome = rename(
        &project,
        "lib/demo.ex",
        "greet",
        "welcome",
        &["-def Demo.greet/0"],
    );
    let says = "lib/caller.ex:2: Demo.greet/0 is undefined or private";
    assert!(outcome.output.contains(says), "{}", outcome.output);
    assert_eq!(project.text("lib/demo.ex"), text);
    project.put("lib/job.ex", JOB);
    project.put("lib/mail.ex", MAIL);
    let claim = ["-def Demo.Mail.backoff/1"];
    let outcome = rename(&project, "lib/mail.ex", "backoff", "pause", &claim);
    let says = "Demo.Mail uses Acme.Job, which may call backoff/1";
    assert!(outcome.output.contains(says), "{}", outcome.output);
    assert_eq!(project.text("lib/mail.ex"), MAIL);
}

#[test]
fn old_warnings_block_nothing_but_tests_that_do_not_start_do() {
    let project = Project::new();
    let mixfile = project.text("mix.exs");
    let strict = "elixirc_options: [warnings_as_errors: true], deps: deps()";
    project.put("mix.exs", &mixfile.replace("deps: deps()", strict));
    project.put("lib/old.ex", "defmodule Old do\n  def run(x), do: 1\nend\n");
    let outcome = rename_hello(&project);
    check_done(
        &project,
        &outcome,
        "compile=passed tests=passed",
        "1 test, 0 failures",
    );
    // a new one is an error in such a project
    let unused = "def greet do\n    left = 1";
    let outcome = rename(&project, "lib/demo.ex", "def greet do", unused, &[]);
    let says = "the project treats warnings as errors, and the change adds:";
    assert!(outcome.output.contains(says), "{}", outcome.output);

    let project = Project::new();
    project.put("test/test_helper.exs", "raise \"no database\"\n");
    let outcome = rename_hello(&project);
    let cause = &outcome.verdict.as_ref().unwrap().obstacle().unwrap().cause;
    assert!(cause.ends_with("(RuntimeError) no database"), "{cause}");
    assert!(project.text("lib/demo.ex").contains("def hello do"));
}

#[test]
fn who_cancels_gets_the_files_back() {
    let project = Project::new();
    let before = project.text("lib/demo.ex");
    let text = before.replace(":world", ":moon");
    let (path, cancellation) = (project.path("lib/demo.ex"), project.executor.cancellation());
    let was = before.clone();
    let other = std::thread::spawn(move || {
        while std::fs::read_to_string(&path).is_ok_and(|now| now == was) {
            std::thread::yield_now();
        }
        cancellation.cancel();
    });
    let call = |id: &str, put_back: bool| ToolCall {
        call_id: id.into(),
        name: "edit_files".into(),
        arguments:
            json!({"files": [{"path": "lib/demo.ex", "content": text}], "put_back": put_back})
                .to_string(),
    };
    let outcome = project.executor.run(&call("cancelled", true));
    other.join().unwrap();
    assert_eq!(
        PutBack::read(&outcome.output),
        Some(PutBack::Done("it was cancelled"))
    );
    assert_eq!(project.text("lib/demo.ex"), before);
    let outcome = project.executor.run(&call("too late", true));
    assert!(
        outcome.output.starts_with("it was cancelled"),
        "{}",
        outcome.output
    );
    assert_eq!(project.text("lib/demo.ex"), before);
}

#[test]
fn a_library_that_calls_the_old_name_without_a_behaviour_is_named() {
    let project = Project::new();
    project.put("mix.exs", "defmodule P do\nuse Mix.Project\ndef project, do: [app: :demo, version: \"1.0.0\", deps: [{:acme, path: \"deps/acme\"}]]\nend\n");
    project.put(
        "deps/acme/mix.exs",
        "defmodule A do\nuse Mix.Project\ndef project, do: [app: :acme, version: \"1.0.0\"]\nend\n",
    );
    project.put("deps/acme/lib/a.ex", "defmodule Acme.Job do\ndefmacro __using__(_), do: nil\nend\ndefmodule Acme.Queue do\ndef run(job, map), do: job.title(map.label)\nend\n");
    project.put("lib/mail.ex", MAIL);
    let said = rename(
        &project,
        "lib/mail.ex",
        "title",
        "subject",
        &["-def Demo.Mail.title/1"],
    )
    .output;
    assert!(
        said.contains("lib/mail.ex:2: Acme.Queue calls title/1"),
        "{said}"
    );
    let said = rename(
        &project,
        "lib/mail.ex",
        "label",
        "name",
        &["-def Demo.Mail.label/0"],
    )
    .output;
    assert!(!said.contains("Acme.Queue"), "{said}");
}

#[test]
fn a_script_that_calls_the_old_name_is_named() {
    let project = jobs();
    project.put(
        "rel/overlays/bin/mail",
        "#!/bin/sh\nexec ./demo eval 'Demo.Mail.title(1)'\n",
    );
    let claim = ["-def Demo.Mail.title/1", "+def Demo.Mail.subject/1"];
    let outcome = rename(&project, "lib/mail.ex", "title(", "subject(", &claim);
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
    let told = "check manually:\n  rel/overlays/bin/mail:2: it names Demo.Mail.title";
    assert!(outcome.output.contains(told), "{}", outcome.output);
}

#[test]
fn code_that_holds_an_old_module_name_fails_unless_that_is_a_replaced_default_view() {
    let phoenix = "defmodule Phoenix.Controller do\n  def put_new_view(conn, _view), do: conn\n  def put_view(conn, _view), do: conn\nend\n";
    let controller = |plugs: &str| {
        format!(
            "defmodule Demo.Controller do\n  import Phoenix.Controller\n  def call(conn), do: conn |> {plugs}\nend\n"
        )
    };
    let project = Project::new();
    project.put("lib/phoenix.ex", phoenix);
    project.put("lib/view.ex", "defmodule Demo.View do\nend\n");
    let claim = ["-defmodule Demo.View", "+defmodule Demo.Page"];

    project.put("lib/controller.ex", &controller("put_new_view(Demo.View)"));
    let said = rename(&project, "lib/view.ex", "View", "Page", &claim).output;
    let held = "lib/controller.ex:3: Demo.Controller.call/1 still names Demo.View";
    assert!(said.contains(held), "{said}");
    assert!(project.text("lib/view.ex").contains("Demo.View"));

    let replaced = controller("put_new_view(Demo.View) |> put_view(Demo.Page)");
    project.put("lib/controller.ex", &replaced);
    let outcome = rename(&project, "lib/view.ex", "View", "Page", &claim);
    assert_eq!(outcome.status, ToolStatus::Ok, "{}", outcome.output);
}
