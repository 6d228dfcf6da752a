defmodule Aiex.Compile do
  @moduledoc """
  Compiles a project, and says what the compiler and the compiled modules have against it.
  """

  # Warnings are judged by whether they are new. A project that takes them as errors says so in `strict`.
  @lenient ["--no-warnings-as-errors"]
  # How often files that do not compile are set aside before the search for more is given up.
  @rounds_max 50
  # These passes take two fifths of the time, and change no behaviour. Dependencies are compiled before, with them.
  @erlang_options "ERL_COMPILER_OPTIONS"
  @unoptimised "[no_ssa_opt,no_bool_opt]"

  # Writes every warning the project has to `warnings`, also those of files that were not compiled
  # now, and to `against` what the compiled modules say against the `claim` of the change.
  #
  # `:what_does` is for a project that does not compile: keeps nothing, and writes to `errors` what
  # is wrong with the files that it had to leave out.
  def run(extent, nowhere, claim, directory) do
    if claim != [], do: Aiex.Claim.watch(claim)

    found =
      case extent do
        :what_does ->
          what_compiles(directory)

        {:whole, again?} ->
          tap(everything(String.split(nowhere, "\n"), again?), &Process.put(:warnings, &1))

        {:edited, edited} ->
          with_edited(Process.get(:warnings), edited, directory)
      end

    File.write!(
      Path.join(directory, "against"),
      Enum.map(
        Aiex.Claim.reasons(claim) ++ Aiex.OldNames.holders(Aiex.Claim.gone(claim)),
        &line/1
      )
    )

    File.write!(Path.join(directory, "doubts"), Enum.map(Aiex.Claim.doubts(claim), &line/1))

    strict =
      for {root, config} <- Aiex.Project.members(),
          config[:elixirc_options][:warnings_as_errors] ||
            Enum.any?(List.wrap(config[:aliases][:test]), &strict_step?/1),
          do: [root, ?\n]

    File.write!(Path.join(directory, "strict"), strict)
    File.write!(Path.join(directory, "warnings"), Enum.uniq(found) ++ configuration())
  end

  # Callers were not checked again, so these are not all of the tree's warnings; `partial` says so.
  defp with_edited(of_mix, edited, directory) do
    File.write!(Path.join(directory, "partial"), "")
    replaced = for source <- edited, file <- source.files, do: file <> "\t"

    Enum.reject(of_mix, &String.starts_with?(&1, replaced)) ++
      for source <- edited, warning <- source.warnings, do: line(warning)
  end

  # Mix runs a task once, so such a step of the alias `test` finds its work done.
  defp strict_step?(step) do
    words = if is_binary(step), do: OptionParser.split(step), else: []
    List.first(words) == "compile" and "--warnings-as-errors" in words
  end

  # What Mix kept of calls that lead nowhere may have been mended elsewhere since, and before Elixir
  # 1.15 it does not look again at calls into another application. So these are checked again;
  # `kinds` says how to know them.
  defp everything(kinds, again?) do
    leads_nowhere? = &String.contains?(&1, kinds)
    Aiex.EditedFiles.reset()
    known = warnings(Aiex.CompileTime.observe(:build, &compile/0))
    unload_redefined()
    others? = again? and Version.match?(System.version(), "< 1.15.0")

    {doubtful, certain} = Enum.split_with(known, leads_nowhere?)

    if not others? and still_hold?(doubtful),
      do: known,
      else: certain ++ Enum.filter(check(:all), leads_nowhere?)
  end

  # Mostly the modules in their files show that, which is quicker than checking all.
  defp still_hold?([]), do: true

  defp still_hold?(warnings) do
    files = for warning <- warnings, do: hd(String.split(warning, "\t"))

    modules =
      for {root, config} <- Aiex.Project.members(),
          source <- Aiex.Project.sources(config[:app]),
          Path.expand(source.path, root) in files,
          module <- source.modules,
          do: Atom.to_string(module)

    MapSet.subset?(MapSet.new(warnings), MapSet.new(check(modules)))
  end

  defp check(:all), do: check(["--all"])
  defp check(modules), do: warnings(Mix.Task.rerun("aiex.check", modules))

  # As `recompile` of IEx does, so that it also works in a VM that has compiled before.
  defp compile do
    config = Mix.Project.config()
    projects = for {_root, it} <- Aiex.Project.members(), do: it

    compilers =
      Enum.uniq([
        :all,
        :protocols | Enum.flat_map(projects, &(&1[:compilers] || Mix.compilers()))
      ])

    for task <- ["compile" | Enum.map(compilers, &"compile.#{&1}")], do: Mix.Task.reenable(task)
    Application.load(:ex_unit)
    System.put_env(@erlang_options, System.get_env(@erlang_options, @unoptimised))
    # the list of its modules is read anew
    for it <- projects, it[:app], do: Aiex.VmState.unload(it[:app])
    Aiex.StaleSources.await_next_second()
    purge = ["--purge-consolidation-path-if-stale", Mix.Project.consolidation_path(config)]

    options = Aiex.StaleSources.mark() ++ purge ++ @lenient

    # a VM that stays has the protocols of its last build loaded
    Code.put_compiler_option(:ignore_already_consolidated, true)

    case Aiex.StaleSources.keeping_deleted(fn -> Mix.Task.run("compile", options) end) do
      {_status, diagnostics} = result when is_list(diagnostics) -> result
      # of an alias
      _other -> Mix.Task.rerun("compile.elixir", @lenient)
    end
  after
    Code.put_compiler_option(:ignore_already_consolidated, false)
  end

  # To warn that a module is redefined, the compiler loads the library's. From 1.19 on that one stays.
  defp unload_redefined do
    for {_root, config} <- Aiex.Project.members(),
        own = Aiex.Project.build(config[:app]),
        {:ok, names} <- [File.ls(Path.join(own, "ebin"))],
        name <- names,
        Path.extname(name) == ".beam",
        module = String.to_atom(Path.rootname(name)),
        {:file, [_ | _] = file} <- [:code.is_loaded(module)],
        Path.basename(Path.dirname(file)) == "ebin",
        Path.expand(file) != Path.expand("ebin/#{name}", own),
        :code.soft_purge(module),
        do: :code.delete(module)
  end

  # That of other environments is compiled, and not run. A change of it replaces the VM.
  defp configuration do
    folder = Path.dirname(Mix.Project.config()[:config_path])
    files = Enum.map(Path.wildcard(Path.join(folder, "*.exs")), &Path.expand/1)

    Process.get(:configuration) ||
      (files -- Enum.map(Mix.Project.config_files(), &Path.expand/1))
      |> Enum.reject(&(Path.basename(&1) == "runtime.exs"))
      |> Enum.flat_map(&script_errors/1)
      |> tap(&Process.put(:configuration, &1))
  end

  defp script_errors(file) do
    compile = fn ->
      try do
        code = Code.string_to_quoted!(File.read!(file), file: file)
        Code.eval_quoted({:fn, [], [{:->, [], [[], code]}]}, [], file: file)
        nil
      rescue
        error -> %{position: Map.get(error, :line), message: Map.get(error, :description, "")}
      end
    end

    {raised, told} =
      if function_exported?(Code, :with_diagnostics, 1),
        do: apply(Code, :with_diagnostics, [compile]),
        else: {compile.(), []}

    for %{position: position, message: message} <-
          List.wrap(raised && Enum.find(told, raised, &(&1.severity == :error))),
        do: line(%{file: file, position: position, message: "does not compile: " <> message})
  end

  defp what_compiles(directory) do
    Mix.Task.run("loadpaths", ["--no-deps-check"])
    # what was compiled when the project still did would answer for what is there now
    Code.delete_path(Mix.Project.compile_path())
    Code.delete_path(Mix.Project.consolidation_path())
    Code.put_compiler_option(:ignore_module_conflict, true)

    files =
      Mix.Project.config()[:elixirc_paths]
      |> Aiex.PrivateApi.find_files("*.ex")
      |> Enum.map(&Path.expand/1)

    errors = errors(files, @rounds_max)
    File.write!(Path.join(directory, "errors"), errors |> Enum.map(&line/1) |> Enum.uniq())

    case compiled(files -- Enum.map(errors, & &1.file)) do
      {{:ok, _modules, %{runtime_warnings: later, compile_warnings: found}}, _done} ->
        Enum.map(found ++ later, &line/1)

      {{:ok, _modules, found}, _done} ->
        Enum.map(found, &(&1 |> diagnostic() |> line()))

      _error ->
        []
    end
  end

  # The compiler ends at the first file with an error. Those that are done by then stay loaded for the next round.
  defp errors(files, rounds) do
    with true <- files != [] and rounds > 0,
         {{:error, found, _warnings}, done} <- compiled(files),
         found = found |> Enum.map(&diagnostic/1) |> Enum.filter(&(&1.file in files)),
         [_ | _] <- found do
      found ++ errors(files -- (Enum.map(found, & &1.file) ++ done), rounds - 1)
    else
      _no_more -> []
    end
  end

  # In a process of its own: after an error, messages to the compiler are left over.
  defp compiled(files) do
    work = fn ->
      each_file = fn file -> Process.put(:done, [Path.expand(file) | Process.get(:done, [])]) end

      result =
        Kernel.ParallelCompiler.compile(files, each_file: each_file, return_diagnostics: true)

      {result, Process.get(:done, [])}
    end

    work |> Task.async() |> Task.await(:infinity)
  end

  defp diagnostic({file, position, message}),
    do: %{file: Path.expand(file), position: position, message: message}

  defp diagnostic(%{file: file} = found), do: %{found | file: Path.expand(file)}

  # One result, or one for each application of an umbrella.
  defp warnings(results) when is_list(results), do: Enum.flat_map(results, &warnings/1)

  defp warnings({_status, diagnostics}) when is_list(diagnostics),
    do: for(%{severity: :warning} = found <- diagnostics, do: line(found))

  defp warnings(_none), do: []

  defp line(%{file: file, position: position, message: message}) do
    number = if is_tuple(position), do: elem(position, 0), else: position || 0
    "#{file}\t#{number}\t#{message |> IO.iodata_to_binary() |> summary()}\n"
  end

  # The first paragraph on one line, with the next one where it ends in a colon, as before suggestions.
  defp summary(message) do
    [first | more] = String.split(message, ~r/\n\s*\n/, parts: 3)
    more = if String.ends_with?(String.trim(first), ":"), do: Enum.take(more, 1), else: []
    [first | more] |> Enum.flat_map(&String.split/1) |> Enum.join(" ")
  end
end
