defmodule Aiex.Suite do
  @moduledoc """
  Runs the project's own `mix test`, and leaves out the files that were not selected.

  Aliases, options, formatters, concurrency and the order of the files are Mix's.
  `suite_request.rs` describes the request, and `suite_report.rs` describes the answer.
  """

  alias Aiex.{
    EnvironmentLeaks,
    KeptTests,
    OutsideReads,
    PrivateApi,
    Recorder,
    SuiteFiles,
    TestRun
  }

  @doc "Runs the tests, and returns the status of the request."
  @spec run(map(), Path.t()) :: :ok | :tests_failed | :failed
  def run(message, results) do
    request = %{
      root: File.cwd!(),
      results: results,
      files: Enum.map(message["files"], &Path.expand/1),
      excluded_tests: for(name <- message["excluded_tests"], do: {:test, name}),
      arguments: message["arguments"],
      seeds: List.wrap(message["seed"]),
      partition: message["partition"],
      report_after_ms: message["report_after_ms"],
      token: message["token"],
      kept: message["kept"],
      extra?: message["is_extra"],
      in_order?: message["in_order"],
      progress?: message["shows_progress"]
    }

    if Aiex.Project.why_plain(), do: Aiex.PlainRun.run(request), else: hooked(request)
  end

  defp hooked(request) do
    PrivateApi.hook_tests(__MODULE__)
    TestRun.prepare(request.results, request.seeds)
    if request.partition, do: System.put_env("MIX_TEST_PARTITION", request.partition)

    SuiteFiles.new(request)
    EnvironmentLeaks.new()
    if request.token, do: Recorder.start(request)
    OutsideReads.watch(Path.join(request.results, "outside_reads"))

    # A run that is killed at its time limit keeps the files that have finished by then.
    {:ok, timer} = :timer.apply_after(request.report_after_ms, __MODULE__, :report, [:late])
    earlier_hooks = PrivateApi.swap_exit_hooks([])
    status = TestRun.in_process(fn -> mix_test(request.arguments) end)
    PrivateApi.swap_exit_hooks(earlier_hooks)
    :timer.cancel(timer)

    OutsideReads.stop()
    report(status)
    Recorder.stop()
    SuiteFiles.delete()
    EnvironmentLeaks.delete()
    status
  end

  @doc "Writes the answer. The status is `:late` when the run is still going on."
  @spec report(atom()) :: :ok
  def report(status) do
    # This comes first, because a file that finishes meanwhile would get only a part of its record.
    answer = SuiteFiles.answer(status)
    results = SuiteFiles.request().results

    if Recorder.flush() != true, do: File.rm(Path.join(results, "parts"))
    Aiex.Message.answer(results, answer)
  end

  defp mix_test(arguments) do
    Recorder.mix_runs_here()
    Mix.Task.run("test", arguments)

    # Mix reports failures, warnings and a coverage threshold only in hooks for the end of the VM.
    {code, failures} = Aiex.ExitHooks.run()
    for {kind, detail} <- failures, do: SuiteFiles.fail_suite(kind, detail)

    cond do
      SuiteFiles.noted?(:failures) -> :tests_failed
      code == 0 and SuiteFiles.suite_failures() == [] -> :ok
      true -> :failed
    end
  catch
    kind, reason ->
      # A coverage tool or a later step of an alias may end the task after all tests have run.
      if SuiteFiles.all_ended?(),
        do: SuiteFiles.fail_suite(:aborted, Exception.format_banner(kind, reason))

      :erlang.raise(kind, reason, __STACKTRACE__)
  end

  # A failing callback would end ExUnit's process, and take the results of the tests with it.
  defp guard_after_suite do
    guarded =
      for callback <- Application.get_env(:ex_unit, :after_suite, []) do
        fn result ->
          try do
            callback.(result)
          catch
            kind, reason ->
              IO.puts(:stderr, Exception.format(kind, reason, __STACKTRACE__))
              SuiteFiles.fail_suite(:after_suite, Exception.format_banner(kind, reason))
          end
        end
      end

    Application.put_env(:ex_unit, :after_suite, guarded)
  end

  @doc """
  Runs the selected files. Mix calls this after `test_helper.exs`, once for each application.
  """
  @spec require_and_run([Path.t()], [Path.t()], keyword(), keyword()) :: term()
  def require_and_run(matched, paths, compiler, options) do
    run = &PrivateApi.continue(:require_and_run, [&1, paths, compiler, options])

    case SuiteFiles.request() do
      nil -> run.(matched)
      request -> run_selected(request, matched, options, run)
    end
  end

  defp run_selected(request, matched, options, run) do
    wanted = MapSet.new(request.files)
    # A coverage threshold is about the whole suite.
    all? = request.files == [] or options[:cover]
    files = if all?, do: matched, else: Enum.filter(matched, &(Path.expand(&1) in wanted))
    SuiteFiles.begin(files, options)
    guard_after_suite()

    # Including the wanted tests instead would overrule the project's own exclusions.
    if request.excluded_tests != [] and !options[:cover] do
      excluded_by_project = Application.get_env(:ex_unit, :exclude, [])
      ExUnit.configure(exclude: excluded_by_project ++ request.excluded_tests)
    end

    formatters = Application.get_env(:ex_unit, :formatters, [ExUnit.CLIFormatter])
    formatters = if request.extra?, do: [ExUnit.CLIFormatter], else: formatters
    Application.put_env(:ex_unit, :formatters, Enum.uniq([Aiex.ResultLines | formatters]))
    tracers = Code.get_compiler_option(:tracers)
    Code.put_compiler_option(:tracers, Enum.uniq([SuiteFiles | tracers]))

    # Warnings, and Mix's own record of references, come only from compiling.
    kept =
      if options[:warnings_as_errors] || options[:stale],
        do: %{},
        else: KeptTests.read(files, request.kept)

    to_compile = Enum.reject(files, &is_map_key(kept, Path.expand(&1)))
    Recorder.begin_suite(to_compile != [] or Enum.count(kept, &KeptTests.async?/1) > 1)
    EnvironmentLeaks.begin_concurrent()
    Enum.each(kept, &KeptTests.load/1)
    if request.in_order?, do: load_in_order(request.files, files)

    result =
      run.(if to_compile == [] and files != [], do: [empty_file(request)], else: to_compile)

    Recorder.end_suite()
    EnvironmentLeaks.end_concurrent()
    SuiteFiles.finish(files, result, options)

    case result do
      # `--only` fails without a match, but a file that was not selected may have one.
      {:ok, %{total: total, excluded: total}} when files != matched ->
        if options[:only], do: :noop, else: result

      result ->
        result
    end
  end

  # Without a file, Mix would not run the modules that are loaded.
  defp empty_file(request),
    do: tap(Path.join(request.results, "empty.exs"), &File.write!(&1, ""))

  # ExUnit runs modules in the order of loading; older versions in the reverse.
  defp load_in_order(ordered, files) do
    here = MapSet.new(files, &Path.expand/1)

    ordered =
      if Version.match?(System.version(), "< 1.18.0"), do: Enum.reverse(ordered), else: ordered

    for file <- ordered, file in here, do: Code.require_file(file)
  end

  @doc """
  Notes the start of a test module. ExUnit calls this in the process that runs the module.
  """
  @spec module_started(term(), ExUnit.TestModule.t()) :: term()
  def module_started(manager, module) do
    if SuiteFiles.running?() do
      # ExUnit runs the other modules after all async modules.
      async? = SuiteFiles.async?(module)
      unless async?, do: EnvironmentLeaks.end_concurrent()

      Process.put(
        __MODULE__,
        {System.monotonic_time(:millisecond), async?, EnvironmentLeaks.snapshot()}
      )

      Recorder.begin_module(SuiteFiles.file_of(module.name), async?)
    end

    PrivateApi.continue(:module_started, [manager, module])
  end

  @doc "Notes the end of a test module, in the same process."
  @spec module_finished(term(), ExUnit.TestModule.t()) :: term()
  def module_finished(manager, module) do
    with {began, async?, environment} <- Process.delete(__MODULE__) do
      EnvironmentLeaks.end_job(SuiteFiles.file_of(module.name), async?, environment)
      Recorder.end_module(SuiteFiles.file_of(module.name))
      SuiteFiles.module_finished(module, System.monotonic_time(:millisecond) - began)
    end

    PrivateApi.continue(:module_finished, [manager, module])
  end
end
