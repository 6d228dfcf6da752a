# What code finds out without calling the project: that a function exists, or a file's content.
defmodule Aiex.Lookups do
  @moduledoc false

  @traced [
    exports: {:erlang, :function_exported, 3},
    undefined: {:error_handler, :undefined_function, 3},
    exists: {:code, :ensure_loaded, 1},
    docs: {Code, :fetch_docs, 1},
    module: {Code.Typespec, :fetch_specs, 1},
    module: {Code.Typespec, :fetch_types, 1},
    module: {Code.Typespec, :fetch_callbacks, 1},
    # a mock library replaces a module, and its counters with it
    replaced: {:code, :load_binary, 3},
    replaced: {:code, :delete, 1},
    replaced: {:code, :load_file, 1},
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

  def traced, do: Keyword.values(@traced)

  # What is kept of a traced call.
  def event({module, name, arguments}), do: event(@kinds[{module, name}], arguments)

  # The lines of a record. `own` says of each module of the project where it is from.
  def lines(event, own), do: asked(event, own)

  defp event(:undefined, [module, name, arguments]),
    do: {:undefined, {module, name, length(arguments)}}

  defp event(:exports, [module, name, arity]), do: {:exports, {module, name, arity}}

  defp event(:file, [path, modes]) when is_list(modes) do
    only_writes? = :read not in modes and (:write in modes or :append in modes)
    {:file, unless(:ram in modes or only_writes?, do: path)}
  end

  defp event(:modules, [app, key]), do: {:modules, {app, key}}
  defp event(kind, [subject | _]), do: {kind, subject}

  defp asked({:modules, {app, :modules}}, own) do
    modules = Application.spec(app, :modules) || []
    if modules == [] or is_map_key(own, hd(modules)), do: [[:modules, ""]], else: []
  end

  defp asked({:replaced, _module}, _own), do: []

  defp asked({:undefined, {module, name, arity} = call}, own),
    do: if(function_exported?(module, name, arity), do: [], else: asked({:exports, call}, own))

  defp asked({:exports, {module, name, arity}}, own) when is_atom(name) and is_integer(arity),
    do: for(fields <- asked({:exports, module}, own), do: fields ++ ["#{name}/#{arity}"])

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
