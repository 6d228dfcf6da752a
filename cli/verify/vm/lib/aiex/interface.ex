defmodule Aiex.Interface do
  @moduledoc "All of a compiled module that the compilation of other files can have seen."

  @doc "Compares two versions of a module. `ran` are its functions that ran at compile time."
  @spec same?(binary(), binary(), [{atom(), arity()}] | :unknown) :: boolean()
  def same?(old, new, ran), do: ran != :unknown and of(old, ran) === of(new, ran)

  defp of(beam, ran) do
    with {:ok, {_, chunks}} <- :beam_lib.chunks(beam, [:attributes, :exports]),
         {:ok, info, specs} <- Aiex.PrivateApi.debug_info(beam),
         # Mix consolidates protocols, and a NIF cannot be loaded twice
         false <-
           Keyword.has_key?(chunks[:attributes], :__protocol__) or
             Keyword.has_key?(info.attributes, :on_load) do
      names = Enum.map(ran, &source_name/1) -- ["__info__", "module_info", "module_info"]
      # coverage does not show what is inlined
      all? =
        names != [] and Enum.any?(info.compile_opts, &(&1 == :inline or match?({:inline, _}, &1)))

      code =
        for {{name, _} = head, kind, _, clauses} <- info.definitions,
            all? or kind in [:defmacro, :defmacrop] or "#{name}" in ["__struct__" | names],
            into: %{},
            do:
              {head,
               for({_, arguments, guards, body} <- clauses, do: bare([arguments, guards, body]))}

      %{
        code: code,
        exports: chunks[:exports],
        attributes: Keyword.delete(chunks[:attributes], :vsn),
        declared: Map.take(info, [:struct, :deprecated, :compile_opts]),
        specs: specs |> Enum.map(&:erl_parse.map_anno(fn _ -> 0 end, &1)) |> Enum.sort(),
        docs: docs(beam)
      }
    else
      _unlike_any_other -> make_ref()
    end
  end

  # `total` for `-total/1-fun-0-`.
  defp source_name({name, _arity}) do
    case Regex.run(~r{^-(?:inlined-)?(.+?)/\d}, "#{name}") do
      [_, outer] -> outer
      nil -> "#{name}"
    end
  end

  # Without lines. Macros write the keys of a map in an order that differs between VMs.
  defp bare(code) do
    Macro.postwalk(code, fn
      {:%{}, _, pairs} when is_list(pairs) ->
        {:%{}, [], if(Keyword.keyword?(pairs), do: List.keysort(pairs, 0), else: pairs)}

      {form, meta, arguments} when is_list(meta) ->
        {form, Keyword.take(meta, [:version, :no_parens, :super]), arguments}

      other ->
        other
    end)
  end

  defp docs(beam) do
    case :beam_lib.chunks(beam, [~c"Docs"]) do
      {:ok, {_, [{_, bytes}]}} ->
        {:docs_v1, _, _, _, text, _, entries} = :erlang.binary_to_term(bytes)
        {text, Map.new(entries, fn {head, _, _, text, _} -> {head, text} end)}

      _none ->
        nil
    end
  end
end
