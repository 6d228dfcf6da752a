# Measures what tests prove: lines they reach and mutants they notice. Run as a test file by `mix test` in a copy of the
# project; needs nothing but what ships with Elixir 1.14 and later.
#
# The suites run inside this one test, one after the other, in the VM that holds the project: a mutant is compiled in
# memory and takes the place of the original.
defmodule Aiex.Measure do
  @moduledoc false
  import Aiex.NestedRun, only: [quietly: 1, run_modules: 2]
  import Aiex.Units
  import Aiex.Wanted

  def run do
    Enum.each(subjects(), &check_source/1)
    base = load_files()
    own = load_candidates()
    {red, green} = run_modules(base ++ own, []) |> Enum.split_with(&(&1.state in [:failed, :timed_out]))
    for test <- red, do: say(measure: "failing", module: inspect(test.module), name: to_string(test.name))
    exclude = Keyword.get(ExUnit.configuration(), :exclude, []) ++ for(test <- red, do: {:test, test.name})
    ExUnit.configure(exclude: exclude)
    deadline = in_ms(budget_ms())
    until = if coverage_ms(), do: in_ms(coverage_ms()), else: deadline
    reached = Aiex.Reach.of(Enum.map(base, &whole(&1, green)) ++ tests(own, green), until)
    deadline = if coverage_ms(), do: in_ms(budget_ms()), else: deadline
    if mutants() != [], do: Aiex.Mutants.judge_all(reached, deadline)
    say(measure: "finished")
  end

  defp in_ms(time), do: System.monotonic_time(:millisecond) + time

  # A unit is run and judged as one: a whole test module, or one test of it.
  defp whole(module, green) do
    tests = tests([module], green)
    %{module: module, name: nil, time: tests |> Enum.map(& &1.time) |> Enum.sum(), tests: tests}
  end

  defp tests(modules, green) do
    for test <- green, test.module in modules, test.state == :passed, do: Map.take(test, [:module, :name, :time])
  end

  # The sources must be those that the mutants were made for.
  defp check_source({path, size, checksum, _functions}) do
    case File.read(path) do
      {:ok, text} when byte_size(text) == size ->
        if :erlang.adler32(text) != checksum, do: throw({:stopped, "#{path} changed meanwhile"})

      _ ->
        throw({:stopped, "#{path} changed meanwhile"})
    end
  end

  defp load_files do
    case quietly(fn -> Kernel.ParallelCompiler.require(files() -- unrelated_files(), return_diagnostics: true) end) do
      {:ok, modules, _warnings} -> test_modules(modules)
      {:error, [{file, _, message} | _], _} -> throw({:stopped, "#{Path.relative_to_cwd(file)}: #{message}"})
      {:error, [%{file: file, message: message} | _], _} -> throw({:stopped, "#{file}: #{message}"})
      _ -> throw({:stopped, "the test files do not load"})
    end
  end

  # Those that ran none of the measured functions, by the test map.
  defp unrelated_files do
    names = for {_, _, _, functions} <- subjects(), {module, name, _, _, _} <- functions, it <- [module, "#{module}.#{name}"], do: it

    for {:ok, text} <- [File.read(System.get_env("AIEX_TEST_MAP", ""))],
        [file | ran] <- text |> String.split("\n") |> Enum.map(&String.split(&1, "\t")),
        not Enum.any?(ran, &(&1 in names)),
        do: file
  end

  defp load_candidates do
    case candidates() do
      nil ->
        []

      source ->
        quietly(fn -> Code.compile_string(source, "candidates_test.exs") end) |> Enum.map(&elem(&1, 0)) |> test_modules()
    end
  end

  defp test_modules(modules), do: Enum.filter(modules, &function_exported?(&1, :__ex_unit__, 0))
end

defmodule Aiex.MeasureTest do
  use ExUnit.Case, async: false

  @tag timeout: :infinity
  test "measures" do
    Aiex.Units.prepare(&Aiex.Measure.run/0)
  end
end
