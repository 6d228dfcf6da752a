defmodule Aiex.IEx do
  @moduledoc """
  Helpers for IEx. In `.iex.exs`, which `mix aiex.install` writes:

      import_if_available(Aiex.IEx)

  Then:

      ai_explain Shop.Cart
      ai_explain &Shop.Cart.total/1
      ai_complete "Shop.Cart.to"
      ai_test Shop.Cart
      ai_ask "who calls Shop.Cart.total/1?"

  The helpers read the project's sources from disk, and use this VM's modules for code outside the project. The `aiex`
  executable starts on first use, in the current directory, and exits with the VM or after ten idle minutes.
  """

  alias Aiex.{Bindings, Client, Completion, Console, Documentation, Error, Target}

  # What a name that the project does not have is refused with.
  @unknown ["invalid_argument", "not_found"]
  # The program leaves after this time without a question.
  @idle_ms 600_000

  @doc """
  Explains a module, a function, a file or a piece of code.

  Accepts a module, a capture (`&Shop.Cart.total/1`), or a string with a name, a path (optionally with a line) or code.
  For modules outside the project, it shows their documentation.
  """
  @spec ai_explain(module() | function() | String.t()) :: atom()
  def ai_explain(target) do
    with {:ok, target} <- Target.of(target), do: explain(target), else: (error -> show(error))
  end

  defp explain({:code, code}),
    do: show(ask("ask", %{text: "Explain this Elixir code:\n\n" <> code}))

  defp explain({:named, name}) do
    with {:error, %Error{code: code}} = missing when code in @unknown <-
           ask("explain_code", %{target: name}) do
      case Documentation.of(name) do
        nil -> show(missing)
        text -> show({:ok, %{text: text}})
      end
    else
      answer -> show(answer)
    end
  end

  @doc """
  Writes tests for a module or a file, runs them in a sandbox, and shows those that pass.

  Pass `write: true` to save them in the project.
  """
  @spec ai_test(module() | function() | String.t(), keyword()) :: atom()
  def ai_test(target, options \\ []) do
    change = if options[:write], do: %{yes: true}, else: %{dry_run: true}

    case Target.of(target) do
      {:ok, {:named, name}} ->
        # Tests are written for the module of a function.
        module = String.replace(name, ~r/\.[\w?!]+\/\d+\z/, "")
        show(ask("create_tests", Map.put(change, :target, module)))

      {:ok, {:code, _}} ->
        hint = "pass a module or a file of the project"

        show(
          {:error,
           %Error{code: "usage", message: "cannot generate tests for a snippet", hint: hint}}
        )

      error ->
        show(error)
    end
  end

  @doc """
  Completes a name or a piece of code.

      ai_complete "Shop.Cart.to"
      ai_complete "def total(cart) do"

  A module or function name at the end is completed from the project's sources and the modules of this VM, without a
  model. Any other code goes to the model, with the names and types of the shell's variables (see `Aiex.Bindings`).

  This is a macro so that it can read those variables. Called without `import` or `require`, it sends none.
  """
  @spec ai_complete(Macro.t()) :: Macro.t()
  defmacro ai_complete(code) do
    quote do: Aiex.IEx.__complete__(unquote(code), binding())
  end

  # Up to 0.2, `ai_complete/1` was a function, and a function cannot share a macro's name.
  # Erlang's error handler sends calls of that function here.
  @doc false
  @spec unquote(:"$handle_undefined_function")(atom(), [term()]) :: atom()
  def unquote(:"$handle_undefined_function")(name, arguments) do
    case {name, arguments} do
      {:ai_complete, [code]} -> __complete__(code, [])
      _ -> :error_handler.raise_undef_exception(__MODULE__, name, arguments)
    end
  end

  @doc false
  @spec __complete__(String.t(), keyword()) :: atom()
  def __complete__(code, binding) when is_binary(code) do
    case Completion.of(code, sources(), Keyword.keys(binding)) do
      {:ok, []} -> show({:ok, %{text: "No module or function name starts with this."}})
      {:ok, candidates} -> candidates |> Enum.each(&candidate/1) |> quiet()
      :no_name -> show(ask("ask", %{text: completion_prompt(code, binding)}))
    end
  end

  defp completion_prompt(code, []) do
    "Complete this Elixir code. Answer with the code alone:\n\n" <> code
  end

  defp completion_prompt(code, binding) do
    variables = Enum.join(Bindings.describe(binding), "\n")

    "These variables are bound in my IEx shell, shown with their types:\n\n" <>
      variables <> "\n\n" <> completion_prompt(code, [])
  end

  defp candidate({call, ""}), do: IO.puts(call)

  defp candidate({call, about}) do
    IO.puts(IO.ANSI.format([call, "  ", :faint, about]))
  end

  @doc "Asks a question or gives an instruction. File changes need your approval."
  @spec ai_ask(String.t()) :: atom()
  def ai_ask(text) when is_binary(text), do: show(ask("ask", %{text: text}))

  # Functions by module, from the sources; none when they cannot be read.
  defp sources do
    case ask("analyze_code", %{path: "."}, fn _event -> "no" end) do
      {:ok, %{result: %{"modules" => modules}}} ->
        Map.new(modules, fn module ->
          {module["module"], Enum.map(module["functions"], &{&1["name"], &1["arity"]})}
        end)

      _ ->
        %{}
    end
  end

  defp ask(method, params, on_event \\ Console.handler()) do
    options = [
      name: Aiex.IEx.Client,
      text: true,
      color: IO.ANSI.enabled?(),
      questions: true,
      idle_ms: @idle_ms
    ]

    with {:ok, client} <- Client.start(options) do
      answer = Client.request(client, method, params, on_event: on_event)
      Console.rest()
      answer
    end
  end

  defp show({:ok, %{text: text}}) do
    if IO.ANSI.enabled?() do
      IO.ANSI.Docs.print(text, "text/markdown", width: width())
    else
      IO.puts(String.trim_trailing(text))
    end

    quiet(:ok)
  end

  defp show({:error, %Error{} = error}) do
    IO.puts(:stderr, IO.ANSI.format([:red, Exception.message(error)]))
    quiet(:error)
  end

  defp width do
    case :io.columns() do
      {:ok, columns} -> min(columns, 100)
      _ -> 80
    end
  end

  # IEx does not print this value.
  defp quiet(_), do: IEx.dont_display_result()
end
