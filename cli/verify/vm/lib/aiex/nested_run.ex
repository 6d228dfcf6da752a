defmodule Aiex.NestedRun do
  @moduledoc """
  Runs loaded test modules again and again, from inside a running test, and without printing anything.

  The generation and measurement of tests use it to try candidates and mutants. Their scripts carry a
  copy of this file for a VM that lacks it, so it may use no other module of ours.
  """

  use GenServer

  @type result :: %{
          module: module(),
          name: atom(),
          state: :passed | :failed | :timed_out | :not_run,
          time: non_neg_integer()
        }

  @doc "Readies ExUnit and the compiler for `work`, which may call `run_modules/2`, and restores them afterwards."
  @spec with_ex_unit(fun()) :: term()
  def with_ex_unit(work) do
    configuration = ExUnit.configuration()
    after_suite = Application.get_env(:ex_unit, :after_suite, [])
    options = Code.compiler_options(ignore_module_conflict: true, docs: false, debug_info: true)

    :persistent_term.put({__MODULE__, :collector}, self())
    :persistent_term.put({__MODULE__, :environment}, Application.get_all_env(app()))
    Application.put_env(:ex_unit, :after_suite, [])
    ExUnit.configure(formatters: [__MODULE__], seed: 0, max_cases: 1, slowest: 0)
    silence_logger()

    try do
      work.()
    after
      Application.put_env(:ex_unit, :after_suite, after_suite)
      ExUnit.configure(configuration)
      Code.compiler_options(options)
    end
  end

  @doc "Runs test modules with these options of ExUnit. A failure of a module is a result named `:setup_all`."
  @spec run_modules([module()], keyword()) :: [result()]
  def run_modules(modules, options) do
    restore_environment()
    ExUnit.configure([max_failures: :infinity] ++ options)

    # Before the first run, the modules that were just loaded wait in ExUnit, and would otherwise run twice.
    has_run? = :persistent_term.get({__MODULE__, :has_run}, false)
    :persistent_term.put({__MODULE__, :has_run}, true)

    quietly(fn -> ExUnit.run(if has_run?, do: modules, else: []) end)
    collect([])
  end

  @doc "Returns the result of `work`, and discards what it prints."
  @spec quietly(fun()) :: term()
  def quietly(work) do
    {:ok, device} = StringIO.open("")
    leader = Process.group_leader()
    Process.group_leader(self(), device)

    try do
      work.()
    after
      Process.group_leader(self(), leader)
      StringIO.close(device)
    end
  end

  @doc "Takes back what tests have changed in the environment of the project's application."
  @spec restore_environment() :: term()
  def restore_environment do
    before = :persistent_term.get({__MODULE__, :environment})
    now = Application.get_all_env(app())

    if now != before do
      for {key, _value} <- now, do: Application.delete_env(app(), key)
      Application.put_all_env([{app(), before}])
    end
  end

  # This module is also the formatter of the nested runs.
  @impl true
  def init(_options), do: {:ok, :persistent_term.get({__MODULE__, :collector})}

  @impl true
  def handle_cast({:test_finished, test}, collector) do
    send(
      collector,
      {__MODULE__,
       %{module: test.module, name: test.name, state: state(test.state), time: test.time}}
    )

    {:noreply, collector}
  end

  def handle_cast({:module_finished, %{state: state} = module}, collector) when state != nil do
    send(
      collector,
      {__MODULE__, %{module: module.name, name: :setup_all, state: :failed, time: 0}}
    )

    {:noreply, collector}
  end

  def handle_cast(_event, collector), do: {:noreply, collector}

  defp state(nil), do: :passed
  defp state({:failed, [{:error, %ExUnit.TimeoutError{}, _stack} | _]}), do: :timed_out
  defp state({kind, _reason}) when kind in [:skipped, :excluded], do: :not_run
  defp state(_failed_or_unknown), do: :failed

  defp collect(results) do
    receive do
      {__MODULE__, result} -> collect([result | results])
    after
      0 -> Enum.reverse(results)
    end
  end

  # Mutated code makes processes crash, and their reports would fill the output.
  defp silence_logger do
    if Version.match?(System.version(), "< 1.15.0") and Process.whereis(Logger) != nil,
      do: quietly(fn -> apply(Logger, :remove_backend, [:console]) end)

    :logger.remove_handler(:default)
  end

  defp app, do: Mix.Project.config()[:app]
end
