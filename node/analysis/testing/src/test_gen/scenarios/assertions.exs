# The lines of a test from its call on: what the call gives, and what it does to the database.
defmodule Aiex.Assertions do
  @moduledoc false
  alias Aiex.{Attempt, Facts, Schemas}

  @brief_chars 40
  @watched_max 2

  # `lines`, `words` for the test's name, and a `rank`: 0 for a call that does something with rows,
  # 1 for one that refuses, 2 for one that finds nothing. Nothing where no line would say anything.
  def of(scenario, [first | _] = runs) do
    context = Facts.context(scenario, runs)
    values = Enum.map(runs, &elem(&1.outcome, 1))

    cond do
      not Facts.same?(Enum.map(runs, &elem(&1.outcome, 0))) -> nil
      match?({:value, _}, first.outcome) -> returning(scenario, values, context)
      Facts.same?(values) -> raising(scenario, inspect(hd(values)))
      true -> nil
    end
  end

  defp raising(scenario, exception) do
    line = "assert_raise #{exception}, fn -> #{scenario.call} end"
    %{lines: [line], words: "raises #{exception}", rank: 2}
  end

  defp returning(scenario, [value | _] = values, context) do
    {lines, words} = result(scenario.call, values, context)
    is_refusal = match?({:error, _}, value) or match?(%{valid?: false}, value)
    {effects, done} = effects(scenario, value, context)
    # "gives the order and changes it"
    done =
      Enum.map(done, &String.replace_suffix(&1, String.replace_prefix(words, "gives", ""), " it"))

    kept = if is_refusal, do: [], else: untouched(scenario, context)

    rank =
      cond do
        is_refusal -> 1
        effects == [] and empty?(value) -> 2
        true -> 0
      end

    if Enum.any?(lines ++ effects, &String.starts_with?(&1, ["assert", "refute"])),
      do: %{
        lines: lines ++ effects ++ kept,
        words: Enum.join([words | done], " and "),
        rank: rank
      }
  end

  defp empty?(tuple) when is_tuple(tuple), do: tuple |> Tuple.to_list() |> Enum.all?(&empty?/1)
  defp empty?(value), do: value in [nil, false, :ok, 0, [], %{}]

  defp result(call, values, context) do
    if text = Facts.literal(values, context) do
      words = if String.length(text) <= @brief_chars, do: text, else: "the recorded value"
      {["assert #{call} == #{text}"], "gives #{words}"}
    else
      {pattern, facts, _names} = pattern(values, context, [])

      head =
        case pattern do
          "_" -> call
          "result" -> "result = #{call}"
          pattern -> "assert #{pattern} = #{call}"
        end

      {[head | facts], "gives #{summary(values, context)}"}
    end
  end

  # Atoms and tuples are matched; other parts get a variable, if there is something to say of it.
  defp pattern([value | _] = values, context, names) do
    is_alike = Facts.same?(Enum.map(values, &Facts.kind/1))

    cond do
      is_atom(value) and Facts.same?(values) ->
        {inspect(value), [], names}

      is_tuple(value) and is_alike ->
        tuple(values, context, names)

      true ->
        variable(values, if(is_alike and is_struct(value), do: value.__struct__), context, names)
    end
  end

  defp tuple([first | _] = tuples, context, names) do
    {parts, {facts, names}} =
      Enum.map_reduce(0..(tuple_size(first) - 1)//1, {[], names}, fn place, {facts, names} ->
        {part, more, names} = pattern(Enum.map(tuples, &elem(&1, place)), context, names)
        {part, {facts ++ more, names}}
      end)

    {"{#{Enum.join(parts, ", ")}}", facts, names}
  end

  defp variable(values, struct, context, names) do
    is_new = Enum.all?(values, &Schemas.row?/1) and not Facts.old?(values, context)

    own =
      if struct == Ecto.Changeset or (struct && is_new), do: [Schemas.variable(struct)], else: []

    bound = names ++ Enum.map(hd(context.runs).binding, &to_string(elem(&1, 0)))
    name = Enum.find(own ++ ["result"], "result_#{length(names) + 1}", &(&1 not in bound))
    stored = if is_new, do: ["assert #{inspect(Attempt.repo())}.reload(#{name})"], else: []

    case {Facts.of(name, values, context) ++ stored, struct} do
      {[], nil} -> {"_", [], names}
      {[], struct} -> {"%#{inspect(struct)}{}", [], names}
      {facts, nil} -> {name, facts, [name | names]}
      {facts, struct} -> {"%#{inspect(struct)}{} = #{name}", facts, [name | names]}
    end
  end

  defp summary([value | _] = values, context) do
    if Facts.same?(Enum.map(values, &Facts.kind/1)),
      do: summary(value, values, context),
      else: "a result"
  end

  defp summary({_, _}, values, context), do: summary(Enum.map(values, &elem(&1, 1)), context)
  defp summary(%{__struct__: Ecto.Changeset, valid?: true}, _, _), do: "a valid changeset"
  defp summary(%{__struct__: Ecto.Changeset}, _, _), do: "an invalid changeset"

  defp summary(%_{} = value, values, context) do
    case Facts.row(values, context) do
      {name, _, _} -> "the #{name}"
      nil -> unknown(value, Facts.old?(values, context))
    end
  end

  defp summary(list, _, _) when is_list(list), do: "a list of #{length(list)}"
  defp summary(_value, _values, _context), do: "a result"

  defp unknown(%struct{}, true = _is_old), do: "one #{Schemas.variable(struct)}"

  defp unknown(%struct{} = value, false),
    do:
      if(Schemas.row?(value),
        do: "a new #{Schemas.variable(struct)}",
        else: "%#{inspect(struct)}{}"
      )

  # Lines and words for the rows that are changed or gone, and for tables of which they do not tell all.
  defp effects(scenario, value, context) do
    of_rows =
      for {name, before, later} <- stored(context), do: effect(name, before, later, context)

    told = for {_, [%schema{} | _], [nil | _]} <- stored(context), do: schema

    told =
      told ++
        for %schema{} <- if(is_tuple(value), do: Tuple.to_list(value), else: [value]), do: schema

    of_tables =
      for schema <- scenario.schemas -- told,
          [{before, later}] <- [
            Enum.uniq(for run <- context.runs, do: {run.before[schema], run.after[schema]})
          ],
          is_integer(before) and is_integer(later) and before != later do
        line =
          "assert #{inspect(Attempt.repo())}.aggregate(#{inspect(schema)}, :count) == #{later}"

        {[line],
         [
           "#{if later > before, do: "adds to", else: "deletes from"} #{schema.__schema__(:source)}"
         ]}
      end

    {lines, words} = Enum.unzip(of_rows ++ of_tables)
    {List.flatten(lines), List.flatten(words)}
  end

  defp stored(context) do
    for {name, _} <- context.rows,
        before = Facts.at(context.runs, :before, name),
        Enum.all?(before, &is_map/1),
        do: {name, before, Facts.at(context.runs, :after, name)}
  end

  defp effect(name, before, later, context) do
    repo = inspect(Attempt.repo())

    cond do
      Enum.all?(later, &is_nil/1) ->
        {["refute #{repo}.reload(#{name})"], ["deletes the #{name}"]}

      Enum.all?(later, &is_map/1) ->
        case Facts.fields("stored_#{name}", later, [before], context) do
          [] ->
            {[], []}

          facts ->
            {["stored_#{name} = #{repo}.reload!(#{name})" | facts], ["changes the #{name}"]}
        end

      true ->
        {[], []}
    end
  end

  # A function that writes leaves the other rows alone.
  defp untouched(%{writes: false}, _context), do: []

  defp untouched(scenario, context) do
    repo = inspect(Attempt.repo())

    for {name, [%schema{} | _] = before, before} <- stored(context),
        schema == List.first(scenario.schemas) do
      made = Facts.at(context.runs, :binding, name)

      watched =
        for field <- scenario.watched,
            not Schemas.moment_field?(schema, field),
            Facts.column(made, field) == Facts.column(before, field),
            do: "assert #{repo}.reload!(#{name}).#{field} == #{name}.#{field}"

      with [] <- Enum.take(watched, @watched_max), do: ["assert #{repo}.reload(#{name})"]
    end
    |> List.flatten()
  end
end
