# Records what tests use. OTP's native coverage gives the functions that ran, in any process. A trace
# session gives what code finds out without calling: that a function exists, or a file's content.
defmodule Aiex.Recorder do
  @moduledoc false
  @compile {:no_warn_undefined, [:trace, :code]}

  @traced [
    exports: {:erlang, :function_exported, 3},
    undefined: {:error_handler, :undefined_function, 3},
    exists: {:code, :ensure_loaded, 1},
    docs: {Code, :fetch_docs, 1},
    module: {Code.Typespec, :fetch_specs, 1},
    module: {Code.Typespec, :fetch_types, 1},
    module: {Code.Typespec, :fetch_callbacks, 1},
    # a mock library replaces a module, and its counters with it
    module: {:code, :load_binary, 3},
    module: {:code, :delete, 1},
    modules: {:application, :get_key, 2},
    file: {:file, :read_file, :_},
    file: {:file, :open, 2},
    file: {:file, :read_file_info, :_},
    file: {:file, :copy, :_},
    directory: {:file, :list_dir, 1},
    program: {:erlang, :open_port, 2}
  ]
  @links_max 8
  @kinds Map.new(@traced, fn {kind, {module, name, _}} -> {{module, name}, kind} end)

  def available?, do: function_exported?(:code, :coverage_support, 0) and :code.coverage_support()

  # Only modules that are loaded afterwards have counters.
  def enable, do: available?() and :code.set_coverage_mode(:function)

  # The process ends when the VM's state is restored.
  def start do
    own =
      for {app, _root} <- Aiex.Layout.applications(),
          {:ok, names} <- [File.ls(Path.join(Aiex.Layout.build(app), "ebin"))],
          name <- names,
          Path.extname(name) == ".beam",
          into: %{},
          do: {String.to_atom(Path.rootname(name)), :compiled}

    for {module, _} <- own,
        covered(module) == :unknown,
        :code.soft_purge(module),
        do: :code.load_file(module)

    tracer = spawn(fn -> collect(own, Map.from_keys(Aiex.SettingFiles.all(), true)) end)
    session = :trace.session_create(__MODULE__, tracer, [])

    for {_kind, {module, _, _} = function} <- @traced,
        Code.ensure_loaded?(module),
        do: :trace.function(session, function, true, [:meta])

    {tracer, session}
  end

  def stop({_tracer, session}), do: :trace.session_destroy(session)

  # The lines for what was used since the last call. `defined` are the modules of a test file, with
  # its path: later files may use them.
  def take({tracer, session}, defined) do
    delivered = :trace.delivered(session, :all)
    receive do: ({:trace_delivered, :all, ^delivered} -> :ok)
    send(tracer, {:take, self(), defined})
    receive do: ({^tracer, lines} -> lines)
  end

  defp collect(own, seen) do
    receive do
      {:trace_ts, pid, :call, {module, name, arguments}, _time} when pid != self() ->
        collect(own, Map.put(seen, event(@kinds[{module, name}], arguments), true))

      {:take, from, defined} ->
        replaced =
          for {{:module, module}, _} <- seen,
              own[module] == :compiled,
              into: %{},
              do: {module, :replaced}

        own = defined |> Map.merge(own) |> Map.merge(replaced)
        lines = Enum.flat_map(own, &ran/1) ++ Enum.flat_map(Map.keys(seen), &asked(&1, own))
        now = Aiex.KeptState.now(own)

        kept =
          for store <- Aiex.KeptState.changed(Process.put(:kept, now) || now, now),
              do: [:kept, store]

        send(from, {self(), for(fields <- lines ++ kept, do: [Enum.join(fields, "\t"), ?\n])})
        collect(own, %{})

      _own_call ->
        collect(own, seen)
    end
  end

  defp event(:undefined, [module, name, arguments]),
    do: {:undefined, {module, name, length(arguments)}}

  defp event(:file, [path, modes]) when is_list(modes),
    do: {:file, if(:ram not in modes, do: path)}

  defp event(:modules, [_app, key]), do: {:modules, key}
  defp event(kind, [subject | _]), do: {kind, subject}

  defp ran({module, origin}) do
    case {covered(module), origin} do
      {[], _} -> []
      {_, path} when is_binary(path) -> [[:file, path]]
      {[_ | _] = functions, :compiled} -> [[:ran, module | functions]]
      _replaced -> [[:module, module]]
    end
  end

  # Also resets the counters.
  defp covered(module) do
    if :erlang.module_loaded(module) do
      functions =
        for {{name, arity}, true} <- :code.get_coverage(:function, module), do: "#{name}/#{arity}"

      if functions != [], do: :code.reset_coverage(module)
      functions
    else
      []
    end
  rescue
    ArgumentError -> :unknown
  end

  defp asked({:modules, key}, _own), do: if(key == :modules, do: [[:modules, ""]], else: [])

  defp asked({:undefined, {module, name, arity}}, own),
    do: if(function_exported?(module, name, arity), do: [], else: asked({:exports, module}, own))

  # What another program reads is not seen. OTP's own read nothing of the project.
  defp asked({:program, {how, command}}, _own) when how in [:spawn, :spawn_executable] do
    of_otp = ["inet_gethost", "disksup", "/os_mon-", "_drv"]
    if String.contains?("#{command}", of_otp), do: [], else: [[:unseen, ""]]
  end

  defp asked({:file, {path, modes}}, own) when is_list(modes), do: asked({:file, path}, own)

  defp asked({kind, path}, _own) when kind in [:file, :directory] do
    path = Path.expand(path)
    # `priv` in the build is a link into the project
    for place <- followed(Path.split(path), "", @links_max), do: [kind, place]
  rescue
    # an open file, or one in memory
    _ -> []
  end

  # A module that is missing may be added to the project.
  defp asked({kind, module}, own) when is_atom(module) do
    is_missing =
      kind in [:exists, :exports] and not :erlang.module_loaded(module) and
        not String.starts_with?("#{module}", "elixir_compiler_")

    if is_missing or own[module] in [:compiled, :replaced], do: [[kind, module]], else: []
  end

  defp asked(_other, _own), do: []

  # The links on the way, and where they lead.
  defp followed([], place, _links), do: [place]

  defp followed([name | rest], above, links) do
    place = if above == "", do: name, else: Path.join(above, name)

    case links > 0 and :prim_file.read_link(place) do
      {:ok, target} ->
        [place | followed(Path.split(Path.expand(target, above)) ++ rest, "", links - 1)]

      _no_link ->
        followed(rest, place, links)
    end
  end
end
