defmodule Mix.Tasks.Ai.Refactor do
  @shortdoc "Applies a refactoring, such as a rename"

  @moduledoc """
  Applies a refactoring. Shows the diff and asks for approval, then compiles and runs the affected tests.

      $ mix ai.refactor rename-function Shop.Cart.sum/1 total --dry-run
      $ mix ai.refactor rename-function Shop.Cart.sum/1 total --yes

  `aiex refactor code --help` lists the refactorings and their arguments.

  ## Options

    * `--dry-run`, `-n` - shows what would change and changes nothing
    * `--yes`, `-y` - changes without asking
    * `--mentions` - `rename-module` also changes comments, docs and strings
    * `--style` - the alias style for `organize-aliases`
    * `--functions` - the functions that `split-module` moves: `total/2,discount/1`
    * `--json`, `--quiet`, `--model`, `--session`, `--endpoint` - as in `mix help ai.explain`
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    own = [mentions: :boolean, style: :string, functions: :string]

    case MixTask.parse!(argv, own, changes: true) do
      {options, [how | arguments]} ->
        MixTask.run("refactor_code", %{how: how, arguments: arguments}, options)

      _ ->
        MixTask.usage!("mix ai.refactor HOW ARGUMENTS")
    end
  end
end
