defmodule Mix.Tasks.Ai.Ask do
  @shortdoc "Asks a question about the project, or gives an instruction"

  @moduledoc """
  Asks a question about the project, or gives an instruction.

      $ mix ai.ask "where is the total computed?"
      $ mix ai.ask --continue "and who calls it?"

  Without a model, the answer comes from static analysis and is labelled as such. File changes need your approval.

  ## Options

    * `--continue`, `-c` - continues the project's last session
    * `--dry-run`, `-n` - shows what would change and changes nothing
    * `--yes`, `-y` - approves every change
    * `--json`, `--quiet`, `--model`, `--session`, `--endpoint` - as in `mix help ai.explain`
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    argv = Enum.map(argv, &if(&1 == "-c", do: "--continue", else: &1))

    case MixTask.parse!(argv, [continue: :boolean], changes: true) do
      {options, [_ | _] = words} -> MixTask.run("ask", %{text: Enum.join(words, " ")}, options)
      _ -> MixTask.usage!("mix ai.ask TEXT")
    end
  end
end
