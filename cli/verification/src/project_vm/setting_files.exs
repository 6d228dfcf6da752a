# Notes the files that are read while `mix.exs` and the configuration load. Every test depends on
# them, and Mix does not compile again when they change.
defmodule Aiex.SettingFiles do
  @moduledoc false

  @traced [read_file: :_, open: 2, read_file_info: :_, list_dir: 1]

  def watch do
    tracer = spawn(fn -> collect([]) end)
    Process.register(tracer, __MODULE__)

    for {name, arity} <- @traced,
        do: :erlang.trace_pattern({:file, name, arity}, true, meta: tracer)
  end

  def stop do
    for {name, arity} <- @traced, do: :erlang.trace_pattern({:file, name, arity}, false, [:meta])
    delivered = :erlang.trace_delivered(:all)
    receive do: ({:trace_delivered, :all, ^delivered} -> :ok)
    send(__MODULE__, {:take, self()})
    seen = receive do: ({__MODULE__, seen} -> seen)

    :persistent_term.put(
      __MODULE__,
      seen |> Enum.uniq() |> Enum.flat_map(&of_project/1) |> Enum.sort()
    )
  end

  # As `{:file | :directory, path}`.
  def all, do: :persistent_term.get(__MODULE__, [])

  defp collect(seen) do
    receive do
      {:trace_ts, _, :call, {:file, :list_dir, [path]}, _} -> collect([{:directory, path} | seen])
      {:trace_ts, _, :call, {:file, _, [path | _]}, _} -> collect([{:file, path} | seen])
      {:take, from} -> send(from, {__MODULE__, seen})
    end
  end

  # Mix reads its own files, too; none of them lies in the project.
  defp of_project({kind, path}) do
    path = Path.expand(path)

    places = [
      System.user_home(),
      Mix.Utils.mix_home(),
      Mix.Project.build_path(),
      Mix.Project.deps_path()
    ]

    places =
      for place <- places, place, not String.starts_with?(File.cwd!(), place), do: place <> "/"

    own? = String.starts_with?(path <> "/", places) or path == System.get_env("AIEX_NEEDS")
    if own?, do: [], else: [{kind, path}]
  rescue
    # an open file, or one in memory
    _ -> []
  end
end
