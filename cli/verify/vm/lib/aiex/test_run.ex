defmodule Aiex.TestRun do
  @moduledoc "Runs `mix test` with the project's aliases, as often as it is asked in one VM."

  @options ~w(--formatter Aiex.ResultLines --formatter ExUnit.CLIFormatter)
  @tasks ~w(test app.start app.config)

  @doc "Runs `mix test` with these arguments. The result of each test goes to the file `tests`."
  @spec run([String.t()], Path.t()) :: :ok | :tests_failed | :failed
  def run(files, results) do
    prepare(results)
    in_process(fn -> test(files) end)
  end

  @doc "Remembers the state of the VM, and lets Mix run its tasks again."
  @spec prepare(Path.t(), [integer()]) :: term()
  def prepare(results, seeds \\ []) do
    Aiex.VmState.remember()
    System.put_env("AIEX_PROJECT", File.cwd!())
    System.put_env("AIEX_RESULTS", Path.join(results, "tests"))
    Enum.each(@tasks, &Mix.Task.reenable/1)

    # An option would overrule the project's own seed, but this setting does not.
    for seed <- seeds,
        Application.get_env(:ex_unit, :seed) == nil,
        do: Application.put_env(:ex_unit, :seed, seed, persistent: true)
  end

  @doc """
  Returns the result of `work`, which runs in a new process. The result is `:failed` if it
  crashes.
  """
  @spec in_process(fun()) :: term()
  def in_process(work) do
    server = self()

    # What `test_helper.exs` starts is linked to this process, so it lives until the state is
    # restored.
    {runner, monitor} =
      spawn_monitor(fn ->
        send(server, {self(), Mix.Tasks.Aiex.Serve.attempt(work, :failed)})
        :timer.sleep(:infinity)
      end)

    receive do
      {^runner, status} ->
        Process.demonitor(monitor, [:flush])
        status

      {:DOWN, ^monitor, _, _, reason} ->
        IO.puts(:stderr, Exception.format({:EXIT, runner}, reason))
        :failed
    end
  end

  defp test(files) do
    Mix.Task.run("test", [
      "--raise" | if("--formatter" in files, do: files, else: @options ++ files)
    ])

    :ok
  rescue
    error in Mix.Error ->
      cond do
        error.message == ~s("mix test" failed) -> :tests_failed
        # An alias has `--only`. The results say which tests ran.
        error.message =~ "no test was executed" -> :ok
        true -> reraise(error, __STACKTRACE__)
      end
  end
end
