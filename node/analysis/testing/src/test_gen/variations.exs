# Smaller and slightly different arguments for `Aiex.Search`, from a pool of values by kind.
defmodule Aiex.Variations do
  @moduledoc false

  @value_limit_bytes 2_000
  @number_max 10_000

  def value_limit_bytes, do: @value_limit_bytes
  def number_max, do: @number_max

  def smaller(text) when is_binary(text) do
    if String.valid?(text) and text != "" do
      letters = String.graphemes(text)
      half = div(length(letters), 2)
      without = for place <- 0..min(length(letters) - 1, 11), do: List.delete_at(letters, place)
      Enum.map([[], Enum.take(letters, half), Enum.drop(letters, half) | without], &Enum.join/1)
    else
      []
    end
  end

  def smaller(list) when is_list(list) and list != [] do
    if proper?(list), do: [[] | for(place <- 0..min(length(list) - 1, 11), do: List.delete_at(list, place))], else: []
  end

  def smaller(number) when is_integer(number) and abs(number) > 1,
    do: [0, 1, div(number, 10), div(number, 2)]

  def smaller(map) when is_map(map) and not is_struct(map), do: for({key, _} <- Enum.take(map, 12), do: Map.delete(map, key))
  def smaller(_), do: []

  # The next arguments: those of a call that led somewhere, with one or two of them replaced.
  def changed(subject, pool) do
    base = if subject.corpus == [] or chance(5), do: Enum.map(subject.columns, &any(&1, pool)), else: pick(subject.corpus)
    new = replaced(base, subject, pool)
    new = if length(base) > 1 and chance(3), do: replaced(new, subject, pool), else: new
    if :erlang.external_size(Enum.map(new, &elem(&1, 0))) <= @value_limit_bytes, do: new, else: base
  end

  defp replaced(arguments, subject, pool) do
    place = :rand.uniform(length(arguments)) - 1
    {value, written} = Enum.at(arguments, place)
    column = Enum.at(subject.columns, place)

    new =
      cond do
        written == nil and chance(2) -> {change(value, pool), nil}
        chance(2) -> any(column, pool)
        true -> any(Map.get(pool, kind(value), []), pool)
      end

    List.replace_at(arguments, place, new)
  end

  defp any([], pool), do: pool |> Map.values() |> pick() |> pick()
  defp any(arguments, _pool), do: pick(arguments)

  defp value(pool), do: pool |> Map.values() |> pick() |> Enum.filter(&(elem(&1, 1) == nil)) |> first(nil)

  defp of(pool, kind, default), do: pool |> Map.get(kind, []) |> Enum.filter(&(elem(&1, 1) == nil)) |> first(default)

  defp first([], default), do: default
  defp first(arguments, _default), do: arguments |> pick() |> elem(0)

  # Every part of a value has the same chance to be changed, however deep it stands.
  defp change(value, pool) do
    if :rand.uniform(size(value)) == 1, do: change_here(value, pool), else: change_inside(value, pool)
  end

  defp size(list) when is_list(list), do: if(proper?(list), do: Enum.reduce(list, 1, &(size(&1) + &2)), else: 1)
  defp size(tuple) when is_tuple(tuple), do: tuple |> Tuple.to_list() |> size()
  defp size(map) when is_map(map), do: map |> fields() |> Enum.reduce(1, &(size(Map.fetch!(map, &1)) + &2))
  defp size(_), do: 1

  defp fields(map), do: Map.keys(map) -- [:__struct__]

  defp change_inside(list, pool) when is_list(list) do
    place = list |> Enum.map(&size/1) |> place()
    List.update_at(list, place, &change(&1, pool))
  end

  defp change_inside(tuple, pool) when is_tuple(tuple),
    do: tuple |> Tuple.to_list() |> change_inside(pool) |> List.to_tuple()

  defp change_inside(map, pool) do
    fields = fields(map)
    field = Enum.at(fields, fields |> Enum.map(&size(Map.fetch!(map, &1))) |> place())
    Map.update!(map, field, &change(&1, pool))
  end

  # A place of a list, the larger the likelier.
  defp place(sizes) do
    Enum.reduce_while(sizes, {0, :rand.uniform(Enum.sum(sizes))}, fn size, {place, left} ->
      if left <= size, do: {:halt, place}, else: {:cont, {place + 1, left - size}}
    end)
  end

  defp change_here(text, pool) when is_binary(text) do
    word = of(pool, :text, "a")

    if String.valid?(text) do
      {left, right} = String.split_at(text, :rand.uniform(String.length(text) + 1) - 1)

      pick([
        word,
        text <> word,
        word <> text,
        left <> word <> right,
        left,
        right,
        left <> String.slice(right, 1..-1//1),
        left <> String.slice(word, 0, 1) <> right,
        left <> pick(["-", ".", "0", "1", " ", "_", "A", "e", "\n", ",", "/"]) <> right
      ])
      |> then(&if(&1 =~ ~r/\d{5}/, do: text, else: &1))
    else
      word
    end
  end

  # A large exponent keeps the machine busy for minutes, in a step that cannot be interrupted.
  defp change_here(number, pool) when is_integer(number) do
    [0, number + 1, number - 1, -number, number * 10, div(number, 2), of(pool, :number, 7), value(pool)]
    |> Enum.reject(&(is_number(&1) and abs(&1) > @number_max))
    |> pick()
  end

  defp change_here(number, _pool) when is_float(number), do: pick([-number, 0.0, number * 10, number / 4, trunc(number)])
  defp change_here(atom, pool) when is_atom(atom), do: if(chance(4), do: value(pool), else: of(pool, :atom, nil))

  defp change_here(list, pool) when is_list(list) do
    cond do
      not proper?(list) -> []
      list == [] -> pick([[value(pool)], [pair(pool)], of(pool, :keyword, []), of(pool, :list, [])])
      true -> change_list(list, pool)
    end
  end

  defp change_here(map, pool) when is_map(map) and not is_struct(map) do
    if map == %{} or chance(2),
      do: Map.put(map, of(pool, :atom, :a), value(pool)),
      else: Map.delete(map, map |> Map.keys() |> pick())
  end

  defp change_here(value, pool), do: of(pool, kind(value), value(pool))

  defp change_list(list, pool) do
    place = :rand.uniform(length(list)) - 1

    case :rand.uniform(5) do
      1 -> List.delete_at(list, place)
      2 -> [Enum.at(list, place) | list]
      3 -> Enum.reverse(list)
      4 -> of(pool, kind(list), [])
      5 -> if kind(list) == :keyword, do: [pair(pool) | list], else: [value(pool) | list]
    end
  end

  defp pair(pool), do: {of(pool, :atom, :a), value(pool)}

  defp pick(list), do: Enum.random(list)
  defp chance(one_in), do: :rand.uniform(one_in) == 1

  defp proper?(list), do: is_list(list) and List.improper?(list) == false

  def kind(%module{}), do: module
  def kind(value) when is_atom(value), do: :atom
  def kind(value) when is_number(value), do: :number
  def kind(value) when is_binary(value), do: :text
  def kind([{key, _} | _]) when is_atom(key), do: :keyword
  def kind(value) when is_list(value), do: :list
  def kind(value) when is_map(value), do: :map
  def kind(value) when is_tuple(value), do: :tuple
  def kind(value) when is_function(value), do: :function
  def kind(_), do: :other
end
