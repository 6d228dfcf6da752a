defmodule Aiex.CompileReads.Tracer do
  @moduledoc """
  Finds out which files each source reads while it compiles.

  The compiler gives each source a process of its own. A read by any other process, such as a task
  that a macro has started, counts for all sources that are being compiled at that time.
  """

  @type read :: {:file | :directory, Path.t(), term()}

  @doc "Runs `compile`. Returns its result, and the reads of each source that it compiled below these directories."
  @spec collect([Path.t()], fun()) :: {term(), %{Path.t() => [read()]}}
  def collect(roots, compile) do
    state = %{
      # The innermost directory comes first.
      roots: Enum.sort_by(roots, &byte_size/1, :desc),
      foreign: [Mix.Project.deps_path(), to_string(:code.root_dir())],
      build: Mix.Project.build_path(),
      mix: self(),
      compiling: %{},
      digests: %{},
      reads: %{}
    }

    tracer = spawn(fn -> loop(state) end)
    Process.register(tracer, __MODULE__)
    tracers = Code.get_compiler_option(:tracers)
    Code.put_compiler_option(:tracers, [__MODULE__ | tracers])

    Enum.each(Aiex.Lookups.file_reads(), &:erlang.trace_pattern(&1, true, meta: tracer))

    try do
      result = compile.()
      {result, take(tracer)}
    after
      Enum.each(Aiex.Lookups.file_reads(), &:erlang.trace_pattern(&1, false, [:meta]))
      Code.put_compiler_option(:tracers, tracers)
      if Process.whereis(__MODULE__), do: Process.unregister(__MODULE__)
      Process.exit(tracer, :kill)
    end
  end

  @doc "Returns a value that changes with the content of a file, or with the names in a directory."
  @spec digest(:file | :directory, Path.t()) :: term()
  def digest(:directory, path), do: with({:ok, names} <- File.ls(path), do: Enum.sort(names))

  def digest(:file, path) do
    # Reading a device or a pipe might never end.
    case File.stat(path) do
      {:ok, %{type: :regular}} -> with {:ok, bytes} <- File.read(path), do: :erlang.md5(bytes)
      {:ok, %{type: type}} -> type
      {:error, _reason} -> :missing
    end
  end

  @doc "Tells the tracer when the compiler begins and ends a file."
  @spec trace(term(), Macro.Env.t()) :: :ok
  def trace(event, env) when event in [:start, :stop] do
    # A trace message may arrive later than an ordinary message that was sent after it.
    if event == :stop do
      delivered = :erlang.trace_delivered(:all)
      receive do: ({:trace_delivered, :all, ^delivered} -> :ok)
    end

    if tracer = Process.whereis(__MODULE__), do: send(tracer, {event, self(), env.file})
    :ok
  end

  def trace(_event, _env), do: :ok

  defp take(tracer) do
    monitor = Process.monitor(tracer)
    send(tracer, :take)

    receive do
      {:DOWN, ^monitor, _, _, {:shutdown, reads}} ->
        reads

      {:DOWN, ^monitor, _, _, reason} ->
        Mix.raise("Aiex could not watch the compiler: #{inspect(reason)}")
    end
  end

  defp loop(state) do
    receive do
      :take ->
        exit({:shutdown, Map.new(state.reads, fn {file, reads} -> {file, Enum.sort(reads)} end)})

      message ->
        loop(handle(message, state))
    end
  end

  # A source may load a script in its own process, which then stays that of the source.
  defp handle({:start, pid, file}, state) when not is_map_key(state.compiling, pid) do
    root = Enum.find(state.roots, &below?(file, &1))

    if root != nil and Path.extname(file) == ".ex" and not below?(file, hd(state.foreign)),
      do: %{
        state
        | compiling: Map.put(state.compiling, pid, {file, root}),
          reads: Map.put_new(state.reads, file, MapSet.new())
      },
      else: state
  end

  defp handle({:stop, pid, file}, state) do
    case state.compiling do
      %{^pid => {^file, _root}} -> %{state | compiling: Map.delete(state.compiling, pid)}
      _other -> state
    end
  end

  defp handle({:trace_ts, pid, :call, call, _time}, state)
       when pid != self() and pid != state.mix do
    with {kind, path} when kind in [:file, :directory] and path != nil <-
           Aiex.Lookups.event(call),
         {:ok, path} <- text(path) do
      state |> readers(pid, path) |> Enum.reduce(state, &add(&2, &1, kind, path))
    else
      _no_read -> state
    end
  end

  defp handle(_other, state), do: state

  defp readers(state, pid, path) do
    cond do
      is_map_key(state.compiling, pid) -> [state.compiling[pid]]
      # The compiler reads the next source before it says that it begins with it.
      Path.extname(path) == ".ex" -> []
      true -> Map.values(state.compiling)
    end
  end

  # The digest is taken at once, because the file may be edited again before the compiler has finished.
  defp add(state, {file, root}, kind, path) do
    path = Path.expand(path, root)

    if input?(path, state) do
      digests = Map.put_new_lazy(state.digests, {kind, path}, fn -> digest(kind, path) end)
      state = %{state | digests: digests}
      update_in(state.reads[file], &MapSet.put(&1, {kind, path, digests[{kind, path}]}))
    else
      state
    end
  end

  # In the build, only `priv` leads into the project.
  defp input?(path, state) do
    if below?(path, state.build),
      do: match?(["lib", _app, "priv" | _], Path.split(Path.relative_to(path, state.build))),
      else: Path.extname(path) != ".beam" and not Enum.any?(state.foreign, &below?(path, &1))
  end

  defp text({path, modes}) when is_list(modes), do: text(path)

  defp text(path) do
    {:ok, IO.chardata_to_string(path)}
  rescue
    # The argument was not a path, but an open file.
    _not_text -> :error
  end

  defp below?(path, directory), do: String.starts_with?(path, directory <> "/")
end
