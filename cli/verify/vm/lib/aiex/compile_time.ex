defmodule Aiex.CompileTime do
  @moduledoc """
  Which of the project's functions run while it compiles. Mix compiles every file again that might
  run a changed module; few do. The build keeps what was seen, for as long as only we compile
  there.
  """

  alias Aiex.{Coverage, Project, TermFile}

  @doc """
  Returns the result of `compile`. A file counts as observed only in the version that the build
  has.
  """
  @spec observe(:build | :beside_build, fun()) :: term()
  def observe(target, compile) when target in [:build, :beside_build],
    do: if(Coverage.available?(), do: observed(target, compile), else: compile.())

  defp observed(target, compile) do
    known = read()
    Enum.each(Project.modules(), &Coverage.take/1)
    :ets.new(__MODULE__, [:named_table, :public])
    tracers = Code.get_compiler_option(:tracers)
    Code.put_compiler_option(:tracers, [__MODULE__ | tracers])

    try do
      tap(compile.(), fn _ ->
        keep(known, if(target == :build, do: :ets.tab2list(__MODULE__), else: []))
      end)
    after
      Code.put_compiler_option(:tracers, tracers)
      :ets.delete(__MODULE__)
    end
  end

  defp keep(known, compiled) do
    files = for {file} <- compiled, into: known.files, do: file

    ran =
      for module <- Project.modules(),
          taken = Coverage.take(module),
          taken != [],
          into: %{},
          do: {module, taken}

    seen = %{files: files, ran: Map.merge(known.ran, ran, fn _, old, new -> union(old, new) end)}
    File.write(path(), :erlang.term_to_binary({build_digest(), seen}))
  end

  @spec trace(term(), Macro.Env.t()) :: :ok
  def trace(:stop, env) do
    :ets.insert(__MODULE__, {env.file})
    :ok
  end

  def trace(_event, _env), do: :ok

  @doc """
  Returns the files that were compiled under observation, and the functions that ran meanwhile.
  """
  @spec read() :: %{files: MapSet.t(), ran: map()}
  def read do
    digest = build_digest()

    case TermFile.read(path()) do
      {:ok, {^digest, seen}} -> seen
      _of_another_build -> %{files: MapSet.new(), ran: %{}}
    end
  end

  @doc "Returns the sources that may run one of `modules` while they compile."
  @spec dependents([map()], [module()]) :: [map()]
  def dependents(sources, modules) do
    pairs = for source <- sources, module <- source.references, do: {module, source.modules}
    reaching = reaching(modules, Enum.group_by(pairs, &elem(&1, 0), &elem(&1, 1)), MapSet.new())
    Enum.filter(sources, fn source -> Enum.any?(source.compile_references, &(&1 in reaching)) end)
  end

  defp reaching([], _users, found), do: found

  defp reaching([module | rest], users, found) do
    {more, users} = Map.pop(users, module, [])
    reaching(Enum.concat(more) ++ rest, users, MapSet.put(found, module))
  end

  defp union(old, new) when :unknown in [old, new], do: :unknown
  defp union(old, new), do: :lists.usort(old ++ new)

  defp build_digest do
    for {app, _root} <- Project.applications(),
        {:ok, bytes} <- [File.read(Project.manifest(app))],
        do: :erlang.md5(bytes)
  end

  defp path, do: Path.join(Mix.Project.build_path(), "aiex.compile_time")
end
