defmodule Mix.Tasks.Ai.Explain do
  @shortdoc "Explains a file, a module or a function"

  @moduledoc """
  Explains code: its purpose, public functions, callers and risks. Each statement cites its source location.

      $ mix ai.explain Shop.Cart
      $ mix ai.explain Shop.Cart.total/1
      $ mix ai.explain lib/shop/cart.ex:12

  Works without any model, and while the project does not compile.

  ## Options

    * `--json` - prints one JSON document
    * `--quiet`, `-q` - prints the result only
    * `--model NAME` - the model to use
    * `--session ID` - the session to continue
    * `--endpoint ADDRESS` - the cluster to connect to
  """

  use Mix.Task

  alias Aiex.MixTask

  @impl true
  def run(argv) do
    case MixTask.parse!(argv) do
      {options, [target]} -> MixTask.run("explain_code", %{target: target}, options)
      _ -> MixTask.usage!("mix ai.explain FILE|MODULE|MODULE.FUNCTION/ARITY")
    end
  end
end
