defmodule Aiex.Bindings do
  @moduledoc """
  Describes the variables of an IEx shell for a model, by name and type.

  A shell often holds passwords and customer data, so strings and numbers are replaced by their types. Atoms, struct
  names, field names and string keys that look like field names (`"user_id"`) are kept.
  """

  @variables_max 50
  @depth_max 4
  @entries_max 30
  @line_chars_max 500

  @doc """
  Returns one line for each variable, for at most #{@variables_max} variables.

      iex> Aiex.Bindings.describe(cart: %{items: [1250, 300]}, password: "hunter2")
      ["cart :: %{items: [integer()]}", "password :: String.t()"]
  """
  @spec describe(keyword()) :: [String.t()]
  def describe(binding) do
    for {name, value} <- Enum.take(binding, @variables_max) do
      truncate("#{name} :: #{type(value, @depth_max)}")
    end
  end

  defp type(value, _depth) when is_atom(value), do: inspect(value)
  defp type(value, _depth) when is_integer(value), do: "integer()"
  defp type(value, _depth) when is_float(value), do: "float()"
  defp type(value, _depth) when is_pid(value), do: "pid()"

  defp type(value, _depth) when is_bitstring(value) do
    if is_binary(value) and String.valid?(value), do: "String.t()", else: "bitstring()"
  end

  defp type(value, _depth) when is_function(value) do
    "function/#{Function.info(value)[:arity]}"
  end

  defp type(_value, 0), do: "term()"
  defp type([], _depth), do: "[]"

  defp type([first | _] = list, depth) do
    if Keyword.keyword?(list),
      do: "[#{join(list, &field(&1, depth - 1))}]",
      else: "[#{type(first, depth - 1)}]"
  end

  defp type(tuple, depth) when is_tuple(tuple) do
    "{#{join(Tuple.to_list(tuple), &type(&1, depth - 1))}}"
  end

  defp type(%module{} = struct, depth) do
    "%#{inspect(module)}{#{fields(Map.from_struct(struct), depth - 1)}}"
  end

  defp type(map, depth) when is_map(map), do: "%{#{fields(map, depth - 1)}}"
  defp type(_port_or_reference, _depth), do: "term()"

  defp fields(map, depth) do
    map
    |> Enum.take(@entries_max)
    |> List.keysort(0)
    |> Enum.map(&field(&1, depth))
    |> Enum.uniq()
    |> Enum.join(", ")
  end

  defp field({key, value}, depth), do: "#{key(key, depth)} #{type(value, depth)}"

  defp key(key, _depth) when is_atom(key), do: Macro.inspect_atom(:key, key)

  defp key(key, depth) do
    if is_binary(key) and key =~ ~r/\A[a-z_]{1,32}\z/,
      do: "#{inspect(key)} =>",
      else: "#{type(key, depth)} =>"
  end

  defp join(entries, describe) do
    entries |> Enum.take(@entries_max) |> Enum.map_join(", ", describe)
  end

  defp truncate(line) do
    case String.split_at(line, @line_chars_max) do
      {line, ""} -> line
      {start, _rest} -> start <> "…"
    end
  end
end
