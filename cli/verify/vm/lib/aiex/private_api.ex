defmodule Aiex.PrivateApi do
  @moduledoc """
  The only module that uses private functions, modules and tables of Elixir, Mix, ExUnit and OTP.

  Any release may change these. So they are grouped into features, and each feature is checked
  before its first use. If a feature is not as expected, its functions here do without it, and
  `problems/0` says what is wrong. Aiex then runs the plain `mix test`, and keeps no records.

  A test makes sure that no other module names anything private.
  """

  @compile {:no_warn_undefined, [Mix.Tasks.Loadconfig, Mix.Dep, Mix.Utils, Mix.ProjectStack]}

  @functions [
    application_table: [],
    exit_hooks: [{:elixir_config, :get_and_put, 2}],
    test_hooks: [
      {Mix.Compilers.Test, :require_and_run, 4},
      {ExUnit.EventManager, :module_started, 2},
      {ExUnit.EventManager, :module_finished, 2},
      {ExUnit.Case, :__after_compile__, 2}
    ],
    manifest: [],
    typespecs:
      for(name <- [:fetch_specs, :fetch_types, :fetch_callbacks], do: {Code.Typespec, name, 1}),
    project_stack: [{Mix.ProjectStack, :merge_config, 1}, {Mix.ProjectStack, :post_config, 1}],
    task_server: [{Mix.TasksServer, :run, 1}],
    dependencies: [
      {Mix.Dep, :cached, 0},
      {Mix.Dep, :in_dependency, 2},
      {Mix.Dep, :check_lock, 1},
      {Mix.Dep, :ok?, 1},
      {Mix.Dep, :compilable?, 1},
      {Mix.Dep, :format_status, 1}
    ],
    file_search: [{Mix.Utils, :extract_files, 2}, {Mix.Utils, :mix_home, 0}],
    runtime_config: [{Mix.Tasks.Loadconfig, :load_runtime, 1}],
    raw_files: [
      {:prim_file, :read_link, 1},
      {:prim_file, :write_file, 2},
      {:prim_file, :make_dir, 1}
    ]
  ]

  @source_fields ~w(size digest compile_references export_references runtime_references external modules)a
  # It is as long as "Elixir.", so that only the name's bytes change in a module's table of atoms.
  @original_prefix "hooked."

  @typedoc "A source file as Mix's manifest describes it. Paths are relative to its application."
  @type source :: %{
          path: Path.t(),
          digest: binary() | nil,
          modules: [module()],
          compile_references: [module()],
          references: [module()],
          external: [{Path.t(), term()}]
        }

  ## Checks

  @doc "Returns a sentence for each feature that is not as expected in this VM."
  @spec problems() :: [String.t()]
  def problems do
    for feature <- features(), {:error, problem} <- [checked(feature)], do: problem
  end

  @doc "Returns the names of all features."
  @spec features() :: [atom()]
  def features, do: Keyword.keys(@functions)

  @doc "Checks that the functions exist, and then runs the probe, which must not raise."
  @spec check(atom(), [mfa()], fun()) :: {:ok, term()} | {:error, String.t()}
  def check(feature, functions, probe) do
    exists? = fn {module, name, arity} ->
      Code.ensure_loaded?(module) and function_exported?(module, name, arity)
    end

    case Enum.reject(functions, exists?) do
      [] ->
        {:ok, probe.()}

      [{module, name, arity} | _] ->
        {:error, "#{Exception.format_mfa(module, name, arity)} is missing"}
    end
  catch
    _kind, _reason ->
      {:error, "the private #{String.replace("#{feature}", "_", " ")} cannot be used as before"}
  end

  defp expected?(feature), do: match?({:ok, _}, checked(feature))

  defp checked(feature) do
    with nil <- :persistent_term.get({__MODULE__, feature}, nil) do
      result = check(feature, @functions[feature], fn -> probe(feature) end)
      :persistent_term.put({__MODULE__, feature}, result)
      result
    end
  end

  defp probe(:application_table) do
    Application.put_env(__MODULE__, :probe, :value)
    found = :ets.match(:ac_tab, {{:env, __MODULE__, :"$1"}, :"$2"})
    Application.delete_env(__MODULE__, :probe)
    [[:probe, :value]] = found
  end

  defp probe(:exit_hooks) do
    earlier = :elixir_config.get_and_put(:at_exit, [])
    hook = fn _status -> :ok end
    System.at_exit(hook)
    [^hook] = :elixir_config.get_and_put(:at_exit, earlier)
  end

  # Mix's own macro names the fields of a source, so their positions need not be guessed.
  defp probe(:manifest) do
    code = "alias Mix.Compilers.Elixir, as: M; require M; M.source(M.source())"
    {defaults, _binding} = Code.eval_string(code)
    fields = Keyword.keys(defaults)
    [] = @source_fields -- fields
    fields
  end

  defp probe(_feature), do: :ok

  ## Applications and the end of the VM

  @doc "Returns the environment of all applications, including those that are not loaded."
  @spec application_settings() :: %{{atom(), term()} => term()}
  def application_settings do
    if expected?(:application_table) do
      for [app, key, value] <- :ets.match(:ac_tab, {{:env, :"$1", :"$2"}, :"$3"}),
          into: %{},
          do: {{app, key}, value}
    else
      for {app, _description, _version} <- Application.loaded_applications(),
          {key, value} <- Application.get_all_env(app),
          into: %{},
          do: {{app, key}, value}
    end
  end

  @doc "Replaces the hooks of `System.at_exit/1`, and returns the earlier ones."
  @spec swap_exit_hooks([fun()]) :: [fun()]
  def swap_exit_hooks(hooks) do
    if expected?(:exit_hooks), do: :elixir_config.get_and_put(:at_exit, hooks), else: []
  end

  ## Mix

  @doc "Changes the configuration of the present Mix project."
  @spec merge_project_config(keyword()) :: term()
  def merge_project_config(config),
    do: expected?(:project_stack) and Mix.ProjectStack.merge_config(config)

  @doc "Changes the configuration of the Mix project that is loaded next."
  @spec override_next_project(keyword()) :: term()
  def override_next_project(config),
    do: expected?(:project_stack) and Mix.ProjectStack.post_config(config)

  @doc "Returns true the first time that it is called with this key, as Mix runs a task once."
  @spec first_time?(term()) :: boolean()
  def first_time?(key), do: not expected?(:task_server) or Mix.TasksServer.run({:aiex, key, nil})

  @doc "Runs `work` as Mix does while it compiles the dependency in the directory `root`, if there is one."
  @spec in_dependency(Path.t(), fun()) :: term()
  def in_dependency(root, work) do
    dependencies = if expected?(:dependencies), do: Mix.Dep.cached(), else: []

    case Enum.find(dependencies, &(&1.opts[:dest] == root)) do
      nil -> work.()
      dependency -> Mix.Dep.in_dependency(dependency, fn _project -> work.() end)
    end
  end

  @doc "Says of each dependency whether it can be used as it is, after compiling, or not at all."
  @spec dependency_states() :: [{atom(), :built | :unbuilt | {:unusable, String.t()}}]
  def dependency_states do
    dependencies = if expected?(:dependencies), do: Mix.Dep.cached(), else: []

    for dependency <- Enum.map(dependencies, &Mix.Dep.check_lock/1) do
      cond do
        Mix.Dep.ok?(dependency) ->
          {dependency.app, :built}

        not Mix.Dep.compilable?(dependency) ->
          {dependency.app, {:unusable, Mix.Dep.format_status(dependency)}}

        dependency.scm.fetchable?() ->
          {dependency.app, :unbuilt}

        true ->
          {dependency.app, :built}
      end
    end
  end

  @doc "Returns the files that match a pattern in these directories, as Mix finds them."
  @spec find_files([Path.t()], String.t()) :: [Path.t()]
  def find_files(paths, pattern) do
    if expected?(:file_search) do
      Mix.Utils.extract_files(paths, pattern)
    else
      Enum.flat_map(paths, fn path ->
        if File.regular?(path), do: [path], else: Path.wildcard("#{path}/**/#{pattern}")
      end)
    end
  end

  @doc "Returns the directory of Mix's own files."
  @spec mix_home() :: Path.t()
  def mix_home do
    if expected?(:file_search),
      do: Mix.Utils.mix_home(),
      else: Path.dirname(Mix.path_for(:escripts))
  end

  @doc "Loads `config/runtime.exs` without compiling the project."
  @spec load_runtime_config(Path.t()) :: term()
  def load_runtime_config(file) do
    if expected?(:runtime_config),
      do: Mix.Tasks.Loadconfig.load_runtime(file),
      else: Application.put_all_env(Config.Reader.read!(file, env: Mix.env()), persistent: true)
  end

  ## The manifest of Mix's Elixir compiler

  @doc "Returns the place of the manifest in the build directory of an application."
  @spec manifest_path(Path.t()) :: Path.t()
  def manifest_path(build), do: Path.join(build, ".mix/compile.elixir")

  @doc "Returns true if this Mix describes its sources as expected."
  @spec knows_manifest?() :: boolean()
  def knows_manifest?, do: expected?(:manifest)

  @doc "Reads the sources in a manifest. The result is `:error` if the file is missing, or not as expected."
  @spec read_manifest(Path.t()) :: {:ok, [source()]} | :error
  def read_manifest(path) do
    with {:ok, fields} <- checked(:manifest), {:ok, manifest} <- Aiex.TermFile.read(path) do
      true = is_integer(elem(manifest, 0))
      {:ok, Enum.map(elem(manifest, 2), &source(&1, fields))}
    else
      _missing -> :error
    end
  rescue
    _unexpected_shape -> :error
  end

  @doc "Gives sources a size that no file has, so that Mix compiles them again. They must be from `read_manifest/1`."
  @spec invalidate_sources(Path.t(), [Path.t()]) :: :ok
  def invalidate_sources(_manifest_path, []), do: :ok

  def invalidate_sources(manifest_path, paths) do
    {:ok, fields} = checked(:manifest)
    {:ok, manifest} = Aiex.TermFile.read(manifest_path)
    invalid = &put_elem(&1, Enum.find_index(fields, fn field -> field == :size end) + 1, -1)

    sources =
      case elem(manifest, 2) do
        %{} = by_path ->
          Enum.reduce(Enum.uniq(paths), by_path, &Map.update!(&2, &1, invalid))

        records ->
          for record <- records,
              do: if(source(record, fields).path in paths, do: invalid.(record), else: record)
      end

    # Mix compares the manifest's time with that of other files, so the time must stay.
    %{mtime: compiled} = File.stat!(manifest_path, time: :posix)
    File.write!(manifest_path, :erlang.term_to_binary(put_elem(manifest, 2, sources)))
    File.touch!(manifest_path, compiled)
  end

  # Up to Elixir 1.15 the records stand in a list and hold their path. Later they are the values of a map.
  defp source({path, record}, fields), do: %{source(record, fields) | path: path}

  defp source(record, fields) do
    [:source | values] = Tuple.to_list(record)
    true = length(values) == length(fields)
    named = Map.new(Enum.zip(fields, values))
    true = is_integer(named.size) and is_list(named.modules)

    %{
      path: named[:source],
      digest: named.digest,
      modules: named.modules,
      compile_references: named.compile_references,
      references: named.compile_references ++ named.export_references ++ named.runtime_references,
      external: for(file <- named.external, do: {elem(file, 0), elem(file, tuple_size(file) - 1)})
    }
  end

  ## The compiler

  @doc "Returns the definitions and the specs of a compiled Elixir module, given its bytes or its file."
  @spec debug_info(binary() | charlist()) :: {:ok, map(), list()} | :error
  def debug_info(beam) do
    case :beam_lib.chunks(beam, [:debug_info]) do
      {:ok, {_, [debug_info: {_, :elixir_erl, {:elixir_v1, %{definitions: _} = info, specs}}]}} ->
        {:ok, info, specs}

      _other_language_or_format ->
        :error
    end
  end

  @doc "Returns the functions with which libraries read the typespecs of a module."
  @spec typespec_readers() :: [mfa()]
  def typespec_readers, do: @functions[:typespecs]

  @doc "Has the compiler check the calls of compiled modules again, and returns the result of its `compile_to_path`."
  @spec check_calls([{module(), Path.t()}]) :: tuple()
  def check_calls(beams) do
    # Before Elixir 1.15 the compiler takes the modules without their files.
    old? = Version.match?(System.version(), "< 1.15.0")
    modules = if old?, do: Enum.map(beams, &elem(&1, 0)), else: beams
    options = [each_cycle: fn -> {:runtime, modules, []} end, return_diagnostics: true]

    Kernel.ParallelCompiler.compile_to_path([], "", options)
  end

  ## ExUnit

  @doc """
  Puts `target` in front of three functions of Mix and ExUnit. Call it only if there are no `problems/0`.

  They have no callback between `test_helper.exs` and the tests, and none in the process that runs a
  test module. `target` gets `require_and_run/4`, `module_started/2` and `module_finished/2`.
  """
  @spec hook_tests(module()) :: :ok
  def hook_tests(target) do
    hook(Mix.Compilers.Test, [require_and_run: 4], target)
    hook(ExUnit.EventManager, [module_started: 2, module_finished: 2], target)
  end

  @doc "Passes a call that `hook_tests/1` has diverted on to Mix or ExUnit."
  @spec continue(:require_and_run | :module_started | :module_finished, list()) :: term()
  def continue(:require_and_run, arguments),
    do: apply(original(Mix.Compilers.Test), :require_and_run, arguments)

  def continue(event, arguments), do: apply(original(ExUnit.EventManager), event, arguments)

  @doc "Returns the options of a test module, such as `:async?`. The result is `nil` before Elixir 1.18."
  @spec test_module_options(module()) :: map() | nil
  def test_module_options(module),
    do: if(function_exported?(module, :__ex_unit__, 1), do: module.__ex_unit__(:config))

  @doc "Registers a loaded test module with ExUnit, as compiling it would. It must have `test_module_options/1`."
  @spec register_test_module(module(), binary()) :: term()
  def register_test_module(module, code),
    do: ExUnit.Case.__after_compile__(%{module: module}, code)

  @doc """
  Returns the functions with which Mix and ExUnit look for test files, each with the tool's name.

  They need no check, because an unknown function would only add inputs to the records.
  """
  @spec test_file_searches() :: [{:mix | :ex_unit, mfa()}]
  def test_file_searches do
    [
      mix: {Mix.Tasks.Test, :extract_files, 2},
      mix: {Mix.Utils, :extract_files, 2},
      ex_unit: {ExUnit.FailuresManifest, :write!, 2}
    ]
  end

  @doc "Returns the private names that other modules have to recognise, but never call."
  @spec names(:test_runner | :application_table | :compiler_plumbing) :: [atom()]
  def names(:test_runner), do: [ExUnit.Runner]
  def names(:application_table), do: [:ac_tab]
  def names(:compiler_plumbing), do: [:elixir_def, :elixir_module, :elixir_quote, :elixir_utils]

  ## Files, without the calls that `Aiex.Recorder` traces

  @doc "Returns the target of a link."
  @spec read_link(Path.t()) :: {:ok, Path.t() | charlist()} | {:error, term()}
  def read_link(path),
    do: if(expected?(:raw_files), do: :prim_file.read_link(path), else: File.read_link(path))

  @doc "Writes a file, and makes its directory if that is missing."
  @spec write_untraced(Path.t(), binary()) :: :ok | {:error, term()}
  def write_untraced(path, bytes) do
    if expected?(:raw_files) do
      :prim_file.make_dir(Path.dirname(path))
      :prim_file.write_file(path, bytes)
    else
      {:error, :enotsup}
    end
  end

  ## Standing in front of a module

  @doc "Diverts some functions of a module to `target`. The module stays, under the name `original/1`."
  @spec hook(module(), keyword(arity()), module()) :: :ok
  def hook(module, functions, target) do
    unless :erlang.module_loaded(original(module)) do
      {_module, beam, _file} = :code.get_object_code(module)
      {:module, _} = :code.load_binary(original(module), ~c"aiex", renamed(module, beam))

      {:ok, _module, code} = :compile.noenv_forms(forwarder(module, functions, target), [])
      :code.purge(module)
      {:module, _} = :code.load_binary(module, ~c"aiex", code)
    end

    :ok
  end

  @doc "Returns the name under which a hooked module still does its work."
  @spec original(module()) :: module()
  def original(module), do: :"#{@original_prefix}#{inspect(module)}"

  defp renamed(module, beam) do
    {:ok, _module, chunks} = :beam_lib.all_chunks(beam)
    {id, atoms} = List.keyfind(chunks, ~c"AtU8", 0)
    atoms = :binary.replace(atoms, "#{module}", "#{original(module)}")

    {:ok, beam} = :beam_lib.build_module(List.keyreplace(chunks, id, 0, {id, atoms}))
    beam
  end

  defp forwarder(module, hooked, target) do
    exports = Keyword.delete(module.module_info(:exports), :module_info)

    functions =
      for {name, arity} = function <- exports do
        callee = if function in hooked, do: target, else: original(module)
        arguments = for number <- 1..arity//1, do: {:var, 0, :"A#{number}"}
        call = {:call, 0, {:remote, 0, {:atom, 0, callee}, {:atom, 0, name}}, arguments}
        {:function, 0, name, arity, [{:clause, 0, arguments, [], [call]}]}
      end

    [{:attribute, 0, :module, module}, {:attribute, 0, :export, exports} | functions]
  end
end
