defmodule Aiex.SettingFiles do
  @moduledoc """
  Notes the files that are read while `mix.exs` and the configuration load. Every test depends on
  them, and Mix does not compile again when they change.
  """

  @traced [read_file: :_, open: 2, read_file_info: :_, list_dir: 1]

  @doc "Begins to note reads. Call it before Mix loads the project."
  @spec watch() :: term()
  def watch do
    tracer = spawn(fn -> collect([]) end)
    Process.register(tracer, __MODULE__)

    for {name, arity} <- @traced,
        do: :erlang.trace_pattern({:file, name, arity}, true, meta: tracer)
  end

  @doc "Stops noting reads, and keeps them for `all/0`."
  @spec stop() :: :ok
  def stop do
    seen = take() ++ of_applications()
    :persistent_term.put(__MODULE__, seen |> Enum.filter(&of_project?/1) |> :lists.usort())
  end

  @doc "Returns the files and directories that were read."
  @spec all() :: [{:file | :directory, Path.t()}]
  def all, do: :persistent_term.get(__MODULE__, [])

  # Mix loads each `mix.exs` of an umbrella once, and would do it later.
  defp of_applications do
    applications = (Mix.Project.get() && Mix.Project.apps_paths()) || %{}

    Enum.flat_map(applications, fn {app, path} ->
      watch()
      Mix.Project.in_project(app, path, fn _ -> take() end)
    end)
  rescue
    # Mix reports it when it loads that file itself
    _ -> if Process.whereis(__MODULE__), do: take(), else: []
  end

  defp take do
    for {name, arity} <- @traced, do: :erlang.trace_pattern({:file, name, arity}, false, [:meta])
    delivered = :erlang.trace_delivered(:all)
    receive do: ({:trace_delivered, :all, ^delivered} -> :ok)
    tracer = Process.whereis(__MODULE__)
    Process.unregister(__MODULE__)
    send(tracer, {:take, self()})
    receive do: ({__MODULE__, seen} -> seen |> Enum.uniq() |> Enum.flat_map(&expanded/1))
  end

  defp expanded({kind, path}) do
    [{kind, Path.expand(path)}]
  rescue
    # The argument was not a path, but an open file or a file in memory.
    _ -> []
  end

  defp collect(seen) do
    receive do
      {:trace_ts, _, :call, {:file, :list_dir, [path]}, _} -> collect([{:directory, path} | seen])
      {:trace_ts, _, :call, {:file, _, [path | _]}, _} -> collect([{:file, path} | seen])
      {:take, from} -> send(from, {__MODULE__, seen})
    end
  end

  # Mix reads its own files, too; none of them lies in the project.
  defp of_project?({_kind, path}) do
    places = [
      System.user_home(),
      Aiex.PrivateApi.mix_home(),
      Mix.Project.build_path(),
      Mix.Project.deps_path()
    ]

    places =
      for place <- places, place, not String.starts_with?(File.cwd!(), place), do: place <> "/"

    not String.starts_with?(path <> "/", places) and path != System.get_env("AIEX_NEEDS")
  end
end
