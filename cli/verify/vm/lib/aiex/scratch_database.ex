defmodule Aiex.ScratchDatabase do
  @moduledoc """
  Provides a PostgreSQL database for one rehearsal. The server drops it even if this VM is killed.

  The state before the change stays on the server as a template. There is one template for each
  repo of a checkout.
  """

  @compile {:no_warn_undefined,
            [Ecto.Migrator, Ecto.Adapters.SQL, Postgrex.Protocol, Postgrex.Utils]}

  @prefix "aiex_rehearsal_"
  # The first half of the advisory lock that says a database is in use: "aiex" in ASCII.
  @lock 0x61696578
  @answer_ms 5_000
  # Nobody else uses the database, so a longer wait is one for the deploy itself. Autovacuum gives way after a second.
  @lock_timeout "1500ms"
  # A copy would lack them; Ecto sets the time zone again.
  @own_settings """
  SELECT setting FROM pg_db_role_setting, unnest(setconfig) setting WHERE setting !~* '^timezone='
  AND setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database())
  """

  @doc """
  Names the template for the state that these inputs give. A worker gets none, because it must
  leave nothing on its server.
  """
  @spec template(term(), list()) :: term()
  def template(owner, inputs) do
    # Colleagues may have their checkouts at one path, so the path alone does not make it ours.
    identity = :erlang.md5(:erlang.term_to_binary({owner, File.cwd!(), checkout()}))
    family = Base.encode16(binary_part(identity, 0, 8), case: :lower)
    state = Base.encode16(:erlang.md5(:erlang.term_to_binary(inputs)), case: :lower)
    unless System.get_env("AIEX_WORKER"), do: "aiex_template_#{family}_#{state}"
  end

  @doc """
  Runs `work` with the repo started in a copy of the template. If there is no template yet, `dump`
  is loaded and `prepare` runs first.
  """
  @spec with_repo(module(), {term(), Path.t() | nil, fun()}, fun()) :: term()
  def with_repo(repo, {template, dump, prepare}, work) do
    key = :rand.uniform(2_000_000_000)
    name = "#{@prefix}#{checkout()}_#{key}"
    # a migration may start any repo
    for {app, other} <- Aiex.TestDatabase.repos(), do: redirect(app, other, name)
    {adapter, config} = {repo.__adapter__(), repo.config()}
    sockets = drop_when_closed(config, key)

    try do
      is_copied =
        template && adapter.storage_status(Keyword.put(config, :database, template)) == :up &&
          adapter.storage_up([template: template] ++ config) == :ok

      unless is_copied do
        with {:error, why} <- adapter.storage_up(config),
             do: raise("no scratch database could be created: #{why}")

        with {:error, why} <- dump && adapter.structure_load("", [dump_path: dump] ++ config),
             do: raise("the structure file did not load: #{why}")

        can_be_copied =
          started(repo, name, fn ->
            prepare.()
            if template, do: drop_other_templates(repo, template)
            query(repo, @own_settings) == []
          end)

        if template && can_be_copied, do: keep(adapter, config, template)
      end

      started(repo, name, work)
    after
      adapter.storage_down(config)
      for {transport, socket} <- sockets, do: transport.close(socket)
    end
  end

  @doc "Returns the first column of a query, which no telemetry handler sees."
  @spec query(module(), String.t()) :: list()
  def query(repo, sql) do
    %{rows: rows} = Ecto.Adapters.SQL.query!(repo, sql, [], log: false, telemetry_event: nil)
    Enum.map(rows || [], &hd/1)
  end

  # One connection for Ecto's lock, one for the migration, and one for looking at it.
  defp started(repo, name, work) do
    {:ok, result, _} =
      Ecto.Migrator.with_repo(repo, &enter(&1, name, work), mode: :temporary, pool_size: 3)

    result
  end

  defp enter(repo, name, work) do
    if query(repo, "SELECT current_database()::text") != [name],
      do: raise("#{inspect(repo)} sets its database in init/2")

    drop(repo, abandoned())
    work.()
  end

  # Finds the databases of this checkout whose lock nobody holds. Those of 0.5.0 name no checkout,
  # so for them PostgreSQL must also confirm that they belong to our role.
  defp abandoned do
    """
    SELECT datname::text FROM pg_database WHERE datname <> current_database()
    AND (datname ~ '^#{@prefix}#{checkout()}_[0-9]+$'
      OR datname ~ '^#{@prefix}[0-9]+$' AND pg_get_userbyid(datdba) = current_user)
    AND substring(datname::text from '[0-9]+$') NOT IN
      (SELECT objid::text FROM pg_locks WHERE locktype = 'advisory' AND classid = #{@lock})
    """
  end

  defp checkout, do: System.fetch_env!("AIEX_CHECKOUT")

  defp drop(repo, names) do
    for name <- query(repo, names),
        do: repo.__adapter__().storage_down(Keyword.put(repo.config(), :database, name))
  end

  defp drop_other_templates(repo, template) do
    family = String.replace(template, ~r/[^_]+$/, "")
    drop(repo, "SELECT datname::text FROM pg_database WHERE datname ~ '^#{family}'")
  end

  # Where this fails, the next rehearsal replays the history.
  defp keep(adapter, config, template) do
    kept = Keyword.merge(config, database: template, template: config[:database])
    adapter.storage_up(kept)
    family = String.replace(template, ~r/_[^_]+$/, "")
    Aiex.TestDatabase.drop_with_checkout("migrations-#{family}", adapter, kept)
  end

  defp redirect(app, repo, name) do
    config = Keyword.drop(Application.fetch_env!(app, repo), [:pool, :migration_repo])
    own = [synchronous_commit: "off", lock_timeout: @lock_timeout]
    parameters = Keyword.merge(config[:parameters] || [], own)
    Application.put_env(app, repo, Keyword.put(config, :parameters, parameters), persistent: true)
    Aiex.TestDatabase.point(app, repo, name)
  end

  # One connection holds a lock. Another waits for it, with the DROP already sent, which Postgrex's public
  # functions cannot do. Where this fails, the next rehearsal drops what was left.
  defp drop_when_closed(config, key) do
    lock =
      "SET statement_timeout = 0; SET lock_timeout = 0; SELECT pg_advisory_lock(#{@lock}, #{key})"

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
