# Judges units of tests with `Aiex.NestedRun`, and prints what was found out as one JSON object on each line.
defmodule Aiex.Units do
  @moduledoc false
  import Aiex.NestedRun, only: [quietly: 1, run_modules: 2, with_ex_unit: 1]
  import Aiex.Message.JSON, only: [encode: 1]
  @compile {:no_warn_undefined, Mix.Project}

  @output_limit_bytes 36_000
  # A test gets this many times what the slowest one needed, between two bounds in milliseconds.
  @patience 20
  @timeout_ms {1_000, 10_000}

  # Runs `work`, which may run units, and says why it has stopped if it does not finish.
  def prepare(work) do
    :persistent_term.put({__MODULE__, :out}, Process.group_leader())
    with_ex_unit(work)
  rescue
    error -> say(measure: "stopped", reason: Exception.message(error))
  catch
    {:stopped, reason} -> say(measure: "stopped", reason: reason)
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
    results = if whole == [], do: [], else: run_modules(Enum.map(whole, & &1.module), options)
    results ++ if single == [], do: [], else: suite_of(single, options)
  end

  defp suite_of(tests, options) do
    before = Keyword.take(ExUnit.configuration(), [:exclude, :include])
    only = [exclude: [:test], include: for(test <- tests, do: {:test, test.name})]
    results = tests |> Enum.map(& &1.module) |> Enum.uniq() |> run_modules(only ++ options)
    ExUnit.configure(before)
    Enum.filter(results, &(&1.state != :not_run))
  end

  def red(results), do: Enum.filter(results, &(&1.state in [:failed, :timed_out]))

  def app, do: Mix.Project.config()[:app]

  # The application of the project, from its beginning.
  def restart do
    quietly(fn -> Application.stop(app()) end)
    start()
  end

  # Processes that ran replaced code may have taken the application with them.
  def start do
    started = List.keymember?(Application.started_applications(), app(), 0)

    unless started do
      quietly(fn -> Application.ensure_all_started(app()) end)
      Aiex.Sandboxes.restore()
    end

    true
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
      encode(value) | for({key, value} <- fields, do: [", \"", Atom.to_string(key), "\": ", encode(value)])
    ]
  end
end
