//! Which test files a change runs once they have been recorded: one row for each way in which a test can depend on code.

use crate::project::{Project, steps};
use aiex_contract::StepStatus;
use aiex_tools::{
    BaseTree, Caller, FileChange, Policy, TestOptions, Verdict, VerdictPurpose, VerdictRequest,
};
use serde_json::json;

const SHOP: &str = r#"defmodule Shop do
  require Logger
  @rate 7
  def rate, do: @rate
  def other, do: :other1
  def unused, do: :unused1
  def at_start, do: :start1
  def in_process, do: :process1
  def logs, do: Logger.debug("a")
  def place, do: %{file: "a.ex", line: 1}
  defmacro twice(n), do: quote(do: unquote(n) * 2)
end

defmodule Cache do
  def get, do: :persistent_term.get(Cache, nil) || :persistent_term.put(Cache, compute())
  defp compute, do: :cached1
end

defmodule Inlined do
  @compile {:inline, inner: 0}
  def outer, do: inner()
  defp inner, do: :inlined1
end

defmodule Item do
  defstruct count: :default1
end

defmodule Optional do
  # callback
end

defmodule Documented do
  @doc "    iex> is_atom(:doc1)\n    true"
  def run, do: :ok
end

defmodule Mocked do
  def run, do: :mocked1
end

# more
"#;

/// Each file's name, and the body of its test.
const TESTS: [(&str, &str); 17] = [
    ("rate", "Shop.rate()"),
    ("other", "Shop.other()"),
    ("process", "Task.await(Task.async(&Shop.in_process/0))"),
    ("logs", "Shop.logs()"),
    ("place", "Shop.place()"),
    ("macro", "require Shop; Shop.twice(1)"),
    ("cache_a", "Cache.get()"),
    ("cache_b", "Cache.get()"),
    ("inlined", "Inlined.outer()"),
    ("struct", "%Item{}"),
    (
        "optional",
        "Code.ensure_loaded(Optional); function_exported?(Optional, :init, 0)",
    ),
    ("plugin", "Code.ensure_loaded?(Plugin)"),
    ("doc", ":ok end; doctest Documented; test \"b\" do :ok"),
    (
        "mocked",
        "Mocked.run(); {m, code, file} = :code.get_object_code(Mocked); :code.purge(m); :code.load_binary(m, file, code)",
    ),
    ("data", "File.read!(\"data/rates.csv\")"),
    ("listing", "Path.wildcard(\"data/*\")"),
    ("nothing", ":ok"),
];

pub fn put_test(project: &Project, name: &str, body: &str) {
    project.put(&format!("test/{name}_test.exs"), &format!("defmodule T{name}Test do\nuse ExUnit.Case\ntest \"a\" do\nFile.write!(\"runs\", \"{name} \", [:append])\n{body}\nend\nend\n"));
}

pub fn shop(tests_ms_max: Option<u64>, tests: &[(&str, &str)]) -> Project {
    let project = Project::bare_with(|_| Policy {
        tests_ms_max,
        ..Policy::default()
    });
    project.put(
        "mix.exs",
        "defmodule P do\nuse Mix.Project\ndef project, do: [app: :shop, version: \"1.0.0\"]\nend\n",
    );
    project.put(".gitignore", "/runs\n");
    project.put("lib/shop.ex", SHOP);
    project.put("data/rates.csv", "1");
    project.put(
        "config/config.exs",
        "import Config\nconfig :shop, size: 1\n",
    );
    project.put("test/test_helper.exs", "Shop.at_start()\nExUnit.start()\nExUnit.after_suite(fn _ -> File.write!(\"runs\", \".\", [:append]) end)\n");
    tests
        .iter()
        .for_each(|(name, body)| put_test(&project, name, body));
    project
}

/// Gives the verdict, and the files that ran, sorted.
pub fn change(project: &Project, path: &str, old: &str, new: &str) -> (Verdict, String) {
    change_with(project, TestOptions::default(), path, old, new)
}

pub fn change_with(
    project: &Project,
    tests: TestOptions,
    path: &str,
    old: &str,
    new: &str,
) -> (Verdict, String) {
    change_for(project, (Caller::Command, tests), path, old, new)
}

/// Makes a change as a save under `--watch` does.
pub fn watched_change(project: &Project, path: &str, old: &str, new: &str) -> (Verdict, String) {
    change_for(
        project,
        (Caller::Watcher, TestOptions::default()),
        path,
        old,
        new,
    )
}

