defmodule Aiex.Needs do
  @moduledoc """
  Notes what project code asks of the machine and may not get in the sandbox.

  These are connections that fail, environment variables and programs. Each is one `Aiex.Message`
  on a line of its own, and never holds a variable's value. We use meta tracing, which leaves
  `:erlang.trace/3` to the project's own tests.
  """

  @lines_max 1_000
  @results [{:_, [], [{:return_trace}]}]

  @doc "Begins to write needs to this file."
  @spec watch(Path.t()) :: :ok
  def watch(path) do
    tracer = spawn(fn -> loop(%{path: path, seen: %{}, calls: %{}}) end)
    Process.register(tracer, __MODULE__)
    Code.ensure_loaded(:gen_tcp)

    for name <- [:get_env, :fetch_env, :fetch_env!],
        do: :erlang.trace_pattern({System, name, :_}, true, meta: tracer)

    :erlang.trace_pattern({:gen_tcp, :connect, 4}, @results, meta: tracer)
    :erlang.trace_pattern({:os, :find_executable, 1}, @results, meta: tracer)
    System.at_exit(fn _status -> flush() end)
  end

  @doc "Notes a need that tracing does not see, as its kind followed by its details."
  @spec note([term()]) :: term()
  def note(fields), do: send(__MODULE__, {:note, fields})

  @doc "Returns when all needs so far are in the file."
  @spec flush() :: :ok
  def flush do
    delivered = :erlang.trace_delivered(:all)
    receive do: ({:trace_delivered, :all, ^delivered} -> :ok)
    send(__MODULE__, {:flush, self()})
    receive do: (:flushed -> :ok)
  end

  defp loop(state) do
    receive do: (message -> message |> handle(state) |> loop())
  end

  defp handle({:trace_ts, _, :call, {System, _, [name | _]}, _}, state) when is_binary(name),
    do: write(["variable", name], state)

  defp handle({:trace_ts, pid, :call, {module, _, arguments}, _}, state) when module != System,
    do: put_in(state.calls[pid], arguments)

  defp handle({:trace_ts, pid, :return_from, _, result, _}, state) do
    {arguments, state} = pop_in(state.calls[pid])

    case {arguments, result} do
      {[{:local, path} | _], {:error, _}} -> write(["socket", path], state)
      {[host, port, _, _], {:error, _}} -> write(["connect", host(host), port], state)
      {[program], false} -> write(["program", program], state)
      _granted -> state
    end
  end

  defp handle({:note, fields}, state), do: write(fields, state)

  defp handle({:flush, from}, state) do
    send(from, :flushed)
    state
  end

  defp handle(_other, state), do: state

  defp host(address) when is_tuple(address), do: with({:error, _} <- :inet.ntoa(address), do: "?")
  defp host(name), do: name

  defp write(fields, %{seen: seen} = state)
       when is_map_key(seen, fields) or map_size(seen) >= @lines_max,
       do: state

  defp write(fields, state) do
    [kind | details] = Enum.map(fields, &to_string/1)
    details = with [only] <- details, do: only

    File.write(state.path, Aiex.Message.encode(%{kind => details}), [:append, :raw])
    put_in(state.seen[fields], true)
  rescue
    # The arguments were no text. The caller gets its own error for that.
    _ -> state
  end
end
