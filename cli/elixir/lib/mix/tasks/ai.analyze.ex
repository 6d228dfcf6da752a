defmodule Mix.Tasks.Ai.Analyze do
  @shortdoc "Shows structure, metrics and findings of the sources"

  @moduledoc """
  Shows structure, metrics and findings of Elixir sources. Runs locally and uploads nothing.

      $ mix ai.analyze
      $ mix ai.analyze lib/shop --findings
      $ mix ai.analyze --app shop_web
      $ mix ai.analyze --html report.html

  Without a path it analyzes the current project: all applications at an umbrella root, or the application it is run in.

  ## Options

    * `--app NAME` - one application of the umbrella
    * `--findings` - findings only
    * `--html FILE` - also writes an HTML report with a dependency graph
    * `--json`, `--quiet` - as in `mix help ai.explain`

  Exits with status 6 if the path is a single file that does not parse.
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    own = [app: :string, findings: :boolean, html: :string]

    case MixTask.parse!(argv, own) do
      {options, []} ->
        {app, options} = Keyword.pop(options, :app)
        MixTask.run("analyze_code", %{path: app_path(app)}, options)

      {options, [path]} ->
        if options[:app], do: Mix.raise("pass a path or --app, not both", exit_status: 2)
        MixTask.run("analyze_code", %{path: path}, options)

      _ ->
        MixTask.usage!("mix ai.analyze [PATH]")
    end
  end

  defp app_path(nil), do: "."

  defp app_path(app) do
    paths = Mix.Project.apps_paths() || %{}

    case Enum.find(paths, fn {name, _} -> Atom.to_string(name) == app end) do
      {_, path} ->
        path

      nil when paths == %{} ->
        Mix.raise("--app works only at the root of an umbrella", exit_status: 2)

      nil ->
        known = paths |> Map.keys() |> Enum.sort() |> Enum.join(", ")
        Mix.raise("the umbrella has no application #{app}; it has: #{known}", exit_status: 2)
    end
  end
end
