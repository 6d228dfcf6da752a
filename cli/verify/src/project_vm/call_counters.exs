# Which processes have called a function of the project. OTP counts that without sending messages, in a
# table for each scheduler.
#
# Counting slows a tight loop many times over, so a function that is called very often is given up.
defmodule Aiex.CallCounters do
  @moduledoc false
  @compile {:no_warn_undefined, :trace}

  # About 20 ms of counting.
  @hot_calls 100_000

  # The calling process gets the spawns and exits of all others.
  def start(modules) do
    session = :trace.session_create(__MODULE__, self(), [])
    :code.ensure_modules_loaded(modules)
    for module <- modules, do: add(%{session: session}, {module, :_, :_})
    :trace.process(session, :all, true, [:call, :procs, :monotonic_timestamp])
    %{session: session, hot: %{}, alive: MapSet.new(Process.list())}
  end

  # The calling process also gets the messages to these servers, each with its sender.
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
        # it has just ended
        ArgumentError -> false
      end
    end)
  end

  # `Process.list/0` takes milliseconds: it walks a table with a million places.
  def spawned(counters, pid), do: %{counters | alive: MapSet.put(counters.alive, pid)}

  def add(counters, pattern), do: :trace.function(counters.session, pattern, true, [:call_memory])
  def stop(counters), do: :trace.session_destroy(counters.session)

  # Processes, and `{:since, time}` for a function that was given up. Empty if it was not counted.
  def callers(counters, function),
    do: counters.hot[function] || Enum.map(counts(counters, function), &elem(&1, 0))

  # Looks at what the busy processes are in.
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
