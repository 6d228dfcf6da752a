defmodule Aiex.Manifest do
  @moduledoc """
  Reads the manifest of Mix's Elixir compiler. Its records are private to Mix: up to Elixir 1.15
  they stand in lists and begin with their name, later they are the values of maps.
  """

  def path(app_path \\ Mix.Project.app_path()), do: Path.join(app_path, ".mix/compile.elixir")

  def read(path) do
    with {:ok, bytes} <- File.read(path), do: {:ok, :erlang.binary_to_term(bytes)}
  rescue
    ArgumentError -> {:error, :damaged}
  end

  def sources(manifest) do
    for {path, record} <- elem(manifest, 2) |> Enum.map(&named/1) do
      fields = Tuple.to_list(record)

      [compile, export, runtime, _env, external | _] = Enum.drop_while(fields, &(not is_list(&1)))

      %{
        path: path,
        modules: List.last(fields),
        compile_references: compile,
        references: compile ++ export ++ runtime,
        digest: Enum.at(fields, Enum.find_index(fields, &is_list/1) - 1),
        external: for(it <- external, do: {elem(it, 0), elem(it, tuple_size(it) - 1)})
      }
    end
  end

  # Gives the sources a size that no file has, so that Mix compiles them again.
  def invalidate(manifest, paths) do
    sources =
      case elem(manifest, 2) do
        %{} = sources ->
          Enum.reduce(paths, sources, &Map.update!(&2, &1, fn it -> put_elem(it, 1, -1) end))

        sources ->
          for it <- sources, do: if(elem(it, 1) in paths, do: put_elem(it, 2, -1), else: it)
      end

    put_elem(manifest, 2, sources)
  end

  defp named({name, record}), do: {name, record}
  defp named(record), do: {elem(record, 1), record}
end
