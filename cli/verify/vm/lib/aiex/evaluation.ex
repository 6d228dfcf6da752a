defmodule Aiex.Evaluation do
  @moduledoc """
  Runs code as the body of one test, in a VM whose applications stay started.

  Such a VM gives no verdict. The answer says whether the code has changed the VM, which must then
  be replaced.
  """

  @compile {:no_warn_undefined, :telemetry}
  use GenServer
  alias Aiex.EvaluationText, as: Text

  @heap_megabytes 512
  @entries_max 1_000
  @entry_bytes 1_500

  @doc """
  Starts the applications as `mix test` does, with the project's aliases and its test helper.
  """
  @spec start(Path.t()) :: term()
  def start(results) do
    entry = Path.join(results, "entry_test.exs")
    File.write!(entry, "Application.put_env(:ex_unit, :after_suite, [])\n")

    with :ok <- Aiex.TestRun.run([entry], results) do
      :ets.new(__MODULE__, [:named_table, :public])

      ExUnit.configure(
        formatters: [__MODULE__],
        include: [],
        exclude: [],
        capture_log: false,
        timeout: :infinity
      )

      for id <- :logger.get_handler_ids(), do: :logger.set_handler_config(id, :level, :none)

      for {_app, repo} <- Aiex.TestDatabase.repos(),
          prefix = repo.config()[:telemetry_prefix],
          do:
            :telemetry.attach({__MODULE__, prefix}, prefix ++ [:query], &__MODULE__.query/4, nil)

      :logger.add_handler(__MODULE__, __MODULE__, %{})
    end
  end

  @doc "Evaluates the code of a request, and writes the answer."
  @spec run(map(), Path.t()) :: :ok | :tests_failed
  def run(%{"code" => code, "template" => template, "tags" => tags, "limit_ms" => limit}, results) do
    :ets.delete_all_objects(__MODULE__)
    Logger.configure(level: :debug)
    processes = Process.list()
    {status, text} = evaluate(code, template, tags, limit)
    Aiex.VmState.end_processes(processes)
    statements = Enum.sort_by(entries(:sql), &elem(&1, 1), :desc)
    answer = [text, Text.list("SQL statements", statements), Text.list("logs", entries(:log))]

    Aiex.Message.answer(results, %{
      text: IO.iodata_to_binary(answer),
      has_changed_vm: get(:changed_vm) == true
    })

    for {module, _} <- :code.all_loaded(), own?(module) do
      :code.delete(module)
      :code.purge(module)
    end

    status
  end

  defp evaluate(code, template, tags, limit) do
    tags = for tag <- tags, do: Code.string_to_quoted!("@tag #{tag}", file: "tags")
    quoted = Code.string_to_quoted!(code, file: "code")

    template =
      template(
        template,
        Enum.any?(
          Macro.prewalker(quoted),
          &match?({name, _, _} when name in [:conn, :build_conn], &1)
        )
      )

    put(:changed_vm, true)
    put(:template, "under #{inspect(template)}:\n")

    Code.compile_quoted(test_module(quoted, template, tags, limit), "code")
    ExUnit.run()
    {status, text} = get(:outcome) || {:tests_failed, "the case template skipped the code"}
    {status, get(:template) <> text}
  catch
    kind, reason ->
      put(:changed_vm, false)
      {:tests_failed, "#{get(:template)}#{Text.error(kind, reason, [])}"}
  end

  defp template(name, uses_conn?) do
    known =
      for {app, _root} <- Aiex.Project.applications(),
          beam <- Path.wildcard(Path.join(Aiex.Project.build(app), "ebin/Elixir.*Case.beam")),
          do: beam |> Path.basename(".beam") |> String.to_atom()

    ending = fn last -> Enum.find(known, &String.ends_with?("#{&1}", "." <> last)) end

    cond do
      name == "" ->
        (uses_conn? && ending.("ConnCase")) ||
          Enum.find_value(~w(DataCase RepoCase ModelCase ConnCase), ExUnit.Case, ending)

      Code.ensure_loaded?(Module.concat([name])) and
          macro_exported?(Module.concat([name]), :__using__, 1) ->
        Module.concat([name])

      true ->
        ending.(name) ||
          raise ArgumentError,
                "there is no case template #{name}; try #{inspect(known ++ [ExUnit.Case])}"
    end
  end

  defp test_module(code, template, tags, limit) do
    live? = "#{template}" =~ "Conn" and Code.ensure_loaded?(Phoenix.LiveViewTest)

    quote do
      defmodule Elixir.Evaluated do
        use unquote(template), async: false
        require Logger
        unquote(live? && quote(do: import(Phoenix.LiveViewTest, warn: false)))

        unquote_splicing(tags)

        test "code", var!(context) do
          var!(conn) =
            var!(context)[:conn] ||
              unquote(
                Code.ensure_loaded?(Phoenix.ConnTest) && quote(do: Phoenix.ConnTest.build_conn())
              )

          _ = var!(conn)
          Aiex.Evaluation.observe(unquote(limit), fn -> unquote(code) end)
        end
      end
    end
  end

  @doc "Runs the code within its limits. The test's process calls this after its setup."
  @spec observe(pos_integer(), fun()) :: term()
  def observe(limit, code) do
    {test, before} = {self(), fingerprint()}
    timer = spawn(fn -> stop_after(test, limit) end)

    heap = %{
      size: div(@heap_megabytes * 1024 * 1024, :erlang.system_info(:wordsize)),
      error_logger: false
    }

    binaries = if System.otp_release() >= "27", do: %{include_shared_binaries: true}, else: %{}
    Process.flag(:max_heap_size, Map.merge(heap, binaries))
    put(:records, true)

    try do
      put(:outcome, {:ok, Text.value(code.())})
    catch
      kind, reason -> put(:outcome, {:tests_failed, Text.error(kind, reason, __STACKTRACE__)})
    end

    Process.exit(timer, :kill)
    put(:records, false)
    put(:changed_vm, fingerprint() != before)
  end

  defp stop_after(test, limit) do
    Process.sleep(limit)

    with {_, stack} <- Process.info(test, :current_stacktrace) do
      where = Exception.format_stacktrace(Text.frames(stack))

      put(
        :outcome,
        {:tests_failed, "stopped at the time limit of #{limit} ms (timeout_ms), in:\n#{where}"}
      )

      Process.exit(test, :kill)
    end
  end

  # Returns the state of the VM that a later evaluation must not inherit.
  defp fingerprint do
    state = Aiex.VmState.now()

    replaced =
      for {module, file} <- :code.all_loaded(),
          is_list(file) and not :lists.suffix(~c".beam", file) and not own?(module),
          not String.starts_with?("#{module}", "elixir_compiler_"),
          into: %{},
          do: {module, module.module_info(:md5)}

    {replaced, Map.take(state, [:started, :variables, :settings, :directory, :handlers])}
  end

  defp own?(module),
    do: module == Evaluated or String.starts_with?("#{module}", "Elixir.Evaluated.")

  @doc "Counts an SQL statement. This is a handler for `:telemetry`."
  @spec query([atom()], map(), map(), term()) :: term()
  def query(_event, _times, %{query: sql, result: {:error, _}} = query, _config),
    do:
      count(
        :sql,
        "failed with the parameters #{inspect(query[:params], limit: 20, printable_limit: 100)}: #{Text.statement(sql)}"
      )

  # In the sandbox of the tests these are savepoints.
  def query(_event, _times, %{query: sql}, _config) when sql in ["begin", "commit"], do: :ok

  def query(_event, _times, %{query: sql}, _config), do: count(:sql, Text.statement(sql))

  @doc "Counts a log message. This is a handler for `:logger`."
  @spec log(:logger.log_event(), map()) :: term()
  def log(%{meta: %{mfa: {Ecto.Adapters.SQL, _, _}}}, _config), do: :ok
  def log(%{level: :debug, meta: %{mfa: {Postgrex.Protocol, _, _}}}, _config), do: :ok

  def log(event, _config) do
    text = :logger_formatter.format(event, %{template: [:msg], single_line: false})
    count(:log, "[#{event.level}] #{text}")
  end

  defp count(kind, text) do
    if get(:records) do
      key = {kind, :erlang.phash2(text), Text.cut(text, @entry_bytes)}
      full? = :ets.info(__MODULE__, :size) > @entries_max and not :ets.member(__MODULE__, key)
      key = if full?, do: {kind, 0, "others"}, else: key
      :ets.update_counter(__MODULE__, key, 1, {key, 0, System.unique_integer([:monotonic])})
    end
  end

  defp entries(kind) do
    found = :ets.match(__MODULE__, {{kind, :_, :"$2"}, :"$3", :"$1"})
    for [_first, text, count] <- Enum.sort(found), do: {text, count}
  end

  # This module is also ExUnit's formatter, to learn what ends the test outside of the code.
  @impl true
  def init(_options), do: {:ok, nil}

  @impl true
  def handle_cast({_finished, %{state: {:failed, [failure | _]}}}, state) do
    case {get(:outcome), failure} do
      {nil, {{:EXIT, _}, :killed, _}} ->
        put(
          :outcome,
          {:tests_failed, "the process was killed; its heap limit is #{@heap_megabytes} MB"}
        )

      {nil, {kind, reason, stack}} ->
        put(:outcome, {:tests_failed, Text.error(kind, reason, stack)})

      {{:ok, text}, {kind, reason, stack}} ->
        put(
          :outcome,
          {:tests_failed, "#{text}\nand afterwards: #{Text.error(kind, reason, stack)}"}
        )

      _already_reported ->
        :ok
    end

    {:noreply, state}
  end

  def handle_cast(_event, state), do: {:noreply, state}

  defp get(key), do: :ets.lookup(__MODULE__, key)[key]
  defp put(key, value), do: :ets.insert(__MODULE__, {key, value})
end
