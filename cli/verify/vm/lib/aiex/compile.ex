defmodule Aiex.Compile do
  @moduledoc """
  Compiles a project, and says what the compiler and the compiled modules have against it.
  """

  alias Aiex.Diagnostic

  # Aiex judges warnings by whether they are new. The answer names the projects that treat them as
  # errors.
  @lenient ["--no-warnings-as-errors"]
  # How often files that do not compile are set aside before the search for more is given up.
  @rounds_max 50
  # These passes take two fifths of the time, and change no behaviour. Dependencies are compiled before, with them.
  @erlang_options "ERL_COMPILER_OPTIONS"
  @unoptimised "[no_ssa_opt,no_bool_opt]"

  @doc """
  Compiles, and answers with all warnings of the project, including those of files that were not
  compiled now. The answer also says what the compiled modules have against the request's `claim`.

  `:files_that_compile` is for a project that does not compile. It keeps nothing, and answers with the
  errors of the files that it had to leave out.
  """
  @spec run(:whole | :files_that_compile | {:edited, [map()]}, map(), Path.t()) :: :ok
  def run(extent, %{"claim" => claim} = request, results) do
    if claim != [], do: Aiex.Claim.watch(claim)

    {warnings, errors} =
      case extent do
        :files_that_compile ->
          what_compiles()

        :whole ->
          warnings = everything(request["leads_nowhere"], request["checks_calls_again"])
          Process.put(:warnings, warnings)
          {warnings, []}

        {:edited, edited} ->
          {with_edited(Process.get(:warnings), edited), []}
      end

    against_claim = Aiex.Claim.reasons(claim) ++ Aiex.OldNames.holders(Aiex.Claim.gone(claim))

    Aiex.Message.answer(results, %{
      against_claim: Enum.map(against_claim, &Diagnostic.new/1),
      doubts: Enum.map(Aiex.Claim.doubts(claim), &Diagnostic.new/1),
      warnings: Enum.uniq(warnings) ++ configuration(),
      errors: Enum.uniq(errors),
      strict_projects: for({root, config} <- Aiex.Project.members(), strict?(config), do: root),
      # The callers of edited files were not checked again, so some warnings may be missing.
      is_partial: match?({:edited, _}, extent)
    })
  end

  defp with_edited(of_mix, edited) do
    replaced = Enum.flat_map(edited, & &1.files)

    Enum.reject(of_mix, &(&1.file in replaced)) ++
      for source <- edited, warning <- source.warnings, do: Diagnostic.new(warning)
  end

  defp strict?(config) do
    config[:elixirc_options][:warnings_as_errors] ||
      Enum.any?(List.wrap(config[:aliases][:test]), &strict_step?/1)
  end

  # Mix runs a task once, so such a step of the alias `test` finds its work done.
  defp strict_step?(step) do
    words = if is_binary(step), do: OptionParser.split(step), else: []
    List.first(words) == "compile" and "--warnings-as-errors" in words
  end

  # Mix keeps its warnings about calls that lead nowhere, although the callee may have been added
  # since. Before Elixir 1.15 it also does not look again at calls into another application. So
  # these warnings, which contain one of `kinds`, are checked again.
  defp everything(kinds, again?) do
    leads_nowhere? = &String.contains?(&1.message, kinds)
    Aiex.EditedFiles.reset()

    # Mix has compiled the dependencies by path earlier, when it loaded their paths.
    members = Aiex.Project.applications() -- Aiex.Project.path_dependencies()

    known =
      warnings(
        Aiex.CompileReads.observe(members, fn -> Aiex.CompileTime.observe(:build, &compile/0) end)
      )

    unload_redefined()
    others? = again? and Version.match?(System.version(), "< 1.15.0")

    {doubtful, certain} = Enum.split_with(known, leads_nowhere?)

    if not others? and still_hold?(doubtful),
      do: known,
      else: certain ++ Enum.filter(check(:all), leads_nowhere?)
  end

  # Checking only the modules in the files of the warnings is quicker than checking all modules.
  defp still_hold?([]), do: true

  defp still_hold?(warnings) do
    files = Enum.map(warnings, & &1.file)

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

  # Compiles as `recompile` of IEx does, which also works in a VM that has compiled before.
  defp compile do
    config = Mix.Project.config()
    projects = for {_root, member} <- Aiex.Project.members(), do: member

    compilers =
      Enum.uniq([
        :all,
        :protocols | Enum.flat_map(projects, &(&1[:compilers] || Mix.compilers()))
      ])

    for task <- ["compile" | Enum.map(compilers, &"compile.#{&1}")], do: Mix.Task.reenable(task)
    Application.load(:ex_unit)
    System.put_env(@erlang_options, System.get_env(@erlang_options, @unoptimised))
    # Unloading an application makes OTP read the list of its modules again.
    for member <- projects, member[:app], do: Aiex.VmState.unload(member[:app])
    Aiex.NativeBuild.remove_outdated()
    Aiex.StaleSources.await_next_second()
    purge = ["--purge-consolidation-path-if-stale", Mix.Project.consolidation_path(config)]

    options = Aiex.StaleSources.mark() ++ purge ++ @lenient

    # A VM that stays has loaded the protocols of its last build.
    Code.put_compiler_option(:ignore_already_consolidated, true)

    case Aiex.StaleSources.keeping_deleted(fn -> Mix.Task.run("compile", options) end) do
      {_status, diagnostics} = result when is_list(diagnostics) -> result
      # An alias of `compile` returns no diagnostics.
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

  # Returns the errors in the configuration of other environments, which is compiled but not run.
  # The result can be kept, because a change of these files replaces the VM.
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

    {raised, diagnostics} =
      if function_exported?(Code, :with_diagnostics, 1),
        do: apply(Code, :with_diagnostics, [compile]),
        else: {compile.(), []}

    for %{position: position, message: message} <-
          List.wrap(raised && Enum.find(diagnostics, raised, &(&1.severity == :error))),
        do:
          Diagnostic.new(%{
            file: file,
            position: position,
            message: "does not compile: " <> message
          })
  end

  defp what_compiles do
    Mix.Task.run("loadpaths", ["--no-deps-check"])
    # Modules of the last good build would stand in for the present sources.
    Code.delete_path(Mix.Project.compile_path())
    Code.delete_path(Mix.Project.consolidation_path())
    Code.put_compiler_option(:ignore_module_conflict, true)

    files =
      Mix.Project.config()[:elixirc_paths]
      |> Aiex.PrivateApi.find_files("*.ex")
      |> Enum.map(&Path.expand/1)

    errors = errors(files, @rounds_max)

    warnings =
      case compiled(files -- Enum.map(errors, & &1.file)) do
        {{:ok, _modules, %{runtime_warnings: later, compile_warnings: found}}, _done} ->
          Enum.map(found ++ later, &Diagnostic.new/1)

        {{:ok, _modules, found}, _done} ->
          Enum.map(found, &(&1 |> diagnostic() |> Diagnostic.new()))

        _error ->
          []
      end

    {warnings, Enum.map(errors, &Diagnostic.new/1)}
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

  # The compiler gets a process of its own, because it leaves messages behind after an error.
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
    do: for(%{severity: :warning} = found <- diagnostics, do: Diagnostic.new(found))

  defp warnings(_none), do: []
end
