defmodule Aiex.EnvironmentLeaks do
  @moduledoc """
  Finds the test files that leave the application environment changed.

  The environment is compared before and after each job, which is loading a file or running one of its
  modules. A concurrent job also sees the changes of the other jobs. So its changes count only if they
  outlast all concurrent jobs, and even then the answer says that another file may have made them.
  """

  # The tools keep their own state there.
  @ignored [:ex_unit, :mix, :hex, :kernel, :stdlib, :elixir, :aiex_claim]

  @opaque snapshot :: %{settings: map(), loaded: [atom()]}

  @doc "Begins a run."
  @spec new() :: term()
  def new, do: :ets.new(__MODULE__, [:named_table, :public, :duplicate_bag])

  @doc "Ends the run."
  @spec delete() :: true
  def delete, do: :ets.delete(__MODULE__)

  @doc "Notes that the concurrent jobs of an application begin."
  @spec begin_concurrent() :: true
  def begin_concurrent, do: :ets.insert(__MODULE__, {:baseline, snapshot()})

  @doc "Notes that all concurrent jobs have ended. Further calls do nothing."
  @spec end_concurrent() :: term()
  def end_concurrent do
    for {:baseline, baseline} <- :ets.take(__MODULE__, :baseline) do
      lasting = changes(baseline)

      for {:concurrent, file, changed} <- :ets.take(__MODULE__, :concurrent),
          do: add(file, true, Map.take(lasting, Map.keys(changed)))
    end
  end

  @doc "Returns the present environment, for `end_job/3`."
  @spec snapshot() :: snapshot()
  def snapshot do
    loaded = for {app, _description, _version} <- Application.loaded_applications(), do: app
    %{settings: Aiex.PrivateApi.application_settings(), loaded: loaded}
  end

  @doc "Notes what has changed since the start of a job."
  @spec end_job(Path.t(), boolean(), snapshot()) :: term()
  def end_job(file, true = _concurrent?, before),
    do: :ets.insert(__MODULE__, {:concurrent, file, changes(before)})

  def end_job(file, false, before), do: add(file, false, changes(before))

  @doc "Returns the leaks as `environment_leak.rs` reads them. A value is given only as a hash, as it may be a secret."
  @spec all(Path.t()) :: [map()]
  def all(root) do
    for {:leak, file, concurrent?, changed} <- :ets.lookup(__MODULE__, :leak),
        {{app, key}, value} <- changed do
      %{
        file: Path.relative_to(file, root),
        setting: "#{inspect(app)}, #{inspect(key)}",
        value_hash: :erlang.phash2(value),
        is_concurrent: concurrent?
      }
    end
  end

  defp add(file, concurrent?, changed),
    do: :ets.insert(__MODULE__, {:leak, file, concurrent?, changed})

  defp changes(before) do
    now = snapshot()

    # An application that has been loaded or unloaded meanwhile has brought or taken its defaults.
    ignored = @ignored ++ (now.loaded -- before.loaded) ++ (before.loaded -- now.loaded)

    for {app, _key} = setting <- Map.keys(Map.merge(before.settings, now.settings)),
        app not in ignored,
        Map.fetch(now.settings, setting) !== Map.fetch(before.settings, setting),
        into: %{},
        do: {setting, Map.fetch(now.settings, setting)}
  end
end
