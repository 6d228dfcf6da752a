defmodule Aiex.Client do
  @moduledoc """
  A GenServer that owns one `aiex serve stdio` process.

  It serves concurrent callers. The executable exits when the GenServer or the VM does, and a request is cancelled when
  its caller exits. The protocol is described in `docs/serve-stdio.md` in the Aiex repository.

  If the executable is not installed and `AIEX_ENDPOINT` is set, `Aiex.Http` handles read-only requests instead.
  """

  use GenServer

  alias Aiex.{Error, Http, JSON, Program}

  @protocol 1
  # Longer lines come in pieces.
  @piece_bytes 65_536
  @timeout_ms 600_000

  @typedoc """
  The result of a request: the command's JSON document, its human-readable text (with `text: true`), and its exit code.
  """
  @type answer :: %{result: JSON.value(), text: String.t(), exit_code: non_neg_integer()}

  @doc """
  Starts the executable in the current directory. The process is not linked to the caller.

  ## Options

    * `:text` - also returns results as human-readable text
    * `:color` - adds ANSI colours to that text
    * `:questions` - sends approval requests to `:on_event` instead of denying them
    * `:name` - registers the process under this name
    * `:idle_ms` - stops the process after this many milliseconds without a request
    * `:directory` - the working directory
    * `:env` - extra environment variables, as `{name, value}` strings
  """
  @spec start(keyword()) :: {:ok, pid()} | {:error, Error.t()}
  def start(options \\ []) do
    with {:ok, server, argument} <- server(options) do
      case GenServer.start(server, argument, Keyword.take(options, [:name])) do
        {:ok, client} -> {:ok, client}
        {:error, {:already_started, client}} -> {:ok, client}
        {:error, reason} -> {:error, no_start(argument, reason)}
      end
    end
  end

  defp server(options) do
    with {:error, error} <- Program.find() do
      # Where a program is named, nothing else is tried.
      if Program.named?() or Http.addresses() == [],
        do: {:error, error},
        else: {:ok, Http, options}
    else
      {:ok, program} -> {:ok, __MODULE__, {program, options}}
    end
  end

  @doc "Stops the client and its executable."
  @spec stop(GenServer.server()) :: :ok
  def stop(client) do
    GenServer.stop(client)
  catch
    # It had ended already.
    :exit, _ -> :ok
  end

  @doc """
  Sends a request and waits for the result.

  ## Options

    * `:on_event` - a function called in the caller's process with each event. For a `question` event it must return
      `"yes"`, `"all"` or `"no"`
    * `:timeout` - milliseconds until the request is cancelled, or `:infinity`. Defaults to `config :aiex, timeout:`,
      or ten minutes
  """
  @spec request(GenServer.server(), String.t(), map(), keyword()) ::
          {:ok, answer()} | {:error, Error.t()}
  def request(client, method, params, options \\ []) do
    timeout = options[:timeout] || Application.get_env(:aiex, :timeout, @timeout_ms)
    on_event = Keyword.get(options, :on_event, fn _event -> "no" end)
    # Answers to an alias stop with the monitor, so that a late one never fills the mailbox.
    call = :erlang.monitor(:process, client, alias: :demonitor)
    GenServer.cast(client, {:request, self(), call, method, params})
    timer = if timeout != :infinity, do: Process.send_after(self(), {call, :timeout}, timeout)

    try do
      wait(client, call, on_event)
    after
      if timer, do: Process.cancel_timer(timer)
      Process.demonitor(call, [:flush])

      receive do
        {^call, :timeout} -> :ok
      after
        0 -> :ok
      end
    end
  end

  defp wait(client, call, on_event) do
    receive do
      {^call, {:event, %{"type" => "question"} = question}} ->
        GenServer.cast(client, {:answer, call, question["call_id"], on_event.(question)})
        wait(client, call, on_event)

      {^call, {:event, event}} ->
        on_event.(event)
        wait(client, call, on_event)

      {^call, {:ended, ended}} ->
        ended

      {^call, :timeout} ->
        GenServer.cast(client, {:cancel, call})
        {:error, timed_out()}

      {:DOWN, ^call, :process, _, reason} ->
        {:error, ended_early(reason)}
    end
  end

  @impl true
  def init({program, options}) do
    env = for {name, value} <- options[:env] || [], do: {to_charlist(name), to_charlist(value)}

    port =
      Port.open({:spawn_executable, program}, [
        :binary,
        :exit_status,
        {:line, @piece_bytes},
        args: ["serve", "stdio"],
        cd: options[:directory] || File.cwd!(),
        env: env
      ])

    hello =
      options
      |> Keyword.take([:text, :color, :questions])
      |> Map.new()
      |> Map.merge(%{protocol: @protocol, client: "aiex for Elixir"})

    state = %{
      port: port,
      program: program,
      line: [],
      # id of a request => its caller
      callers: %{},
      next_id: 1,
      idle_ms: options[:idle_ms] || :infinity
    }

    send_line(state, 0, "hello", hello)
    {:ok, state, state.idle_ms}
  end

  @impl true
  def handle_cast({:request, pid, call, method, params}, state) do
    caller = %{call: call, monitor: Process.monitor(pid)}
    send_line(state, state.next_id, method, params)
    callers = Map.put(state.callers, state.next_id, caller)
    {:noreply, %{state | callers: callers, next_id: state.next_id + 1}}
  end

  def handle_cast({:answer, call, call_id, words}, state) do
    {id, _} = caller(state, :call, call)
    send_aside(state, "answer", %{request: id, call_id: call_id, answer: to_string(words)})
    {:noreply, state}
  end

  def handle_cast({:cancel, call}, state), do: cancel(state, caller(state, :call, call))

  @impl true
  def handle_info({port, {:data, {:noeol, piece}}}, %{port: port} = state) do
    {:noreply, %{state | line: [state.line, piece]}}
  end

  def handle_info({port, {:data, {:eol, piece}}}, %{port: port} = state) do
    line = IO.iodata_to_binary([state.line, piece])
    state = %{state | line: []}

    case JSON.decode(line) do
      {:ok, %{"id" => 0, "error" => error}} -> {:stop, {:shutdown, error(error, 2)}, state}
      {:ok, %{"id" => id} = line} -> rest(deliver(state, id, line))
      _ -> {:stop, {:shutdown, not_the_protocol(state)}, state}
    end
  end

  def handle_info({port, {:exit_status, status}}, %{port: port} = state) do
    {:stop, {:shutdown, exited(state, status)}, state}
  end

  def handle_info({:DOWN, monitor, :process, _, _}, state) do
    cancel(state, caller(state, :monitor, monitor))
  end

  def handle_info(:timeout, state), do: {:stop, :normal, state}

  defp deliver(state, id, %{"event" => event}) do
    with %{call: call} <- state.callers[id], do: send(call, {call, {:event, event}})
    state
  end

  defp deliver(state, id, line) do
    {caller, callers} = Map.pop(state.callers, id)

    if caller do
      Process.demonitor(caller.monitor, [:flush])
      send(caller.call, {caller.call, {:ended, ended(line)}})
    end

    %{state | callers: callers}
  end

  @doc "Converts the final line of a response into a result or an error."
  @spec ended(map()) :: {:ok, answer()} | {:error, Error.t()}
  def ended(%{"error" => error, "exit_code" => code}), do: {:error, error(error, code)}

  def ended(%{"exit_code" => code} = line) do
    {:ok, %{result: line["result"], text: line["text"] || "", exit_code: code}}
  end

  # The idle time only runs while nobody waits.
  defp rest(%{callers: callers} = state) when callers == %{}, do: {:noreply, state, state.idle_ms}
  defp rest(state), do: {:noreply, state}

  defp caller(state, key, value) do
    Enum.find(state.callers, {nil, nil}, fn {_, caller} -> caller[key] == value end)
  end

  defp cancel(state, {nil, nil}), do: rest(state)

  defp cancel(state, {id, _caller}) do
    send_aside(state, "cancel", %{request: id})
    rest(%{state | callers: Map.delete(state.callers, id)})
  end

  # Nobody waits for the answer to these.
  defp send_aside(state, method, params), do: send_line(state, "aside", method, params)

  defp send_line(state, id, method, params) do
    line = JSON.encode!(%{id: id, method: method, params: params})
    Port.command(state.port, [line, ?\n])
  end

  defp error(error, exit_code) do
    struct(Error, Map.new(error, fn {key, value} -> {String.to_existing_atom(key), value} end))
    |> Map.put(:exit_code, exit_code)
  end

  defp no_start({program, _options}, reason) do
    %Error{
      code: "no_program",
      message: "could not start #{program}: #{inspect(reason)}",
      hint: "try it in a shell: #{program} version"
    }
  end

  defp not_the_protocol(state) do
    %Error{
      code: "program_ended",
      message: "#{state.program} sent a response that this package cannot parse",
      hint: "check that it is the Aiex executable: #{state.program} version"
    }
  end

  defp exited(state, status) do
    %Error{
      code: "program_ended",
      message: "#{state.program} exited with status #{status}",
      hint: "see its output for the cause; old versions do not support `aiex serve stdio`"
    }
  end

  defp ended_early({:shutdown, %Error{} = error}), do: error

  defp ended_early(reason) do
    %Error{
      code: "program_ended",
      message: "aiex is no longer running: #{inspect(reason)}",
      hint: "try again, or run mix ai.doctor to find the cause"
    }
  end

  defp timed_out do
    %Error{
      code: "timeout",
      message: "the request timed out and was cancelled",
      hint: "make a smaller request, or raise the timeout: config :aiex, timeout: 1_200_000"
    }
  end
end
