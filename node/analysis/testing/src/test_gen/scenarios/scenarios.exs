# Looks for tests of functions that use the database. It finds arguments with which a function
# gives something, changes one argument or the rows at a time, and tells the scenarios that differ
# in what they run or give. Recorded expressions are evaluated again in the same way.
defmodule Aiex.Scenarios do
  @moduledoc false
  alias Aiex.{
    Arguments,
    Assertions,
    Attempt,
    Facts,
    Fixtures,
    Mentions,
    Probe,
    Schemas,
    TestSource
  }

  # Shared evenly by the functions; the least of each is tried unless three times as much is used.
  @budget_ms 20_000
  @tries_min 12
  # Combinations of arguments that are tried to find a first one, and changes of that one.
  @starts_max 24
  @changes_max 80
  @kept_max 12
  @name_chars_max 90
  # The rest of what a run may print is for the other functions of the module.
  @output_bytes_max 28_000

  def run(plan) do
    Aiex.Units.prepare(fn ->
      case Attempt.start(plan.module, plan.template, plan.repos) do
        :ok ->
          Enum.each(plan.recorded, &evaluate_again/1)
          if plan.subjects != [], do: search_all(plan)

        :error ->
          reason = "a test that uses #{plan.template} gets no connection to the database"
          for subject <- plan.subjects, do: give_up(subject, reason)
      end
    end)
  end

  defp evaluate_again({id, source}) do
    evaluate = fn -> source |> Attempt.evaluate() |> elem(0) end
    runs = for number <- 0..3, do: Probe.later(number, fn -> Attempt.inside(evaluate, number) end)

    case Enum.find(runs, &match?({:error, _}, &1)) do
      nil ->
        text = Facts.literal(Enum.map(runs, &elem(&1, 1)), %{given: source}, :ordered)
        fields = [text: text || "", stable: Facts.same?(runs), readable: text != nil]
        Probe.report(id, [outcome: "value"] ++ fields)

      {:error, "raises " <> exception} ->
        Probe.report(id, outcome: "raised", text: exception)

      {:error, reason} ->
        Probe.report(id, outcome: if(reason == :timed_out, do: "timed_out", else: "exited"))
    end
  end

  defp search_all(plan) do
    Aiex.NestedRun.quietly(fn ->
      Aiex.LineCoverage.start() && Aiex.LineCoverage.instrument(plan.module)
    end)

    Fixtures.discover(plan.fixtures)
    values = Mentions.read(Enum.flat_map(plan.subjects, & &1.code)).values
    last = now() + 3 * @budget_ms

    found =
      for subject <- plan.subjects do
        known = %{mentions: Mentions.read(subject.code), module_values: values}

        subject =
          Map.merge(%{subject | schemas: Enum.filter(subject.schemas, &Schemas.table?/1)}, known)

        {subject, search(subject, {now() + div(@budget_ms, length(plan.subjects)), last})}
      end

    schemas = Enum.flat_map(found, &elem(&1, 0).schemas)

    structs =
      for subject <- plan.subjects,
          %{struct: struct} when struct != nil <- subject.parameters,
          do: struct

    modules = Enum.uniq([Attempt.repo() | schemas ++ structs]) -- [Ecto.Changeset]
    names = TestSource.names(plan.module, modules, Enum.map(plan.fixtures, & &1.call))
    tell(found, plan.module, names)
  end

  # Gives tests, or the reason why there are none.
  defp search(subject, deadlines) do
    columns = Enum.map(subject.parameters, &Arguments.of(&1, subject))
    [usual | rows] = Arguments.rows(subject, columns)
    starts = for arguments <- combinations(columns), do: {arguments, usual}

    starts =
      starts ++ for {arguments, _} <- Enum.take(starts, 1), rows <- rows, do: {arguments, rows}

    with {:ok, {arguments, start}} <- first(starts, subject, deadlines) do
      changed =
        for {column, place} <- Enum.with_index(columns),
            choice <- column,
            do: {List.replace_at(arguments, place, choice), start}

      [{arguments, start} | by_turns([changed, Enum.map(rows, &{arguments, &1})])]
      |> Enum.uniq()
      |> Enum.take(@changes_max)
      |> attempts(subject, deadlines)
      |> Enum.flat_map(fn
        {_, scenario, {:ok, run}} -> List.wrap(test(scenario, [run]))
        _ -> []
      end)
      |> chosen()
      |> Enum.flat_map(&List.wrap(confirmed(&1)))
      |> Enum.uniq_by(&{&1.scenario.steps, &1.lines})
    end
  rescue
    error -> "looking for arguments failed: #{Exception.message(error)}"
  end

  # Those of likelier choices first.
  defp combinations(columns) do
    Enum.reduce(Enum.reverse(columns), [{0, []}], fn column, rows ->
      all =
        for {choice, place} <- Enum.with_index(column),
            {sum, row} <- rows,
            do: {sum + place, [choice | row]}

      all |> Enum.sort_by(&elem(&1, 0)) |> Enum.take(@starts_max)
    end)
    |> Enum.map(&elem(&1, 1))
  end

  # Each is run when it is asked for. A function that once took too long is not called again.
  defp attempts(choices, subject, {own, last}) do
    choices
    |> Stream.with_index()
    |> Stream.take_while(fn {_, number} ->
      now() < if(number < @tries_min, do: last, else: own)
    end)
    |> Stream.transform(:go, fn
      _, :late ->
        {:halt, :late}

      {choice, _}, :go ->
        scenario = scenario(subject, choice)
        run = Attempt.run(scenario, 0)
        {[{choice, scenario, run}], if(run == {:error, :timed_out}, do: :late, else: :go)}
    end)
  end

  # The first that succeeds, else the first that refuses its arguments in good order.
  defp first(starts, subject, deadlines) do
    starts
    |> attempts(subject, deadlines)
    |> Enum.reduce_while("no arguments were found for it", fn
      {choice, _, {:ok, %{outcome: {:value, {:error, _}}}}}, best -> {:cont, better(best, choice)}
      {choice, _, {:ok, %{outcome: {:raised, _}}}}, best -> {:cont, better(best, choice)}
      {choice, _, {:ok, _}}, _ -> {:halt, {:ok, choice}}
      {_, _, {:error, :timed_out}}, _ -> {:halt, "it takes too long"}
      {_, _, {:error, _}}, {:ok, _} = best -> {:cont, best}
      {_, _, {:error, words}}, _ -> {:cont, "no arguments were found for it: it #{words}"}
    end)
  end

  defp better({:ok, _} = best, _choice), do: best
  defp better(_reason, choice), do: {:ok, choice}

  defp scenario(subject, {arguments, rows}) do
    sources = Enum.map(arguments, & &1.source)
    # The formatter's users write a last keyword list without brackets.
    sources = List.update_at(sources, -1, &String.replace(&1, ~r/^\[(\w+: .*)\]$/, "\\1"))

    needed = Enum.flat_map(arguments, & &1.steps)
    is_absent = rows.steps == [] and needed == []

    %{
      steps: Enum.uniq_by(rows.steps ++ needed, &elem(&1, 0)),
      call: "#{subject.call}(#{Enum.join(sources, ", ")})",
      given: for(%{words: words} when words != nil <- arguments, do: words),
      pause_s: 0,
      rows: if(rows.steps != [] or is_absent, do: rows.words),
      schemas: subject.schemas,
      writes: subject.mentions.writes,
      watched: subject.schemas |> Enum.take(1) |> Enum.flat_map(&Arguments.read(&1, subject))
    }
  end

  defp test(scenario, [run | _] = runs) do
    with %{} = test <- Assertions.of(scenario, runs),
         do: Map.merge(test, %{scenario: scenario, run: run})
  end

  # One of each kind, the most telling first: those that run other lines, then each rank in turn.
  defp chosen(tests) do
    tests = tests |> Enum.uniq_by(&kind/1) |> Enum.sort_by(& &1.rank)
    # With another row beside them, most say the same again.
    telling = Enum.uniq_by(tests, &if(&1.rank == 0, do: &1.lines, else: &1))
    by_rank = telling |> Enum.chunk_by(& &1.rank) |> by_turns()

    (Enum.uniq_by(tests, & &1.run.lines) ++ by_rank ++ tests)
    |> Enum.uniq()
    |> Enum.take(@kept_max)
  end

  # Other values in the same fields make no other kind. That nothing is found says something else
  # with other rows.
  defp kind(%{rank: 0} = test) do
    lines = Enum.map(test.lines, &String.replace(&1, ~r/^(assert \w+\.\w+) == .*/s, "\\1"))
    {test.run.lines, lines, test.scenario.rows}
  end

  defp kind(%{rank: 1} = test), do: {test.run.lines, test.lines}
  defp kind(%{rank: 2} = test), do: {test.run.lines, test.lines, test.scenario.steps}

  defp confirmed(test) do
    %{scenario: scenario, run: run} = simpler(test)
    with [_ | _] = runs <- Attempt.repeat(scenario, run), do: test(scenario, runs)
  end

  # Without the usual rows, where they make no difference. A row that is not found makes one.
  defp simpler(%{rank: rank, scenario: %{rows: nil} = scenario} = test) when rank < 2 do
    needed =
      List.foldr(scenario.steps, [], fn {name, _} = step, later ->
        if TestSource.read?(name, [scenario.call | Enum.map(later, &elem(&1, 1))]),
          do: [step | later],
          else: later
      end)

    fewer = %{scenario | steps: needed}

    with true <- needed != scenario.steps,
         {:ok, run} <- Attempt.run(fewer, 0),
         %{} = other <- test(fewer, [run]),
         true <- other.words == test.words and length(other.lines) == length(test.lines),
         do: other,
         else: (_ -> test)
  end

  defp simpler(test), do: test

  defp tell(found, module, names) do
    for {subject, reason} when is_binary(reason) <- found, do: give_up(subject, reason)

    for {subject, []} <- found,
        do: give_up(subject, "it gives nothing that stays the same from run to run")

    numbered =
      for {subject, tests} when is_list(tests) <- found do
        for {test, number} <- Enum.with_index(tests, 1),
            do: {"#{subject.function} scenario #{number}", test}
      end

    for {id, test} <- by_turns(numbered), Probe.printed_bytes() < @output_bytes_max do
      {body, directives} = TestSource.write(test.scenario.steps, test.lines, names)
      whole = Enum.join(directives ++ ["alias #{inspect(module)}, warn: false", body], "\n")

      # As it is written, too, it must pass.
      with {:ok, _} <- Attempt.inside(fn -> Attempt.evaluate(whole) && :ok end),
           do: Probe.report(id, name: name(test), body: body, directives: directives)
    end
  end

  defp name(%{words: words, scenario: scenario}) do
    given = if scenario.given != [], do: " for " <> Enum.join(scenario.given, ", ")
    rows = if scenario.rows, do: " with " <> scenario.rows
    names = ["#{words}#{given}#{rows}", "#{words}#{rows}", "#{words}#{given}"]
    Enum.find(names, words, &(String.length(&1) <= @name_chars_max))
  end

  defp give_up(subject, reason), do: Probe.report("#{subject.function} scenario", reason: reason)

  # The first of each list, then the second of each.
  defp by_turns(lists) do
    lists
    |> Enum.flat_map(&Enum.with_index/1)
    |> Enum.sort_by(&elem(&1, 1))
    |> Enum.map(&elem(&1, 0))
  end

  defp now, do: System.monotonic_time(:millisecond)
end
