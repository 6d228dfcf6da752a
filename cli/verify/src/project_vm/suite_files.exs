# How far each test file of a run has got. As a compiler tracer, it learns which modules a file defines.
#
# The file "" stands for test modules that no test file defines, such as those of `test_helper.exs`.
defmodule Aiex.SuiteFiles do
  @moduledoc false

  alias Aiex.{KeptTests, Recorder}

  def new(request) do
    :ets.new(__MODULE__, [:named_table, :public])
    put(:request, request)
    put(:token, request.token)
    put(:progress, request.progress? && length(request.files))
  end

  def delete, do: :ets.delete(__MODULE__)
  def request, do: if(running?(), do: get(:request))
  def running?, do: :ets.whereis(__MODULE__) != :undefined
  def noted?(key), do: :ets.member(__MODULE__, key)
  def file_of(module), do: get({:module, module}) || ""

  def async?(%{name: name, tests: tests}),
    do:
      Map.get_lazy(config(name), :async?, fn -> tests == [] or hd(tests).tags[:async] != false end)

  def begin(files, options) do
    put(:begun, true)
    # loading is the first thing that is open; each run of a module is one more
    for file <- files, do: put({:open, Path.expand(file)}, 1)
    if options[:warnings_as_errors], do: put(:strict, true)
    for option <- [:cover, :failed], options[option], do: put(:unrecorded, "--#{option}")
  end

  def finish(files, result, options) do
    failures = with {:ok, counts} <- result, do: counts.failures
    if failures not in [0, :noop], do: put(:failures, true)

    if options[:warnings_as_errors] == true and failures not in [0, :noop] and
         not match?({:ok, %{warnings?: false}}, result),
       do: put({:failed, ""}, true)

    limit = Application.get_env(:ex_unit, :max_failures, :infinity)
    # ExUnit has then dropped tests of any module that was running
    if is_integer(failures) and failures >= limit, do: put(:cut, true)

    for file <- Enum.map(files, &Path.expand/1),
        do: put({:ended, file}, if(options[:stale] || result == :noop, do: :left_out, else: :ran))
  end

  # Gives the lines of the result `files`.
  def lines(status) do
    %{files: selected, root: root} = request()
    matched = List.flatten(:ets.match(__MODULE__, {{:open, :"$1"}, :_}))
    # a failure that belongs to no file, such as a warning, must be met again
    may_fail? = status == :failed or (status == :late and noted?(:strict))
    recorded? = not may_fail? and not noted?(:unrecorded) and not noted?({:failed, ""})

    files =
      for file <- Enum.uniq(selected ++ matched),
          file != "",
          state = state(file, status, recorded?) do
        "#{state}\t#{get({:ms, file}) || 0}\t#{Path.relative_to(file, root)}\n"
      end

    if option = get(:unrecorded), do: ["unrecorded\t0\t#{option}\n" | files], else: files
  end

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

  def define(file, module, registers?) do
    put({:module, module}, file)
    if registers?, do: add({:open, file}, length(config(module)[:parameterize] || [:once]))
    Recorder.define(module, file)
  end

  def loaded(file, milliseconds) do
    put({:loaded, file}, true)
    close(file, milliseconds)
  end

  def module_finished(module, milliseconds) do
    file = file_of(module.name)
    failed? = &match?({kind, _} when kind in [:failed, :invalid], &1.state)
    if Enum.any?([module | module.tests], failed?), do: put({:failed, file}, true)
    # no test's result has this failure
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

  # The process dictionary has the test files that this process is loading, the innermost first.
  def trace(event, env) do
    handle(event, env, Process.get(__MODULE__, []))
    :ok
  end

  defp handle(:start, %{file: file}, loading) do
    if running?() and noted?({:open, file}) and
         :ets.insert_new(__MODULE__, {{:began, file}, now()}) do
      Process.put(__MODULE__, [file | loading])
      Recorder.begin_loading(file)
    end

    if loading != [], do: KeptTests.refuse()
  end

  defp handle(_event, _env, []), do: :ok

  defp handle(:stop, %{file: file}, [file | outer]) do
    Process.put(__MODULE__, outer)
    Recorder.end_loading(file)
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
    # an async module may start before the compiler reports it
    if env.function == nil do
      :ets.insert_new(__MODULE__, {{:module, env.module}, file})
      KeptTests.note_call(module, name, arity)
    end

    # any change of a called module can add a warning
    if noted?(:strict), do: Recorder.note({:module, module})
  end

  defp handle(_event, _env, _loading), do: :ok

  defp config(module),
    do:
      if(function_exported?(module, :__ex_unit__, 1), do: module.__ex_unit__(:config), else: %{})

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
