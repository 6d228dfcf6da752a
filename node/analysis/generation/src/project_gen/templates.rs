//! The texts. `<app>` stands for the application's name, `<Module>` for its module.

/// Path and text of each file.
type Files = Vec<(String, String)>;

/// An application; `path` is that of its module below `lib`.
pub(super) fn application(path: &str, umbrella: Option<&str>, is_supervised: bool) -> Files {
    let shared = umbrella.map(|up| SHARED.replace("<up>", up));
    let mix = MIX
        .replace("<Umbrella>", &shared.unwrap_or_default())
        .replace("<Start>", if is_supervised { START } else { "" });
    let mut files = vec![
        ("README.md".to_owned(), README.to_owned()),
        ("mix.exs".to_owned(), mix),
        (".formatter.exs".to_owned(), FORMATTER.to_owned()),
        (
            ".gitignore".to_owned(),
            format!("{IGNORED}{IGNORED_PACKAGE}"),
        ),
        (format!("lib/{path}.ex"), MODULE.to_owned()),
    ];
    if is_supervised {
        files.push((format!("lib/{path}/application.ex"), APPLICATION.to_owned()));
    }
    files.push((
        "test/test_helper.exs".to_owned(),
        "ExUnit.start()\n".to_owned(),
    ));
    files.push((format!("test/{path}_test.exs"), TEST.to_owned()));
    files
}

/// An umbrella without applications.
pub(super) fn umbrella() -> Files {
    [
        ("README.md", UMBRELLA_README),
        ("mix.exs", UMBRELLA_MIX),
        (".formatter.exs", UMBRELLA_FORMATTER),
        (".gitignore", IGNORED),
        ("config/config.exs", UMBRELLA_CONFIG),
    ]
    .map(|(path, text)| (path.to_owned(), text.to_owned()))
    .into()
}

const README: &str = "\
# <Module>

Say here in a sentence what it is for.

```console
mix test      # runs the tests, and the examples in the documentation
mix format    # formats the code
iex -S mix    # opens a shell with the project
```
";

/// The oldest Elixir that is supported, so that a colleague with an older one than here can take part.
const MIX: &str = r#"defmodule <Module>.MixProject do
  use Mix.Project

  def project do
    [
      app: :<app>,
      version: "0.1.0",
<Umbrella>      elixir: "~> 1.14",
      start_permanent: Mix.env() == :prod,
      deps: deps()
    ]
  end

  # What runs beside the code; see `mix help compile.app`.
  def application do
    [
      extra_applications: [:logger]<Start>
    ]
  end

  # Packages from https://hex.pm, as in {:decimal, "~> 2.0"}; see `mix help deps`.
  defp deps do
    []
  end
end
"#;

/// What an application shares with its umbrella, `<up>` from here.
const SHARED: &str = r#"      build_path: "<up>/_build",
      config_path: "<up>/config/config.exs",
      deps_path: "<up>/deps",
      lockfile: "<up>/mix.lock",
"#;

const START: &str = ",\n      mod: {<Module>.Application, []}";

const FORMATTER: &str = r#"# Read by `mix format`
[
  inputs: ["{mix,.formatter}.exs", "{config,lib,test}/**/*.{ex,exs}"]
]
"#;

const IGNORED: &str = "\
# Built and downloaded by Mix
/_build/
/deps/
/.fetch

# Coverage and documentation
/cover/
/doc/

# Left by a crash of the VM, by archives and by tests
erl_crash.dump
*.ez
/tmp/
";

const IGNORED_PACKAGE: &str = "\n# The package, built by `mix hex.build`\n<app>-*.tar\n";

const MODULE: &str = r#"defmodule <Module> do
  @moduledoc """
  Documentation for `<Module>`.
  """

  @doc """
  Greets the world.

  ## Examples

      iex> <Module>.hello()
      :world

  """
  @spec hello() :: :world
  def hello, do: :world
end
"#;

const APPLICATION: &str = r#"defmodule <Module>.Application do
  @moduledoc false

  use Application

  @impl true
  def start(_type, _args) do
    # Started in this order, as in {<Module>.Cache, name: <Module>.Cache}
    children = []

    Supervisor.start_link(children, strategy: :one_for_one, name: <Module>.Supervisor)
  end
end
"#;

const TEST: &str = r#"defmodule <Module>Test do
  use ExUnit.Case, async: true

  doctest <Module>

  test "greets the world" do
    assert <Module>.hello() == :world
  end
end
"#;

const UMBRELLA_README: &str = "\
# <Module>

Say here in a sentence what it is for.

Each directory in `apps` is an application of its own; they share `config`, `deps` and `mix.lock`. Here at the top, `mix test`
and `mix format` work for all of them.
";

/// An application may have the umbrella's name, so the modules of their projects differ.
const UMBRELLA_MIX: &str = r#"defmodule <Module>.Umbrella.MixProject do
  use Mix.Project

  def project do
    [
      apps_path: "apps",
      version: "0.1.0",
      start_permanent: Mix.env() == :prod,
      deps: deps()
    ]
  end

  # For the umbrella itself, such as tools; applications name their own in their mix.exs.
  defp deps do
    []
  end
end
"#;

const UMBRELLA_FORMATTER: &str = r#"# Read by `mix format`
[
  inputs: ["mix.exs", "config/*.exs"],
  subdirectories: ["apps/*"]
]
"#;

const UMBRELLA_CONFIG: &str = "\
# Configures all applications of the umbrella, as in
#
#     config :logger, level: :info
#
import Config
";
