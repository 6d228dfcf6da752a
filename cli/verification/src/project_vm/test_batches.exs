# Runs batches of test files in a given order, inside of one `mix test`: the project's aliases and its
# `test_helper.exs` run once, as they do for the developer.
#
# Mix is given a file without tests, which has ExUnit call back when that empty suite has ended. Each
# batch then adds `NUMBER OUTCOME MILLISECONDS` to the file `batches`, and its record is `used.NUMBER`.
defmodule Aiex.TestBatches do
  @moduledoc false

  @aborted "ERROR! Test suite aborted after successful execution due to warnings"
  # Those of `mix test`.
  @compiler_options [docs: false, debug_info: false, infer_signatures: false]

  # After the first `due` batches, a failure ends the run.
  def run([records, due | batches], results) do
    batches =
      for {batch, number} <- Enum.with_index(batches),
          do: {batch |> String.split("\0") |> Enum.map(&Path.expand/1), number}

    entry = Path.join(results, "entry_test.exs")
    File.write!(entry, "Aiex.TestBatches.enter()\n")
    table = :ets.new(__MODULE__, [:named_table, :public])
    total = Enum.sum(for {files, _} <- batches, do: length(files))

    state = %{
      left: batches,
      due: String.to_integer(due),
      results: results,
      status: :ok,
      done: 0,
      total: total,
      recorder: nil,
      strict: strict?()
    }

    status =
      Aiex.TestRun.run([entry], results, fn ->
        put(%{state | recorder: records == "record" && Aiex.Recorder.start()})
      end)

    state = get()
    :ets.delete(table)
    if state.recorder, do: Aiex.Recorder.stop(state.recorder)
    if status == :ok, do: state.status, else: status
  end

  # In an umbrella, once for each application.
  def enter do
    callbacks = Application.fetch_env!(:ex_unit, :after_suite)
    Application.put_env(:ex_unit, :after_suite, [&after_entry(&1, callbacks)])
  end

  defp after_entry(counts, callbacks) do
    Application.put_env(:ex_unit, :after_suite, [])
    Code.unrequire_files([Path.join(get().results, "entry_test.exs")])
    options = Mix.Project.config()[:test_elixirc_options] || []
    defaults = Keyword.take(@compiler_options, Code.available_compiler_options())
    previous = Code.compiler_options(Keyword.merge(defaults, options))

    here? = fn {[file | _], _} ->
      not Mix.Task.recursing?() or String.starts_with?(file, File.cwd!() <> "/")
    end

    {own, left} = Enum.split_with(get().left, here?)
    state = %{get() | left: left}
    note(state, "start-#{Mix.Project.config()[:app]}", :started, 0, %{})
    {state, counts} = Enum.reduce(own, {state, counts}, &batch/2)
    put(state)
    Code.compiler_options(previous)
    Application.put_env(:ex_unit, :after_suite, callbacks)
    Enum.each(callbacks, & &1.(counts))
  end

  defp batch({_files, number}, {%{status: status, due: due}, _} = so_far)
       when status == :failed or (status == :tests_failed and number >= due),
       do: so_far

  defp batch({files, number}, {state, counts}) do
    IO.puts("test file #{state.done + 1} of #{state.total}: #{Path.relative_to_cwd(hd(files))}")
    began = System.monotonic_time(:millisecond)

    case Kernel.ParallelCompiler.require(files, return_diagnostics: true) do
      {:ok, modules, warnings} ->
        ran = ExUnit.run()

        warned? =
          (state.strict or strict?()) and
            warnings not in [[], %{compile_warnings: [], runtime_warnings: []}]

        if warned?, do: IO.puts(@aborted)
        outcome = if ran.failures > 0 or warned?, do: :failed, else: :passed
        # a file that another one has loaded ran with that one
        outcome = if modules == [], do: :empty, else: outcome

        note(
          state,
          number,
          outcome,
          System.monotonic_time(:millisecond) - began,
          Map.new(modules, &{&1, hd(files)})
        )

        status = if ran.failures > 0, do: :tests_failed, else: state.status

        {%{state | status: status, done: state.done + length(files)},
         Map.merge(counts, ran, fn _, a, b -> a + b end)}

      {:error, _errors, _warnings} ->
        {%{state | status: :failed}, counts}
    end
  end

  defp note(%{results: results, recorder: recorder}, name, outcome, milliseconds, defined) do
    if recorder,
      do: File.write!(Path.join(results, "used.#{name}"), Aiex.Recorder.take(recorder, defined))

    File.write!(Path.join(results, "batches"), "#{name} #{outcome} #{milliseconds}\n", [:append])
  end

  defp strict? do
    config = Mix.Project.config()

    config[:test_elixirc_options][:warnings_as_errors] == true or
      Enum.any?(
        List.wrap(config[:aliases][:test]),
        &(is_binary(&1) and &1 =~ ~r/^test .*--warnings-as-errors/)
      )
  end

  defp get, do: :ets.lookup_element(__MODULE__, :state, 2)
  defp put(state), do: :ets.insert(__MODULE__, {:state, state})
end
