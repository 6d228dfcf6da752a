defmodule Aiex.Http do
  @moduledoc """
  The HTTP client used when the `aiex` executable is not installed.

  It accepts the same requests as `Aiex.Client`, but only questions and explanations: changing files or running code
  needs the executable. Each request uploads the project's sources.
  """

  use GenServer

  alias Aiex.{Client, Error, JSON, Sources}

  @path "/aiex/v1/turns"
  @connect_ms 10_000

  @doc """
  Returns the node addresses from `AIEX_ENDPOINT` or `config :aiex, endpoint:`, or `[]` if neither is set.

  The token comes from `AIEX_TOKEN` or `config :aiex, token:`. For an `https` address with a private certificate
  authority, set `config :aiex, ca_file:`.

      iex> Aiex.Http.addresses("10.0.0.1:7400, https://aiex.example.com/")
      ["http://10.0.0.1:7400", "https://aiex.example.com"]
  """
  @spec addresses(String.t() | nil) :: [String.t()]
  def addresses(endpoint \\ setting("AIEX_ENDPOINT", :endpoint)) do
    for address <- String.split(endpoint || "", ",", trim: true) do
      address = address |> String.trim() |> String.trim_trailing("/")
      if address =~ "://", do: address, else: "http://" <> address
    end
  end

  @impl true
  def init(options), do: {:ok, %{directory: options[:directory], workers: %{}}}

  @impl true
  def handle_cast({:request, pid, call, method, params}, state) do
    directory = state.directory || File.cwd!()
    params = Map.new(params, fn {key, value} -> {to_string(key), value} end)

    {worker, _} =
      spawn_monitor(fn ->
        Process.monitor(pid)
        send(call, {call, {:ended, answer(call, method, params, directory)}})
      end)

    {:noreply, put_in(state.workers[worker], call)}
  end

  # Nothing is ever changed, so there is nothing to allow.
  def handle_cast({:answer, _call, _id, _words}, state), do: {:noreply, state}

  def handle_cast({:cancel, call}, state) do
    for {worker, ^call} <- state.workers, do: send(worker, :cancel)
    {:noreply, state}
  end

  @impl true
  def handle_info({:DOWN, _, :process, worker, reason}, state) do
    {call, workers} = Map.pop(state.workers, worker)

    unless reason in [:normal, :noproc] do
      message = "the request failed: #{inspect(reason)}"
      send(call, {call, {:ended, {:error, %Error{message: message, hint: "try again"}}}})
    end

    {:noreply, %{state | workers: workers}}
  end

  defp answer(call, method, params, directory) do
    with {:ok, task} <- task(method, params, directory),
         {:ok, sources} <- Sources.read(directory) do
      question = %{
        project: sources.project,
        files: sources.files,
        task: task,
        model: params["model"] || setting("AIEX_MODEL", :model) || ""
      }

      given = params["endpoint"]
      addresses = if given, do: addresses(given), else: addresses()
      ask(addresses, JSON.encode!(question), call, nil)
    end
  end

  defp task(_method, %{"session" => _}, _), do: needs_program("continuing a session")
  defp task(_method, %{"continue" => true}, _), do: needs_program("continuing a session")
  defp task("ask", %{"text" => text}, _), do: {:ok, %{task: "ask", text: text}}

  defp task("explain_code", %{"target" => target}, directory) do
    {:ok, %{task: "explain", target: Sources.target(target, directory)}}
  end

  defp task(method, _params, _), do: needs_program(method)

  defp needs_program(what) do
    {:error,
     %Error{
       code: "no_program",
       message: "#{what} needs the program aiex, which is not installed",
       hint: "see mix help aiex.install_binary; questions and explanations work without it"
     }}
  end

  # The next node is asked when one cannot be reached.
  defp ask([], _question, _call, failure),
    do: {:error, failure || unreachable("AIEX_ENDPOINT", "it is empty")}

  defp ask([address | others], question, call, _failure) do
    {:ok, _} = Application.ensure_all_started(:inets)
    {:ok, _} = Application.ensure_all_started(:ssl)
    request = {to_charlist(address <> @path), headers(), ~c"application/json", question}
    # httpc would repeat the token and the sources to any host that a redirect names.
    http = [connect_timeout: @connect_ms, autoredirect: false] ++ tls(address)

    {:ok, id} =
      :httpc.request(:post, request, http, sync: false, stream: :self, body_format: :binary)

    case follow(id, call, "") do
      {:unreachable, reason} -> ask(others, question, call, unreachable(address, reason))
      answer -> answer
    end
  end

  defp follow(id, call, rest) do
    receive do
      {:http, {^id, :stream_start, _headers}} ->
        follow(id, call, rest)

      {:http, {^id, :stream, piece}} ->
        {lines, [rest]} = (rest <> piece) |> String.split("\n") |> Enum.split(-1)

        case Enum.find_value(lines, &line(&1, call)) do
          nil -> follow(id, call, rest)
          ended -> ended
        end

      {:http, {^id, :stream_end, _headers}} ->
        {:error,
         %Error{
           code: "unavailable",
           message: "the connection closed before the response was complete",
           hint: "try again",
           exit_code: 7
         }}

      {:http, {^id, {:error, reason}}} ->
        {:unreachable, inspect(reason)}

      {:http, {^id, {{_, status, _}, _headers, body}}} ->
        line(body, call) || {:error, no_node(status)}

      :cancel ->
        leave(id)

      {:DOWN, _, :process, _caller, _} ->
        leave(id)
    end
  end

  # Nobody wants the answer any more.
  defp leave(id) do
    :httpc.cancel_request(id)
    exit(:normal)
  end

  # Tells an event; gives what the last line says.
  defp line(text, call) do
    case JSON.decode(text) do
      {:ok, %{"event" => event}} ->
        send(call, {call, {:event, event}})
        nil

      {:ok, %{"exit_code" => _} = last} ->
        Client.ended(last)

      _ ->
        nil
    end
  end

  defp headers do
    case token(setting("AIEX_TOKEN", :token)) do
      nil -> []
      token -> [{~c"authorization", to_charlist("Bearer " <> token)}]
    end
  end

  # The token itself, or where it stands.
  defp token("env:" <> name), do: System.get_env(name)
  defp token("file:" <> path), do: path |> Path.expand() |> File.read!() |> String.trim()
  defp token(token), do: token

  defp tls("https:" <> _) do
    authority =
      case Application.get_env(:aiex, :ca_file) do
        nil -> system_authorities()
        path -> [cacertfile: to_charlist(Path.expand(path))]
      end

    match = :public_key.pkix_verify_hostname_match_fun(:https)
    [ssl: [verify: :verify_peer, customize_hostname_check: [match_fun: match]] ++ authority]
  end

  defp tls(_address), do: []

  # Before OTP 25 Erlang did not know where the system keeps them.
  defp system_authorities do
    if Code.ensure_loaded?(:public_key) and function_exported?(:public_key, :cacerts_get, 0),
      do: [cacerts: apply(:public_key, :cacerts_get, [])],
      else: [cacertfile: ~c"/etc/ssl/certs/ca-certificates.crt"]
  end

  defp setting(variable, key) do
    case System.get_env(variable) do
      empty when empty in [nil, ""] -> Application.get_env(:aiex, key)
      value -> value
    end
  end

  defp unreachable(address, reason) do
    %Error{
      code: "unavailable",
      message: "#{address} cannot be reached: #{reason}",
      hint: "check that AIEX_ENDPOINT is the address of a node of the cluster",
      exit_code: 7
    }
  end

  defp no_node(status) do
    %Error{
      code: "unavailable",
      message: "unexpected response from the endpoint (HTTP status #{status})",
      hint: "check the address and any proxy; the node may also be older than this package",
      exit_code: 7
    }
  end
end
