defmodule Aiex.Suite do
  @moduledoc """
  Runs the project's own `mix test`, and leaves out the files that were not selected. Aliases,
  options, formatters, concurrency and the order of the files are Mix's.

  `suite_request.rs` describes the request, and `suite_report.rs` the results.
  """

  alias Aiex.{KeptTests, PrivateApi, Recorder, SuiteFiles, TestRun}

  # A hook for the end of the VM may add another one.
  @exit_rounds_max 10

  def run(fields, results) do
    request = read(fields, results)
    Process.put(:seeds, Enum.map(request.seeds, &String.to_integer/1))
    if Aiex.Project.why_plain(), do: Aiex.PlainRun.run(request), else: hooked(request)
  end

  defp read(fields, results) do
    pairs = Enum.map(fields, &String.split(&1, " ", parts: 2))
    all = fn key -> for [^key, value] <- pairs, do: value end

    %{
      root: File.cwd!(),
      results: results,
      files: Enum.map(all.("file"), &Path.expand/1),
      excluded_tests: for(name <- all.("exclude"), do: {:test, name}),
      arguments: all.("argument"),
      seeds: all.("seed"),
      partition: List.first(all.("partition")),
      report_after_ms: String.to_integer(hd(all.("report_after_ms"))),
      token: List.first(all.("record")),
      kept: all.("kept"),
      extra?: ["extra"] in pairs,
      in_order?: ["in_order"] in pairs,
      progress?: ["progress"] in pairs
    }
  end

  defp hooked(request) do
    PrivateApi.hook_tests(__MODULE__)
    TestRun.prepare(request.results)
    if request.partition, do: System.put_env("MIX_TEST_PARTITION", request.partition)
    SuiteFiles.new(request)
    if request.token, do: Recorder.start(request)
    # so that a run which is killed at its time limit keeps the files that have finished
    {:ok, timer} = :timer.apply_after(request.report_after_ms, __MODULE__, :report, [:late])
    earlier_hooks = PrivateApi.swap_exit_hooks([])
    status = TestRun.in_process(fn -> mix_test(request.arguments) end)
    PrivateApi.swap_exit_hooks(earlier_hooks)
    :timer.cancel(timer)
    report(status)
    Recorder.stop()
    SuiteFiles.delete()
    status
  end

  def report(status) do
    # first: a file that finishes meanwhile must not get a part of its record
    lines = SuiteFiles.lines(status)
    results = SuiteFiles.request().results
    if Recorder.flush() != true, do: File.rm(Path.join(results, "parts"))
    File.write!(Path.join(results, "files"), lines)
  end

  # Mix tells of failures, warnings and a coverage threshold only in hooks for the end of the VM.
  defp mix_test(arguments) do
    Recorder.mix_runs_here()
    Mix.Task.run("test", arguments)
    code = exit_code(PrivateApi.swap_exit_hooks([]), 0, @exit_rounds_max)

    cond do
      SuiteFiles.noted?(:failures) -> :tests_failed
      code == 0 -> :ok
      true -> :failed
    end
  end

  defp exit_code(hooks, code, rounds) when hooks == [] or rounds == 0, do: code

  defp exit_code(hooks, code, rounds) do
    code =
      Enum.reduce(hooks, code, fn hook, code ->
        try do
          hook.(code)
          code
        catch
          :exit, {:shutdown, code} when is_integer(code) -> code
        end
      end)

    exit_code(PrivateApi.swap_exit_hooks([]), code, rounds - 1)
  end

  # Called by Mix after `test_helper.exs`; in an umbrella, once for each application.
  def require_and_run(matched, paths, compiler, options) do
    run = &PrivateApi.continue(:require_and_run, [&1, paths, compiler, options])

    case SuiteFiles.request() do
      nil -> run.(matched)
      request -> run_selected(request, matched, options, run)
    end
  end

  defp run_selected(request, matched, options, run) do
    wanted = MapSet.new(request.files)
    # a threshold is about the whole suite
    all? = request.files == [] or options[:cover]
    files = if all?, do: matched, else: Enum.filter(matched, &(Path.expand(&1) in wanted))
    SuiteFiles.begin(files, options)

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

    # warnings and Mix's own record of references come from compiling
    kept =
      if options[:warnings_as_errors] || options[:stale],
        do: %{},
        else: KeptTests.read(files, request.kept)

    to_compile = Enum.reject(files, &is_map_key(kept, Path.expand(&1)))
    Recorder.begin_suite(to_compile != [] or Enum.count(kept, &KeptTests.async?/1) > 1)
    Enum.each(kept, &KeptTests.load/1)
    if request.in_order?, do: load_in_order(request.files, files)

    result =
      run.(if to_compile == [] and files != [], do: [empty_file(request)], else: to_compile)

    Recorder.end_suite()
    SuiteFiles.finish(files, result, options)

    case result do
      # `--only` fails without a match, which a file that was not selected may have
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

  def module_started(manager, module) do
    if SuiteFiles.running?() do
      Process.put(__MODULE__, System.monotonic_time(:millisecond))
      Recorder.begin_module(SuiteFiles.file_of(module.name), SuiteFiles.async?(module))
    end

    PrivateApi.continue(:module_started, [manager, module])
  end

  def module_finished(manager, module) do
    if began = Process.delete(__MODULE__) do
      Recorder.end_module(SuiteFiles.file_of(module.name))
      SuiteFiles.module_finished(module, System.monotonic_time(:millisecond) - began)
    end

    PrivateApi.continue(:module_finished, [manager, module])
  end
end
