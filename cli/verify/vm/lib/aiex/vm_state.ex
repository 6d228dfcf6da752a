defmodule Aiex.VmState do
  @moduledoc """
  Takes back what a test run did to the VM, so that the next one starts as a first one does: every
  application starts again, and `test_helper.exs` and `config/runtime.exs` run again.

  Only code stays loaded. Whatever goes wrong here ends the VM.
  """

  # Mix starts it again by itself.
  @kept [:logger]
  @runtime [:kernel, :stdlib, :elixir, :logger, :mix, :hex]

  @doc "Notes the state to which `restore/0` returns."
  @spec remember() :: term()
  def remember, do: Process.put(__MODULE__, now())

  @doc "Returns to the remembered state."
  @spec restore() :: term()
  def restore do
    before = Process.delete(__MODULE__)

    # Mix leaves it stopped in a project that does not list it, and OTP would then print its own reports
    Application.ensure_all_started(:logger)
    :logger.set_primary_config(:level, :none)
    end_processes(before.processes)
    for app <- started() -- (before.started ++ @kept), do: Application.stop(app)
    for app <- loaded() -- (before.loaded ++ started()), do: Application.unload(app)
    for id <- :logger.get_handler_ids() -- before.handlers, do: :logger.remove_handler(id)
    :logger.set_primary_config(:level, before.level)
    now = now()

    for {_, module} <- Map.keys(now.in_memory) -- Map.keys(before.in_memory) do
      :code.purge(module)
      :code.delete(module)
      :code.purge(module)
    end

    Code.unrequire_files(now.required -- before.required)
    Code.compiler_options(before.compiler)
    put_back(before.variables, now.variables, &System.put_env/2, &System.delete_env/1)
    put_back(before.terms, now.terms, &:persistent_term.put/2, &:persistent_term.erase/1)

    put_back(
      before.settings,
      now.settings,
      fn {app, key}, value -> Application.put_env(app, key, value, persistent: true) end,
      fn {app, key} -> Application.delete_env(app, key, persistent: true) end
    )

    File.cd!(before.directory)
    Mix.shell(before.shell)
  end

  @doc "Unloads an application, but keeps its configuration."
  @spec unload(atom()) :: :ok
  def unload(app) do
    settings = Application.get_all_env(app)
    Application.unload(app)
    Application.put_all_env([{app, settings}], persistent: true)
  end

  @doc "Returns the present state."
  @spec now() :: map()
  def now do
    %{
      processes: Process.list(),
      started: started(),
      loaded: loaded(),
      handlers: :logger.get_handler_ids(),
      level: :logger.get_primary_config().level,
      in_memory:
        for(
          {module, file} <- :code.all_loaded(),
          file in [[], :cover_compiled],
          into: %{},
          do: {{file, module}, true}
        ),
      required: Code.required_files(),
      compiler:
        for(
          name <- [:tracers, :ignore_module_conflict, :docs, :debug_info],
          do: {name, Code.get_compiler_option(name)}
        ),
      variables: System.get_env(),
      terms:
        for({key, _} = term <- :persistent_term.get(), not of_runtime?(key), into: %{}, do: term),
      settings: Aiex.PrivateApi.application_settings(),
      directory: File.cwd!(),
      shell: Mix.shell()
    }
  end

  # The last one that started comes first.
  defp started, do: for({app, _, _} <- Application.started_applications(), do: app)
  defp loaded, do: for({app, _, _} <- Application.loaded_applications(), do: app)

  @doc """
  Kills the processes that are not `known`. Those of an application have another group leader, and
  end with their application.
  """
  @spec end_processes([pid()]) :: term()
  def end_processes(known) do
    leader = Process.info(self(), :group_leader)

    for pid <- Process.list() -- known, Process.info(pid, :group_leader) == leader do
      monitor = Process.monitor(pid)
      Process.exit(pid, :kill)
      receive do: ({:DOWN, ^monitor, _, _, _} -> :ok)
    end
  end

  @doc "Returns true for the key of a persistent term that Erlang or Elixir keeps for itself."
  @spec of_runtime?(term()) :: boolean()
  def of_runtime?(Aiex.PrivateApi), do: true
  def of_runtime?(key) when is_tuple(key) and tuple_size(key) > 0, do: of_runtime?(elem(key, 0))

  # Remembered: finding a module's application copies the lists of all modules.
  def of_runtime?(key) when is_atom(key) do
    with nil <- Process.get({:of_runtime?, key}) do
      match?({:ok, app} when app in @runtime, :application.get_application(key))
      |> tap(&Process.put({:of_runtime?, key}, &1))
    end
  end

  def of_runtime?(_key), do: false

  defp put_back(before, now, put, delete) do
    for {key, value} <- before, Map.fetch(now, key) != {:ok, value}, do: put.(key, value)
    for {key, _} <- now, not is_map_key(before, key), do: delete.(key)
  end
end
