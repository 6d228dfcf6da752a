# What Ecto tells about a schema, and values for its fields, as source.
defmodule Aiex.Schemas do
  @moduledoc false
  @compile {:no_warn_undefined, Ecto.Enum}

  @moments %{
    date: ["~D[2001-02-03]", "~D[2091-02-03]"],
    time: ["~T[04:05:06]", "~T[16:05:06]"],
    time_usec: ["~T[04:05:06.000000]", "~T[16:05:06.000000]"],
    naive_datetime: ["~N[2001-02-03 04:05:06]", "~N[2091-02-03 04:05:06]"],
    naive_datetime_usec: ["~N[2001-02-03 04:05:06.000000]", "~N[2091-02-03 04:05:06.000000]"],
    utc_datetime: ["~U[2001-02-03 04:05:06Z]", "~U[2091-02-03 04:05:06Z]"],
    utc_datetime_usec: ["~U[2001-02-03 04:05:06.000000Z]", "~U[2091-02-03 04:05:06.000000Z]"]
  }
  @uuids [~s("00000000-0000-4000-8000-000000000001"), ~s("00000000-0000-4000-8000-000000000002")]

  def schema?(module),
    do: Code.ensure_loaded?(module) and function_exported?(module, :__schema__, 1)

  def table?(module), do: schema?(module) and module.__schema__(:source) != nil

  def row?(%module{__meta__: %{state: :loaded}}), do: table?(module)
  def row?(_value), do: false

  # `Shop.Orders.LineItem` is held by `line_item`.
  def variable(module), do: module |> Module.split() |> List.last() |> Macro.underscore()

  def key(schema), do: List.first(schema.__schema__(:primary_key))

  # Those that a caller may set: not the generated key, not the timestamps.
  def fields(schema) do
    key = with {field, _, _} <- schema.__schema__(:autogenerate_id), do: field
    generated = schema.__schema__(:autogenerate) ++ schema.__schema__(:autoupdate)
    generated = [key | Enum.flat_map(generated, &elem(&1, 0))]
    Enum.reject(schema.__schema__(:fields) ++ virtual(schema), &(&1 in generated))
  end

  def virtual(schema) do
    schema.__schema__(:virtual_fields)
  rescue
    FunctionClauseError -> []
  end

  # {foreign key, schema, its key} of each `belongs_to`.
  def parents(schema) do
    for name <- schema.__schema__(:associations),
        %{relationship: :parent} = parent <- [schema.__schema__(:association, name)],
        do: {parent.owner_key, parent.related, parent.related_key}
  end

  # Whether the database chooses the value.
  def assigned?(schema, field) do
    type(schema, field) in [:id, :binary_id] or field in schema.__schema__(:read_after_writes) or
      List.keymember?(parents(schema), field, 0)
  end

  def moment?(%module{}), do: module in [Date, Time, NaiveDateTime, DateTime]
  def moment?(_value), do: false

  def type(schema, field) do
    if field in virtual(schema),
      do: schema.__schema__(:virtual_type, field),
      else: schema.__schema__(:type, field)
  end

  def moment_field?(schema, field), do: is_map_key(@moments, type(schema, field))

  # A key that no row has.
  def missing_key(schema) do
    if type(schema, key(schema)) in [:id, :integer], do: "-1", else: hd(@uuids)
  end

  # Two or more that differ; none for a type of which nothing is known.
  def samples(schema, field) do
    case type(schema, field) do
      type when is_map_key(@moments, type) -> @moments[type]
      type when type in [:string, :binary] -> Enum.map(["some", "other"], &text(&1, field))
      type when type in [:binary_id, Ecto.UUID] -> @uuids
      :integer -> ["7", "8"]
      :float -> ["7.5", "8.5"]
      :decimal -> [~s|Decimal.new("7.5")|, ~s|Decimal.new("8.5")|]
      :boolean -> ["true", "false"]
      :map -> [~s(%{"key" => "some"}), ~s(%{"key" => "other"})]
      {:array, :string} -> [~s(["some"]), ~s(["other"])]
      {:array, :integer} -> ["[7]", "[8]"]
      {:array, _} -> []
      _ -> enumerated(schema, field)
    end
  end

  defp text(word, field) do
    name = Atom.to_string(field)

    cond do
      name =~ "email" -> ~s("#{word}@example.com")
      name =~ "url" -> ~s("https://example.com/#{word}")
      true -> inspect("#{word} #{name}")
    end
  end

  defp enumerated(schema, field) do
    Enum.map(Ecto.Enum.values(schema, field), &inspect/1)
  rescue
    _ -> []
  end

  def source(value) do
    options = [charlists: :as_lists, custom_options: [sort_maps: true]]
    inspect(value, [limit: :infinity, printable_limit: :infinity] ++ options)
  end

  # `a: 1, b: 2` of fields and sources.
  def pairs(fields), do: Enum.map_join(fields, ", ", fn {key, text} -> "#{key}: #{text}" end)
end
