# Runs tests inside a running test, with nobody listening to what they print, and tells what was found out: one JSON object
# per line.
defmodule Aiex.Suite do
  @moduledoc false
  import Aiex.Json
  @compile {:no_warn_undefined, [Logger, Mix.Project]}

  @output_limit_bytes 36_000
  # A test gets this many times what the slowest one needed, between two bounds in milliseconds.
  @patience 20
  @timeout_ms {1_000, 10_000}

  defmodule Events do
    @moduledoc false
    use GenServer

    @impl true
    def init(_options), do: {:ok, :persistent_term.get(Aiex.Suite)}

    @impl true
    def handle_cast({:test_finished, test}, collector) do
      send(collector, {:aiex_test, test.module, test.name, outcome(test.state), test.time})
      {:noreply, collector}
    end

    def handle_cast({:module_finished, %{state: {:failed, _}} = module}, collector) do
      send(collector, {:aiex_test, module.name, :setup_all, :failed, 0})
      {:noreply, collector}
    end

    def handle_cast(_event, collector), do: {:noreply, collector}

    defp outcome(nil), do: :passed
    defp outcome({:failed, [{:error, %ExUnit.TimeoutError{}, _} | _]}), do: :timed_out
    defp outcome({:failed, _}), do: :failed
    defp outcome({:invalid, _}), do: :failed
    defp outcome(_), do: :not_run
  end

  # Readies ExUnit and the VM for `work`, and leaves them as they were.
  def prepare(work) do
    before = ExUnit.configuration()
    after_suite = Application.get_env(:ex_unit, :after_suite, [])
    options = Code.compiler_options(ignore_module_conflict: true, docs: false, debug_info: true)
    :persistent_term.put(__MODULE__, self())
    :persistent_term.put({__MODULE__, :out}, Process.group_leader())
    :persistent_term.put({__MODULE__, :environment}, Application.get_all_env(app()))
    Application.put_env(:ex_unit, :after_suite, [])
    ExUnit.configure(formatters: [Events], seed: 0, max_cases: 1, slowest: 0)
    silence()

    try do
      work.()
    rescue
      error -> say(measure: "stopped", reason: Exception.message(error))
    catch
      {:stopped, reason} -> say(measure: "stopped", reason: reason)
    after
      Application.put_env(:ex_unit, :after_suite, after_suite)
      ExUnit.configure(before)
      Code.compiler_options(options)
    end
  end

  # A unit is run and judged as one: a whole test module (without a name), or one test of it. Gives those that fail.
  def red_units(units, options \\ [])
  def red_units([], _options), do: []

  def red_units(units, options) do
    failed = units |> run_units(options) |> red()
    Enum.filter(units, fn unit -> Enum.any?(failed, &(&1.module == unit.module and unit.name in [nil, &1.name])) end)
  end

  def run_units(units, options \\ []) do
    {low, high} = @timeout_ms
    slowest = units |> Enum.map(& &1.time) |> Enum.max() |> div(1000)
    options = [timeout: (slowest * @patience) |> max(low) |> min(high)] ++ options
    {whole, single} = Enum.split_with(units, &(&1.name == nil))
    results = if whole == [], do: [], else: suite(Enum.map(whole, & &1.module), options)
    results ++ if single == [], do: [], else: suite_of(single, options)
  end

  defp suite_of(tests, options) do
    before = Keyword.take(ExUnit.configuration(), [:exclude, :include])
    only = [exclude: [:test], include: for(test <- tests, do: {:test, test.name})]
    results = tests |> Enum.map(& &1.module) |> Enum.uniq() |> suite(only ++ options)
    ExUnit.configure(before)
    Enum.filter(results, &(&1.state != :not_run))
  end

  def suite(modules, options) do
    restore_environment()
    ExUnit.configure([max_failures: :infinity] ++ options)
    # What was just loaded waits in ExUnit and runs by itself.
    waiting = :persistent_term.get({__MODULE__, :loaded}, false)
    :persistent_term.put({__MODULE__, :loaded}, true)
    aside(fn -> ExUnit.run(if(waiting, do: modules, else: [])) end)
    collect([])
  end

  defp collect(all) do
    receive do
      {:aiex_test, module, name, state, time} ->
        collect([%{module: module, name: name, state: state, time: time} | all])
    after
      0 -> Enum.reverse(all)
    end
  end

  def red(results), do: Enum.filter(results, &(&1.state in [:failed, :timed_out]))

  # Runs with nobody listening to what is printed.
  def aside(work) do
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

  # A crash of a mutated process is no news.
  defp silence do
    aside(fn -> if Process.whereis(Logger.BackendSupervisor), do: apply(Logger, :remove_backend, [:console]) end)
    :logger.remove_handler(:default)
  end

  def app, do: Mix.Project.config()[:app]

  # The application of the project, from its beginning.
  def restart do
    aside(fn -> Application.stop(app()) end)
    start()
  end

  # Processes that ran replaced code may have taken the application with them.
  def start do
    started = List.keymember?(Application.started_applications(), app(), 0)

    unless started do
      aside(fn -> Application.ensure_all_started(app()) end)
      Aiex.Sandboxes.restore()
    end

    true
  end

  # Tests may change the application's settings for good.
  def restore_environment do
    before = :persistent_term.get({__MODULE__, :environment})
    now = Application.get_all_env(app())

    if now != before do
      for {key, _} <- now, do: Application.delete_env(app(), key)
      Application.put_all_env([{app(), before}])
    end
  end

  def full?, do: :persistent_term.get({__MODULE__, :bytes}, 0) > @output_limit_bytes

  def say(fields) do
    line = IO.iodata_to_binary(["{\"aiex_", rest(fields), "}"])
    :persistent_term.put({__MODULE__, :bytes}, :persistent_term.get({__MODULE__, :bytes}, 0) + byte_size(line) + 2)
    IO.puts(:persistent_term.get({__MODULE__, :out}), ["\n", line])
    true
  end

  defp rest([{key, value} | fields]) do
    [
      Atom.to_string(key),
      "\": ",
      json(value) | for({key, value} <- fields, do: [", \"", Atom.to_string(key), "\": ", json(value)])
    ]
  end
end
