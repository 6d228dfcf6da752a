defmodule Aiex.LibraryCalls do
  @moduledoc "Finds calls such as `module.changeset(data, params)` in a compiled dependency."

  @doc "Returns a module that has such a call, from the same dependency as `used`."
  @spec caller(module(), atom(), arity()) :: module() | nil
  def caller(used, name, arity) do
    ebin = used |> :code.which() |> to_string() |> Path.dirname()
    app = ebin |> Path.dirname() |> Path.basename() |> String.to_atom()

    if app in (Mix.Project.deps_apps() -- Keyword.keys(Aiex.Project.applications())) do
      beams = Path.wildcard(Path.join(ebin, "*.beam"))
      Enum.find_value(beams, &calling(File.read!(&1), name, arity))
    end
  end

  defp calling(beam, name, arity) do
    with {:ok, {module, [atoms: atoms]}} <- :beam_lib.chunks(beam, [:atoms]),
         true <- List.keymember?(atoms, name, 1),
         {:ok, %{definitions: all}, _specs} <- Aiex.PrivateApi.debug_info(beam),
         bodies = for({_, _, _, clauses} <- all, {_, _, _, body} <- clauses, do: body),
         true <- Enum.any?(Macro.prewalker(bodies), &(called(&1) == {name, arity})) do
      module
    else
      _ -> nil
    end
  end

  defp called({{:., _, [:erlang, :apply]}, _, [{_, _, _}, name, list]}) when is_list(list),
    do: {name, length(list)}

  defp called({{:., _, [:erlang, how]}, _, [{_, _, _}, name, arity]})
       when how in [:function_exported, :make_fun],
       do: {name, arity}

  defp called({{:., _, [{_, _, _}, name]}, meta, arguments}),
    do: !meta[:no_parens] && {name, length(arguments)}

  defp called(_other), do: nil
end
