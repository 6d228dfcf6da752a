//! Runs of `run_tests` elsewhere: what a machine or a moment decides fails there, everything else passes.

use crate::project::Project;
use serde_json::json;

/// Each function gives what somebody might record one day; the pure ones begin with `always`.
const HERE: &str = r#"defmodule Demo.Here do
  @year Date.utc_today().year
  @month elem(:erlang.date(), 1)
  @commit "git" |> System.cmd(["rev-parse", "HEAD"], stderr_to_stdout: true) |> elem(0)
  @folder __DIR__
  @elixir System.version()
  @erlang System.otp_release()
  @release Mix.Project.config()[:version]
  @address System.get_env("DEMO_ADDRESS", "http://localhost")
  @ci if System.get_env("DEMO_CI"), do: :ci, else: :desk
  @cores System.schedulers_online()

  def year, do: @year
  def month, do: @month
  def commit, do: @commit
  def folder, do: @folder
  def elixir, do: @elixir
  def erlang, do: @erlang
  def release, do: @release
  def address, do: @address
  def ci, do: @ci
  def cores, do: @cores
  def application, do: Application.app_dir(:demo, "priv/a")
  def loaded, do: Application.spec(:demo, :vsn)
  def home, do: Path.expand("~/notes")
  def temporary, do: Path.join(System.tmp_dir!(), "a")
  def directory, do: File.cwd!()
  def user, do: System.get_env("USER")
  def host, do: :inet.gethostname()
  def language, do: System.get_env("LANG")
  def zone, do: :calendar.universal_time_to_local_time({{2024, 2, 29}, {12, 0, 0}})
  def today, do: {Date.utc_today().year, elem(:calendar.local_time(), 0)}
  def keys, do: Enum.map(%{beer: 1, ale: 2}, &elem(&1, 0))
  def words, do: MapSet.to_list(MapSet.new([:b, :a]))

  def always_sum, do: Enum.sum(1..10)
  def always_text, do: Enum.map_join(%{"b" => 1, "a" => 2}, ",", &elem(&1, 0))
  def always_option, do: option(Enum.into([maps: :naive], %{}))
  defp option(%{maps: kind}), do: kind
  def always_date, do: Date.add(~D[2024-02-28], 2)
  def always_umlaut, do: String.upcase("größe")
  def always_set, do: Enum.sort(MapSet.new([:b, :a]))
  def always_file, do: File.read!(Path.join(@folder, "here.ex")) =~ "defmodule"
end
"#;

const PRINT: &str = r#"defmodule Demo.PrintTest do
  use ExUnit.Case
  test "prints" do
    for {name, 0} <- Demo.Here.__info__(:functions),
        do: IO.puts("VALUE #{name} #{inspect(apply(Demo.Here, name, []))}")
  end
end
"#;

/// A test for each value as it is here.
fn recorded(project: &Project) -> String {
    let path = "test/print_test.exs";
    let report = project.report(json!({"path": path, "content": PRINT, "elsewhere": true}));
    let lines = report.printed.lines();
    let values = lines.filter_map(|line| line.strip_prefix("VALUE ")?.split_once(' '));
    let tests = values
        .map(|(name, value)| {
            format!("  test \"{name}\", do: assert Demo.Here.{name}() == {value}\n")
        })
        .collect::<String>();
    assert!(tests.contains("always_sum"), "{report:?}");
    format!("defmodule Demo.HereTest do\n  use ExUnit.Case\n{tests}end\n")
}

#[test]
fn what_this_machine_or_moment_decides_fails_elsewhere() {
    let project = Project::new();
    project.put("lib/demo/here.ex", HERE);
    let content = recorded(&project);
    let path = "test/here_test.exs";
    let trial = json!({"path": path, "content": content, "seeds": [1, 2, 3], "elsewhere": true});
    let report = project.report(trial);
    assert_eq!(report.nowhere_else, None, "{report:?}");
    let places: Vec<bool> = report.runs.iter().map(|run| run.elsewhere).collect();
    assert_eq!(places, [false, true, true]);
    assert_eq!(report.tests.len(), 29, "{report:?}");
    for test in &report.tests {
        let is_pure = test.name.starts_with("test always");
        // since OTP 26 their order may change from one VM to the next, also here
        if ["test keys", "test words"].contains(&test.name.as_str()) {
            assert_ne!(test.states[1], test.states[2], "{}", test.name);
            continue;
        }
        let expected = match is_pure {
            true => ["passed"; 3],
            false => ["passed", "failed", "failed"],
        };
        assert_eq!(test.states, expected, "{}: {:?}", test.name, test.message);
    }

    // What changes is compiled there, too, though all was built there in a later year.
    project.put("lib/demo/here.ex", &HERE.replace("1..10", "1..4"));
    let test = "defmodule Demo.HereTest do\n  use ExUnit.Case\n  test \"sum\", do: assert Demo.Here.always_sum() == 10\nend\n";
    let trial = json!({"path": path, "content": test, "seeds": [1, 2], "elsewhere": true});
    let report = project.report(trial);
    assert_eq!(report.tests[0].states, ["passed", "passed"], "{report:?}");
}

#[test]
fn a_project_that_runs_only_here_is_tried_here_and_says_why() {
    let project = Project::new();
    let module = "defmodule Demo.Fixed do\n  unless __DIR__ == ROOT, do: raise(\"not my folder\")\n  def one, do: 1\nend\n";
    let root = format!("{:?}", project.path("lib").display().to_string());
    project.put("lib/fixed.ex", &module.replace("ROOT", &root));
    let test = "defmodule Demo.FixedTest do\n  use ExUnit.Case\n  test \"one\", do: assert Demo.Fixed.one() == 1\nend\n";
    let path = "test/fixed_test.exs";
    let trial = json!({"path": path, "content": test, "seeds": [1, 2, 3], "elsewhere": true});
    let report = project.report(trial);
    assert!(report.passed(), "{report:?}");
    assert!(report.runs.iter().all(|run| !run.elsewhere), "{report:?}");
    let reason = report.nowhere_else.unwrap_or_default();
    assert!(reason.contains("not my folder"), "{reason}");
}
