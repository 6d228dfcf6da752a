# Another order of the keys of maps and sets, wherever a version of Erlang may choose it: `:maps` has a stand-in.
#
# Since Erlang/OTP 26 atoms as keys are in the order in which the atoms came up, not in that of their letters.
defmodule Aiex.MapOrder do
  @moduledoc false

  # Those of Elixir that go through maps for others; since 1.15 a `MapSet` is one of `:sets`.
  @elixir [:sets, Enum, Map, MapSet, Keyword, Stream, URI, Enumerable.Map, Enumerable.MapSet, Inspect.Map, Inspect.MapSet]
  # Up to this size keys are in order, numbers before atoms before others; that of larger ones is Erlang's own matter.
  @ordered_max 32

  # From now on the order of keys is another one wherever a version of Erlang may choose it: `:maps` has a stand-in.
  def turn do
    stand_ins =
      for {name, arity} <- :maps.module_info(:exports), name != :module_info do
        arguments = Macro.generate_arguments(arity, nil)
        quote do: def(unquote(name)(unquote_splicing(arguments)), do: unquote(__MODULE__).answer(unquote(name), unquote(arguments)))
      end

    Module.create(:mapz, stand_ins, Macro.Env.location(__ENV__))
    :persistent_term.put(__MODULE__, :os.getenv(~c"AIEX_KEY_ORDER") == ~c"asc")
    :code.unstick_mod(:sets)
    own = Mix.Project.build_path() |> Path.join("lib/*/ebin/*.beam") |> Path.wildcard()
    Enum.each(Enum.map(@elixir, &:code.which/1) ++ Enum.map(own, &String.to_charlist/1), &change/1)
  end

  # Only its calls: `:maps` may be a key of its own, too, as in Jason's options.
  defp change(file) do
    with {:ok, module, chunks} <- :beam_lib.all_chunks(file),
         {:ok, {_, [atoms: atoms]}} <- :beam_lib.chunks(file, [:atoms]),
         {maps, _} <- List.keyfind(atoms, :maps, 1),
         # what brings a library of its own is loaded when it is needed
         nil <- List.keyfind(atoms, :load_nif, 1) do
      {:ok, binary} = chunks |> Enum.map(&redirected(&1, maps, length(atoms) + 1)) |> :beam_lib.build_module()
      :code.load_binary(module, file, binary)
    end
  end

  # Since OTP 28 the count is negative, and lengths are written in another way.
  defp redirected({~c"AtU8" = kind, <<count::signed-32, names::binary>>}, _old, _new) when count < 0,
    do: {kind, <<count - 1::32, names::binary, 64, "mapz">>}

  defp redirected({~c"AtU8" = kind, <<count::32, names::binary>>}, _old, _new), do: {kind, <<count + 1::32, names::binary, 4, "mapz">>}

  defp redirected({~c"ImpT" = kind, <<count::32, calls::binary>>}, old, new),
    do: {kind, for(<<module::32, rest::64 <- calls>>, into: <<count::32>>, do: <<if(module == old, do: new, else: module)::32, rest::64>>)}

  defp redirected(chunk, _old, _new), do: chunk

  def answer(:to_list, [map]) when is_map(map), do: pairs(map)
  def answer(:keys, [map]), do: for({key, _} <- pairs(map), do: key)
  def answer(:values, [map]), do: for({_, value} <- pairs(map), do: value)
  def answer(:fold, [work, first, map]) when is_map(map), do: :lists.foldl(fn {key, value}, so_far -> work.(key, value, so_far) end, first, pairs(map))
  def answer(function, arguments), do: apply(:maps, function, arguments)

  defp pairs(map) when map_size(map) > @ordered_max, do: map |> :maps.to_list() |> :lists.reverse()

  defp pairs(map) do
    {numbers, others} = :lists.splitwith(&is_number(elem(&1, 0)), :maps.to_list(map))
    {atoms, others} = :lists.splitwith(&is_atom(elem(&1, 0)), others)
    atoms = :lists.keysort(1, atoms)
    numbers ++ if(:persistent_term.get(__MODULE__), do: atoms ++ others, else: :lists.reverse(atoms, others))
  end
end
