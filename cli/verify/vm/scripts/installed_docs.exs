# Prints the documentation or the source of a module that ships with Elixir or OTP.
# usage: elixir installed_docs.exs MODULE =NAME ARITY true|false
defmodule Aiex.InstalledDocs do
  @moduledoc false

  def main([module, "=" <> name, arity, source]) do
    module =
      case module do
        ":" <> erlang -> String.to_atom(erlang)
        elixir -> Module.concat([elixir])
      end

    if :code.which(module) == :non_existing, do: System.halt(3)
    IO.puts("Elixir #{System.version()}, OTP #{System.otp_release()}")
    wanted = {name, if(arity != "", do: String.to_integer(arity))}
    IO.puts(if source == "true", do: source(module, wanted), else: docs(module, wanted))
  end

  defp docs(module, {"", _}) do
    case Code.fetch_docs(module) do
      {:docs_v1, _, _, format, doc, _, entries} ->
        names = for {{kind, n, a}, _, _, it, _} <- entries, it != :hidden, do: label(kind, n, a)
        Enum.join([text(doc, format), "Defines: " <> Enum.join(names, ", ")], "\n\n")

      {:error, _} ->
        "No documentation is installed. Exports: " <> exports(module)
    end
  end

  defp docs(module, wanted) do
    described =
      case Code.fetch_docs(module) do
        {:docs_v1, _, _, format, _, _, entries} ->
          for {{kind, name, arity}, _, heads, doc, notes} <- entries,
              fits?(wanted, name, arity, Map.get(notes, :defaults, 0)) do
            deprecated = for %{deprecated: why} <- [notes], do: "Deprecated: #{why}"
            lines = [label(kind, name, arity) | heads] ++ deprecated ++ [text(doc, format)]
            Enum.join(lines, "\n")
          end

        {:error, _} ->
          ["No documentation is installed. Exports: " <> exports(module)]
      end

    case specs(module, wanted) ++ described do
      [] -> "#{inspect(module)} has nothing of this name and arity. Exports: " <> exports(module)
      parts -> Enum.join(parts, "\n\n")
    end
  end

  defp fits?({name, arity}, found, most, defaults) do
    name == to_string(found) and (arity == nil or (arity <= most and arity >= most - defaults))
  end

  defp label(kind, name, arity) when kind in [:function, :macro], do: "#{name}/#{arity}"
  defp label(kind, name, arity), do: "#{kind} #{name}/#{arity}"

  defp exports(module) do
    Enum.map_join(module.module_info(:exports), ", ", fn {name, arity} ->
      case to_string(name) do
        "MACRO-" <> macro -> "#{macro}/#{arity - 1}"
        function -> "#{function}/#{arity}"
      end
    end)
  end

  defp text(%{"en" => text}, "text/markdown"), do: text
  defp text(%{"en" => html}, _format), do: flat(html)
  defp text(_, _), do: "It has no documentation."

  # the tree in which OTP before 27 keeps documentation
  defp flat(text) when is_binary(text), do: text
  defp flat(parts) when is_list(parts), do: Enum.map_join(parts, &flat/1)
  defp flat({tag, _, parts}) when tag in [:a, :code, :em, :i, :b, :strong], do: flat(parts)
  defp flat({_, _, parts}), do: flat(parts) <> "\n"

  defp specs(module, wanted) do
    signatures =
      for {label, fetched} <- [
            spec: Code.Typespec.fetch_specs(module),
            callback: Code.Typespec.fetch_callbacks(module)
          ],
          {:ok, all} <- [fetched],
          {{name, arity}, forms} <- all,
          fits?(wanted, name, arity, 0),
          form <- forms,
          do: "@#{label} #{Macro.to_string(Code.Typespec.spec_to_quoted(name, form))}"

    types =
      for {:ok, all} <- [Code.Typespec.fetch_types(module)],
          {kind, {name, _, arguments} = type} <- all,
          fits?(wanted, name, length(arguments), 0),
          do: "@#{kind} #{Macro.to_string(Code.Typespec.type_to_quoted(type))}"

    signatures ++ types
  end

  # From the compiled module, as many installations have no source files.
  defp source(module, {"", _}), do: "Name one of its functions: " <> exports(module)

  defp source(module, wanted) do
    with {_, beam, _} <- :code.get_object_code(module),
         {:ok, {_, [debug_info: {:debug_info_v1, backend, data}]}} <-
           :beam_lib.chunks(beam, [:debug_info]),
         [_ | _] = clauses <- clauses(backend, module, data, wanted) do
      Enum.join(["# As compiled: without comments, with macros expanded." | clauses], "\n")
    else
      [] -> "#{inspect(module)} has nothing of this name and arity. Exports: " <> exports(module)
      _ -> "This installation has no source of #{inspect(module)}; read its documentation."
    end
  end

  # A module names the backend that can read its debug information. Only Elixir's backend knows `:elixir_v1`.
  defp clauses(backend, module, data, wanted) do
    case backend.debug_info(:elixir_v1, module, data, []) do
      {:ok, %{definitions: all}} -> elixir_clauses(all, wanted)
      _unknown_format -> erlang_clauses(backend, module, data, wanted)
    end
  end

  defp elixir_clauses(definitions, wanted) do
    for {{name, arity}, kind, _, clauses} <- definitions,
        fits?(wanted, name, arity, 0),
        {_, arguments, guards, body} <- clauses do
      head = Enum.reduce(guards, {name, [], arguments}, &{:when, [], [&2, &1]})
      Macro.to_string({kind, [], [head, [do: body]]})
    end
  end

  defp erlang_clauses(backend, module, data, wanted) do
    with {:ok, forms} <- backend.debug_info(:erlang_v1, module, data, []) do
      for {:function, _, name, arity, _} = form <- forms,
          fits?(wanted, name, arity, 0),
          do: IO.chardata_to_string(:erl_pp.form(form))
    end
  end
end

Aiex.InstalledDocs.main(System.argv())
