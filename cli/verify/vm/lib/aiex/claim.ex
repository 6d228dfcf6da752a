defmodule Aiex.Claim do
  @moduledoc """
  Asks compiled modules whether a change keeps what it claims.

  A claim is a list of lines, like a diff of definitions:

      ["-def Shop.Cart.total/1", "+def Shop.Cart.sum/1", "-defmodule Shop.Old"]

  Call `watch/1` before the changed files are compiled, and `reasons/1` afterwards. In a VM that
  stays, the deleted modules must have been purged by then. No list of libraries is needed,
  because the modules and their behaviours know best.
  """

  @compile {:no_warn_undefined, Aiex.LibraryCalls}

  # The compiler's processes keep their notes in the environment of this application.
  @notes :aiex_claim

  @type reason :: %{file: Path.t(), position: pos_integer(), message: String.t()}

  @doc "Has the compiler note what no compiled module tells: which functions `use` brings, and from which line."
  @spec watch([String.t()]) :: :ok
  def watch(lines) do
    for {module, _} <- Application.get_all_env(@notes), do: Application.delete_env(@notes, module)

    for {_, _, module, _} <- parse(lines),
        do: Application.put_env(@notes, module, %{uses: [], brought: nil, injected: [], line: 1})

    Code.put_compiler_option(
      :tracers,
      Enum.uniq([__MODULE__ | Code.get_compiler_option(:tracers)])
    )
  end

  @doc "Returns what speaks against the claim. The list is empty when the claim holds."
  @spec reasons([String.t()]) :: [reason()]
  def reasons(lines), do: lines |> parse() |> Enum.flat_map(&against/1) |> Enum.uniq()

  @doc "Returns the modules that the claim removes and that no longer exist."
  @spec gone([String.t()]) :: [module()]
  def gone(lines) do
    for {"-", "defmodule", module, nil} <- parse(lines),
        not Code.ensure_loaded?(module),
        do: module
  end

  @doc "Names the libraries that a module uses, and that call a removed function's name on a module they are given."
  @spec doubts([String.t()]) :: [reason()]
  def doubts(lines) do
    for {"-", kind, module, {name, arity}} <- parse(lines),
        kind in ~w(def defdelegate),
        {used, _line} <- noted(module).uses,
        caller <- List.wrap(Aiex.LibraryCalls.caller(used, name, arity)) do
      called = "#{inspect(caller)} calls #{name}/#{arity} of a module that it is given"
      at(module, "#{called}, which may be #{inspect(module)}", used)
    end
    |> Enum.uniq_by(& &1.message)
  end

  @doc false
  @spec trace(term(), Macro.Env.t()) :: :ok
  def trace({:remote_macro, meta, used, :__using__, 1}, env),
    do: note(env.module, &%{&1 | uses: [{used, meta[:line] || env.line} | &1.uses]})

  def trace({:on_module, _binary, _}, env) do
    brought = if Module.open?(env.module), do: Module.overridables_in(env.module), else: []

    note(
      env.module,
      &%{&1 | brought: &1.brought || brought, injected: injected(env, &1.uses), line: env.line}
    )
  end

  # What a library makes overridable after the module's body is the module's own function, which it wraps.
  def trace({:remote_macro, _meta, library, name, 1}, %{module: module, function: nil})
      when module != nil do
    note(module, fn known ->
      if known.brought == nil and Module.open?(module) and
           {library, name} in Module.get_attribute(module, :before_compile),
         do: %{known | brought: Module.overridables_in(module)},
         else: known
    end)
  end

  def trace(_event, _env), do: :ok

  # Returns the functions that have clauses from `use` or `@before_compile`. A function is
  # `:shared` if the module has written some of its clauses, too.
  defp injected(%{module: module} = env, uses) do
    lines = [env.line | Keyword.values(uses)]
    injected? = fn {meta, _, _, _} -> meta[:context] != nil and meta[:line] in lines end

    for function <- if(Module.open?(module), do: Module.definitions_in(module), else: []),
        {:v1, _kind, _meta, clauses} <- [Module.get_definition(module, function)],
        Enum.any?(clauses, injected?),
        do: {function, if(Enum.all?(clauses, injected?), do: :alone, else: :shared)}
  end

  # One process compiles a module, so nobody else writes its note.
  defp note(module, change) do
    known = Application.get_env(@notes, module)
    if known, do: Application.put_env(@notes, module, change.(known))
    :ok
  end

  # Lines that only a later version understands are left out.
  defp parse(lines) do
    for line <- lines,
        [_, sign, kind, name] <- [Regex.run(~r/^([+-])(def\w*) (\S+)$/, line)],
        {module, function} <- [
          if(kind == "defmodule", do: {Module.concat([name]), nil}, else: function(name))
        ],
        do: {sign, kind, module, function}
  end

  defp function(reference) do
    with [_, module, name, arity] <- Regex.run(~r/^(.+?)\.([^.A-Z][^.]*)\/(\d+)$/, reference),
         do: {Module.concat([module]), {String.to_atom(name), String.to_integer(arity)}}
  end

  defp against({"-", "defmodule", module, nil}) do
    left =
      if Code.ensure_loaded?(module),
        do: [at(module, "#{inspect(module)} is still there")],
        else: []

    left ++ implementations(module) ++ shortcuts(module)
  end

  defp against({"+", "defmodule", module, nil}) do
    case "#{module}.beam"
         |> beams()
         |> Enum.map(&(&1 |> Path.split() |> Enum.at(-3)))
         |> Enum.uniq() do
      [_, _ | _] = homes ->
        [at(module, "#{inspect(module)} is there twice: in #{Enum.join(homes, " and ")}")]

      _one ->
        []
    end
  end

  defp against({sign, kind, module, function}) do
    if Code.ensure_loaded?(module) do
      private? = kind in ~w(defp defmacrop defguardp)
      exported = if kind in ~w(defmacro defguard), do: as_macro(function), else: function

      behaviour =
        not private? &&
          Enum.find(behaviours(module), &(exported in &1.behaviour_info(:callbacks)))

      left? = sign == "-" and not private? and exported in module.module_info(:exports)
      objections(sign, module, function, behaviour || nil, left?)
    else
      []
    end
  end

  defp objections(sign, module, {name, arity} = function, behaviour, left?) do
    {shown, module_shown} = {"#{name}/#{arity}", inspect(module)}

    cond do
      behaviour ->
        verb =
          if List.keymember?(noted(module).uses, behaviour, 0), do: "uses", else: "implements"

        may = if sign == "-", do: "may call #{shown}", else: "would call #{shown} from now on"
        [at(module, "#{module_shown} #{verb} #{inspect(behaviour)}, which #{may}", behaviour)]

      function in (noted(module).brought || []) ->
        does = if sign == "-", do: "is called now instead", else: "would be replaced"
        [at(module, "`use` brings another #{shown} to #{module_shown}, which #{does}")]

      sign == "+" and {function, :shared} in noted(module).injected ->
        [at(module, "`use` brings another #{shown} to #{module_shown}, which would get calls")]

      left? ->
        [at(module, "#{module_shown} still has #{shown}")]

      sign == "-" and {function, :alone} in noted(module).injected ->
        [at(module, "`use` brings clauses of #{shown} to #{module_shown}, which stay behind")]

      true ->
        []
    end
  end

  defp as_macro({name, arity}), do: {:"MACRO-#{name}", arity + 1}

  # Protocols are behaviours, too. Optional callbacks are among the callbacks of each.
  defp behaviours(module) do
    named = for {:behaviour, names} <- module.module_info(:attributes), name <- names, do: name
    Enum.filter(named, &(Code.ensure_loaded?(&1) and function_exported?(&1, :behaviour_info, 1)))
  end

  # A protocol finds them by the name of the module.
  defp implementations(module) do
    for beam <- beams("Elixir.*.#{inspect(module)}.beam"),
        found = beam |> Path.basename(".beam") |> String.to_atom(),
        Code.ensure_loaded?(found) and function_exported?(found, :__impl__, 1) and
          found.__impl__(:for) == module,
        do:
          at(
            found,
            "#{inspect(found.__impl__(:protocol))} is implemented for #{inspect(module)}, which is gone"
          )
  end

  # A task's command has the name of its module, and the aliases of a project may run it.
  defp shortcuts(module) do
    with "Mix.Tasks." <> name <- inspect(module),
         true <- List.keymember?(Application.started_applications(), :mix, 0) do
      command = name |> String.split(".") |> Enum.map_join(".", &Macro.underscore/1)

      for {shortcut, steps} <- Mix.Project.config()[:aliases] || [],
          step when is_binary(step) <- List.wrap(steps),
          List.first(String.split(step)) == command,
          do: %{
            file: Path.expand("mix.exs"),
            position: 1,
            message: "`mix #{shortcut}` runs `mix #{command}`, which is gone"
          }
    else
      _no_task -> []
    end
  end

  defp beams(name), do: Enum.flat_map(:code.get_path(), &Path.wildcard("#{&1}/#{name}"))

  defp noted(module),
    do: Application.get_env(@notes, module, %{uses: [], brought: [], injected: [], line: 1})

  # Places a message at the `use` that brings the behaviour, at the only `use`, or else where the
  # module begins.
  defp at(module, message, used \\ nil) do
    %{uses: uses, line: line} = noted(module)

    line =
      case {List.keyfind(uses, used, 0), uses} do
        {{_, line}, _} -> line
        {nil, [{_, line}]} -> line
        _unclear -> line
      end

    source = Code.ensure_loaded?(module) && module.module_info(:compile)[:source]
    %{file: to_string(source || ""), position: line, message: message}
  end
end
