defmodule Aiex.Documentation do
  @moduledoc """
  Reads the documentation of compiled modules, for code outside the project.
  """

  @doc """
  Returns Markdown for `Module` or `Module.function/arity`, or `nil` if this VM cannot load it.

      iex> Aiex.Documentation.of("Enum.reverse/1") |> String.split("\\n") |> hd()
      "# Enum.reverse(enumerable)"

      iex> Aiex.Documentation.of("No.Such.Module")
      nil
  """
  @spec of(String.t()) :: String.t() | nil
  def of(name) do
    case Regex.run(~r/\A(:?[\w.]+?)(?:\.([\w?!]+)\/(\d+))?\z/, name) do
      [_, module] ->
        module |> module() |> about_module()

      [_, module, function, arity] ->
        module |> module() |> about(function, String.to_integer(arity))

      nil ->
        nil
    end
  end

  @doc """
  Lists a module's public functions and macros, each with its signature and summary.

      iex> [function | _] = Aiex.Documentation.functions("Enum")
      iex> function.signature
      "all?(enumerable)"

      iex> Aiex.Documentation.functions("No.Such.Module")
      []
  """
  @spec functions(String.t()) :: [
          %{name: String.t(), arity: arity(), signature: String.t(), about: String.t()}
        ]
  def functions(name) do
    case module(name) do
      nil -> []
      module -> offered(module)
    end
  end

  defp offered(module) do
    documented =
      for {{kind, name, arity}, _, signature, doc, _} <- docs(module),
          kind in [:function, :macro],
          doc != :hidden do
        %{
          name: Atom.to_string(name),
          arity: arity,
          signature: signature(signature, name, arity),
          about: first(doc)
        }
      end

    if documented == [],
      do: exported(module),
      else: Enum.sort_by(documented, &{&1.name, &1.arity})
  end

  defp exported(module) do
    for {name, arity} <- Enum.sort(exports(module)), name not in [:__info__, :module_info] do
      %{name: Atom.to_string(name), arity: arity, signature: "#{name}/#{arity}", about: ""}
    end
  end

  defp exports(module) do
    if function_exported?(module, :__info__, 1) do
      module.__info__(:functions) ++ module.__info__(:macros)
    else
      module.module_info(:exports)
    end
  end

  defp module(name) do
    # Only modules that exist have an atom already.
    module =
      case name do
        ":" <> name -> String.to_existing_atom(name)
        name -> String.to_existing_atom("Elixir." <> name)
      end

    if Code.ensure_loaded?(module), do: module
  rescue
    ArgumentError -> nil
  end

  defp about_module(nil), do: nil

  defp about_module(module) do
    offers = Enum.map_join(offered(module), "\n", &"  * `#{&1.signature}` #{&1.about}")
    Enum.join(["# #{inspect(module)}", text(module_doc(module)), "## Functions", offers], "\n\n")
  end

  defp about(nil, _function, _arity), do: nil

  defp about(module, function, arity) do
    found =
      Enum.find(docs(module), fn {{kind, name, of_arity}, _, _, _, _} ->
        kind in [:function, :macro] and Atom.to_string(name) == function and of_arity == arity
      end)

    with {{_, name, _}, _, signature, doc, _} <- found do
      "# #{inspect(module)}.#{signature(signature, name, arity)}\n\n#{text(doc)}"
    end
  end

  defp docs(module) do
    case Code.fetch_docs(module) do
      {:docs_v1, _, _, _, _, _, docs} -> docs
      {:error, _} -> []
    end
  end

  defp module_doc(module) do
    case Code.fetch_docs(module) do
      {:docs_v1, _, _, _, doc, _, _} -> doc
      {:error, _} -> :none
    end
  end

  defp signature([signature | _], _name, _arity), do: signature
  defp signature([], name, arity), do: "#{name}/#{arity}"

  defp text(%{"en" => text}) when is_binary(text), do: text
  defp text(_), do: "Not documented."

  defp first(%{"en" => text}) when is_binary(text) do
    text |> String.split(~r/\n\s*\n/, parts: 2) |> hd() |> String.replace("\n", " ")
  end

  defp first(_), do: ""
end
