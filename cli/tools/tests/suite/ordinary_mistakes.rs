//! The verdict agrees with `mix test` in a clean clone about mistakes that Mix itself notices only sometimes.

use std::process::Command;

use aiex_tools::{BaseTree, Verdict, VerdictPurpose, VerdictRequest};
use aiex_verify::{project_vm::SCRIPT, warnings::CompilerWarning};

use crate::{
    project::{Project, steps},
    test_map::{change, make_async, put_test, shop},
};

const LIB: &str = "lib/shop.ex";
const LEAKS: &str = "leave the application environment changed";
const READS_SIZE: &str = "assert Application.get_env(:shop, :size) == 1";

#[track_caller]
fn tests_detail<'v>(verdict: &'v Verdict, status: &str) -> &'v str {
    assert!(steps(verdict).ends_with(status), "{verdict:?}");
    &verdict.steps[3].detail
}

fn test_without_base(project: &Project) -> Verdict {
    let mut request = VerdictRequest::new(VerdictPurpose::Suite, BaseTree::before(&[]));
    request.paths.push("lib".to_owned());

    project.executor.end_vms();
    project.executor.verify_changes(&request).unwrap()
}

#[test]
fn a_module_that_checks_itself_ties_no_other_file_to_its_own() {
    let project = shop(None, &[("a", ":ok"), ("b", ":ok"), ("owner", ":first")]);
    let helper = "defmodule Checked do\n@after_compile __MODULE__\ndef __after_compile__(_, _), do: size()\ndef size, do: 1\nend\n";
    project.put(
        "test/owner_test.exs",
        &(helper.to_owned() + &project.text("test/owner_test.exs")),
    );
    ["a", "b", "owner"]
        .iter()
        .for_each(|name| make_async(&project, name));
    change(&project, LIB, "other1", "other2");

    assert_eq!(
        change(&project, "test/owner_test.exs", ":first", ":second").1,
        "owner"
    );
}

#[test]
fn an_undeclared_file_is_read_again_by_the_compiler_on_every_elixir() {
    for is_seeded in [false, true] {
        let project = shop(None, &[("a", "assert Shop.rate() == \"1\"")]);
        let source = project
            .text(LIB)
            .replace("@rate 7", "@rate File.read!(\"data/rates.csv\")");
        project.put(LIB, &source.replace("unquote(n) * 2", "unquote(n)"));

        if is_seeded {
            let mut mix = Command::new("mix");
            let compiled = mix
                .arg("compile")
                .env("MIX_ENV", "test")
                .current_dir(project.path(""))
                .output();
            assert!(compiled.unwrap().status.success());
            project.put(".gitignore", "/runs\n/_build\n");
        } else {
            tests_detail(&change(&project, LIB, "other1", "other2").0, "passed");
        }

        let (verdict, _ran) = change(&project, "data/rates.csv", "1", "2");
        assert!(
            tests_detail(&verdict, "failed").contains("newly failing"),
            "{verdict:?}"
        );
    }
}

#[test]
fn a_new_leak_fails_if_it_breaks_a_later_test_on_every_elixir() {
    for is_async in [false, true] {
        let project = shop(None, &[("a", READS_SIZE), ("m", ":ok"), ("z", READS_SIZE)]);
        if is_async {
            ["a", "m", "z"]
                .iter()
                .for_each(|name| make_async(&project, name));
        }
        change(&project, LIB, "other1", "other2");

        let (verdict, _ran) = change(
            &project,
            "test/m_test.exs",
            ":ok",
            "Application.put_env(:shop, :size, 2)",
        );
        tests_detail(&verdict, "failed");
    }
}

#[test]
fn a_new_leak_is_named_and_fails_again_without_a_base() {
    let project = shop(None, &[("a", READS_SIZE)]);
    tests_detail(&test_without_base(&project), "passed");
    put_test(&project, "new", "Application.put_env(:shop, :size, 2)");

    for _attempt in 0..2 {
        let verdict = test_without_base(&project);
        let detail = tests_detail(&verdict, "failed");
        assert!(
            detail.contains("test/new_test.exs: :shop, :size"),
            "{detail}"
        );
        assert!(detail.contains("test/a_test.exs"), "{detail}");
    }
}

