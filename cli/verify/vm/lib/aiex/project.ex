defmodule Aiex.Project do
  @moduledoc "Asks Mix what the project consists of, and where its build lies."

  alias Aiex.PrivateApi

  @doc "Returns the project, or the applications of an umbrella, each as its directory and its Mix configuration."
  @spec members() :: [{Path.t(), keyword()}]
  def members do
    describe = fn _module -> {File.cwd!(), Mix.Project.config()} end

    case Mix.Project.apps_paths() do
      nil ->
        [describe.(nil)]

      paths ->
        for {app, path} <- Enum.sort(paths), do: Mix.Project.in_project(app, path, describe)
    end
  end

  @doc "Returns the applications that are compiled from local sources, including those in `deps`."
  @spec local_applications() :: [{atom(), Path.t()}]
  def local_applications do
    if Mix.Project.umbrella?(),
      do: unfetched(),
      else: [{Mix.Project.config()[:app], File.cwd!()} | unfetched()]
  end

  @doc "Returns the applications that count as the project's own code, each with its directory."
  @spec applications() :: [{atom(), Path.t()}]
  def applications, do: Enum.reject(local_applications(), fn {_app, root} -> in_deps?(root) end)

  @doc "Returns the dependencies by path, without the applications of an umbrella."
  @spec path_dependencies() :: [{atom(), Path.t()}]
  def path_dependencies do
    members = Mix.Project.apps_paths() || %{}
    Enum.reject(unfetched(), fn {app, _root} -> is_map_key(members, app) end)
  end

  @doc "Returns true if a dependency's directory lies in `deps`."
  @spec in_deps?(Path.t()) :: boolean()
  def in_deps?(root), do: Path.dirname(root) == Mix.Project.deps_path()

  @doc "Returns the build directory of an application."
  @spec build(atom()) :: Path.t()
  def build(app), do: Path.join([Mix.Project.build_path(), "lib", "#{app}"])

  @doc "Returns the path of Mix's manifest for an application."
  @spec manifest(atom()) :: Path.t()
  def manifest(app), do: PrivateApi.manifest_path(build(app))

  @doc "Returns the sources that Mix has compiled for an application."
  @spec sources(atom()) :: [PrivateApi.source()]
  def sources(app) do
    case PrivateApi.read_manifest(manifest(app)) do
      {:ok, sources} -> sources
      :error -> []
    end
  end

  @doc "Returns the compiled modules of the project's own applications."
  @spec modules() :: [module()]
  def modules do
    for {app, _root} <- applications(),
        {:ok, names} <- [File.ls(Path.join(build(app), "ebin"))],
        name <- names,
        Path.extname(name) == ".beam",
        do: String.to_atom(Path.rootname(name))
  end

  @doc "Returns the test files in the directory `root`, as `mix test` finds them with this configuration."
  @spec tests(Path.t(), keyword()) :: [Path.t()]
  def tests(root, config) do
    {pattern, filters} =
      if Version.match?(System.version(), ">= 1.19.0-dev"),
        do: {"*.{ex,exs}", config[:test_load_filters] || [&String.ends_with?(&1, "_test.exs")]},
        else: {"*_test.exs", [fn _file -> true end]}

    File.cd!(root, fn ->
      found =
        PrivateApi.find_files(config[:test_paths] || ["test"], config[:test_pattern] || pattern)

      for file <- found, Enum.any?(filters, &matches?(&1, file)), do: Path.expand(file)
    end)
  end

  @doc "Says why Aiex cannot look into a test run of the compiled project. The result is `nil` if it can."
  @spec why_plain() :: String.t() | nil
  def why_plain do
    unreadable? = fn {app, _root} ->
      File.exists?(manifest(app)) and PrivateApi.read_manifest(manifest(app)) == :error
    end

    cond do
      problem = List.first(PrivateApi.problems()) -> problem
      Enum.any?(applications(), unreadable?) -> "Mix's manifest has an unknown format"
      true -> nil
    end
  end

  defp unfetched do
    paths = Mix.Project.deps_paths()

    for {app, scm} <- Enum.sort(Mix.Project.deps_scms()),
        not scm.fetchable?(),
        do: {app, paths[app]}
  end

  defp matches?(filter, file) when is_function(filter), do: filter.(file)
  defp matches?(filter, file) when is_binary(filter), do: filter == file
  defp matches?(filter, file), do: file =~ filter
end
