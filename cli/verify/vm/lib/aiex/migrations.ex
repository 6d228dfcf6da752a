defmodule Aiex.Migrations do
  @moduledoc """
  Rehearses migrations.

  It brings a scratch database of each repo to the state before the migrations, and has
  `Aiex.MigrationObserver` run them.
  """

  @compile {:no_warn_undefined, Ecto.Migrator}
  alias Aiex.MigrationObserver
  alias Aiex.ScratchDatabase

  # With their prefixes. Ash and Triplex run the second for each tenant.
  @directories [{"migrations", nil}, {"tenant_migrations", "tenant"}]

  @doc "Answers with the events of the rehearsal, one JSON object on each line."
  @spec run(map(), Path.t()) :: term()
  def run(request, results) do
    Aiex.VmState.remember()

    Aiex.TestRun.in_process(fn ->
      # This avoids the alias, which would migrate the test database.
      Mix.Tasks.App.Config.run([])
      :logger.set_primary_config(:level, :none)
      Code.put_compiler_option(:ignore_module_conflict, true)
      wanted = wanted(request)

      # The names are read before any repo is pointed to a scratch database.
      planned =
        for {_app, repo} = entry <- Enum.sort(Aiex.TestDatabase.repos()),
            Aiex.TestDatabase.managed?(entry) and Code.ensure_loaded?(Ecto.Migrator),
            do: {repo, repo.config()[:database]}

      lines =
        for {repo, database} <- planned,
            {name, json} <- rehearse(repo, database, files(repo, wanted), wanted, results),
            do: [~s({"#{name}":), json, "}\n"]

      Aiex.Message.answer(results, %{events: IO.iodata_to_binary(lines)})
    end)
  end

  @doc "Answers with the columns that the project's Ecto schemas select."
  @spec schemas(Path.t()) :: :ok
  def schemas(results) do
    columns =
      for {app, _root} <- Aiex.Project.applications(),
          beam <- Path.wildcard(Path.join(Aiex.Project.build(app), "ebin/*.beam")),
          {:ok, {module, [exports: exports]}} <- [:beam_lib.chunks(to_charlist(beam), [:exports])],
          {:__schema__, 2} in exports and {:__changeset__, 0} in exports,
          table = module.__schema__(:source),
          field <- module.__schema__(:query_fields) do
        %{
          module: inspect(module),
          prefix: module.__schema__(:prefix),
          table: table,
          column: module.__schema__(:field_source, field)
        }
      end

    Aiex.Message.answer(results, columns)
  end

  # Returns the role of each migration by its path, and the earlier text of each changed SQL file.
  defp wanted(%{"is_history" => true}), do: %{all: :history}

  defp wanted(%{"new" => new, "edited" => edited, "dumps" => dumps}) do
    all = Enum.map(new, &{&1, :new}) ++ Enum.map(edited, &{&1, :edited}) ++ Map.to_list(dumps)
    Map.new(all, fn {path, role} -> {Path.expand(path), role} end)
  end

  # Returns the migrations in the order in which production meets them: the new ones come last,
  # whatever their versions.
  defp files(repo, wanted) do
    for {directory, prefix} <- @directories,
        path <- Path.wildcard(Path.join([Aiex.TestDatabase.priv(repo), directory, "**/*.exs"])),
        {version, "_" <> _} <- [Integer.parse(Path.basename(path))] do
      path = Path.expand(path)
      %{path: path, version: version, prefix: prefix, role: wanted[path] || wanted[:all]}
    end
    |> with_twins()
    |> Enum.sort_by(&{&1.role == :new, &1.prefix, &1.version}, :desc)
    |> Enum.drop_while(&(&1.role == nil))
    |> Enum.reverse()
  end

  # Ecto refuses two pending migrations of one name, so no new database could be set up.
  defp with_twins(files) do
    name = &{&1.prefix, elem(Integer.parse(Path.basename(&1.path)), 1)}

    for {_, alike} <- Enum.group_by(files, name),
        file <- alike,
        do: Map.put(file, :twin, Enum.find(alike, &(&1 != file)))
  end

  defp rehearse(_repo, _database, [], _wanted, _results), do: []

  # Without the structure file where that has the migrations already, or does not load.
  defp rehearse(repo, database, files, wanted, results) do
    {:ok, _} = Application.ensure_all_started(:ecto_sql)
    Application.ensure_all_started(:postgrex)
    dump = dump(repo, wanted, results)
    first = attempt(repo, database, files, dump)
    count = &length(Keyword.get_values(&1, &2))

    if dump && count.(first, :skipped) > 0 && !first[:raised],
      do: better(first, attempt(repo, database, files, nil), &count.(&1, :ran)),
      else: first
  end

  # What raises without the structure file may only lack its tables, so that is told and does not fail.
  defp better(first, second, ran) do
    if ran.(second) > ran.(first),
      do: second,
      else: first ++ for({:raised, why} <- second, do: {:raised_without_dump, why})
  end

  defp dump(repo, wanted, results) do
    path =
      Path.expand(
        repo.config()[:dump_path] || Path.join(Aiex.TestDatabase.priv(repo), "structure.sql")
      )

    case wanted[path] do
      nil -> if File.regular?(path), do: path
      "" -> nil
      text -> tap(Path.join(results, "structure.sql"), &File.write!(&1, text))
    end
  end

  defp attempt(repo, database, files, dump) do
    MigrationObserver.collect(repo, fn ->
      try do
        if repo.__adapter__() != Ecto.Adapters.Postgres,
          do:
            raise(
              "#{inspect(repo)} uses #{inspect(repo.__adapter__())}, and only PostgreSQL is supported"
            )

        unless Aiex.TestDatabase.answers?(repo),
          do: raise("the database server accepts no connections")

        {earlier, open} = Enum.split_while(files, &(&1.role == nil))
        texts = for file <- earlier, do: {file.version, file.prefix, File.read!(file.path)}
        prefixes = Enum.uniq(for file <- files, do: file.prefix)
        inputs = [texts, prefixes, dump && File.read!(dump) | versions()]

        template =
          if earlier != [] or dump, do: ScratchDatabase.template({repo, database}, inputs)

        start = {template, dump, fn -> prepare(repo, earlier, prefixes) end}
        kinds = if hd(open).role == :history, do: [:none], else: [:mixed, :plain, :none]

        Enum.find(kinds, fn rows ->
          ScratchDatabase.with_repo(repo, start, fn -> migrate(repo, open, rows) end) == :ok
        end)
      rescue
        error -> skip(files, Exception.message(error))
      end
    end)
  end

  # The versions that the structure file has are noted in the database, so that its copies know them.
  defp prepare(repo, earlier, prefixes) do
    if "tenant" in prefixes, do: ScratchDatabase.query(repo, "CREATE SCHEMA IF NOT EXISTS tenant")

    loaded =
      for prefix <- prefixes,
          version <- Ecto.Migrator.migrated_versions(repo, prefix: prefix),
          into: MapSet.new(),
          do: label(%{prefix: prefix, version: version})

    for file <- earlier, label(file) not in loaded do
      with {:error, raised} <- apply_file(repo, file), do: raise(earlier_fails(file, raised))
    end

    ScratchDatabase.query(repo, "CREATE SCHEMA IF NOT EXISTS aiex_rehearsal")

    ScratchDatabase.query(
      repo,
      "COMMENT ON SCHEMA aiex_rehearsal IS 'loaded: #{Enum.join(loaded, " ")}'"
    )
  end

  defp label(file), do: "#{file.prefix}/#{file.version}"

  defp earlier_fails(file, raised),
    do:
      "the earlier migration #{Path.basename(file.path)} fails on a new database: #{raised.error}"

  # `:again` when a migration raised on these rows; simpler ones then show what comes after it.
  defp migrate(repo, files, rows) do
    MigrationObserver.tell(:attempt, "")
    Aiex.MadeUpRows.install(repo)
    if rows != :none, do: MigrationObserver.add_rows(repo, rows)

    [note] =
      ScratchDatabase.query(
        repo,
        "SELECT obj_description('aiex_rehearsal'::regnamespace, 'pg_namespace')"
      )

    loaded = MapSet.new(String.split(note))
    {covered, open} = Enum.split_with(files, &(label(&1) in loaded))

    skip(
      covered,
      "the structure file has it already, and the history does not run without that file"
    )

    open =
      for file <- open,
          do: %{file | twin: file.twin && label(file.twin) not in loaded && file.twin}

    in_order(repo, open, rows)
  end

  defp in_order(_repo, [], _rows), do: :ok

  defp in_order(repo, [file | later], rows) do
    case apply_file(repo, file) do
      :ok ->
        in_order(repo, later, rows)

      {:error, raised} ->
        # roles belong to the server, so the tests have created it; the other is caused by observing
        ours? = raised.error =~ ~r/role ".*" already exists|must be called before any query/

        cond do
          rows != :none and not ours? and not raised.is_blocked ->
            MigrationObserver.take_back(raised)
            :again

          file.role == nil ->
            skip(later, earlier_fails(file, raised))

          true ->
            event = if raised.is_blocked, do: :blocked, else: :raised

            MigrationObserver.tell(
              if(ours?, do: :skipped, else: event),
              if(raised.is_blocked, do: raised.sql || "", else: raised.error)
            )

            skip(later, "it comes after #{Path.basename(file.path)}")
        end
    end
  end

  defp apply_file(repo, %{role: nil} = file) do
    Ecto.Migrator.up(repo, file.version, module(file), [migration_lock: false] ++ options(file))
    :ok
  catch
    kind, reason -> {:error, MigrationObserver.raised(kind, reason, __STACKTRACE__)}
  end

  defp apply_file(repo, file) do
    MigrationObserver.tell(:migration, file.path)

    if file.twin,
      do: MigrationObserver.tell(:refused, "#{Path.basename(file.twin.path)} has the same name")

    module = module(file)

    if file.role == :history,
      do: MigrationObserver.try_on_rows(repo, file.version, module, options(file))

    MigrationObserver.migrate(
      repo,
      file.version,
      module,
      options(file),
      file.role != :history
    )

    :ok
  catch
    kind, reason -> {:error, MigrationObserver.raised(kind, reason, __STACKTRACE__)}
  end

  defp options(file), do: [log: false, prefix: file.prefix, skip_table_creation: true]

  defp module(file) do
    Enum.find(load(file), &function_exported?(&1, :__migration__, 0)) ||
      raise "it defines no Ecto.Migration"
  end

  defp versions, do: [System.version(), System.otp_release(), Application.spec(:ecto_sql, :vsn)]

  # Compiling the earlier migrations takes longer than running them, so they are kept.
  defp load(%{path: path, role: role}) do
    text = File.read!(path)

    kept =
      Path.join([
        Mix.Project.build_path(),
        "aiex.migrations",
        Base.encode16(:erlang.md5([path, text | versions()]))
      ])

    case role == nil and not String.contains?(text, ["Code.", "File."]) and
           Aiex.TermFile.read(kept) do
      {:ok, modules} ->
        for {module, code} <- modules,
            {:module, _} = :code.load_binary(module, [], code),
            do: module

      _ ->
        modules = Code.compile_file(path)
        File.mkdir_p!(Path.dirname(kept))
        File.write!(kept <> ".new", :erlang.term_to_binary(modules))
        File.rename!(kept <> ".new", kept)
        Keyword.keys(modules)
    end
  end

  defp skip(files, why) do
    for %{role: role, path: path} when role != nil <- files do
      MigrationObserver.tell(:migration, path)
      MigrationObserver.tell(:skipped, why)
    end

    :ok
  end
end