#[test]
fn only_a_new_leak_costs_a_run_of_the_other_files() {
    let project = shop(
        None,
        &[
            ("a", READS_SIZE),
            ("old", "Application.put_env(:shop, :other, 1); :first"),
        ],
    );

    let (verdict, ran) = change(&project, LIB, "other1", "other2");
    assert!(!tests_detail(&verdict, "passed").contains(LEAKS));
    assert_eq!(ran, "a old");

    let (verdict, ran) = change(&project, "test/old_test.exs", ":first", ":second");
    assert!(!tests_detail(&verdict, "passed").contains(LEAKS));
    assert_eq!(ran, "old");

    let (verdict, ran) = change(&project, "test/old_test.exs", ":other", ":third");
    assert!(tests_detail(&verdict, "passed").contains(LEAKS));
    assert!(ran.split(' ').any(|name| name == "a"), "{ran}");

    assert_eq!(change(&project, LIB, "other2", "other3").1, "");
}

/// Each of these functions raises whenever it is called.
const WRONG_PROGRAMS: &str = r#"defmodule Wrong do
  def a, do: Enum.nothing(1)
  def b, do: Nowhere.call()
  def c(%URI{} = uri), do: uri.nothing
  def d(x) when is_atom(x), do: x + 1
  def e, do: {:ok, _} = Wrong.Store.fetch()
  def f(x) when is_integer(x), do: x.field
  def g(x) when is_integer(x), do: x.call()
  def h(x) when is_atom(x), do: <<x::binary>>
  def i, do: elem({1}, 3)
  def j(x) when is_integer(x), do: x.(1)
  def k(x) when is_tuple(x), do: "a #{x}"
  def l(x) when is_list(x), do: %{x | a: 1}
  def m(x) when is_integer(x), do: for(y <- x, do: y)
  def n, do: (fn _ -> 1 end).(1, 2)
  def o, do: Wrong.Store.put(:not_a_number)
  def p, do: case(Wrong.Store.fetch(), do: ({:ok, x} -> x))
  def q, do: Integer.is_odd(1)
  def r, do: Map.fetch!(%{a: 1}, :b)
end

defmodule Wrong.Store do
  def fetch, do: {:error, :gone}
  def put(x) when is_integer(x), do: x
end

defmodule Wrong.Callback do
  @behaviour Access
end
"#;

/// Prints the warnings as the VM would send them.
const COMPILE_WRONG: &str = r#"
Code.require_file("vm.exs")
warnings =
  case Kernel.ParallelCompiler.compile(["wrong.ex"], return_diagnostics: true) do
    {:ok, _, %{compile_warnings: first, runtime_warnings: later}} -> first ++ later
    {:ok, _, all} -> for {file, position, message} <- all, do: %{file: file, position: position, message: message}
  end
IO.write(Aiex.Message.JSON.encode(Enum.map(warnings, &Aiex.Diagnostic.new/1)))
"#;

#[test]
fn each_warning_about_a_wrong_program_is_recognised_or_shown_on_every_elixir() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("vm.exs"), SCRIPT).unwrap();
    std::fs::write(directory.path().join("wrong.ex"), WRONG_PROGRAMS).unwrap();

    let mut elixir = Command::new("elixir");
    let printed = elixir
        .args(["-e", COMPILE_WRONG])
        .current_dir(directory.path())
        .output()
        .unwrap();
    let warnings: Vec<CompilerWarning> =
        serde_json::from_slice(&printed.stdout).unwrap_or_else(|_| panic!("{printed:?}"));

    // Every Elixir finds the calls that lead nowhere and the missing callbacks.
    for line in [2, 3, 18, 27] {
        let is_recognised = |warning: &CompilerWarning| warning.line == line && warning.breaks();
        assert!(
            warnings.iter().any(is_recognised),
            "line {line}: {warnings:#?}"
        );
    }

    let hidden = Vec::from_iter(warnings.iter().filter(|warning| !warning.may_break()));
    assert!(hidden.is_empty(), "{hidden:#?}");
}
