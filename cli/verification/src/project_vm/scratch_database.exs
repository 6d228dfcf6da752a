# An empty PostgreSQL database for one rehearsal. The server drops it also when this VM is killed.
defmodule Aiex.ScratchDatabase do
  @moduledoc false
  @compile {:no_warn_undefined,
            [Ecto.Migrator, Ecto.Adapters.SQL, Postgrex.Protocol, Postgrex.Utils]}

  @prefix "aiex_rehearsal_"
  # The first half of the advisory lock that says a database is in use: "aiex" in ASCII.
  @lock 0x61696578
  @answer_ms 5_000
  @abandoned """
  SELECT datname::text FROM pg_database WHERE datname ~ '^#{@prefix}[0-9]+$' AND datname <> current_database()
  AND datname NOT IN (SELECT '#{@prefix}' || objid FROM pg_locks WHERE locktype = 'advisory' AND classid = #{@lock})
  """

  # Runs `work` with the repo started there, after `dump` is loaded.
  def with_repo(repo, dump, work) do
    key = :rand.uniform(2_000_000_000)
    name = "#{@prefix}#{key}"
    # a migration may start any repo
    for {app, it} <- Aiex.TestDatabase.repos(), do: redirect(app, it, name)
    {adapter, config} = {repo.__adapter__(), repo.config()}
    sockets = drop_when_closed(config, key)

    try do
      with {:error, why} <- adapter.storage_up(config),
           do: raise("no scratch database could be created: #{why}")

      with {:error, why} <- dump && adapter.structure_load("", [dump_path: dump] ++ config),
           do: raise("the structure file did not load: #{why}")

      Ecto.Migrator.with_repo(repo, &enter(&1, name, work), mode: :temporary)
    after
      adapter.storage_down(config)
      for {transport, socket} <- sockets, do: transport.close(socket)
    end
  end

  # The first column, as no telemetry handler sees it.
  def query(repo, sql) do
    %{rows: rows} = Ecto.Adapters.SQL.query!(repo, sql, [], log: false, telemetry_event: nil)
    Enum.map(rows || [], &hd/1)
  end

  defp enter(repo, name, work) do
    if query(repo, "SELECT current_database()::text") != [name],
      do: raise("#{inspect(repo)} sets its database in init/2")

    for left <- query(repo, @abandoned),
        do: repo.__adapter__().storage_down(Keyword.put(repo.config(), :database, left))

    work.()
  end

  defp redirect(app, repo, name) do
    config = Keyword.drop(Application.fetch_env!(app, repo), [:pool, :migration_repo])
    parameters = Keyword.put(config[:parameters] || [], :synchronous_commit, "off")
    own = [migration_lock: false, parameters: parameters]
    Application.put_env(app, repo, Keyword.merge(config, own), persistent: true)
    Aiex.TestDatabase.point(app, repo, name)
  end

  # One connection holds a lock. Another waits for it, with the DROP already sent, which Postgrex's public
  # functions cannot do. Where this fails, the next rehearsal drops what was left.
  defp drop_when_closed(config, key) do
    lock = "SET statement_timeout = 0; SELECT pg_advisory_lock(#{@lock}, #{key})"
    users = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = "
    {_, socket} = holder = send_queries(config, [lock])

    # Postgrex leaves its socket active
    receive do
      {_, ^socket, _} -> :ok
    after
      @answer_ms -> throw(:no_lock)
    end

    name = config[:database]

    [
      holder,
      send_queries(config, ["#{lock}; #{users}'#{name}'", "DROP DATABASE IF EXISTS #{name}"])
    ]
  catch
    _, _ -> []
  end

  defp send_queries(config, queries) do
    own = [database: config[:maintenance_database] || "postgres", types: nil]
    options = config |> Postgrex.Utils.default_opts() |> Keyword.merge(own)
    {:ok, %{sock: {transport, socket}}} = Postgrex.Protocol.connect(options)
    :ok = transport.send(socket, for(it <- queries, do: [?Q, <<byte_size(it) + 5::32>>, it, 0]))
    {transport, socket}
  end
end