fn change_for(
    project: &Project,
    (caller, tests): (Caller, TestOptions),
    path: &str,
    old: &str,
    new: &str,
) -> (Verdict, String) {
    let before = std::fs::read_to_string(project.path(path)).ok();
    let after = before.as_deref().unwrap_or_default().replacen(old, new, 1);
    project.put(path, &after);
    project.put("runs", "");
    let base = BaseTree::before(&[FileChange {
        path: path.into(),
        before,
        after: Some(after),
    }]);
    let verdict = project
        .executor
        .verify_changes(&VerdictRequest {
            caller,
            tests,
            ..VerdictRequest::new(VerdictPurpose::Request, base)
        })
        .unwrap();
    let runs = project.text("runs");
    let mut ran = Vec::from_iter(runs.trim_end_matches('.').split_whitespace());
    ran.sort_unstable();
    (verdict, ran.join(" "))
}

pub fn make_async(project: &Project, name: &str) {
    let path = format!("test/{name}_test.exs");
    project.put(
        &path,
        &project
            .text(&path)
            .replace("ExUnit.Case", "ExUnit.Case, async: true"),
    );
}

#[test]
fn a_change_runs_the_files_that_used_what_changed() {
    check_selection(&shop(None, &TESTS));
}

#[test]
fn files_that_run_concurrently_are_told_apart() {
    let project = shop(None, &TESTS);
    for (name, _) in TESTS.iter().filter(|(name, _)| *name != "mocked") {
        make_async(&project, name);
    }
    check_selection(&project);
}

fn check_selection(project: &Project) {
    let lib = "lib/shop.ex";
    let mut all = TESTS.map(|it| it.0);
    all.sort_unstable();
    let all = &*all.join(" ");
    let mut wrong = Vec::new();
    for (path, old, new, wanted) in [
        (lib, "unused1", "unused2", all),
        (lib, "defmodule Shop", "# lines move\ndefmodule Shop", ""),
        (lib, "@rate 7", "@rate 8", "rate"),
        (lib, "@rate 8", "@rate 7", ""),
        (lib, "process1", "process2", "process"),
        (lib, "line: 1", "line: 2", "place"),
        (lib, "* 2", "* 3", "macro"),
        (lib, "cached1", "cached2", "cache_a cache_b"),
        (lib, "inlined1", "inlined2", "inlined"),
        (lib, "default1", "default2", "struct"),
        (lib, "# callback", "def unasked, do: :ok\n# callback", ""),
        (lib, "# callback", "def init, do: :ok", "optional"),
        (lib, "# more", "defmodule Plugin, do: nil\n# more", "plugin"),
        (lib, "doc1", "doc2", "doc"),
        (lib, "mocked1", "mocked2", "mocked"),
        (lib, "start1", "start2", all),
        (
            lib,
            "# more",
            "defimpl Inspect, for: Item, do: def(inspect(_, _), do: \"item\")",
            all,
        ),
        ("config/config.exs", "1", "2", all),
        ("data/new.csv", "", "1", "listing"),
        ("test/fixtures/new.json", "", "1", ""),
        ("priv/repo/seeds.exs", "", ":ok\n", ""),
        ("config/prod.exs", "", "import Config\n", ""),
        ("priv/repo/structure.sql", "", "1", all),
    ] {
        let (verdict, ran) = change(project, path, old, new);
        assert!(
            steps(&verdict).ends_with("tests=passed"),
            "{new}: {verdict:?}"
        );
        wrong.extend((ran != wanted).then(|| format!("{new}: {ran}")));
    }
    assert_eq!(wrong, [""; 0]);
    assert!(
        change(project, "data/rates.csv", "1", "2")
            .1
            .contains("data")
    );
    let tests = change(project, lib, "unused2", "unused3").0.steps[3]
        .tests
        .clone()
        .unwrap();
    assert_eq!(
        (tests.untested, tests.files.unaffected),
        (vec!["Shop.unused/0".to_owned()], TESTS.len())
    );
}

#[test]
fn the_verdict_says_why_a_module_with_on_load_runs_all_files() {
    let project = shop(None, &TESTS[..2]);
    project.put(
        "lib/native.ex",
        "defmodule Native do\n  @on_load :load\n  def load, do: :ok\n  def run, do: :run1\nend\n",
    );
    change(&project, "lib/shop.ex", "unused1", "unused2");
    let (verdict, ran) = change(&project, "lib/native.ex", "run1", "run2");
    assert_eq!(ran, "other rate");
    let detail = &verdict.steps.last().unwrap().detail;
    assert!(
        detail.contains("Native has changed") && detail.contains("@on_load"),
        "{detail}"
    );
}

#[test]
fn an_incomplete_run_is_not_checked_and_goes_on_next_time() {
    let project = shop(
        Some(10_000),
        &[
            ("rate", "assert Shop.rate() < 9"),
            (
                "endless",
                "File.exists?(\"go\") || receive(do: (:never -> :ok))",
            ),
        ],
    );
    make_async(&project, "rate");
    let (verdict, _) = change(&project, "lib/shop.ex", "@rate 7", "@rate 8");
    assert_eq!(
        verdict.obstacle().map(|it| &*it.cause),
        Some("only 1 of 2 test files finished within the time limit of 10 s"),
        "{verdict:?}"
    );
    assert_eq!(change(&project, "go", "", "1").1, "endless");
}

