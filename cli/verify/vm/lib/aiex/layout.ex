defmodule Aiex.Layout do
  @moduledoc """
  Writes to `layout` what the project consists of: a kind and a value in each line, with a tab.
  """

  def write(results) do
    settings =
      for file <- Mix.Project.config_files(),
          String.ends_with?(file, ".exs"),
          {:ok, text} <- [File.read(file)],
          do: Base.encode16(:erlang.md5(text))

    lines =
      [records: Aiex.Coverage.available?() and Aiex.Hooks.available?(), directory: File.cwd!()] ++
        [toolchain: System.version(), toolchain: System.otp_release()] ++
        for(hash <- Enum.sort(settings), do: {:setting, hash}) ++
        Enum.flat_map(applications(), &application/1) ++
        for(module <- Aiex.EditedFiles.modules(), do: {:edited, module}) ++
        for({root, config} <- projects(), file <- tests(root, config), do: {:test, file})

    File.write!(Path.join(results, "layout"), for({kind, it} <- lines, do: "#{kind}\t#{it}\n"))
  end

  # The project's own code: each application with its directory.
  def applications do
    for {_app, root} = it <- Aiex.StaleSources.applications(),
        Path.dirname(root) != Mix.Project.deps_path(),
        do: it
  end

  # The project, or the applications of an umbrella: each directory with its Mix configuration.
  def projects do
    case Mix.Project.apps_paths() do
      nil ->
        [{File.cwd!(), Mix.Project.config()}]

      paths ->
        for %{app: app} = dependency <- Mix.Dep.cached(),
            is_map_key(paths, app),
            do: Mix.Dep.in_dependency(dependency, fn _ -> {File.cwd!(), Mix.Project.config()} end)
    end
  end

  def modules do
    for {app, _root} <- applications(),
        {:ok, names} <- [File.ls(Path.join(build(app), "ebin"))],
        name <- names,
        Path.extname(name) == ".beam",
        do: String.to_atom(Path.rootname(name))
  end

  def build(app), do: Path.join([Mix.Project.build_path(), "lib", "#{app}"])

  defp application({app, root}) do
    compiled =
      for {:ok, manifest} <- [Aiex.Manifest.read(Aiex.Manifest.path(build(app)))],
          source <- Aiex.Manifest.sources(manifest),
          {path, _} <- [{source.path, nil} | source.external],
          do: {:compiled, Path.expand(path, root)}

    [application: app, directory: root] ++ compiled
  end

  # As `mix test` finds them.
  def tests(root, config) do
    {pattern, filters} =
      if Version.match?(System.version(), ">= 1.19.0-dev"),
        do: {"*.{ex,exs}", config[:test_load_filters] || [&String.ends_with?(&1, "_test.exs")]},
        else: {"*_test.exs", [& &1]}

    File.cd!(root, fn ->
      for file <-
            Mix.Utils.extract_files(
              config[:test_paths] || ["test"],
              config[:test_pattern] || pattern
            ),
          Enum.any?(filters, &matches?(&1, file)),
          do: Path.expand(file)
    end)
  end

  defp matches?(filter, file) when is_function(filter), do: filter.(file)
  defp matches?(filter, file) when is_binary(filter), do: filter == file
  defp matches?(filter, file), do: file =~ filter
end
