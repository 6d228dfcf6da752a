defmodule Aiex.TestDatabase do
  @moduledoc """
  Gives the Ecto repos of a test run databases of their own, beside the developer's.

  Generated projects append `MIX_TEST_PARTITION` to the name and create the database in their
  alias `test`. For the others both are done here, once the configuration is loaded.

  Each name has the number in `AIEX_TEST_DATABASE`, which no other checkout of any user has. That
  is why such a database may be used and dropped without asking who made it.
  """

  @compile {:no_warn_undefined, [Ecto.Adapters.Postgres, Ecto.Migrator]}

  @ports %{Ecto.Adapters.Postgres => 5432, Ecto.Adapters.MyXQL => 3306, Ecto.Adapters.Tds => 1433}
  # PostgreSQL cuts names at 63 bytes.
  @name_bytes_max 63
  @connect_ms 2_000

  @doc "Has the databases renamed and prepared as soon as `task` loads the configuration."
  @spec isolate(String.t()) :: term()
  def isolate(task) do
    if Mix.env() == :test and Mix.Project.get() do
      aliases = Mix.Project.config()[:aliases] || []

      configure = fn arguments ->
        Mix.Task.run("app.config", arguments)
        prepare(task, aliases)
      end

      Aiex.PrivateApi.merge_project_config(
        aliases: Keyword.put(aliases, :"app.config", [configure])
      )
    end
  end

  @doc "Returns every repo that has a configuration, with its application."
  @spec repos() :: [{atom(), module()}]
  def repos do
    for {{app, repo}, [{_, _} | _]} <- Aiex.PrivateApi.application_settings(),
        is_atom(repo) and match?("Elixir." <> _, Atom.to_string(repo)),
        Code.ensure_loaded?(repo) and function_exported?(repo, :__adapter__, 0),
        do: {app, repo}
  end

  @doc "Returns the host and port of a database, or `nil` for a file or a Unix socket."
  @spec address(module() | nil, keyword()) :: {String.t(), String.t()} | nil
  def address(adapter, config) do
    postgres = &(adapter == Ecto.Adapters.Postgres && System.get_env(&1))
    host = config[:hostname] || postgres.("PGHOST") || "localhost"

    if @ports[adapter] && !config[:socket] && !config[:socket_dir] &&
         !String.starts_with?("#{host}", "/"),
       do: {host, "#{config[:port] || postgres.("PGPORT") || @ports[adapter]}"}
  end

  defp prepare(task, aliases) do
    repos = repos()
    own = System.get_env("AIEX_TEST_DATABASE")
    names = for {_app, repo} <- repos, into: %{}, do: {repo, repo.config()[:database]}
    if own, do: for({app, repo} <- repos, do: rename(app, repo, own))

    if repos != [] and Aiex.PrivateApi.first_time?(__MODULE__) do
      {answering, silent} = Enum.split_with(repos, fn {_app, repo} -> answers?(repo) end)
      managed = for {app, repo} <- answering, managed?({app, repo}), do: repo
      on_server? = fn {_app, repo} -> address(repo.__adapter__(), repo.config()) end

      # Tests wait seconds for each connection. Some projects have repos that their tests leave out.
      if answering == [] or
           (Enum.any?(silent, &managed?/1) and not Enum.any?(answering, on_server?)),
         do: Mix.raise("No database server of the project can be reached from the sandbox")

      if own do
        for {_app, repo} <- answering, do: Aiex.OutdatedDatabases.drop(repo, names[repo], own)
        Enum.each(managed, &set_up(&1, names[&1], task, aliases))
        made = for repo <- managed, do: repo.config()[:database]

        for {_app, repo} <- answering,
            repo.config()[:database] not in [names[repo] | made],
            repo.__adapter__() == Ecto.Adapters.Postgres,
            do: copy_unmanaged(repo, names[repo])
      end
    end
  end

  # No migration makes the database of a repo that is not in `:ecto_repos`.
  defp copy_unmanaged(repo, original) do
    drop_if_unknown(repo)
    {adapter, config} = storage(repo)
    adapter.storage_status(config) == :down and copied?(repo, original)
  end

  defp set_up(repo, original, task, aliases) do
    known? = File.exists?(history(repo))
    drop_if_unknown(repo)

    unless String.starts_with?(task, "ecto.") do
      outdated = drop_if_outdated(repo)
      all = [aliases | for({_root, config} <- Aiex.Project.members(), do: config[:aliases] || [])]

      cond do
        not Enum.any?(all, &creates?(&1, "test", [])) -> create(repo, original)
        not known? or outdated != [] -> copy_for_alias(repo, original, outdated)
        true -> :ok
      end
    end
  end

  @doc "Returns true if the repo is one of its application's `:ecto_repos`."
  @spec managed?({atom(), module()}) :: boolean()
  def managed?({app, repo}), do: repo in Application.get_env(app, :ecto_repos, [])

  defp rename(app, repo, own) do
    with name when is_binary(name) <- repo.config()[:database],
         false <- name == ":memory:" or own?(Path.basename(name), own) do
      if on_server?(repo),
        do: point(app, repo, with_suffix(name, "_aiex#{own}")),
        else: point(app, repo, "aiex#{own}.#{Path.basename(name)}")
    end
  end

  defp on_server?(repo),
    do: is_map_key(@ports, repo.__adapter__()) or repo.config()[:hostname] not in [nil, ""]

  # A longer name would lose the end of the number on the server.
  defp own?(name, own), do: name =~ own and byte_size(name) <= @name_bytes_max

  # Two long names may begin alike, so a shortened one ends in a checksum of the whole.
  defp with_suffix(name, suffix) when byte_size(name) + byte_size(suffix) <= @name_bytes_max,
    do: name <> suffix

  defp with_suffix(name, suffix) do
    ending = "_#{:erlang.phash2(name)}#{suffix}"
    ascii = String.replace(name, ~r/[^\x20-\x7E]/, "")
    String.slice(ascii, 0, @name_bytes_max - byte_size(ending)) <> ending
  end

  @doc """
  Gives a repo another database. A database that is a file is put into the build directory.
  """
  @spec point(atom(), module(), String.t()) :: nil
  def point(app, repo, name) do
    new = if on_server?(repo), do: name, else: Path.join(Mix.Project.build_path(), name)
    config = app |> Application.fetch_env!(repo) |> Keyword.put(:database, new)
    url = is_binary(config[:url]) && to_string(%{URI.parse(config[:url]) | path: "/" <> new})

    Application.put_env(app, repo, if(url, do: Keyword.put(config, :url, url), else: config),
      persistent: true
    )

    if repo.config()[:database] != new do
      Aiex.Needs.note(["own_database", inspect(repo)])
      Mix.raise("#{inspect(repo)} sets its database in init/2")
    end
  end

  @doc "Returns true unless the repo has a server that refuses connections."
  @spec answers?(module()) :: boolean()
  def answers?(repo) do
    with {host, port} <- address(repo.__adapter__(), repo.config()) do
      case :gen_tcp.connect(to_charlist(host), String.to_integer(port), [], @connect_ms) do
        {:ok, socket} ->
          :gen_tcp.close(socket)

        {:error, _} ->
          Aiex.Needs.note(["database", host, port])
          false
      end
    end != false
  end

  defp creates?(aliases, task, seen) do
    steps =
      for step when is_binary(step) <- List.wrap(aliases[String.to_atom(task)]),
          do: hd(String.split(step))

    Enum.any?(
      steps -- seen,
      &(&1 in ~w(ecto.create ash.setup) or creates?(aliases, &1, [&1 | seen]))
    )
  end

  # A copy of the developer's has what they put there by hand. It cannot be made while that is in use.
  # A worker's has only what its own migrations make. A name with our partition is not the
  # developer's, and may be that of a colleague's checkout.
  defp copied?(repo, original) do
    {adapter, config} = storage(repo)

    adapter == Ecto.Adapters.Postgres and worker() == nil and original != config[:database] and
      not partitioned?(original) and
      adapter.storage_up([template: original] ++ config) == :ok
  end

  defp partitioned?(name) do
    partition = System.get_env("MIX_TEST_PARTITION", "")
    byte_size(partition) >= 4 and "#{name}" =~ partition
  end

  # The alias can start from nothing, which is better than a migration that is gone or has changed.
  defp copy_for_alias(repo, original, outdated) do
    if copied?(repo, original) and not only_applied?(repo, Map.keys(migrations(repo)) -- outdated) do
      {adapter, config} = storage(repo)
      adapter.storage_down(config)
    end
  end

  defp only_applied?(repo, files) do
    versions = for file <- files, {version, _name} <- [Integer.parse(file)], do: version
    {:ok, applied, _} = Ecto.Migrator.with_repo(repo, &Ecto.Migrator.migrated_versions/1, [])
    applied -- versions == []
  rescue
    _ -> false
  end

  defp create(repo, original) do
    {adapter, config} = storage(repo)

    with :down <- adapter.storage_status(config),
         false <- copied?(repo, original),
         {:error, reason} when reason != :already_up <- adapter.storage_up(config) do
      Aiex.Needs.note(["own_database", inspect(repo)])
      Mix.raise("The database for #{inspect(repo)} could not be created: #{inspect(reason)}")
    end

    if migrations(repo) != %{},
      do: Mix.Task.rerun("ecto.migrate", ["--quiet", "--repo", inspect(repo)])
  end

  # Ecto never runs a migration again, so one that was changed or undone would stay in the database.
  # Gives their names.
  defp drop_if_outdated(repo) do
    file = history(repo)
    now = migrations(repo)

    outdated =
      case Aiex.TermFile.read(file) do
        {:ok, applied} -> for {name, digest} <- applied, now[name] != digest, do: name
        _ -> []
      end

    if outdated != [] do
      {adapter, config} = storage(repo)
      adapter.storage_down(config)
    end

    File.write!(file, :erlang.term_to_binary(now))
    outdated
  end

  # An earlier worker or checkout at this path may have left it, with any migrations in it.
  defp drop_if_unknown(repo) do
    unless File.exists?(history(repo)) do
      {adapter, config} = storage(repo)

      with :up <- adapter.storage_status(config),
           {:error, reason} when reason != :already_down <- adapter.storage_down(config) do
        Aiex.Needs.note(["own_database", inspect(repo)])
        Mix.raise("The database for #{inspect(repo)} could not be dropped: #{inspect(reason)}")
      end

      drop_with_checkout(Path.basename(history(repo)), adapter, config)
      File.write!(history(repo), :erlang.term_to_binary(migrations(repo)))
    end
  end

  @doc """
  Leaves a note for `scripts/drop_databases.exs`, which works even if the project no longer
  compiles.
  """
  @spec drop_with_checkout(String.t(), module(), keyword()) :: :ok | nil
  def drop_with_checkout(name, adapter, config) do
    if worker() || System.get_env("AIEX_WORKTREE") do
      note = Path.join(System.fetch_env!("AIEX_SCRIPT_CACHE"), name <> ".storage")
      File.write!(note, :erlang.term_to_binary({adapter, config, :code.get_path()}))
    end
  end

  defp history(repo) do
    name = "#{worker()}#{history_name(repo, repo.config()[:database])}"
    Path.join(System.fetch_env!("AIEX_SCRIPT_CACHE"), name)
  end

  @doc "Names the file that lists the migrations of a database that this checkout has made."
  @spec history_name(module(), String.t()) :: String.t()
  def history_name(repo, database), do: "migrations-#{:erlang.phash2({repo, database})}"

  defp worker, do: System.get_env("AIEX_WORKER")

  defp storage(repo) do
    {:ok, _} = Application.ensure_all_started(:ecto_sql)
    {repo.__adapter__(), repo.config()}
  end

  @doc "Returns the directory that holds a repo's migrations."
  @spec priv(module()) :: Path.t()
  def priv(repo) do
    config = repo.config()
    priv = config[:priv] || "priv/#{repo |> Module.split() |> List.last() |> Macro.underscore()}"
    Path.join(Mix.Project.deps_paths()[config[:otp_app]] || ".", priv)
  end

  defp migrations(repo) do
    for file <- Path.wildcard(Path.join(priv(repo), "migrations/**/*.exs")),
        into: %{},
        do: {Path.basename(file), :erlang.md5(File.read!(file))}
  end
end