#[test]
fn what_an_edit_leaves_out_runs_in_the_last_check() {
    let project = shop(
        None,
        &[(
            "hidden",
            "assert Module.concat([\"Sh\" <> \"op\"]).rate() == 7",
        )],
    );
    (0..10).for_each(|it| put_test(&project, &format!("n{it}"), ":ok"));
    project
        .executor
        .begin_turn(
            "s",
            1,
            &aiex_contract::Task::Ask {
                text: String::new(),
                options: Default::default(),
            },
        )
        .unwrap();
    let verdict = project
        .run(
            "edit_file",
            json!({"path": "lib/shop.ex", "edits": [{"old": "@rate 7", "new": "@rate 8"}]}),
        )
        .verdict
        .unwrap();
    assert!(
        verdict.warm
            && verdict.unfinished().is_some()
            && steps(&verdict).ends_with("tests=skipped"),
        "{verdict:?}"
    );
    let last = project.run("verify", json!({"paths": ["lib/shop.ex"], "confirm": true}));
    assert!(
        last.output
            .contains("newly failing (1):\n    test/hidden_test.exs"),
        "{}",
        last.output
    );
}

#[test]
fn a_file_that_needs_another_test_file_is_not_excused() {
    let project = shop(
        None,
        &[
            ("a", "assert Shop.rate() == TbTest.wanted()"),
            ("b", ":ok end; def wanted do 7"),
        ],
    );
    // records both files, so that the next change leaves the second one out
    change(&project, "lib/shop.ex", ":unused1", ":unused2");
    let (verdict, _) = change(
        &project,
        "lib/shop.ex",
        "do: @rate",
        "do: Enum.sum([@rate])",
    );
    let detail = &verdict.steps.last().unwrap().detail;
    assert!(detail.contains("needs a module of another"), "{verdict:?}");
    let (verdict, _) = change(&project, "lib/shop.ex", "@rate 7", "@rate 8");
    assert!(verdict.has_failed(), "{verdict:?}");
}

#[test]
fn a_build_without_its_manifest_lends_no_old_module() {
    let project = shop(None, &[("a", "assert Gone.here()")]);
    project.put(
        "lib/gone.ex",
        "defmodule Gone do\n  def here, do: true\nend\n",
    );
    let (verdict, _) = change(&project, "lib/shop.ex", ":unused1", ":unused2");
    assert!(!verdict.has_failed(), "{verdict:?}");
    let project = project.reopened(Policy::default());
    let build = project.outside("state/sandbox/build/test/lib/shop");
    std::fs::remove_file(build.join(".mix/compile.elixir")).unwrap();
    let (verdict, _) = change(&project, "lib/gone.ex", "Gone", "Renamed");
    assert!(verdict.has_failed(), "{verdict:?}");
}

#[test]
fn state_that_one_file_leaves_for_the_next_counts_if_the_change_brought_it() {
    for (refused, holds) in [("[8]", false), ("[7, 8]", true)] {
        let reads = format!("refute Application.get_env(:shop, :rate) in {refused}");
        let project = shop(
            None,
            &[
                ("shop", "Application.put_env(:shop, :rate, Shop.rate())"),
                ("later", &reads),
            ],
        );
        make_async(&project, "shop");
        let step = change(&project, "lib/shop.ex", "@rate 7", "@rate 8")
            .0
            .steps
            .pop()
            .unwrap();
        assert_eq!(
            (
                step.status == StepStatus::Passed,
                step.detail
                    .contains("failed after other test files, also without")
            ),
            (holds, holds),
            "{step:?}"
        );
    }
}

