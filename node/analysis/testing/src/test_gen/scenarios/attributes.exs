# Maps of attributes for a schema: a valid one, as its fixture fills a row, and ones that differ
# from it in a way that a changeset may mind. Each is {fields with sources, steps, words}.
defmodule Aiex.Attributes do
  @moduledoc false
  alias Aiex.{Fixtures, Schemas}

  @fields_max 12

  def of(schema, mentions) do
    all = Schemas.fields(schema)
    named = Enum.filter(all, &(&1 in mentions.atoms))
    fields = Enum.take(if(named == [], do: all, else: named), @fields_max)
    parents = Enum.filter(Schemas.parents(schema), &(elem(&1, 0) in fields))
    links = Enum.flat_map(parents, &List.wrap(Fixtures.link(&1)))
    steps = Enum.flat_map(links, &elem(&1, 1))
    own = Enum.reject(fields, &Schemas.assigned?(schema, &1))
    usual = for field <- own, source <- List.wrap(usual(schema, field)), do: {field, source}
    valid = usual ++ Enum.map(links, &elem(&1, 0))
    other = for {field, source} <- valid, do: {field, other(schema, field, source) || source}

    [
      {other, steps, "valid attributes"},
      {valid, steps, "valid attributes"},
      {for({field, _} <- valid, do: {field, "nil"}), [], "blank attributes"}
    ] ++ taken(schema, valid, steps) ++ odd(schema, valid, steps) ++ [{[], [], "no attributes"}]
  end

  # The fixture's value without the number that makes it unique, else one of the type.
  defp usual(schema, field) do
    values = for row <- Fixtures.samples(schema), do: row |> Map.fetch!(field) |> plain()

    case Enum.uniq(values) do
      [value] when value not in [nil, ""] -> Schemas.source(value)
      _ -> List.first(Schemas.samples(schema, field))
    end
  end

  defp plain(text) when is_binary(text),
    do: if(String.printable?(text), do: String.replace(text, ~r/-?\d+(?=@|$)/, ""))

  defp plain(value) when is_atom(value) or is_number(value), do: value
  defp plain(_value), do: nil

  def other(schema, field, source) do
    unless Schemas.assigned?(schema, field),
      do: schema |> Schemas.samples(field) |> Enum.reverse() |> Enum.find(&(&1 != source))
  end

  # The value that another row has already.
  defp taken(schema, valid, steps) do
    name = "existing_#{Schemas.variable(schema)}"

    for field <- Keyword.keys(valid) -- Schemas.virtual(schema),
        Schemas.type(schema, field) == :string,
        [_ | _] = row <- [Fixtures.steps(schema)] do
      row = List.update_at(row, -1, &put_elem(&1, 0, name))
      {replace(valid, field, "#{name}.#{field}"), steps ++ row, "a taken #{field}"}
    end
  end

  defp odd(schema, valid, steps) do
    for {field, _} <- valid, {source, words} <- edges(Schemas.type(schema, field)) do
      {replace(valid, field, source), steps, "#{words} #{field}"}
    end
  end

  defp edges(:string), do: [{~s("?"), "an odd"}, {~s|String.duplicate("a", 250)|, "a long"}]

  defp edges(type) when type in [:integer, :float, :decimal],
    do: [{"-1", "a negative"}, {"0", "zero"}]

  defp edges(:id), do: [{"-1", "an unknown"}]
  defp edges(_type), do: []

  defp replace(fields, field, source), do: List.keyreplace(fields, field, 0, {field, source})
end
