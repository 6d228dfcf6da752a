defmodule Aiex.OutsideReads do
  @moduledoc """
  Notes the files and directories outside of the project that its code looks at.

  The sandbox hides some of them, and a test may then pass for want of a file. Aiex has to know this
  in every run, so this module works on every Elixir, and does not depend on `Aiex.Recorder`.
  `outside_files.rs` reads the entries.
  """

  alias Aiex.Lookups

  @type entry :: %{(:file | :directory) => Path.t()}

  @doc "Returns what the project has looked at while its settings were loaded and its sources were compiled."
  @spec before_tests() :: [entry()]
  def before_tests do
    root = File.cwd!()
    reads = Enum.uniq(Aiex.SettingFiles.all() ++ Aiex.CompileReads.all())

    Enum.flat_map(reads, &entries(&1, root))
  end

  @doc "Begins to append an `Aiex.Message` to the file `output` for each new entry."
  @spec watch(Path.t()) :: :ok
  def watch(output) do
    state = %{output: output, root: File.cwd!(), seen: MapSet.new()}
    tracer = spawn(fn -> loop(state) end)
    Process.register(tracer, __MODULE__)

    Enum.each(Lookups.file_reads(), &:erlang.trace_pattern(&1, true, meta: tracer))
  end

  @doc """
  Stops watching, and returns when all entries are written.

  Raises if the watcher has died, because the run must not pass on a list that lacks some reads.
  """
  @spec stop() :: :ok
  def stop do
    Enum.each(Lookups.file_reads(), &:erlang.trace_pattern(&1, false, [:meta]))
    delivered = :erlang.trace_delivered(:all)
    receive do: ({:trace_delivered, :all, ^delivered} -> :ok)

    monitor = Process.monitor(__MODULE__)
    if tracer = Process.whereis(__MODULE__), do: send(tracer, :stop)

    receive do
      {:DOWN, ^monitor, _, _, :normal} ->
        :ok

      {:DOWN, ^monitor, _, _, reason} ->
        Mix.raise("Aiex could not watch which files the tests read: #{inspect(reason)}")
    end
  end

  defp loop(state) do
    receive do
      :stop ->
        :ok

      {:trace_ts, pid, :call, call, _time} when pid != self() ->
        loop(note(Lookups.event(call), state))

      _own_call ->
        loop(state)
    end
  end

  defp note(read, state) do
    # An umbrella changes the directory for each application, and a relative path then means another file.
    key = {read, File.cwd()}

    if key not in state.seen do
      for entry <- entries(read, state.root),
          do: File.write!(state.output, Aiex.Message.encode(entry), [:append, :raw])
    end

    %{state | seen: MapSet.put(state.seen, key)}
  end

  defp entries(read, root) do
    for [kind, place] <- Lookups.lines(read, %{}),
        not String.starts_with?(place <> "/", root <> "/"),
        do: %{kind => place}
  end
end
