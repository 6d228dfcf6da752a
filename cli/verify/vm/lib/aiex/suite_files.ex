defmodule Aiex.SuiteFiles do
  @moduledoc """
  Tracks how far each test file of a run has got.

  As a compiler tracer, this module learns which modules a file defines. The file `""` stands for
  the test modules that no test file defines, such as those of `test_helper.exs`.
  """

  alias Aiex.{KeptTests, Recorder}

  @doc "Begins a run."
  @spec new(map()) :: true
  def new(request) do
    :ets.new(__MODULE__, [:named_table, :public])
    put(:request, request)
    put(:token, request.token)
    put(:progress, request.progress? && length(request.files))
  end

  @doc "Ends the run."
  @spec delete() :: true
  def delete, do: :ets.delete(__MODULE__)

  @doc "Returns the request of the present run, if there is one."
  @spec request() :: map() | nil
  def request, do: if(running?(), do: get(:request))

  @doc "Returns true during a run."
  @spec running?() :: boolean()
  def running?, do: :ets.whereis(__MODULE__) != :undefined

  @doc "Returns true if this fact was noted during the run."
  @spec noted?(term()) :: boolean()
  def noted?(key), do: :ets.member(__MODULE__, key)

  @doc "Returns the test file that defines a module."
  @spec file_of(module()) :: Path.t()
  def file_of(module), do: get({:module, module}) || ""

  @doc "Returns true if a test module runs concurrently with others."
  @spec async?(ExUnit.TestModule.t()) :: boolean()
  def async?(%{name: name, tests: tests}),
    do:
      Map.get_lazy(config(name), :async?, fn -> tests == [] or hd(tests).tags[:async] != false end)

  @doc "Notes the files that one application is about to run, with the options of `mix test`."
  @spec begin([Path.t()], keyword()) :: term()
  def begin(files, options) do
    put(:begun, true)
    # A file has one open job while it loads, and one more for each run of a module.
    for file <- files, do: put({:open, Path.expand(file)}, 1)
    if options[:warnings_as_errors], do: put(:strict, true)
    for option <- [:cover, :failed], options[option], do: put(:unrecorded, "--#{option}")
  end

  @doc "Notes the result that Mix has for these files."
  @spec finish([Path.t()], term(), keyword()) :: term()
  def finish(files, result, options) do
    failures = with {:ok, counts} <- result, do: counts.failures
    if failures not in [0, :noop], do: put(:failures, true)

    # Older versions of Mix do not say whether there were warnings once a test has failed. Aiex then looks at the output.
    if options[:warnings_as_errors] == true and failures not in [0, :noop] and
         not match?({:ok, %{warnings?: false}}, result),
       do: fail_suite(:warnings, "")

    limit = Application.get_env(:ex_unit, :max_failures, :infinity)
    # ExUnit has then dropped tests of any module that was running
    if is_integer(failures) and failures >= limit, do: put(:cut, true)

    for file <- Enum.map(files, &Path.expand/1),
        do: put({:ended, file}, if(options[:stale] || result == :noop, do: :left_out, else: :ran))
  end

  @doc "Notes a fact about the run."
  @spec note(atom()) :: true
  def note(key), do: put(key, true)

  @doc "Notes a failure that belongs to no test. `suite_failure.rs` lists the kinds."
  @spec fail_suite(atom(), String.t()) :: true
  def fail_suite(kind, detail),
    do: put(:suite_failures, suite_failures() ++ [%{kind: kind, detail: detail}])

  @doc "Returns the failures that belong to no test."
  @spec suite_failures() :: [%{kind: atom(), detail: String.t()}]
  def suite_failures, do: get(:suite_failures) || []

  @doc "Returns true if tests have begun, and Mix has a result for all of their files."
  @spec all_ended?() :: boolean()
  def all_ended?, do: noted?(:begun) and Enum.all?(begun_files(), &noted?({:ended, &1}))

  @doc "Returns the answer that `suite_report.rs` reads."
  @spec answer(atom()) :: map()
  def answer(status) do
    %{files: selected, root: root} = request()

    # A failure that belongs to no file, such as a warning, must be met again by the next run.
    may_fail? =
      status == :failed or suite_failures() != [] or (status == :late and noted?(:strict))

    recorded? = not may_fail? and not noted?(:unrecorded) and not noted?({:failed, ""})

    files =
      for file <- selected ++ begun_files(), state = state(file, status, recorded?), into: %{} do
        {Path.relative_to(file, root), %{state: state, duration_ms: get({:ms, file}) || 0}}
      end

    %{
      files: files,
      failures: suite_failures(),
      leaks: Aiex.EnvironmentLeaks.all(root),
      unrecorded_by: get(:unrecorded),
      was_slowed: noted?(:slowed)
    }
  end

  defp begun_files, do: List.flatten(:ets.match(__MODULE__, {{:open, :"$1"}, :_})) -- [""]

  defp state(file, status, recorded?) do
    open = get({:open, file})

    cond do
      noted?(:cut) -> nil
      open == nil -> if status in [:ok, :tests_failed] and noted?(:begun), do: :left_out
      open != 0 or not noted?({:loaded, file}) -> get({:ended, file})
      not recorded? -> if noted?({:ended, file}), do: :ran
      noted?({:failed, file}) -> :failed
      true -> :passed
    end
  end

  @doc "Notes a module of a file. `registers?` says that ExUnit is going to run it."
  @spec define(Path.t(), module(), boolean()) :: term()
  def define(file, module, registers?) do
    put({:module, module}, file)
    if registers?, do: add({:open, file}, length(config(module)[:parameterize] || [:once]))
    Recorder.define(module, file)
  end

  @doc "Notes that a file is loaded."
  @spec loaded(Path.t(), non_neg_integer()) :: term()
  def loaded(file, milliseconds) do
    put({:loaded, file}, true)
    close(file, milliseconds)
  end

  @doc "Notes the result of a test module."
  @spec module_finished(ExUnit.TestModule.t(), non_neg_integer()) :: term()
  def module_finished(module, milliseconds) do
    file = file_of(module.name)

    # A state that we do not know is a failure.
    failed? =
      &(&1.state != nil and not match?({kind, _} when kind in [:skipped, :excluded], &1.state))

    if Enum.any?([module | module.tests], failed?), do: put({:failed, file}, true)
    # No test's result shows this failure.
    if failed?.(module) and not Enum.all?(module.tests, failed?), do: put({:failed, ""}, true)
    close(file, milliseconds)
  end

  defp close(file, milliseconds) do
    add({:ms, file}, milliseconds)

    if add({:open, file}, -1) == 0 and noted?({:loaded, file}) and get(:progress) do
      count = "#{add(:done, 1)} of #{get(:progress)}"
      IO.write(:user, "\ntest file #{count}: #{Path.relative_to_cwd(file)}\n")
    end
  end

  @doc """
  Follows the compiler. The process dictionary has the test files that the calling process is
  loading, the innermost first.
  """
  @spec trace(term(), Macro.Env.t()) :: :ok
  def trace(event, env) do
    handle(event, env, Process.get(__MODULE__, []))
    :ok
  end

  defp handle(:start, %{file: file}, loading) do
    if running?() and noted?({:open, file}) and
         :ets.insert_new(__MODULE__, {{:began, file}, now()}) do
      Process.put(__MODULE__, [file | loading])
      Process.put({__MODULE__, file}, Aiex.EnvironmentLeaks.snapshot())
      Recorder.begin_loading(file)
    end

    if loading != [], do: KeptTests.refuse()
  end

  defp handle(_event, _env, []), do: :ok

  defp handle(:stop, %{file: file}, [file | outer]) do
    Process.put(__MODULE__, outer)
    Recorder.end_loading(file)
    Aiex.EnvironmentLeaks.end_job(file, true, Process.delete({__MODULE__, file}))
    KeptTests.write(file, get(:token))
    loaded(file, now() - get({:began, file}))
  end

  defp handle({:on_module, code, _}, %{module: module}, [file | _]) do
    callbacks = Module.get_attribute(module, :after_compile)
    registers? = List.keymember?(callbacks, ExUnit.Case, 0)
    define(file, module, registers?)
    KeptTests.add(module, code, registers?, callbacks)
  end

  defp handle({kind, _, module, name, arity}, env, [file | _])
       when kind in [:remote_function, :imported_function] do
    # An async module may start before the compiler reports it.
    if env.function == nil do
      :ets.insert_new(__MODULE__, {{:module, env.module}, file})
      KeptTests.note_call(module, name, arity)
    end

    # Any change of a called module can add a warning.
    if noted?(:strict), do: Recorder.note({:module, module})
  end

  defp handle(_event, _env, _loading), do: :ok

  defp config(module), do: Aiex.PrivateApi.test_module_options(module) || %{}

  defp now, do: System.monotonic_time(:millisecond)
  defp put(key, value), do: :ets.insert(__MODULE__, {key, value})
  defp add(key, amount), do: :ets.update_counter(__MODULE__, key, amount, {key, 0})

  defp get(key) do
    case :ets.lookup(__MODULE__, key) do
      [{_, value}] -> value
      [] -> nil
    end
  end
end
