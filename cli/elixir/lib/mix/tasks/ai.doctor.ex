defmodule Mix.Tasks.Ai.Doctor do
  @shortdoc "Checks the installation, configuration and cluster"

  @moduledoc """
  Prints the path of the `aiex` executable, then checks the machine, the configuration and the cluster. It does not start a node.

      $ mix ai.doctor

  Exits with status 1 if a check fails.

  ## Options

    * `--json`, `--quiet`, `--endpoint` - as in `mix help ai.explain`
  """

  use Mix.Task

  alias Aiex.{Http, MixTask, Program}

  @impl true
  def run(argv) do
    case MixTask.parse!(argv) do
      {options, []} ->
        case Program.find() do
          {:ok, program} ->
            unless options[:json], do: Mix.shell().info("ok    program   #{program}")
            MixTask.run("doctor", %{}, options)

          {:error, error} ->
            if Program.named?() or Http.addresses() == [],
              do: MixTask.fail!(error, options[:json] || false)

            # The program looks at all else, so there is nothing more to say.
            Mix.shell().info(
              "note  program   #{error.message}: questions go to #{hd(Http.addresses())} by HTTP, other tasks are unavailable"
            )
        end

      _ ->
        MixTask.usage!("mix ai.doctor")
    end
  end
end
