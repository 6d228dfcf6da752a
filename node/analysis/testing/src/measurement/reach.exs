# Which lines and functions each test reaches.
defmodule Aiex.Reach do
  @moduledoc false
  @compile {:no_warn_undefined, :cover}
  import Aiex.NestedRun, only: [quietly: 1, restore_environment: 0]
  import Aiex.Units
  import Aiex.Wanted

  # With more modules than these, whole test modules are judged instead of single tests.
  @precise_modules 8

  # Gives the functions that each unit reaches: {unit, [{subject, function}]}. Units that reach none are left out.
  def of(units, deadline) do
    quietly(&Aiex.LineCoverage.start/0)

    modules =
      for {_, _, _, functions} <- subjects(), {module, _, _, _, _} <- functions, uniq: true, do: Module.concat([module])

    compiled = Enum.filter(modules, &instrument/1)
    if compiled == [], do: throw({:stopped, "no module can be measured: it was compiled without debug_info"})
    all = compiled |> lines() |> Map.keys()
    Process.put(:lines, all |> Enum.map(&place/1) |> Enum.uniq() |> Enum.sort())

    at_start = at_start(compiled)

    reached =
      Enum.flat_map(units, fn unit ->
        if late?(deadline), do: throw({:stopped, "the time was over before the coverage was known"})
        reach(unit, compiled, all)
      end)

    quietly(fn -> :cover.stop() end)
    hit = for {_, hit, _} <- reached, line <- hit, into: MapSet.new(at_start), do: line
    Enum.each(Enum.with_index(subjects()), &say_lines(&1, all, hit))
    if candidates(), do: say_before(reached, at_start)
    # Who compiles a module again takes its exchange away.
    if Enum.any?(reached, &(elem(&1, 1) == [] and elem(&1, 2) != [])), do: Process.put(:whole, true)
    for {unit, _, functions} <- reached, do: {unit, functions}
  end

  defp reach(unit, compiled, all) do
    case {hit(unit, compiled), unit} do
      {{:ok, []}, %{name: nil}} -> []
      {{:ok, hit}, %{name: nil}} when length(compiled) > @precise_modules -> [{unit, hit, functions(hit)}]
      {_, %{name: nil, tests: tests}} -> Enum.flat_map(tests, &reach(Map.put(&1, :old, true), compiled, all))
      {{:ok, [_ | _] = hit}, %{old: true}} -> [{unit, hit, functions(hit)}]
      {{:ok, []}, %{old: true}} -> []
      {{:ok, hit}, _candidate} -> say_hit(unit, hit) && [{unit, hit, functions(hit)}]
      # A test that compiles its subject again ends the counting, and may reach anything.
      {:lost, _} -> [{unit, [], functions(all)}]
    end
  end

  defp say_hit(unit, hit) do
    name = to_string(unit.name)
    Process.put(:judged, Process.get(:judged, []) ++ [name])
    say(measure: "test", name: name, hit: places(Process.get(:lines), Enum.map(hit, &place/1)))
  end

  # Which of the judged tests these are, by their places in the order in which they were told.
  def judged(tests), do: places(Process.get(:judged, []), Enum.map(tests, &to_string(&1.name)))

  # `0-3,7`: names and numbers of lines would fill what a run may print.
  defp places(all, some) do
    some = MapSet.new(some)

    for({one, place} <- Enum.with_index(all), one in some, do: place)
    |> Enum.chunk_while(
      nil,
      fn
        place, nil -> {:cont, {place, place}}
        place, {from, to} when place == to + 1 -> {:cont, {from, place}}
        place, run -> {:cont, run, {place, place}}
      end,
      fn
        nil -> {:cont, nil}
        run -> {:cont, run, nil}
      end
    )
    |> Enum.map_join(",", fn
      {place, place} -> "#{place}"
      {from, to} -> "#{from}-#{to}"
    end)
  end

  defp hit(unit, compiled) do
    Enum.each(compiled, &:cover.reset/1)
    run_units([unit])
    {:ok, for({line, count} <- lines(compiled), count > 0, do: line)}
  catch
    {:lost, module} ->
      restore_environment()
      instrument(module)
      :lost
  end

  # Files have the same numbers of lines.
  defp place({subject, _function, line}), do: {subject, line}

  defp functions(lines), do: lines |> Enum.map(&{elem(&1, 0), elem(&1, 1)}) |> Enum.uniq()

  defp instrument(module), do: quietly(fn -> Aiex.LineCoverage.instrument(module) end)

  # {subject, function, line} => calls, for lines inside the functions under measurement.
  defp lines(compiled) do
    counts = for module <- compiled, {{_, line}, count} <- counts(module), into: %{}, do: {{module, line}, count}

    for {{_, _, _, functions}, subject} <- Enum.with_index(subjects()),
        {{name, _, _, _, places}, function} <- Enum.with_index(functions),
        module = Module.concat([name]),
        {from, to, _, _} <- places,
        line <- from..to,
        {:ok, count} <- [Map.fetch(counts, {module, line})],
        into: %{},
        do: {{subject, function, line}, count}
  end

  defp counts(module) do
    case :cover.analyse(module, :calls, :line) do
      {:ok, counts} -> counts
      {:error, _} -> throw({:lost, module})
    end
  end

  # Every run of the tests begins with the application's start. Where the helper of the tests readies more than ExUnit,
  # starting anew would undo that.
  defp at_start(compiled) do
    case File.read("test/test_helper.exs") do
      {:ok, helper} ->
        if helper =~ ~r/^\s*(?!ExUnit\.|#)\S/m do
          []
        else
          restart()
          for {line, count} <- lines(compiled), count > 0, do: line
        end

      _ ->
        []
    end
  end

  defp say_before(reached, at_start) do
    lines = for {unit, hit, _} <- reached, unit.name == nil or Map.has_key?(unit, :old), line <- hit, do: line
    say(measure: "before", hit: places(Process.get(:lines), Enum.map(lines ++ at_start, &place/1)))
  end

  # One letter for each function: reached in whole, in part, not at all, or without a line of its own.
  defp say_lines({{_, _, _, functions}, subject}, all, hit) do
    own = Enum.filter(all, &(elem(&1, 0) == subject))
    {reached, missed} = Enum.split_with(own, &(&1 in hit))

    letters =
      for {_, function} <- Enum.with_index(functions), into: "" do
        case {Enum.any?(reached, &(elem(&1, 1) == function)), Enum.any?(missed, &(elem(&1, 1) == function))} do
          {true, false} -> "w"
          {true, true} -> "p"
          {false, true} -> "n"
          {false, false} -> "-"
        end
      end

    missed = missed |> Enum.map(&elem(&1, 2)) |> Enum.sort()

    say(
      measure: "lines",
      subject: subject,
      lines: length(own),
      hit: length(reached),
      functions: letters,
      missed: Enum.take(missed, 200)
    )
  end
end
