defmodule Aiex.Lookups do
  @moduledoc """
  Interprets the calls by which code learns something without running the project's code: that a
  function exists, for example, or what a file contains.
  """

  @traced [
    exports: {:erlang, :function_exported, 3},
    undefined: {:error_handler, :undefined_function, 3},
    exists: {:code, :ensure_loaded, 1},
    docs: {Code, :fetch_docs, 1},
    # A mock library replaces a module, and its counters with it.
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

  @doc "Returns the functions that have to be traced."
  @spec traced() :: [{module(), atom(), arity() | :_}]
  def traced, do: Keyword.values(@traced) ++ Aiex.PrivateApi.typespec_readers()

  @doc "Returns those of the traced functions that look at a file or a directory."
  @spec file_reads() :: [{module(), atom(), arity() | :_}]
  def file_reads, do: for({kind, function} <- @traced, kind in [:file, :directory], do: function)

  @doc "Reduces a traced call to the part that is worth keeping."
  @spec event({module(), atom(), list()}) :: {atom(), term()}
  def event({module, name, arguments}) do
    # The readers of typespecs are not in the table. They depend on a whole module.
    event(Map.get(@kinds, {module, name}, :module), arguments)
  end

  @doc """
  Returns the entries of a record for an event. `own` says where each module of the project comes
  from.
  """
  @spec lines({atom(), term()}, %{module() => term()}) :: [list()]
  def lines(event, own), do: uses(event, own)

  defp event(:undefined, [module, name, arguments]),
    do: {:undefined, {module, name, length(arguments)}}

  defp event(:exports, [module, name, arity]), do: {:exports, {module, name, arity}}

  defp event(:file, [path, modes]) when is_list(modes) do
    only_writes? = :read not in modes and (:write in modes or :append in modes)
    {:file, unless(:ram in modes or only_writes?, do: path)}
  end

  defp event(:modules, [app, key]), do: {:modules, {app, key}}
  defp event(kind, [subject | _]), do: {kind, subject}

  defp uses({:modules, {app, :modules}}, own) do
    modules = Application.spec(app, :modules) || []
    if modules == [] or is_map_key(own, hd(modules)), do: [[:modules, ""]], else: []
  end

  defp uses({:replaced, _module}, _own), do: []

  defp uses({:undefined, {module, name, arity} = call}, own),
    do: if(function_exported?(module, name, arity), do: [], else: uses({:exports, call}, own))

  defp uses({:exports, {module, name, arity}}, own) when is_atom(name) and is_integer(arity),
    do: for(_fields <- uses({:exports, module}, own), do: [:exported, module, "#{name}/#{arity}"])

  # We cannot see what another program reads. OTP's own programs read nothing of the project.
  defp uses({:program, {how, command}}, _own) when how in [:spawn, :spawn_executable] do
    of_otp = ["inet_gethost", "disksup", "/os_mon-", "_drv"]
    if String.contains?("#{command}", of_otp), do: [], else: [[:unseen, ""]]
  end

  defp uses({:file, {path, modes}}, own) when is_list(modes), do: uses({:file, path}, own)

  defp uses({kind, path}, _own) when kind in [:file, :directory] do
    path = Path.expand(path)
    # Links are followed, because `priv` in the build is a link into the project.
    for place <- followed(Path.split(path), "", @links_max), do: [kind, place]
  rescue
    # The argument was not a path, but an open file or a file in memory.
    _ -> []
  end

  # A module that is missing may be added to the project.
  defp uses({kind, module}, own) when is_atom(module) do
    is_missing =
      kind in [:exists, :exports] and not :erlang.module_loaded(module) and
        not String.starts_with?("#{module}", "elixir_compiler_")

    if is_missing or own[module] in [:compiled, :replaced], do: [[kind, module]], else: []
  end

  defp uses(_other, _own), do: []

  # Returns the links along a path, and the place to which they lead.
  defp followed([], place, _links), do: [place]

  defp followed([name | rest], above, links) do
    place = if above == "", do: name, else: Path.join(above, name)

    case links > 0 and Aiex.PrivateApi.read_link(place) do
      {:ok, target} ->
        [place | followed(Path.split(Path.expand(target, above)) ++ rest, "", links - 1)]

      _no_link ->
        followed(rest, place, links)
    end
  end
end
