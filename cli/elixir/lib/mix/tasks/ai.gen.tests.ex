defmodule Mix.Tasks.Ai.Gen.Tests do
  @shortdoc "Generates ExUnit tests for a module or a file"

  @moduledoc """
  Generates ExUnit tests for a module or a file.

  Each test is first run in a sandbox. It is kept if it covers a line or catches a mutation that no other test does. The
  report includes a score.

      $ mix ai.gen.tests Shop.Cart
      $ mix ai.gen.tests lib/shop/cart.ex --dry-run

  Recorded (snapshot) tests assert the value a function returned. After a change, `--update` refreshes those
  values and reports those that changed although their function did not:

      $ mix ai.gen.tests Shop.Cart --update

  ## Options

    * `--update` - updates existing recorded tests; with `--all`, also those of unchanged functions
    * `--dry-run`, `-n` - shows the tests and writes nothing
    * `--yes`, `-y` - writes without asking
    * `--json`, `--quiet`, `--model`, `--session`, `--endpoint` - as in `mix help ai.explain`
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    {options, targets} = MixTask.parse!(argv, [update: :boolean, all: :boolean], changes: true)
    {update, options} = Keyword.pop(options, :update, false)

    case targets do
      [target] when update -> MixTask.run("update_tests", %{target: target}, options)
      [target] -> MixTask.run("create_tests", %{target: target}, options)
      _ -> MixTask.usage!("mix ai.gen.tests FILE|MODULE")
    end
  end
end
