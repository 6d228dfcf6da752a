defmodule Mix.Tasks.Ai.Gen.Module do
  @shortdoc "Generates a module and its first test"

  @moduledoc """
  Generates a module and its first test at the conventional paths.

      $ mix ai.gen.module Shop.Cart --kind genserver
      $ mix ai.gen.module Shop.Price --kind struct --description "an amount and a currency" --dry-run
      $ mix ai.gen.module Shop.Order --kind schema --field number:integer --field total:decimal

  The task shows the diff and asks for approval, then formats, compiles and tests the project in a sandbox. It never
  overwrites a file. In an umbrella, the module name selects the application.

  ## Options

    * `--kind KIND` - `plain`, `genserver`, `supervisor`, `behaviour`, `struct` or `schema`, which needs Ecto
    * `--field NAME:TYPE` - a field of a schema or struct, with an Ecto type; can be repeated
    * `--description TEXT` - the module's purpose, in one sentence
    * `--dry-run`, `-n` - shows what would be written and writes nothing
    * `--yes`, `-y` - writes without asking
    * `--json`, `--quiet`, `--model`, `--session`, `--endpoint` - as in `mix help ai.explain`
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    own = [kind: :string, field: :keep, description: :string]

    case MixTask.parse!(argv, own, changes: true) do
      {options, [name]} ->
        {fields, options} = Keyword.pop_values(options, :field)
        MixTask.run("create_module", %{name: name, field: fields}, options)

      _ ->
        MixTask.usage!("mix ai.gen.module NAME [--kind KIND]")
    end
  end
end
