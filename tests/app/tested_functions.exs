# An ExUnit formatter that prints, for facts.py, the functions that the tests may edit and rename.
# It asks the VM and the compiler, not Aiex, what the suite runs and who calls it.
defmodule TestedFunctions do
  use GenServer

  @impl true
  def init(_options) do
    modules = Application.spec(Mix.Project.config()[:app], :modules)
    :code.ensure_modules_loaded(modules)
    for module <- modules, do: :erlang.trace_pattern({module, :_, :_}, true, [:call_count])
    {:ok, modules}
  end

  @impl true
  def handle_cast({:suite_finished, _times}, modules) do
    modules = Enum.filter(modules, &String.starts_with?(source(&1), Path.expand("lib") <> "/"))
    called = modules |> Enum.flat_map(&remote_calls/1) |> MapSet.new()
    exports = Enum.flat_map(modules, & &1.module_info(:exports))
    names = exports |> Keyword.keys() |> Enum.frequencies()

    # A name that several modules export may be called through a variable, which no rename follows.
    for module <- modules,
        {name, arity} <- module.module_info(:exports) -- callbacks(module),
        names[name] == 1 and {module, name} in called,
        {:call_count, calls} <- [:erlang.trace_info({module, name, arity}, :call_count)],
        is_integer(calls) and calls > 0,
        [clause] <- [clauses(module, name)],
        line = clause[:do][:line] do
      fields = [calls, inspect(module), name, arity, source(module), line, clause[:column]]
      IO.puts(Enum.join(["\nfact", "function" | fields], "\t"))
    end

    {:noreply, modules}
  end

  # Hundreds of facts would hide the failure.
  def handle_cast({:test_finished, %{state: {failure, _}}}, _modules)
      when failure in [:failed, :invalid],
      do: {:noreply, []}

  def handle_cast(_event, modules), do: {:noreply, modules}

  defp source(module), do: to_string(module.module_info(:compile)[:source])

  defp callbacks(module) do
    for {:behaviour, behaviours} <- module.module_info(:attributes),
        behaviour <- behaviours,
        callback <- behaviour.behaviour_info(:callbacks),
        do: callback
  end

  defp remote_calls(module) do
    case :beam_lib.chunks(:code.which(module), [:debug_info]) do
      {:ok, {_, [debug_info: {_, _, {:elixir_v1, %{definitions: definitions}, _}}]}} ->
        for {_function, _kind, _meta, clauses} <- definitions,
            {_meta, _arguments, _guards, body} <- clauses,
            {:., _, [callee, name]} <- Macro.prewalker(body),
            is_atom(callee) and source_differs?(callee, module),
            do: {callee, name}

      _without_debug_info ->
        []
    end
  end

  defp source_differs?(callee, caller),
    do: :erlang.module_loaded(callee) and source(callee) != source(caller)

  defp clauses(module, name) do
    text = File.read!(source(module))
    tree = Code.string_to_quoted!(text, token_metadata: true, columns: true)
    for {:def, meta, [head | _]} <- Macro.prewalker(tree), name(head) == name, do: meta
  end

  defp name({:when, _, [head | _]}), do: name(head)
  defp name({name, _, _}), do: name
end

# `mix run` loads this file, and the alias `test` may need that task too.
Mix.Task.reenable("run")
