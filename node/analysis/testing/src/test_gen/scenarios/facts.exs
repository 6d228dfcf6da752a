# Assertions about a value that hold in every run of a scenario. Each function takes the source
# that names the value, and the value as it was in each run.
#
# Ids, times and the order of rows are never written down: an id is compared with that of a row
# of the scenario, and a list is sorted first.
defmodule Aiex.Facts do
  @moduledoc false
  alias Aiex.{Attempt, Probe, Schemas}

  @depth_max 3
  @fields_max 8
  @literal_bytes_max 400

  # `given`: the source of the scenario; `rows`: {variable, its row in each run}.
  def context(scenario, runs) do
    bound = for {name, _} <- scenario.steps, do: {name, at(runs, :binding, name)}

    held =
      for {name, [%_{} = first | _] = values} <- bound,
          not Schemas.row?(first),
          {field, value} <- Map.from_struct(first),
          Schemas.row?(value),
          do: {"#{name}.#{field}", column(values, field)}

    rows = Enum.filter(bound ++ held, fn {_, values} -> Enum.all?(values, &Schemas.row?/1) end)
    given = Enum.map_join(scenario.steps, "\n", &elem(&1, 1)) <> scenario.call
    %{runs: runs, rows: rows, given: given, depth: 0}
  end

  def at(runs, part, name), do: Enum.map(runs, & &1[part][String.to_atom(name)])
  def column(maps, key), do: Enum.map(maps, &Map.get(&1, key))
  def same?(values), do: match?([_], Enum.uniq(values))

  def of(source, values, context) do
    cond do
      text = literal(values, context) || reference(values, nil, context) -> [equal(source, text)]
      context.depth == @depth_max or not same?(Enum.map(values, &kind/1)) -> []
      true -> parts(source, values, %{context | depth: context.depth + 1})
    end
  end

  def kind(%struct{}), do: struct
  def kind(map) when is_map(map), do: {:map, Enum.sort(Map.keys(map))}
  def kind(list) when is_list(list) and length(list) >= 0, do: {:list, length(list)}
  def kind(tuple) when is_tuple(tuple), do: {:tuple, tuple_size(tuple)}
  def kind(_value), do: :other

  defp equal(source, text), do: "assert #{source} == #{text}"

  # The value as source, if it is always the same and owes nothing to the database.
  def literal([value | _] = values, context, lists \\ :unordered) do
    with true <- same?(values) and plain?(value, context, lists),
         text when byte_size(text) <= @literal_bytes_max <- Schemas.source(value),
         true <- Probe.readable?(text, value) and not Probe.is_of_here?(text),
         do: text,
         else: (_ -> nil)
  end

  def plain?(%{__struct__: Decimal}, _context, _lists), do: true

  def plain?(%_{} = value, context, _lists),
    do: Schemas.moment?(value) and context.given =~ inspect(value)

  def plain?(%{} = map, context, lists) do
    Enum.all?(map, fn {key, value} ->
      plain?({key, value}, context, lists) and (value == nil or not key?(key))
    end)
  end

  def plain?([_, _ | _], _context, :unordered), do: false
  def plain?([head | tail], context, lists), do: plain?({head, tail}, context, lists)

  def plain?(tuple, context, lists) when is_tuple(tuple),
    do: tuple |> Tuple.to_list() |> Enum.all?(&plain?(&1, context, lists))

  def plain?(value, _context, _lists),
    do: value == [] or is_atom(value) or is_number(value) or is_binary(value)

  defp key?(key), do: (is_atom(key) or is_binary(key)) and to_string(key) =~ ~r/(^|_)id$/

  # The field of a row of the scenario that has this value. Two times are often equal by chance.
  defp reference([value | _] = values, preferred, context) do
    found =
      for {name, [%schema{} | _] = rows} <- context.rows,
          field <- schema.__schema__(:fields),
          value != nil and not Schemas.moment?(value) and column(rows, field) == values,
          do: {field not in [Schemas.key(schema), preferred], "#{name}.#{field}"}

    with {_, source} <- Enum.min_by(found, &elem(&1, 0), fn -> nil end), do: source
  end

  # The variable of the scenario that holds this row.
  def row(values, context) do
    Enum.find_value(context.rows, fn {name, [%schema{} | _] = rows} ->
      key = Schemas.key(schema)
      is_alike = Enum.all?(values, &(is_struct(&1, schema) or (is_map(&1) and not is_struct(&1))))
      if key && is_alike && column(values, key) == column(rows, key), do: {name, key, rows}
    end)
  end

  # Whether it is a row of the scenario in the first run. Which one may be up to the database.
  def old?([value | _], context) do
    Enum.any?(context.rows, fn {name, [first | _]} -> row([value], %{rows: [{name, [first]}]}) end)
  end

  defp parts(source, [%{__struct__: Ecto.Changeset} | _] = changesets, context) do
    case Enum.uniq(column(changesets, :valid?)) do
      [true] ->
        changes = entries("#{source}.changes", column(changesets, :changes), context)
        ["assert #{source}.valid?" | changes]

      [false] ->
        errors(source, changesets)

      _ ->
        []
    end
  end

  defp parts(source, [%struct{} | _] = values, context) do
    cond do
      not Schemas.schema?(struct) -> []
      known = row(values, context) -> known_row(source, values, known, context)
      old?(values, context) -> []
      true -> fields(source, values, [Enum.map(values, fn _ -> struct.__struct__() end)], context)
    end
  end

  defp parts(source, [%{} | _] = maps, context), do: entries(source, maps, context)

  defp parts(source, [first | _] = tuples, context) when is_tuple(first) do
    for place <- 0..(tuple_size(first) - 1)//1,
        fact <- of("elem(#{source}, #{place})", Enum.map(tuples, &elem(&1, place)), context),
        do: fact
  end

  defp parts(source, [first | _] = lists, context) when length(first) > 0 do
    cond do
      fact = known_rows(source, lists, context) ->
        # What is loaded or selected beside the key.
        more =
          if match?([%{}], first),
            do: of("hd(#{source})", Enum.map(lists, &hd/1), context),
            else: []

        [fact | Enum.reject(more, &String.starts_with?(&1, "assert hd(#{source}).id =="))]

      text = literal(Enum.map(lists, &Enum.sort/1), context, :ordered) ->
        [equal("Enum.sort(#{source})", text)]

      true ->
        only = if length(first) == 1, do: of("hd(#{source})", Enum.map(lists, &hd/1), context)
        [equal("length(#{source})", length(first)) | List.wrap(only)]
    end
  end

  defp parts(_source, _values, _context), do: []

  defp errors(source, changesets) do
    reading =
      if Macro.Env.lookup_import(Attempt.environment(), {:errors_on, 1}) == [],
        do: &"Enum.sort(Keyword.keys(#{&1}.errors))",
        else: &"errors_on(#{&1})"

    errors = for it <- changesets, do: elem(Attempt.evaluate(reading.("it"), it: it), 0)
    text = if same?(errors), do: Schemas.source(hd(errors))

    if text && byte_size(text) <= @literal_bytes_max && not Probe.is_of_here?(text),
      do: [equal(reading.(source), text)],
      else: ["refute #{source}.valid?"]
  end

  defp entries(source, [first | _] = maps, context) do
    with nil <- literal(maps, context) do
      for key <- first |> Map.keys() |> Enum.sort() |> Enum.take(@fields_max),
          text <- List.wrap(literal([key], context)),
          Enum.all?(maps, &is_map_key(&1, key)),
          entry = if(text =~ ~r/^:[a-z]\w*$/, do: "#{source}.#{key}", else: "#{source}[#{text}]"),
          fact <- entry(entry, column(maps, key), key, key?(key), context),
          do: fact
    else
      text -> [equal(source, text)]
    end
  end

  defp entry(source, values, key, true = _is_assigned, context) do
    text = if Enum.all?(values, &is_nil/1), do: "nil", else: reference(values, key, context)
    for text <- List.wrap(text), do: equal(source, text)
  end

  defp entry(source, values, _key, false, context), do: of(source, values, context)

  # Which rows of the scenario a list holds, in whatever order.
  defp known_rows(source, [first | _] = lists, context) do
    found =
      for {name, [%schema{} | _] = rows} <- context.rows,
          key <- List.wrap(Schemas.key(schema)),
          Enum.all?(Enum.zip(lists, rows), fn {list, row} -> holds?(list, row, key) end),
          do: {key, "#{name}.#{key}"}

    if length(found) == length(first) and same?(Keyword.keys(found)) do
      keys =
        if is_map(hd(first)), do: "Enum.map(#{source}, & &1.#{elem(hd(found), 0)})", else: source

      list = "[#{Enum.join(Keyword.values(found), ", ")}]"

      if length(found) == 1,
        do: equal(keys, list),
        else: equal("Enum.sort(#{keys})", "Enum.sort(#{list})")
    end
  end

  defp holds?(list, %schema{} = row, key) do
    Enum.any?(list, fn
      %other{} when other != schema -> false
      %{} = map -> Map.get(map, key) == Map.get(row, key)
      value -> value == Map.get(row, key)
    end)
  end

  # What the database holds of it afterwards is told apart from the result.
  defp known_row(source, values, {name, key, rows}, context) do
    stored = at(context.runs, :after, name)
    usual = if Enum.all?(stored, &is_map/1), do: [rows, stored], else: [rows]
    [equal("#{source}.#{key}", "#{name}.#{key}") | fields(source, values, usual, context)]
  end

  # The fields that differ, in every run, from each of the `usual` rows.
  def fields(source, [%schema{} | _] = rows, usual, context) do
    facts =
      for field <-
            changed(rows, usual, Schemas.fields(schema) ++ schema.__schema__(:associations)),
          values = column(rows, field),
          not is_struct(hd(values), Ecto.Association.NotLoaded) do
        is_new = Enum.all?(column(hd(usual), field), &is_nil/1)

        with [] <- field("#{source}.#{field}", values, schema, field, context),
             do: if(is_new, do: ["assert #{source}.#{field}"], else: [])
      end

    facts |> List.flatten() |> Enum.take(@fields_max)
  end

  def changed(rows, usual, fields) do
    Enum.filter(fields, fn field ->
      Enum.all?(usual, fn others ->
        Enum.all?(Enum.zip(rows, others), fn {a, b} -> Map.get(a, field) != Map.get(b, field) end)
      end)
    end)
  end

  defp field(source, values, schema, field, context) do
    cond do
      Schemas.assigned?(schema, field) -> entry(source, values, field, true, context)
      text = literal(values, context, :ordered) -> [equal(source, text)]
      true -> of(source, values, context)
    end
  end
end
