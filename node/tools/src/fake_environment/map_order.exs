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

  defp change(file) do
    with {:ok, module, chunks} <- :beam_lib.all_chunks(file),
         {first, [{kind, atoms} | others]} <- Enum.split_while(chunks, &(elem(&1, 0) != ~c"AtU8")),
         # what brings a library of its own is loaded when it is needed
         false <- atoms =~ "load_nif",
         changed when changed != atoms <- String.replace(atoms, [<<4, "maps">>, <<64, "maps">>], &(binary_part(&1, 0, 4) <> "z")) do
      {:ok, binary} = :beam_lib.build_module(first ++ [{kind, changed} | others])
      :code.load_binary(module, file, binary)
    end
  end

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
