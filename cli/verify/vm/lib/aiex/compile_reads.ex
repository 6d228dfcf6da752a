defmodule Aiex.CompileReads do
  @moduledoc """
  Has a source compiled again when a file has changed that it read while it compiled.

  Mix does that only for files that are declared with `@external_resource`, so its build can differ
  from that of a clean clone. We watch the compiler, and keep the reads of each source beside Mix's
  manifest.

  We have not seen what a source read if somebody else compiled it, as in a build that was copied from
  the developer's. Such a source is compiled once more, unless its code cannot reach a file at all.
  """

  alias Aiex.{PrivateApi, Project}
  alias Aiex.CompileReads.Tracer

  # Of Elixir's and Erlang's standard libraries, only these modules lead to files.
  @readers [Code, Config, Config.Reader, File, File.Stream, Path, Port, System] ++
             [:dets, :epp, :erl_tar, :filelib, :zip]

  @type application :: {atom(), Path.t()}

  @doc "Marks the sources of these applications that are out of date, and watches `compile`, whose result it returns."
  @spec observe([application()], fun()) :: term()
  def observe([], compile), do: compile.()

  def observe(applications, compile) do
    known = Map.new(applications, fn {app, _root} -> {app, load(app)} end)
    may_read = modules_that_may_read(applications, known)

    for {app, root} <- applications do
      stale =
        for source <- Project.sources(app),
            stale?(source, known[app], root, may_read),
            do: source.path

      PrivateApi.invalidate_sources(Project.manifest(app), stale)
    end

    {result, reads} = Tracer.collect(Keyword.values(applications), compile)
    for {app, root} <- applications, do: save(app, root, known[app], reads)
    result
  end

  @doc "Returns true if a file has changed that a source of the project read while it compiled."
  @spec changed?() :: boolean()
  def changed? do
    Enum.any?(Project.applications(), fn {app, root} ->
      Enum.any?(load(app), fn {_path, entry} -> changed?(entry, root) end)
    end)
  end

  @doc "Returns the files and directories that the project's sources read while they compiled."
  @spec all() :: [{:file | :directory, Path.t()}]
  def all do
    Enum.flat_map(Project.applications(), fn {app, root} ->
      declared =
        for source <- Project.sources(app),
            {path, _digest} <- source.external,
            do: {:file, Path.expand(path, root)}

      observed =
        for {_source, entry} <- load(app),
            {kind, place, _digest} <- entry.reads,
            do: {kind, locate(place, root)}

      declared ++ observed
    end)
  end

  defp stale?(source, known, root, may_read) do
    case known[source.path] do
      nil -> Enum.any?(source.references, may_read)
      entry -> changed?(entry, root)
    end
  end

  defp changed?(entry, root) do
    Enum.any?(entry.reads, fn {kind, place, digest} ->
      Tracer.digest(kind, locate(place, root)) != digest
    end)
  end

  # Returns a function that says whether calling a module may read a file. A library's module always may.
  defp modules_that_may_read(applications, known) do
    sources = for {app, _root} <- applications, source <- Project.sources(app), do: {app, source}

    if Enum.all?(sources, fn {app, source} -> is_map_key(known[app], source.path) end) do
      fn _module -> true end
    else
      own = Keyword.values(sources)

      standard =
        Enum.flat_map([:elixir, :stdlib, :logger], &(Application.spec(&1, :modules) || []))

      harmless =
        [:erlang, Mix, Mix.Project | standard -- @readers] ++ Enum.flat_map(own, & &1.modules)

      harmless = without_callers_of_others(MapSet.new(harmless), own)
      &(&1 not in harmless)
    end
  end

  defp without_callers_of_others(harmless, sources) do
    case Enum.split_with(sources, fn source -> Enum.all?(source.references, &(&1 in harmless)) end) do
      {_all, []} ->
        harmless

      {rest, callers} ->
        modules = MapSet.new(Enum.flat_map(callers, & &1.modules))
        without_callers_of_others(MapSet.difference(harmless, modules), rest)
    end
  end

  # Returns the entries that still describe the build, by the paths of their sources.
  defp load(app) do
    manifest = digest_of([Project.manifest(app)])

    case Aiex.TermFile.read(record_path(app)) do
      {:ok, {^manifest, entries}} ->
        entries

      # Somebody else has compiled here since, perhaps with other contents of the files.
      {:ok, {_other_manifest, entries}} ->
        for %{path: path} = source <- Project.sources(app),
            entry = entries[path],
            entry.build == build_digest(app, source),
            into: %{},
            do: {path, entry}

      _missing ->
        %{}
    end
  end

  defp save(app, root, known, reads) do
    entries =
      for source <- Project.sources(app),
          entry =
            entry(app, root, source, reads[Path.expand(source.path, root)]) || known[source.path],
          into: %{},
          do: {source.path, entry}

    File.write(
      record_path(app),
      :erlang.term_to_binary({digest_of([Project.manifest(app)]), entries})
    )
  end

  defp entry(_app, _root, _source, nil = _not_compiled), do: nil

  defp entry(app, root, source, reads) do
    known_to_mix =
      for {path, _digest} <- [{source.path, nil} | source.external], do: Path.expand(path, root)

    reads =
      for {kind, path, digest} <- reads,
          path not in known_to_mix,
          do: {kind, place(path, root), digest}

    %{build: build_digest(app, source), reads: reads}
  end

  # A place is relative, because the build is also copied for other trees, such as the base.
  defp place(path, root) do
    if String.starts_with?(path, Mix.Project.build_path() <> "/"),
      do: {:build, Path.relative_to(path, Mix.Project.build_path())},
      else: {:root, way(Path.split(root), Path.split(path))}
  end

  defp way([same | from], [same | to]), do: way(from, to)
  defp way(from, to), do: Path.join(["." | Enum.map(from, fn _name -> ".." end)] ++ to)

  defp locate({:build, path}, _root), do: Path.join(Mix.Project.build_path(), path)
  defp locate({:root, path}, root), do: Path.expand(path, root)

  defp build_digest(app, source) do
    beams = for module <- source.modules, do: Path.join(Project.build(app), "ebin/#{module}.beam")
    {source.digest, digest_of(beams)}
  end

  defp digest_of(files),
    do: :erlang.md5(for file <- files, {:ok, bytes} <- [File.read(file)], do: bytes)

  defp record_path(app), do: Path.join(Path.dirname(Project.manifest(app)), "aiex.reads")
end
