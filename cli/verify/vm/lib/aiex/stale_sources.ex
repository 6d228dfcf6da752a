defmodule Aiex.StaleSources do
  @moduledoc """
  Finds the changed sources that Mix would miss.

  Mix compares sizes, and times in whole seconds. So it keeps the old code of a file that has the
  same size and was changed within a second, or that got an older time.
  """

  alias Aiex.{PrivateApi, Project}

  @doc """
  Has Mix compile the stale sources again. Returns the options that `mix compile` needs as well.
  """
  @spec mark() :: [String.t()]
  def mark do
    {file, since, settings} = last_check()
    for {app, root} <- Project.local_applications(), do: mark(app, root, since)
    {digest, modified} = settings()
    File.mkdir_p!(Path.dirname(file))
    File.write!(file, :erlang.term_to_binary(digest))

    # Without the manifest we cannot name single sources, so all have to be compiled.
    missed_settings? = settings not in [nil, digest] and modified <= since
    if missed_settings? or not PrivateApi.knows_manifest?(), do: ["--force"], else: []
  end

  @doc """
  Does the same for dependencies by path, which Mix compiles earlier, when it loads their paths.
  """
  @spec mark_local_dependencies() :: term()
  def mark_local_dependencies do
    {_file, since, _settings} = last_check()

    for {app, root} <- Project.path_dependencies(), do: mark(app, root, since)
  end

  @doc "Returns the sources whose text or external resources are not what Mix has compiled."
  @spec changed([map()]) :: [map()]
  def changed(sources) do
    {_file, since, _settings} = last_check()
    Enum.filter(sources, &stale?(&1, &1.root, since))
  end

  defp last_check do
    file = Path.join(Mix.Project.build_path(), "aiex.checked.#{Mix.Project.config()[:app]}")

    case Aiex.TermFile.read(file) do
      {:ok, settings} -> {file, File.stat!(file, time: :posix).ctime, settings}
      {:error, _} -> {file, 0, nil}
    end
  end

  @doc """
  Runs `compile`, and removes the empty files that it leaves. Mix touches the source of an
  external resource that is gone, even if that source was deleted, too.
  """
  @spec keeping_deleted(fun()) :: term()
  def keeping_deleted(compile) do
    deleted =
      for {app, root} <- Project.local_applications(),
          %{external: [_ | _], path: path} <- Project.sources(app),
          path = Path.expand(path, root),
          not File.exists?(path),
          do: path

    try do
      compile.()
    after
      for path <- deleted, File.read(path) == {:ok, ""}, do: File.rm(path)
    end
  end

  @doc """
  Says whether a dependency by path has changed. These are compiled only once in the life of a VM.
  """
  @spec check_local_dependencies() :: :ok | :outdated
  def check_local_dependencies do
    now =
      for {_app, root} <- Project.path_dependencies(),
          # Aiex itself watches the dependencies in `deps`.
          not Project.in_deps?(root),
          pattern <- ["mix.exs", "{lib,src}/**/*.*"],
          file <- Path.wildcard(Path.join(root, pattern)),
          do: {file, File.read(file) |> :erlang.phash2()}

    if Process.put(__MODULE__, now) in [nil, now], do: :ok, else: :outdated
  end

  @doc """
  Waits if needed, because Mix compares the manifests of an umbrella's applications in whole
  seconds.
  """
  @spec await_next_second() :: term()
  def await_next_second do
    now = System.os_time(:millisecond)
    recent? = fn {app, _root} -> last_modified(Project.manifest(app)) >= div(now - 20, 1000) end

    if Mix.Project.umbrella?() and Enum.any?(Project.local_applications(), recent?),
      do: Process.sleep(1020 - rem(now, 1000))
  end

  defp mark(app, root, since) do
    unless File.exists?(Project.manifest(app)), do: remove_modules(app)

    unless Project.in_deps?(root),
      do: Aiex.ErlangSources.mark_outdated(root, erlang_directories(root), Project.build(app))

    stale = for source <- Project.sources(app), stale?(source, root, since), do: source.path
    PrivateApi.invalidate_sources(Project.manifest(app), stale)
  end

  # Mix has not loaded the settings of a dependency by path yet, so it gets the default directories.
  defp erlang_directories(root) do
    {_root, config} = List.keyfind(Project.members(), root, 0, {root, []})

    Enum.uniq([config[:erlc_include_path] || "include" | config[:erlc_paths] || ["src"]])
  end

  defp last_modified(path) do
    case File.stat(path, time: :posix) do
      {:ok, %{mtime: seconds}} -> seconds
      {:error, _reason} -> 0
    end
  end

  # Without a manifest, as after a compile by another Elixir, Mix would compile against the old modules, and keep deleted ones.
  defp remove_modules(app) do
    ebin = Path.join(Project.build(app), "ebin")

    # A link would lead into the sources of a dependency.
    with {:ok, %{type: :directory}} <- File.lstat(ebin),
         {:ok, names} <- File.ls(ebin),
         do: for("Elixir." <> _ = name <- names, do: File.rm(Path.join(ebin, name)))
  end

  defp stale?(source, root, since) do
    Enum.any?([{source.path, source.digest} | source.external], fn {path, digest} ->
      path = Path.expand(path, root)

      # We use the time of the last change of status, because no program can set it.
      case :file.read_file_info(path, [:raw, time: :posix]) do
        {:ok, info} ->
          %{ctime: changed, type: type} = File.Stat.from_record(info)
          type == :regular and changed >= since - 1 and differs?(path, digest, since)

        {:error, _} ->
          false
      end
    end)
  end

  # Elixir 1.14 keeps no digest of external resources.
  defp differs?(_path, digest, since) when not is_binary(digest), do: since > 0

  defp differs?(path, digest, _since) do
    case {File.read(path), byte_size(digest)} do
      {{:ok, text}, 16} -> :erlang.md5(text) != digest
      {{:ok, text}, 32} -> :crypto.hash(:blake2s, text) != digest
      {{:ok, text}, _} -> :crypto.hash(:blake2b, text) != digest
      {{:error, _}, _} -> true
    end
  end

  defp settings do
    files =
      Enum.filter(
        [Mix.Project.project_file() | Mix.Project.config_files()],
        &String.ends_with?(&1, ".exs")
      )

    read =
      for {:file, path} <- Aiex.SettingFiles.all(),
          path not in Enum.map(files, &Path.expand/1),
          Path.basename(path) not in ~w(mix mix.exs mix.lock),
          File.regular?(path),
          uniq: true,
          do: path

    {(files ++ read) |> Enum.map(&File.read/1) |> :erlang.phash2(),
     files |> Enum.map(&last_modified/1) |> Enum.max()}
  end
end
