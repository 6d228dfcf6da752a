defmodule Aiex.ErlangSources do
  @moduledoc """
  Has Erlang sources and the grammars of yecc and leex compiled again when their content has changed.

  Mix looks only at the times of these files. So it keeps the old code when a file is replaced by an
  older one, as by moving a backup into its place, or when it is saved twice within a second.
  """

  @note ".mix/aiex.erlang"
  @grammars ~w(.yrl .xrl)

  @doc """
  Marks what is outdated in the application at `root`, whose Erlang files are in these `directories`
  and whose build is in `build`.
  """
  @spec mark_outdated(Path.t(), [Path.t()], Path.t()) :: :ok
  def mark_outdated(root, directories, build) do
    files = File.cd!(root, fn -> Enum.flat_map(directories, &files_below/1) end)

    # A link would lead into the sources of a dependency that rebar builds.
    if files != [] and not match?({:ok, %{type: :symlink}}, File.lstat(Path.join(build, "ebin"))),
      do: mark(root, files, build)

    :ok
  end

  defp files_below(directory), do: Path.wildcard(Path.join(directory, "**/*.{erl,hrl,yrl,xrl}"))

  defp mark(root, files, build) do
    note = Path.join(build, @note)
    known = with {:ok, digests} <- Aiex.TermFile.read(note), do: digests, else: (_missing -> %{})

    # The file that Mix generates from a grammar changes during the compile, so its grammar stands for it.
    grammars = Enum.filter(files, &(Path.extname(&1) in @grammars))
    sources = files -- Enum.map(grammars, &generated/1)
    present = Map.new(sources, &{&1, digest(Path.join(root, &1))})

    changed = Enum.filter(sources, &(known[&1] != present[&1]))
    removed = Map.keys(known) -- sources
    header_changed? = Enum.any?(changed ++ removed, &(Path.extname(&1) == ".hrl"))

    replaced =
      for grammar <- grammars,
          replaced?(Path.join(root, grammar), is_map_key(known, grammar) and grammar in changed),
          do: grammar

    # Some projects commit the generated file, so it is made to look old instead of being deleted.
    for grammar <- replaced, do: File.touch(Path.join(root, generated(grammar)), 0)

    for source <- if(header_changed?, do: sources, else: changed ++ replaced),
        do: File.rm(Path.join([build, "ebin", Path.rootname(Path.basename(source)) <> ".beam"]))

    File.mkdir_p!(Path.dirname(note))
    File.write!(note, :erlang.term_to_binary(present))
  end

  # Says whether a grammar was written after the file that has been generated from it. We use the
  # time of the last change of status, because no program can set it. It has only whole seconds.
  defp replaced?(grammar, known_to_differ?) do
    with {:ok, %{ctime: written}} <- File.stat(grammar, time: :posix),
         {:ok, %{ctime: generated}} <- File.stat(generated(grammar), time: :posix) do
      written > generated or (written == generated and known_to_differ?)
    else
      {:error, _not_generated_yet} -> false
    end
  end

  defp generated(grammar), do: Path.rootname(grammar) <> ".erl"

  defp digest(file), do: with({:ok, bytes} <- File.read(file), do: :erlang.md5(bytes))
end
