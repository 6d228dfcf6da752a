defmodule Mix.Tasks.Ai.Verify do
  @shortdoc "Compiles the changes and runs the tests that they affect"

  @moduledoc """
  Compiles the uncommitted changes and runs the tests that they affect, without a model.

      $ mix ai.verify
      $ mix ai.verify --since origin/main
      $ mix ai.verify test/cart_test.exs:12 -- --trace

  Exits with 6 when the verdict fails, and with 8 when it could not be checked.

  ## Options

    * `--since REVISION` - all changes since HEAD diverged from this branch or commit
    * `--watch` - verifies again whenever a file changes
    * `--all` - runs every test file, and counts every failure
    * `--map DIR` - keeps the test map there
    * `--json`, `--quiet` - as in `mix help ai.explain`
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    {own, rest} = Enum.split_while(argv, &(&1 != "--"))

    {options, paths} =
      MixTask.parse!(own, since: :string, watch: :boolean, all: :boolean, map: :string)

    options = if paths == [], do: options, else: Keyword.put(options, :all, true)

    # a program before 0.5.0 does not know the parameter
    case Enum.map(paths, &Path.expand/1) ++ Enum.drop(rest, 1) do
      [] -> MixTask.run("verify_changes", %{}, options)
      arguments -> MixTask.run("verify_changes", %{arguments: arguments}, options)
    end
  end
end
