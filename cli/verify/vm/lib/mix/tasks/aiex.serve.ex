defmodule Mix.Tasks.Aiex.Serve do
  @moduledoc """
  `mix aiex.serve DIRECTORY MARK`: answers requests until their stream ends.

  A request is packets on descriptor 3: the number of those that follow, a verb, its fields. What
  it prints stands between the lines `MARK begin` and `MARK STATUS`; its results are files in
  DIRECTORY/NUMBER. After a status other than `ok`, `tests_failed` and `source_error` the VM ends.
  """

  use Mix.Task

  @impl true
  def run([directory, mark]) do
    Aiex.SettingFiles.stop()
    Aiex.Coverage.enable()
    Aiex.TestDatabase.isolate("test")
    System.argv(["test"])
    requests = Port.open({:fd, 3, 3}, [:in, :binary, :eof, packet: 4])
    server = self()
    # also in the middle of a request: nobody else ends a VM in a container
    reader = spawn_link(fn -> forward(server) end)
    Port.connect(requests, reader)
    serve(%{requests: requests, directory: directory, mark: mark, number: 1})
  end

  defp forward(server) do
    receive do
      {_port, :eof} -> System.halt()
      packet -> send(server, packet)
    end

    forward(server)
  end

  defp serve(%{directory: directory, number: number} = state) do
    [verb | fields] = for _ <- 1..String.to_integer(packet(state)), do: packet(state)
    results = Path.join(directory, "#{number}")
    File.rm_rf(Path.join(directory, "#{number - 1}"))
    File.mkdir_p!(results)
    say(state, "begin")
    status = attempt(fn -> answer(verb, fields, results) end, :failed)
    if Process.whereis(Logger), do: Logger.flush()
    Aiex.Needs.flush()
    say(state, status)
    unless status in [:ok, :tests_failed, :source_error], do: System.halt(1)
    # while the next edit is thought of
    if verb in ["test", "suite", "migrations"], do: Aiex.VmState.restore()
    serve(%{state | number: number + 1})
  end

  defp packet(%{requests: port}) do
    receive do
      {^port, {:data, bytes}} -> bytes
      {^port, :eof} -> System.halt()
    end
  end

  defp say(state, word), do: IO.write(:user, "\n#{state.mark} #{word}\n")

  defp answer("prepare", [], _results), do: with(:ok <- dependencies(), do: preload())
  defp answer("checkup", [], results), do: Aiex.Checkup.run(results)
  defp answer("roles", paths, results), do: Aiex.Roles.write(paths, results)
  defp answer("format", texts, results), do: Aiex.Format.run(texts, results)

  defp answer("test", files, results),
    do: with(:ok <- compiled(results), do: Aiex.TestRun.run(files, results))

  defp answer("suite", fields, results),
    do: with(:ok <- compiled(results), do: Aiex.Suite.run(fields, results))

  defp answer("migrations", fields, results),
    do: with(:ok <- compiled(results), do: Aiex.Migrations.run(fields, results))

  defp answer("schemas", [], results),
    do: with(:ok <- compiled(results), do: Aiex.Migrations.schemas(results))

  defp answer("evaluate", fields, results),
    do:
      with(
        :ok <- dependencies(),
        :ok <- compiled(results),
        do: Aiex.Evaluation.run(fields, results)
      )

  defp answer("layout", [], results),
    do: with(:ok <- compiled(results), do: Aiex.Layout.write(results))

  defp answer("compile", ["what_does", _again, nowhere | claim], results),
    do: Aiex.Compile.run(:what_does, nowhere, claim, results)

  defp answer("compile", ["whole", again, nowhere | claim], results) do
    Process.put(:compiled, true)

    with :ok <- dependencies(),
         do: Aiex.Compile.run({:whole, again == "again"}, nowhere, claim, results)
  end

  defp answer("compile", ["edited" | fields], results) do
    with true <- Process.get(:compiled, false),
         :ok <- dependencies(),
         {:ok, edited} <- Aiex.EditedFiles.compile(Path.dirname(results)) do
      Aiex.Compile.run({:edited, edited}, "", [], results)
    else
      needs_mix when needs_mix in [false, :needs_mix] ->
        answer("compile", ["whole" | fields], results)

      status ->
        status
    end
  end

  defp compiled(results) do
    if Process.get(:compiled), do: :ok, else: answer("compile", ["whole", "", "\0"], results)
  end

  defp dependencies do
    load = fn ->
      unless Process.get(:compiled_dependencies), do: Aiex.StaleSources.mark_local_dependencies()
      Process.put(:compiled_dependencies, true)
      Mix.Task.run("loadpaths", [])
      Aiex.StaleSources.check_local_dependencies()
    end

    attempt(load, :dependencies)
  end

  # What every verdict needs and no project changes.
  defp preload do
    for app <- [:compiler, :ex_unit, :elixir] do
      Application.load(app)
      :code.ensure_modules_loaded(Application.spec(app, :modules) || [])
    end

    :ok
  end

  # Prints a failure as Mix does.
  def attempt(work, status) do
    work.()
  catch
    :exit, {:shutdown, _} ->
      status

    :error, %{mix: _} = error ->
      IO.puts(:stderr, "** (Mix) " <> Exception.message(error))
      status

    kind, reason ->
      IO.puts(:stderr, Exception.format(kind, reason, __STACKTRACE__))
      status
  end
end
