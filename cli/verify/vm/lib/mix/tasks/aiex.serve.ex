defmodule Mix.Tasks.Aiex.Serve do
  @moduledoc """
  `mix aiex.serve DIRECTORY MARK` answers Aiex's requests until their stream ends.

  Each request is an `Aiex.Message` in one packet on descriptor 3; `vm_request.rs` describes its
  fields. What a request prints stands between the lines `MARK begin` and `MARK STATUS`. Its answer
  and its other results are files in `DIRECTORY/NUMBER`. The VM ends after any status other than
  `ok`, `tests_failed` and `source_error`.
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

    # The reader ends the VM even in the middle of a request, because nobody else can in a container.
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
    message = Aiex.Message.decode(packet(state))
    results = Path.join(directory, "#{number}")
    File.rm_rf(Path.join(directory, "#{number - 1}"))
    File.mkdir_p!(results)

    say(state, "begin")
    status = attempt(fn -> answer(message, results) end, :failed)
    if Process.whereis(Logger), do: Logger.flush()
    Aiex.Needs.flush()
    say(state, status)
    unless status in [:ok, :tests_failed, :source_error], do: System.halt(1)

    # Restoring follows the answer, so that nobody has to wait for it.
    {:ok, %{"kind" => kind}} = message
    if kind in ["test", "suite", "migrations"], do: Aiex.VmState.restore()
    serve(%{state | number: number + 1})
  end

  defp packet(%{requests: port}) do
    receive do
      {^port, {:data, bytes}} -> bytes
      {^port, :eof} -> System.halt()
    end
  end

  defp say(state, word), do: IO.write(:user, "\n#{state.mark} #{word}\n")

  defp answer({:ok, %{"kind" => kind} = request}, results), do: answer(kind, request, results)
  defp answer({:error, problem}, _results), do: Mix.raise(problem)

  defp answer("prepare", _request, _results), do: with(:ok <- dependencies(), do: preload())
  defp answer("checkup", _request, results), do: Aiex.Checkup.run(results)
  defp answer("roles", %{"paths" => paths}, results), do: Aiex.Roles.write(paths, results)
  defp answer("format", %{"texts" => texts}, results), do: Aiex.Format.run(texts, results)

  defp answer("compile", %{"extent" => extent} = request, results),
    do: compile(extent, request, results)

  defp answer(kind, request, results) when kind in ["start_evaluation", "evaluate"] do
    with :ok <- dependencies(),
         :ok <- compiled(results),
         do: answer_compiled(kind, request, results)
  end

  defp answer(kind, request, results) when kind in ~w(test suite migrations schemas layout),
    do: with(:ok <- compiled(results), do: answer_compiled(kind, request, results))

  defp answer(kind, _request, _results), do: Mix.raise("the request #{inspect(kind)} is unknown")

  defp answer_compiled("test", request, results),
    do: Aiex.TestRun.run(request["arguments"], results)

  defp answer_compiled("suite", request, results), do: Aiex.Suite.run(request, results)
  defp answer_compiled("migrations", request, results), do: Aiex.Migrations.run(request, results)
  defp answer_compiled("schemas", _request, results), do: Aiex.Migrations.schemas(results)
  defp answer_compiled("layout", _request, results), do: Aiex.Layout.write(results)
  defp answer_compiled("start_evaluation", _request, results), do: Aiex.Evaluation.start(results)
  defp answer_compiled("evaluate", request, results), do: Aiex.Evaluation.run(request, results)

  defp compile("files_that_compile", request, results),
    do: Aiex.Compile.run(:files_that_compile, request, results)

  defp compile("whole", request, results) do
    Process.put(:compiled, true)
    with :ok <- dependencies(), do: Aiex.Compile.run(:whole, request, results)
  end

  defp compile("edited", request, results) do
    with true <- Process.get(:compiled, false),
         :ok <- dependencies(),
         {:ok, edited} <- Aiex.EditedFiles.compile(Path.dirname(results)) do
      Aiex.Compile.run({:edited, edited}, %{request | "claim" => []}, results)
    else
      needs_mix when needs_mix in [false, :needs_mix] -> compile("whole", request, results)
      status -> status
    end
  end

  # Compiles the project, unless an earlier request has done so.
  defp compiled(results) do
    if Process.get(:compiled) do
      :ok
    else
      # The compiler's answer must not be taken for that of the request.
      scratch = Path.join(results, "compile")
      File.mkdir_p!(scratch)

      compile(
        "whole",
        %{"claim" => [], "leads_nowhere" => [], "checks_calls_again" => false},
        scratch
      )
    end
  end

  defp dependencies do
    load = fn ->
      unless Process.put(:compiled_dependencies, true) do
        own =
          Enum.reject(Aiex.Project.path_dependencies(), fn {_app, root} ->
            Aiex.Project.in_deps?(root)
          end)

        Aiex.CompileReads.observe(own, fn ->
          Aiex.StaleSources.mark_local_dependencies()
          Mix.Task.run("loadpaths", [])
        end)
      end

      Aiex.StaleSources.check_local_dependencies()
    end

    attempt(load, :dependencies)
  end

  # Loads the modules that every verdict needs and that no project changes.
  defp preload do
    for app <- [:compiler, :ex_unit, :elixir] do
      Application.load(app)
      :code.ensure_modules_loaded(Application.spec(app, :modules) || [])
    end

    :ok
  end

  @doc "Returns the result of `work`. If that fails, prints the failure as Mix does and returns `status`."
  @spec attempt(fun(), atom()) :: term()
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
