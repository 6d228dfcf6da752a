defmodule Mix.Tasks.Aiex.Check do
  @moduledoc "x"

  use Mix.Task
  @recursive true

  # Checks the calls of the named modules, or of `--all`, against what there is now. Compiles nothing.
  @impl true
  def run(names) do
    named =
      for beam <- Mix.Project.compile_path() |> Path.join("*.beam") |> Path.wildcard(),
          name = Path.basename(beam, ".beam"),
          names == ["--all"] or name in names,
          do: {String.to_atom(name), beam}

    case Aiex.PrivateApi.check_calls(named) do
      {:ok, _modules, %{runtime_warnings: found}} -> {:ok, found}
      {:ok, _modules, found} when is_list(found) -> {:ok, Enum.map(found, &diagnostic/1)}
      _error -> :error
    end
  end

  defp diagnostic({file, position, message}),
    do: %{severity: :warning, file: Path.expand(file), position: position, message: message}
end
