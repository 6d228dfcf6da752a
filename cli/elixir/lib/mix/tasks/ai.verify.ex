defmodule Mix.Tasks.Ai.Verify do
  @shortdoc "Compiles the changes and runs the tests that they affect"

  @moduledoc """
  Compiles the uncommitted changes and runs the tests that they affect, without a model.

      $ mix ai.verify
      $ mix ai.verify --since origin/main

  Exits with 6 when the verdict fails, and with 8 when it could not be checked.

  ## Options

    * `--since REVISION` - all changes since HEAD diverged from this branch or commit
    * `--watch` - verifies again whenever a file changes
    * `--all` - runs every test file, and counts every failure
    * `--json`, `--quiet` - as in `mix help ai.explain`
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    case MixTask.parse!(argv, since: :string, watch: :boolean, all: :boolean) do
      {options, []} -> MixTask.run("verify_changes", %{}, options)
      _ -> MixTask.usage!("mix ai.verify [--since REVISION] [--watch] [--all]")
    end
  end
end
