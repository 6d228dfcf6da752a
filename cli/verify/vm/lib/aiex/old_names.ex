defmodule Aiex.OldNames do
  @moduledoc """
  Finds the compiled code that still holds the name of a module which is gone. As a value, such a
  name gives no warning, and it fails only when that code runs.
  """

  @doc "Returns the places that still name one of the modules that are gone."
  @spec holders([module()]) :: [Aiex.Claim.reason()]
  def holders([]), do: []

  def holders(gone) do
    for {app, _root} <- Aiex.Project.applications(),
        beam <- Path.wildcard(Path.join(Aiex.Project.build(app), "ebin/*.beam")),
        reason <- in_module(to_charlist(beam), gone),
        do: reason
  end

  defp in_module(beam, gone) do
    case Aiex.PrivateApi.debug_info(beam) do
      {:ok, %{module: module} = info, _specs} ->
        for {{name, arity}, _kind, meta, clauses} <- info.definitions,
            {old, line} <- Enum.uniq(find(in_effect(clauses), gone, meta[:line] || 1)) do
          {file, _} = meta[:file] || {info.file, 0}
          reason("#{inspect(module)}.#{name}/#{arity}", old, file, line)
        end

      :error ->
        {:ok, {module, chunks}} = :beam_lib.chunks(beam, [:atoms, :compile_info])

        for {_, old} <- chunks[:atoms],
            old in gone,
            do: reason(inspect(module), old, chunks[:compile_info][:source], 1)
    end
  end

  # Phoenix derives a default view from a controller's name, also where `plug :put_view` replaces it.
  defp in_effect(clauses) do
    if find(clauses, [:put_view], 1) == [] do
      clauses
    else
      for {meta, arguments, guards, body} <- clauses,
          do: {meta, arguments, guards, Macro.prewalk(body, &without_default_view/1)}
    end
  end

  defp without_default_view({{:., _, [Phoenix.Controller, :put_new_view]}, _, [conn, _view]}),
    do: [conn]

  defp without_default_view(code), do: code

  defp reason(holder, old, file, line) do
    message = "#{holder} still names #{inspect(old)}, which is gone"
    %{file: Path.expand(to_string(file)), position: line, message: message}
  end

  # In these calls the name is only a namespace.
  defp find({{:., _, [Module, join]}, _, _}, _gone, _line) when join in [:concat, :safe_concat],
    do: []

  defp find({form, meta, arguments}, gone, line) when is_list(meta),
    do: find([form, arguments], gone, line(meta, line))

  defp find({meta, arguments, guards, body}, gone, line) when is_list(meta),
    do: find([arguments, guards, body], gone, line(meta, line))

  defp find(tuple, gone, line) when is_tuple(tuple), do: find(Tuple.to_list(tuple), gone, line)
  defp find([first | rest], gone, line), do: find(first, gone, line) ++ find(rest, gone, line)
  defp find(leaf, gone, line), do: if(leaf in gone, do: [{leaf, line}], else: [])

  defp line(meta, outer) do
    case List.keyfind(meta, :line, 0) do
      {:line, line} when line > 0 -> line
      _ -> outer
    end
  end
end
