# What the code of a function says about fields and options: which it names, and with what values.
defmodule Aiex.Mentions do
  @moduledoc false
  alias Aiex.Schemas

  @comparisons [:==, :!=, :<, :<=, :>, :>=, :in]

  # `atoms`: all of them; `fields`: those read from a row, matched or set; `values`: by field,
  # as source; `options`: keys read from a keyword list; `writes`: it updates or deletes.
  def read(texts) do
    nodes =
      for text <- texts,
          {:ok, quoted} <- [Code.string_to_quoted(text, warnings: false, emit_warnings: false)],
          node <- Macro.prewalker(quoted),
          do: node

    pairs = Enum.flat_map(nodes, &pairs/1)
    atoms = nodes |> Enum.filter(&is_atom/1) |> Enum.uniq()
    called = for {{:., _, [{:__aliases__, _, _}, name]}, _, _} <- nodes, do: Atom.to_string(name)

    %{
      atoms: atoms,
      fields: Enum.uniq(Keyword.keys(pairs) ++ Enum.flat_map(nodes, &field/1)),
      values: for({field, value} <- pairs, text <- values(value), uniq: true, do: {field, text}),
      options: nodes |> Enum.flat_map(&option/1) |> Enum.uniq(),
      writes: Enum.any?(called, &String.starts_with?(&1, ["update", "delete"]))
    }
  end

  defp pairs({operator, _, [left, right]}) when operator in @comparisons,
    do: for(field <- field(left), do: {field, right})

  defp pairs({key, value}) when is_atom(key), do: [{key, value}]
  defp pairs(_node), do: []

  defp field({{:., _, [{_, _, context}, field]}, _, []}) when is_atom(context), do: [field]
  defp field(_node), do: []

  defp values({:^, _, [value]}), do: values(value)
  defp values(list) when is_list(list), do: Enum.flat_map(list, &values/1)

  defp values({:sigil_w, _, [{:<<>>, _, [words]}, modifiers]}) when is_binary(words) do
    words = String.split(words)
    values(if modifiers == ~c"a", do: Enum.map(words, &String.to_atom/1), else: words)
  end

  defp values(number) when is_integer(number), do: Enum.map([0, 1, -1], &"#{number + &1}")
  defp values(value) when is_atom(value) or is_binary(value), do: [Schemas.source(value)]
  defp values(_node), do: []

  defp option({{:., _, [Access, :get]}, _, [_, key]}) when is_atom(key), do: [key]

  defp option({{:., _, [{:__aliases__, _, [:Keyword]}, _]}, _, [_, key | _]}) when is_atom(key),
    do: [key]

  defp option(_node), do: []
end
