defmodule Aiex.Completion do
  @moduledoc """
  Completes module and function names, from this VM and from the project's sources, which need not compile.

  It never calls a model. For code that does not end in a name to complete, it returns `:no_name`.
  """

  alias Aiex.Documentation

  @shown_max 30

  @definitions ~w(def defp defmacro defmacrop defguard defguardp defdelegate defmodule defprotocol)
  # Reserved words, and the macros that read like them.
  @keywords @definitions ++
              ~w(do end else rescue catch after fn when in and or not true false nil
                 case cond if unless for with try receive quote raise
                 alias import require use defimpl defstruct defexception)

  @typedoc "Functions of the project's sources by module, as name and arity."
  @type sources :: %{optional(String.t()) => [{String.t(), arity()}]}

  @typedoc "A completion and its one-line description."
  @type candidate :: {String.t(), String.t()}

  @doc """
  Returns the completions of the name at the end of `code`.

  Returns `:no_name` when the code ends in anything else: an operator, a keyword, a comment, a string, a name that is
  being declared, or one of the bound `variables`. So does longer code whose last word has no completions.

      iex> {:ok, [{"Enum.map_intersperse(enumerable, separator, mapper)", _}]} = Aiex.Completion.of("x = Enum.map_i")
      iex> Aiex.Completion.of("Shop.Ca", %{"Shop.Cart" => [], "Shop.Price" => []})
      {:ok, [{"Shop.Cart", "module"}]}
      iex> Aiex.Completion.of("tot", %{"Shop.Cart" => [{"total", 1}]})
      {:ok, [{"Shop.Cart.total/1", ""}]}
      iex> Aiex.Completion.of("x = ")
      :no_name
      iex> Aiex.Completion.of("def total(cart) do")
      :no_name
  """
  @spec of(String.t(), sources(), [atom()]) :: {:ok, [candidate()]} | :no_name
  def of(code, sources \\ %{}, variables \\ []) do
    with true <- ends_in_code?(code) and not names_definition?(code),
         {:ok, found} <- candidates(code, sources, variables),
         true <- found != [] or only_name?(code) do
      {:ok, found}
    else
      _ -> :no_name
    end
  end

  # `Code.Fragment` does not recognise comments and strings. The tokenizer does: it rejects a
  # backtick everywhere else. The second backtick ends the parse after a comment.
  defp ends_in_code?(code) do
    last_line = length(String.split(code, "\n"))

    case Code.string_to_quoted(code <> " `\n`") do
      {:error, {location, _message, token}} -> location[:line] == last_line and token =~ "`"
      {:ok, _} -> false
    end
  end

  defp names_definition?(code), do: code =~ ~r/\b(#{Enum.join(@definitions, "|")})\s+[\w.]*\z/

  defp names_parameter?(code) do
    code =~ ~r/\b(def\w*\s+[\w?!]+\([^)]*|fn\b((?!->).)*|(for|with)\s+\w+)\z/
  end

  defp only_name?(code), do: String.trim(code) =~ ~r/\A:?[\w.?!]+[(\/]?\z/u

  defp candidates(code, sources, variables) do
    case Code.Fragment.cursor_context(code) do
      {:alias, name} when is_list(name) ->
        {:ok, modules(to_string(name), sources)}

      {kind, {inside, module}, name}
      when kind in [:dot, :dot_arity, :dot_call] and inside in [:alias, :unquoted_atom] and
             is_list(module) ->
        module = if inside == :alias, do: to_string(module), else: ":#{module}"
        {:ok, offered(kind, module, to_string(name), sources)}

      {:local_or_var, name} ->
        name = to_string(name)
        complete? = name in @keywords or name in Enum.map(variables, &Atom.to_string/1)
        if complete? or names_parameter?(code), do: :no_name, else: {:ok, anywhere(name, sources)}

      _ ->
        :no_name
    end
  end

  # The arguments of a function, once its name is written.
  defp offered(:dot_call, module, name, sources) do
    of_name = ~r/\.#{Regex.escape(name)}[(\/]/
    Enum.filter(functions(module, name, sources), fn {call, _} -> call =~ of_name end)
  end

  defp offered(_, module, "", sources) do
    shown(functions(module, "", sources) ++ modules(module <> ".", sources))
  end

  defp offered(_, module, start, sources), do: shown(functions(module, start, sources))

  defp modules(start, sources) do
    loadable =
      for {name, _, _} <- :code.all_available(),
          "Elixir." <> name <- [to_string(name)],
          String.starts_with?(name, start),
          do: name

    written = Enum.filter(Map.keys(sources), &String.starts_with?(&1, start))
    (loadable ++ written) |> Enum.uniq() |> Enum.sort() |> Enum.map(&{&1, "module"}) |> shown()
  end

  defp functions(module, start, sources) do
    written =
      for {name, arity} <- Map.get(sources, module, []),
          do: {name, "#{module}.#{name}/#{arity}", ""}

    known = if written == [], do: compiled(module), else: written

    for {name, call, about} <- known, String.starts_with?(name, start), do: {call, about}
  end

  defp compiled(name) do
    for function <- Documentation.functions(name) do
      {function.name, "#{name}.#{function.signature}", function.about}
    end
  end

  defp anywhere(start, sources) do
    found =
      for {module, functions} <- sources,
          {name, arity} <- functions,
          String.starts_with?(name, start),
          do: {"#{module}.#{name}/#{arity}", ""}

    found |> Enum.sort() |> shown()
  end

  defp shown(candidates), do: Enum.take(candidates, @shown_max)
end
