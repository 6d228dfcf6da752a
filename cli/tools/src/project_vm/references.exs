# Writes to `references` who uses whom in the compiled project: a line each, with tabs.
defmodule Aiex.References do
  @moduledoc false

  def write(results) do
    config = Mix.Project.config()

    with false <- Mix.Project.umbrella?(),
         {:ok, manifest} <- Aiex.Manifest.read(Aiex.Manifest.path()) do
      sources = Aiex.Manifest.sources(manifest)
      own = for source <- sources, module <- source.modules, into: %{}, do: {module, name(module)}

      lines =
        for(path <- config[:test_paths] || ["test"], do: ["tests", path]) ++
          Enum.flat_map(sources, &source(&1, own)) ++
          for(
            {module, protocol} <- Aiex.Manifest.implementations(manifest),
            do: implementation(module, protocol)
          ) ++
          Enum.flat_map(sources, &routes/1) ++ configured(own) ++ application(config[:app])

      File.write!(
        Path.join(results, "references"),
        for(it <- lines, do: [Enum.intersperse(it, ?\t), ?\n])
      )
    end

    :ok
  end

  defp source(source, own) do
    names = fn modules -> for module <- modules, name = own[module], do: [name, ?\s] end

    external =
      for {path, _} <- source.external, do: ["external", source.path, Path.relative_to_cwd(path)]

    [["source", source.path, names.(source.modules), names.(source.references)] | external]
  end

  defp implementation(module, protocol),
    do: [
      "implementation",
      name(module),
      name(protocol),
      String.replace_prefix(name(module), name(protocol) <> ".", "")
    ]

  defp routes(source) do
    for true <- [Phoenix.Router in source.references],
        router <- source.modules,
        Code.ensure_loaded?(router) and function_exported?(router, :__routes__, 0),
        %{path: path, plug: plug} = route <- router.__routes__() do
      live = route[:metadata][:phoenix_live_view]

      [
        "route",
        name(router),
        name(if(live, do: elem(live, 0), else: plug)),
        path,
        route[:helper] || ""
      ]
    end
  end

  defp application(app) do
    Application.load(app)
    for {module, _arguments} <- [Application.spec(app, :mod)], do: ["application", name(module)]
  end

  # Modules that the configuration names, each with its key.
  defp configured(own) do
    for {{:env, app, key}, value} <- :ets.match_object(:ac_tab, {{:env, :_, :_}, :_}),
        app != :aiex_claim,
        module <- value |> atoms([]) |> Enum.uniq(),
        is_map_key(own, module),
        do: ["configured", own[module], if(is_atom(key), do: name(key), else: "")]
  end

  defp atoms(atom, found) when is_atom(atom), do: [atom | found]
  defp atoms([head | tail], found), do: atoms(tail, atoms(head, found))
  defp atoms(tuple, found) when is_tuple(tuple), do: atoms(Tuple.to_list(tuple), found)
  defp atoms(map, found) when is_map(map), do: atoms(Map.to_list(map), found)

  defp atoms(function, found) when is_function(function),
    do: [function |> Function.info(:module) |> elem(1) | found]

  defp atoms(_other, found), do: found

  defp name(module), do: module |> Atom.to_string() |> String.replace_prefix("Elixir.", "")
end
