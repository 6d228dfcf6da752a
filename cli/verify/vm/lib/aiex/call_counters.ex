defmodule Aiex.CallCounters do
  @moduledoc """
  Counts which processes have called a function of the project.

  OTP counts calls without sending messages, in a table for each scheduler. Counting slows a tight
  loop many times over, so we stop counting a function that is called very often.
  """

  @compile {:no_warn_undefined, :trace}

  # Counting this many calls takes about 20 ms.
  @hot_calls 100_000

  @type t :: %{session: term(), hot: %{mfa() => [caller()]}, alive: MapSet.t(pid())}

  @type caller :: pid() | {:since, integer()}

  @doc """
  Starts counting. From now on the calling process gets the spawns and exits of all others.
  """
  @spec start([module()]) :: t()
  def start(modules) do
    session = :trace.session_create(__MODULE__, self(), [])
    :code.ensure_modules_loaded(modules)
    for module <- modules, do: add(%{session: session}, {module, :_, :_})
    :trace.process(session, :all, true, [:call, :procs, :monotonic_timestamp])
    %{session: session, hot: %{}, alive: MapSet.new(Process.list())}
  end

  @doc """
  Has the calling process get the messages to these servers, each with its sender. Returns the
  servers that are still alive.
  """
  @spec watch_senders(t(), [pid()]) :: [pid()]
  def watch_senders(counters, servers) do
    :trace.recv(
      counters.session,
      [{[:_, :"$1", :_], [{:is_pid, :"$1"}], [{:message, :"$1"}]}],
      []
    )

    Enum.filter(servers, fn server ->
      try do
        :trace.process(counters.session, server, true, [:receive])
      rescue
        # The server has just ended.
        ArgumentError -> false
      end
    end)
  end

  @doc "Notes a new process. We keep our own list, because `Process.list/0` takes milliseconds."
  @spec spawned(t(), pid()) :: t()
  def spawned(counters, pid), do: %{counters | alive: MapSet.put(counters.alive, pid)}

  @doc "Also counts the functions that match the pattern."
  @spec add(%{:session => term(), optional(atom()) => term()}, tuple()) :: non_neg_integer()
  def add(counters, pattern), do: :trace.function(counters.session, pattern, true, [:call_memory])

  @doc "Ends all counting."
  @spec stop(t()) :: boolean()
  def stop(counters), do: :trace.session_destroy(counters.session)

  @doc """
  Returns the processes that called a function, with `{:since, time}` if counting stopped early.
  The list is empty for a function that was never counted.
  """
  @spec callers(t(), mfa()) :: [caller()]
  def callers(counters, function),
    do: counters.hot[function] || Enum.map(counts(counters, function), &elem(&1, 0))

  @doc "Stops counting the functions in which busy processes spend their time."
  @spec drop_hot(t(), %{module() => term()}) :: t()
  def drop_hot(counters, own) do
    statuses =
      for pid <- counters.alive, {_, status} <- [Process.info(pid, :status)], do: {pid, status}

    counters = %{counters | alive: MapSet.new(statuses, &elem(&1, 0))}

    busy =
      for {pid, status} when status in [:running, :runnable] <- statuses,
          {_, frames} <- [Process.info(pid, :current_stacktrace)],
          {module, name, arity, _} <- Enum.take(frames, 2),
          is_map_key(own, module) and not is_map_key(counters.hot, {module, name, arity}),
          uniq: true,
          do: {module, name, arity}

    for function <- busy,
        time = :erlang.monotonic_time(),
        counts = counts(counters, function),
        Enum.sum(for {_, calls, _} <- counts, do: calls) > @hot_calls,
        reduce: counters do
      counters ->
        :trace.function(counters.session, function, false, [:call_memory])
        put_in(counters.hot[function], [{:since, time} | Enum.map(counts, &elem(&1, 0))])
    end
  end

  defp counts(counters, function) do
    case :trace.info(counters.session, function, :call_memory) do
      {:call_memory, counts} when is_list(counts) -> counts
      _not_counted -> []
    end
  end
end
