# Runs a scenario as one test of the project's own case template: its setup checks the sandbox
# out, and its end rolls back what was written.
#
# A scenario has `steps`, each a variable and its source, and a `call`.
defmodule Aiex.Attempt do
  @moduledoc false
  @compile {:no_warn_undefined, :cover}
  alias Aiex.{NestedRun, Probe, Sandboxes, Schemas}

  @time_limit_ms 3_000
  @heap_limit_words 16_000_000
  # Between the rows and the call, by a clock that is moved.
  @pause_s 3
  # What a caller of a repo is meant to meet; other exceptions say that the input made no sense.
  @expected [Ecto.NoResultsError, Ecto.InvalidChangesetError]

  # Fails where the template checks no repo out.
  def start(module, template, preferred) do
    :ets.new(__MODULE__, [:named_table, :public])

    source = """
    defmodule Aiex.AttemptTest do
      use #{template}
      def environment, do: __ENV__
      test "attempt", do: Aiex.Attempt.work()
    end
    """

    compiled = NestedRun.quietly(fn -> Code.compile_string(source) end)
    {test, _} = List.keyfind(compiled, Aiex.AttemptTest, 0)
    environment = %{test.environment() | module: nil, function: nil}
    :ets.insert(__MODULE__, module: module, environment: environment)

    with {:ok, [_ | _] = repos} <- inside(fn -> Enum.filter(Sandboxes.repos(), &owned?/1) end) do
      :ets.insert(__MODULE__, {:repo, Enum.find(preferred, hd(repos), &(&1 in repos))})
      :ok
    else
      _ -> :error
    end
  end

  def repo, do: :ets.lookup_element(__MODULE__, :repo, 2)
  def environment, do: :ets.lookup_element(__MODULE__, :environment, 2)

  def evaluate(source, binding \\ []),
    do: Aiex.Diagnostics.discard(fn -> Code.eval_string(source, binding, environment()) end)

  defp owned?(repo), do: safely(fn -> repo.transaction(fn -> :ok end) end) == {:ok, :ok}

  # Gives `{:ok, value}`, or `{:error, words}` for what the work did instead.
  def inside(work, seed \\ 0) do
    :ets.insert(__MODULE__, work: work, result: {:error, "ends its process"})

    case NestedRun.run_modules([Aiex.AttemptTest], timeout: @time_limit_ms, seed: seed) do
      [%{state: :timed_out}] -> {:error, :timed_out}
      _ -> :ets.lookup_element(__MODULE__, :result, 2)
    end
  end

  def work do
    Process.flag(:max_heap_size, %{size: @heap_limit_words, kill: true, error_logger: false})
    work = :ets.lookup_element(__MODULE__, :work, 2)

    result =
      case outcome(work) do
        {:value, value} -> {:ok, value}
        {_, exception} -> {:error, "raises #{inspect(exception)}"}
      end

    :ets.insert(__MODULE__, {:result, result})
  end

  def bind(steps) do
    Enum.reduce(steps, [], fn {variable, source}, binding ->
      "#{variable} = #{source}" |> evaluate(binding) |> elem(1)
    end)
  end

  # What the call gives, the lines it runs, and the scenario's rows and tables before and after.
  def run(scenario, seed) do
    with {:ok, %{outcome: {:failed, exception}}} <- inside(fn -> observe(scenario) end, seed),
         do: {:error, "raises #{inspect(exception)}"}
  end

  defp observe(scenario) do
    module = :ets.lookup_element(__MODULE__, :module, 2)
    binding = bind(scenario.steps)
    before = stored(binding, scenario.schemas)
    Probe.pause(scenario.pause_s)
    :cover.reset(module)
    outcome = outcome(fn -> scenario.call |> evaluate(binding) |> elem(0) end)
    counts = with {:ok, counts} <- :cover.analyse(module, :calls, :line), do: counts

    %{
      outcome: outcome,
      lines: for({{_, line}, count} when count > 0 <- List.wrap(counts), do: line),
      binding: binding,
      before: before,
      after: stored(binding, scenario.schemas)
    }
  end

  # By variable its row, by schema the number of rows.
  defp stored(binding, schemas) do
    rows =
      for {name, row} <- binding, Schemas.row?(row), do: {name, safely(repo(), :reload, [row])}

    counts = for schema <- schemas, do: {schema, safely(repo(), :aggregate, [schema, :count])}
    Map.new(rows ++ counts)
  end

  defp outcome(work) do
    {:value, work.()}
  catch
    :error, %{__exception__: true, __struct__: name} ->
      module = :ets.lookup_element(__MODULE__, :module, 2)
      is_own = match?([{^module, _, _, _} | _], __STACKTRACE__)
      {if(is_own or name in @expected, do: :raised, else: :failed), name}

    :error, reason ->
      {:failed, Exception.normalize(:error, reason, __STACKTRACE__).__struct__}
  end

  defp safely(module, name, arguments), do: safely(fn -> apply(module, name, arguments) end)

  defp safely(work) do
    work.()
  catch
    _, _ -> :unknown
  end

  # The scenario on other days, with other ids and other random numbers, once with its two
  # rows made in the other order, and once as on a slow machine: what stays the same is decided by none of them.
  def repeat(scenario, first) do
    # Sequences are not rolled back. Each table's gets ahead by another amount, so that ids of
    # two tables are not equal by chance.
    uneven = for {step, place} <- Enum.with_index(scenario.steps), _ <- 0..place, do: step
    inside(fn -> bind(uneven) end)

    scenarios = [
      scenario,
      %{scenario | steps: swapped(scenario.steps)},
      %{scenario | pause_s: @pause_s}
    ]

    others =
      for {scenario, number} <- Enum.with_index(scenarios, 1),
          do: Probe.later(number, fn -> run(scenario, number) end)

    if Enum.all?(others, &match?({:ok, _}, &1)), do: [first | Enum.map(others, &elem(&1, 1))]
  end

  defp swapped([{name, _} = one, {"other_" <> name, _} = other | rest]), do: [other, one | rest]
  defp swapped([step | rest]), do: [step | swapped(rest)]
  defp swapped([]), do: []
end