/// Each is read by one test, or by none, and none lies in a folder that makes all tests run.
#[test]
fn files_and_kept_values_are_followed_by_what_the_tests_did() {
    let project = shop(
        None,
        &[
            ("missing", "File.exists?(\"docs/new/page.md\")"),
            ("link", "File.read!(\"data/current\")"),
            ("term_a", "Kept.fetch(fn -> Shop.other() end)"),
            ("term_b", "Kept.fetch(fn -> Shop.other() end)"),
            ("server_a", "GenServer.call(Server, &Shop.in_process/0)"),
            ("server_b", "GenServer.call(Server, &Shop.in_process/0)"),
        ],
    );
    project.put("lib/kept.ex", "defmodule Kept do\ndef fetch(_ \\\\ [], compute), do: get() || put(compute.())\ndefp get, do: :persistent_term.get(Kept, nil)\ndefp put(value), do: :persistent_term.put(Kept, value)\nend\ndefmodule Server do\ndef init(nil), do: {:ok, nil}\ndef handle_call(compute, _, value), do: {:reply, :ok, value || compute.()}\nend\n");
    project.put(
        "test/test_helper.exs",
        "GenServer.start_link(Server, nil, name: Server)\nExUnit.start()\n",
    );
    project.put(
        "config/config.exs",
        "import Config\nconfig :shop, size: File.read!(\"SIZE\")\n",
    );
    project.put("SIZE", "1");
    std::os::unix::fs::symlink("rates.csv", project.path("data/current")).unwrap();
    let all = "link missing server_a server_b term_a term_b";
    for (path, old, new, wanted) in [
        ("README.md", "", "1", all),
        ("README.md", "1", "2", ""),
        ("docs/new/page.md", "", "1", "missing"),
        ("lib/shop.ex", "other1", "other2", "term_a term_b"),
        ("lib/shop.ex", "process1", "process2", "server_a server_b"),
        ("SIZE", "1", "2", all),
    ] {
        let (verdict, ran) = change(&project, path, old, new);
        assert_eq!(ran, wanted, "{path} {new}: {verdict:?}");
    }
    assert!(
        change(&project, "data/rates.csv", "1", "2")
            .1
            .contains("link")
    );
    put_test(&project, "program", "System.cmd(\"cat\", [\"README.md\"])");
    assert_eq!(
        [("2", "3"), ("3", "4")].map(|(old, new)| change(&project, "README.md", old, new).1),
        ["program"; 2]
    );
}

#[test]
fn all_runs_share_the_seed_that_is_printed_on_every_elixir() {
    let body = "File.write!(\"runs\", \"#{ExUnit.configuration()[:seed]} \", [:append]); assert Shop.rate() == 7";
    let project = shop(None, &[("rate", body)]);
    let (verdict, _) = change(&project, "lib/shop.ex", "@rate 7", "@rate 8");
    let (_, rest) = verdict.steps[3]
        .detail
        .split_once("to repeat: mix test test/rate_test.exs --seed ")
        .unwrap();
    assert_eq!(
        project.text("runs"),
        format!("rate {} .", rest.lines().next().unwrap()).repeat(2)
    );
}

#[test]
fn the_map_sees_a_mode_and_what_an_applications_mix_file_reads() {
    let project = Project::bare();
    let mixfile = |name, options| {
        format!("defmodule {name} do\nuse Mix.Project\ndef project, do: [{options}]\nend\n")
    };
    project.put("all/mix.exs", &mixfile("All", "apps_path: \"apps\""));
    project.put("all/apps/a/mix.exs", &mixfile("A", "app: :a, version: \"1.0.0\", size: unquote(File.read!(\"SIZE\")), build_path: \"../../_build\""));
    project.put("all/apps/a/SIZE", "1");
    project.put("all/apps/a/script", "");
    project.put("all/apps/a/test/test_helper.exs", "ExUnit.start()");
    project.put(
        "all/apps/a/test/a_test.exs",
        "defmodule ATest do\nuse ExUnit.Case\ntest \"a\", do: File.stat!(\"script\")\nend\n",
    );
    project.put("other/mix.exs", &mixfile("Other", "app: :other"));
    project.put("other/test/test_helper.exs", "");
    let tests = |path| change(&project, path, "", "1").0.steps.remove(3);
    let ran = |path| tests(path).tests.unwrap().files.ran;
    assert!(
        tests("all/README.md")
            .detail
            .ends_with("runs them (1):\n  other")
    );
    assert_eq!(ran("all/README.md"), 0);
    assert_eq!(ran("all/apps/a/SIZE"), 1);
    std::fs::set_permissions(
        project.path("all/apps/a/script"),
        std::os::unix::fs::PermissionsExt::from_mode(0o755),
    )
    .unwrap();
    assert_eq!(ran("all/README.md"), 1);
}

#[test]
fn an_ignored_file_runs_its_readers_unless_they_wrote_it() {
    let writes =
        r#"File.write!("private/out", inspect(System.os_time())); File.read!("private/out")"#;
    for (body, path, wanted) in [
        (r#"File.read!("private/rates")"#, "private/rates", "reader"),
        (r#"File.read("local.env")"#, "local.env", "reader"),
        (writes, "private/out", ""),
    ] {
        let project = shop(None, &[("reader", body)]);
        project.put(".gitignore", "/runs\n/private\n/local.env\n");
        project.put("private/rates", "1");
        let ran_after = |old, new| change(&project, "lib/shop.ex", old, new).1;
        assert_eq!(ran_after("unused1", "unused2"), "reader");
        assert_eq!(ran_after("unused2", "unused3"), "", "{body}");
        project.put(path, "2");
        assert_eq!(ran_after("unused3", "unused4"), wanted, "{body}");
    }
}
