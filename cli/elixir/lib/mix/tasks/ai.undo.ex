defmodule Mix.Tasks.Ai.Undo do
  @shortdoc "Reverts the last change made by Aiex"

  @moduledoc """
  Reverts the last change made by Aiex. Files that were edited since are not overwritten.

      $ mix ai.undo

  ## Options

    * `--turn NUMBER` - undoes this turn of the session
    * `--dry-run`, `-n`, `--yes`, `-y` - as in `mix help ai.refactor`
    * `--json`, `--quiet`, `--session`, `--endpoint` - as in `mix help ai.explain`
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    case MixTask.parse!(argv, [turn: :integer], changes: true) do
      {options, []} -> MixTask.run("undo", %{}, options)
      _ -> MixTask.usage!("mix ai.undo")
    end
  end
end
