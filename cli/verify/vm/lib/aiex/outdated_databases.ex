defmodule Aiex.OutdatedDatabases do
  @moduledoc """
  Drops the test databases that Aiex 0.5.0 made for this checkout.

  Their names had only the four digits of the short number, which a colleague's checkout may have
  too. So one is dropped only if this checkout has a record of it, and PostgreSQL does not show
  that somebody else has made it anew since.
  """

  @compile {:no_warn_undefined, Postgrex}

  # The end of the long number, after the short one.
  @random_digits 12
  @old_name_length_max 50
  # The alias `test` creates its database shortly after the record is written.
  @creation_delay_s 600
  @answer_ms 5_000

  @doc """
  Drops the old databases of a repo. `original` is the name in the project's configuration, and
  `own` is the checkout's long number.
  """
  @spec drop(module(), String.t() | nil, String.t()) :: list()
  def drop(repo, original, own) when is_binary(original) do
    cache = System.fetch_env!("AIEX_SCRIPT_CACHE")
    files = File.ls!(cache)

    for name <- old_names(original, repo.config()[:database], own),
        ending = Aiex.TestDatabase.history_name(repo, name),
        file <- files,
        String.ends_with?(file, ending),
        do: drop_recorded(repo, name, Path.join(cache, file))
  end

  def drop(_repo, _original, _own), do: []

  # Each VM of `evaluate` had a database of its own, with one more digit before the number.
  defp old_names(original, present, own) do
    short = String.slice(own, 0, String.length(own) - @random_digits)
    configured = String.replace(original, own, short)

    for number <- [short | Enum.map(1..9, &"#{&1}#{short}")],
        partitioned = String.replace(configured, short, number),
        name <- [
          partitioned,
          "#{String.slice(partitioned, 0, @old_name_length_max)}_aiex#{number}",
          String.replace(present, own, number)
        ],
        name =~ number,
        uniq: true,
        do: name
  end

  # A record stays while the answer is open, as for a database in use, so the next run tries again.
  defp drop_recorded(repo, name, record) do
    {:ok, _} = Application.ensure_all_started(:ecto_sql)
    config = Keyword.merge(repo.config(), database: name, force_drop: nil)

    with {:ok, %{mtime: recorded_s}} <- File.stat(record, time: :posix),
         {:ok, ours?} <- ours?(repo, config, recorded_s),
         true <- not ours? or repo.__adapter__().storage_down(config) in dropped() do
      if ours?, do: drop_templates(repo, config)
      Enum.each([record, record <> ".storage"], &File.rm/1)
    end
  end

  defp dropped, do: [:ok, {:error, :already_down}]

  defp ours?(repo, config, recorded_s) do
    if can_ask?(repo) do
      owner = "SELECT pg_get_userbyid(datdba) = current_user FROM pg_database WHERE datname = $1"

      with {:ok, rows} <- ask(config, owner, [config[:database]]),
           do: {:ok, rows != [[false]] and not made_after?(config, recorded_s)}
    else
      {:ok, true}
    end
  end

  # Only a superuser may see this time. That is also the role which colleagues usually share.
  defp made_after?(config, recorded_s) do
    age = """
    SELECT extract(epoch from now() - (pg_stat_file('base/' || oid || '/PG_VERSION')).modification)::bigint
    FROM pg_database WHERE datname = $1
    """

    # Ages are compared, because the server's clock may differ from ours.
    case ask(config, age, [config[:database]]) do
      {:ok, [[age_s]]} -> age_s + @creation_delay_s < System.os_time(:second) - recorded_s
      _ -> false
    end
  end

  # The templates of its rehearsals were named after the database and the checkout's path.
  defp drop_templates(repo, config) do
    family = "^aiex_template_#{:erlang.phash2({{repo, config[:database]}, File.cwd!()})}_"
    listing = "SELECT datname::text FROM pg_database WHERE datname ~ $1"

    with true <- can_ask?(repo), {:ok, rows} <- ask(config, listing, [family]) do
      for [name] <- rows,
          do: repo.__adapter__().storage_down(Keyword.put(config, :database, name))
    end
  end

  defp can_ask?(repo),
    do: repo.__adapter__() == Ecto.Adapters.Postgres and Code.ensure_loaded?(Postgrex)

  # A connection that fails ends the process that started it, so it gets a process of its own.
  defp ask(config, sql, parameters) do
    options =
      config
      |> Keyword.drop([:name, :log, :pool, :pool_size])
      |> Keyword.put(:database, config[:maintenance_database] || "postgres")
      |> Keyword.merge(backoff_type: :stop, max_restarts: 0)

    {pid, monitor} =
      spawn_monitor(fn ->
        Application.ensure_all_started(:postgrex)
        {:ok, connection} = Postgrex.start_link(options)
        answer = Postgrex.query(connection, sql, parameters)
        GenServer.stop(connection)
        exit({:shutdown, answer})
      end)

    receive do
      {:DOWN, ^monitor, _, _, {:shutdown, {:ok, %{rows: rows}}}} -> {:ok, rows}
      {:DOWN, ^monitor, _, _, _reason} -> :error
    after
      @answer_ms ->
        Process.demonitor(monitor, [:flush])
        Process.exit(pid, :kill)
        :error
    end
  end
end
