# Exchanges single functions of a loaded module, which takes milliseconds where the whole module takes seconds.
#
# The module is loaded in a form that asks at every call whether the function has a stand-in. A stand-in is a module of
# its own, compiled in the environment of the original. A function takes part only if, unchanged, it compiles to the same
# code there.
defmodule Aiex.Exchange do
  @moduledoc false

  # How the open form is compiled: it need not be fast, and its code is compared with nothing.
  @options [:binary, :export_all, :nowarn_export_all, :no_copt, :no_ssa_opt, :no_bsm_opt, :no_type_opt, :no_postopt]
  @stand_in :"Elixir.Aiex.Exchange.StandIn"

  # functions: {module, name, smallest arity, largest arity} in order; the first has the number 1. Gives the binaries of
  # the plain modules, too.
  def open(path, source, functions) do
    # Each file has its own switch: the numbers of its functions are those of other files, too.
    switch = String.to_atom("Aiex.Exchange " <> Integer.to_string(:erlang.unique_integer([:positive])))
    :persistent_term.put(switch, :atomics.new(1, []))
    quoted = source |> Code.string_to_quoted!(file: Path.expand(path)) |> observed()
    binaries = Code.compile_quoted(quoted, Path.expand(path))

    modules =
      for {module, binary} <- binaries, into: %{} do
        {environment, attributes} = :persistent_term.get({__MODULE__, module}, {nil, %{}})
        macros = :persistent_term.get({__MODULE__, :macros, module}, [])
        {module, %{forms: forms(module, binary), environment: environment, attributes: attributes, macros: macros}}
      end

    numbered =
      for {{module, name, low, high}, number} <- Enum.with_index(functions, 1),
          arity <- low..high,
          do: {{module, name, arity}, number}

    numbers = Map.new(numbered)

    opened =
      for {module, %{forms: forms}} <- modules,
          do: {module, load(module, Enum.flat_map(forms, &asking(&1, module, numbers, switch)))}

    for {module, binary} <- opened, not is_binary(binary), do: throw({:no_binary, module})
    {:ok, binaries, %{modules: modules, functions: List.to_tuple(functions), opened: opened, switch: switch}}
  rescue
    _ -> :error
  catch
    _, _ -> :error
  end

  # Gives the checksum of the stand-in's code.
  def compile(exchange, number, text) do
    {module, name, low, high} = elem(exchange.functions, number - 1)
    %{forms: forms, environment: environment} = original = Map.fetch!(exchange.modules, module)

    own =
      for {:function, _, function, arity, _} <- forms, function != name or arity not in low..high, do: {function, arity}

    known = for {_, _, [head | _]} <- original.macros, do: name(head)
    macros = Enum.reject(module.__info__(:macros), &(elem(&1, 0) in known))
    imports = [functions: [{module, own} | environment.functions], macros: [{module, macros} | environment.macros]]
    environment = struct!(environment, [module: nil, lexical_tracker: nil] ++ imports)
    {:module, _, binary, _} = Module.create(@stand_in, body(text, module, original), environment)
    {:ok, binary}
  rescue
    _ -> :error
  catch
    _, _ -> :error
  end

  # Whether the unchanged function can be exchanged at all.
  def fits?(exchange, number, binary) do
    {module, name, low, high} = elem(exchange.functions, number - 1)

    functions = fn forms ->
      for {:function, _, ^name, arity, _} = form <- forms, arity in low..high, do: plain(form, module)
    end

    functions.(exchange.modules[module].forms) == functions.(forms(@stand_in, binary))
  end

  def start(exchange, number), do: :atomics.put(:persistent_term.get(exchange.switch), 1, number)
  def stop(exchange), do: start(exchange, 0)

  # Every module tells its environment, attributes and macros at its end.
  defp observed(quoted) do
    Macro.prewalk(quoted, fn
      {:defmodule, meta, [name, [{key, body}]]} ->
        {:defmodule, meta, [name, [{key, {:__block__, [], [body, tell(body)]}}]]}

      other ->
        other
    end)
  end

  defp tell(body) do
    parts = with {:__block__, _, parts} <- body, do: parts

    macros =
      for {kind, _, arguments} = macro <- List.wrap(parts),
          kind in [:defguard, :defguardp] or (kind in [:defmacro, :defmacrop] and length(arguments) == 2),
          do: macro

    quote do
      names = Module.attributes_in(__MODULE__)
      attributes = Map.new(names, &{&1, Module.get_attribute(__MODULE__, &1)})
      :persistent_term.put({unquote(__MODULE__), __MODULE__}, {__ENV__, attributes})
      :persistent_term.put({unquote(__MODULE__), :macros, __MODULE__}, unquote(Macro.escape(macros)))
    end
  end

  defp forms(module, binary) do
    {:ok, {_, [debug_info: {:debug_info_v1, backend, data}]}} = :beam_lib.chunks(binary, [:debug_info])
    {:ok, forms} = backend.debug_info(:erlang_v1, module, data, [])
    forms
  end

  defp load(module, forms) do
    with {:ok, ^module, binary} <- :compile.forms(forms, @options),
         :code.purge(module),
         {:module, ^module} <- :code.load_binary(module, ~c"exchange", binary),
         do: binary
  end

  # f(A) -> case atomics:get(…, 1) of Number -> 'StandIn':f(A); _ -> 'f original'(A) end
  defp asking({:function, at, name, arity, clauses} = form, module, numbers, switch) do
    case numbers do
      %{{^module, ^name, ^arity} => number} ->
        original = :"#{name} original"
        variables = for n <- Enum.take(1..255, arity), do: {:var, at, :"A#{n}"}

        remote = fn module, name, arguments ->
          {:call, at, {:remote, at, {:atom, at, module}, {:atom, at, name}}, arguments}
        end

        asked = remote.(:atomics, :get, [remote.(:persistent_term, :get, [{:atom, at, switch}]), {:integer, at, 1}])

        answers = [
          {:clause, at, [{:integer, at, number}], [], [remote.(@stand_in, name, variables)]},
          {:clause, at, [{:var, at, :_}], [], [{:call, at, {:atom, at, original}, variables}]}
        ]

        [
          {:function, at, name, arity, [{:clause, at, variables, [], [{:case, at, asked, answers}]}]},
          {:function, at, original, arity, clauses}
        ]

      _ ->
        [form]
    end
  end

  defp asking(form, _module, _numbers, _switch), do: [form]

  defp body(text, module, original) do
    {:__block__, _, parts} = Code.string_to_quoted!("nil\n" <> text)
    definitions = for {kind, meta, arguments} <- parts, kind in [:def, :defp], do: {:def, meta, arguments}
    names = for {_, _, [head | _]} <- original.macros, do: name(head)
    {_, uses_macro} = Macro.prewalk(definitions, false, &{&1, &2 or (is_tuple(&1) and elem(&1, 0) in names)})
    definitions = if uses_macro, do: original.macros ++ definitions, else: definitions

    {definitions, read} =
      Macro.prewalk(definitions, [], fn
        {:__MODULE__, _, context}, read when is_atom(context) -> {module, read}
        {:@, _, [{attribute, _, context}]} = node, read when is_atom(context) -> {node, [attribute | read]}
        node, read -> {node, read}
      end)

    set =
      for attribute <- Enum.uniq(read) do
        value = original.attributes |> Map.get(attribute) |> Macro.escape()
        quote(do: Module.put_attribute(__MODULE__, unquote(attribute), unquote(value)))
      end

    {:__block__, [], set ++ definitions}
  end

  defp name({:when, _, [head | _]}), do: name(head)
  defp name({name, _, _}), do: name

  # Without places, and with calls to the module as calls inside it.
  defp plain(form, module) do
    fn _ -> 0 end |> :erl_parse.map_anno(form) |> inner(module)
  end

  defp inner({:remote, 0, {:atom, 0, module}, function}, module), do: function

  defp inner({:function, {:atom, 0, module}, {:atom, 0, name}, {:integer, 0, arity}}, module),
    do: {:function, name, arity}

  defp inner(tuple, module) when is_tuple(tuple), do: tuple |> Tuple.to_list() |> inner(module) |> List.to_tuple()
  defp inner([head | tail], module), do: [inner(head, module) | inner(tail, module)]
  defp inner(other, _module), do: other
end
