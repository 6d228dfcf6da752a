defmodule Aiex.EditedFiles do
  @moduledoc """
  Compiles only the sources that differ from Mix's build, where that is known to be enough: no
  other file can have seen what changed (`Aiex.Interface`). In any doubt, the answer is
  `:needs_mix`.

  Their modules lie in the directory `edited`, first in the code path. Mix's build is not touched.
  """

  alias Aiex.{CompileTime, Interface, PrivateApi, Project}

  # Any other may make code from the sources, or check them.
  @known_compilers ~w(yecc leex erlang elixir app gettext phoenix phoenix_live_view)a
  # For more, Mix is hardly slower.
  @files_max 20

  @doc "Returns the modules that were compiled beside Mix's build."
  @spec modules() :: [module()]
  def modules, do: for({_, source} <- edited(), module <- source.modules, do: module)

  @doc "Forgets the edited files. Call it before Mix compiles."
  @spec reset() :: term()
  def reset do
    Enum.each(Map.keys(edited()), &forget/1)
    Process.put(:source_paths, source_paths(Project.members()))
  end

  @doc "Compiles the edited sources, and returns the `files` and `warnings` of each."
  @spec compile(Path.t()) :: {:ok, [map()]} | :source_error | :needs_mix
  def compile(exchange) do
    projects = Project.members()

    with true <-
           Aiex.Coverage.available?() and PrivateApi.problems() == [] and
             Enum.all?(projects, &plain?/1),
         true <- source_paths(projects) == Process.get(:source_paths),
         false <- Aiex.CompileReads.changed?(),
         sources = Enum.flat_map(projects, &sources/1),
         changed = Aiex.StaleSources.changed(sources),
         true <- length(changed) <= @files_max and observed?(sources, changed),
         false <- Enum.any?(sources, &wants_compiling?/1),
         Enum.each(Map.keys(edited()) -- Enum.map(changed, & &1.path), &forget/1),
         due = Enum.reject(changed, &(edited()[&1.path][:digest] == digest(&1))),
         :ok <- compile_each(due, Path.join(exchange, "edited")),
         ran = CompileTime.read().ran,
         true <- Enum.all?(changed, &unseen?(&1, ran)) do
      # from now on they load from their files, where mock libraries and doctests look for them
      for source <- due, do: Enum.each(source.modules, &unload/1)
      {:ok, Map.values(edited())}
    else
      :source_error -> :source_error
      _doubt -> :needs_mix
    end
  end

  defp edited, do: Process.get(__MODULE__, %{})

  defp plain?({_root, config}) do
    List.wrap(config[:compilers]) -- @known_compilers == [] and config[:erlc_paths] == ["src"] and
      not Enum.any?(config[:aliases], fn {name, _} ->
        String.starts_with?("#{name}", "compile")
      end)
  end

  defp source_paths(projects) do
    for {root, config} <- projects,
        do:
          config[:elixirc_paths]
          |> Enum.map(&Path.expand(&1, root))
          |> PrivateApi.find_files("*")
  end

  defp sources({root, config}) do
    for source <- Project.sources(config[:app]),
        do: Map.merge(source, %{path: Path.expand(source.path, root), root: root, config: config})
  end

  defp observed?(sources, changed) do
    %{files: files} = CompileTime.read()
    dependents = CompileTime.dependents(sources, Enum.flat_map(changed, & &1.modules))
    Enum.all?(dependents, &(&1.path in files))
  end

  defp wants_compiling?(source) do
    Enum.any?(source.modules, fn module ->
      Code.ensure_loaded?(module) and function_exported?(module, :__mix_recompile__?, 0) and
        File.cd!(source.root, &module.__mix_recompile__?/0)
    end)
  end

  defp files(source),
    do: [source.path | for({path, _} <- source.external, do: Path.expand(path, source.root))]

  defp digest(source),
    do: :erlang.md5(:erlang.term_to_binary(Enum.map(files(source), &File.read/1)))

  defp compile_each(sources, directory) do
    File.mkdir_p!(directory)
    Code.prepend_path(directory)

    cond do
      Enum.all?(sources, &compile_one(&1, directory)) -> :ok
      # with several, the error may come from the old version of another one
      match?([%{modules: [_]}], sources) -> :source_error
      true -> :needs_mix
    end
  end

  defp compile_one(source, directory) do
    forget(source.path)
    Enum.each(source.modules, &unload/1)
    digest = digest(source)

    {result, beams} =
      CompileTime.observe(:beside_build, fn ->
        as_mix_does(source, fn -> compiled(source.path) end)
      end)

    for {module, code} <- beams, do: File.write!(Path.join(directory, "#{module}.beam"), code)
    {status, _, %{compile_warnings: first, runtime_warnings: later}} = result

    entry = %{
      digest: if(status == :ok, do: digest),
      directory: directory,
      modules: Map.keys(beams),
      beams: beams,
      files: files(source),
      warnings: first ++ later
    }

    Process.put(__MODULE__, Map.put(edited(), source.path, entry))
    status == :ok
  end

  defp as_mix_does(%{config: config, root: root}, compile) do
    own =
      Keyword.take(
        config[:elixirc_options] || [],
        Code.available_compiler_options() -- [:warnings_as_errors]
      )

    excluded = List.wrap(config[:xref][:exclude])

    own =
      if excluded == [],
        do: own,
        else: Keyword.update(own, :no_warn_undefined, excluded, &(List.wrap(&1) ++ excluded))

    previous =
      Code.compiler_options(
        Keyword.merge(own, ignore_module_conflict: true, ignore_already_consolidated: true)
      )

    Application.put_env(:logger, :compile_time_application, config[:app])

    try do
      PrivateApi.in_dependency(root, compile)
    after
      Code.compiler_options(previous)
      Application.put_env(:logger, :compile_time_application, nil)
    end
  end

  # In a process of its own: after an error, messages to the compiler are left over.
  defp compiled(file) do
    work = fn ->
      keep = fn _file, module, code ->
        Process.put(:beams, Map.put(Process.get(:beams, %{}), module, code))
      end

      result =
        Kernel.ParallelCompiler.compile([file], each_module: keep, return_diagnostics: true)

      {result, Process.get(:beams, %{})}
    end

    work |> Task.async() |> Task.await(:infinity)
  end

  defp unseen?(source, ran) do
    %{beams: beams} = edited()[source.path]
    built = &File.read!(Path.join(Project.build(source.config[:app]), "ebin/#{&1}.beam"))

    Enum.sort(Map.keys(beams)) == Enum.sort(source.modules) and
      Enum.all?(beams, fn {module, code} ->
        Interface.same?(built.(module), code, Map.get(ran, module, []))
      end)
  end

  defp forget(path) do
    {source, rest} = Map.pop(edited(), path, %{modules: []})
    Process.put(__MODULE__, rest)

    for module <- source.modules do
      File.rm!(Path.join(source.directory, "#{module}.beam"))
      unload(module)
    end
  end

  defp unload(module) do
    :code.purge(module)
    :code.delete(module)
    :code.purge(module)
  end
end
