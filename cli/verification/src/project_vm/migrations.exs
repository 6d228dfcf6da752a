# Rehearses migrations: brings a scratch database of each repo to the state before them, and has them observed.
#
# The fields are `history`, or any number of `new PATH`, `edited PATH` and `dump PATH\0TEXT` with the text that an
# SQL file had before the change. The events go to `migrations`, one JSON object in each line.
defmodule Aiex.Migrations do
  @moduledoc false
  @compile {:no_warn_undefined, Ecto.Migrator}
  import Aiex.MigrationObserver, only: [tell: 2]

  # With their prefixes. Ash and Triplex run the second for each tenant.
  @directories [{"migrations", nil}, {"tenant_migrations", "tenant"}]

  def run(fields, results) do
    Aiex.VmState.remember()

    Aiex.TestRun.in_process(fn ->
      # not the alias, which would migrate the test database
      Mix.Tasks.App.Config.run([])
      :logger.set_primary_config(:level, :none)
      Code.put_compiler_option(:ignore_module_conflict, true)
      wanted = Map.new(fields, &field/1)

      lines =
        for {_app, repo} = it <- Enum.sort(Aiex.TestDatabase.repos()),
            Aiex.TestDatabase.managed?(it) and Code.ensure_loaded?(Ecto.Migrator),
            {name, json} <- rehearse(repo, files(repo, wanted), wanted, results),
            do: [~s({"#{name}":), json, "}\n"]

      File.write!(Path.join(results, "migrations"), lines)
    end)
  end

  # Writes to `schemas` what each Ecto schema selects: module, prefix, table and column, with tabs.
  def schemas(results) do
    lines =
      for {app, _root} <- Aiex.Layout.applications(),
          beam <- Path.wildcard(Path.join(Aiex.Layout.build(app), "ebin/*.beam")),
          {:ok, {module, [exports: exports]}} <- [:beam_lib.chunks(to_charlist(beam), [:exports])],
          {:__schema__, 2} in exports and {:__changeset__, 0} in exports,
          table = module.__schema__(:source),
          field <- module.__schema__(:query_fields) do
        column = module.__schema__(:field_source, field)
        "#{inspect(module)}\t#{module.__schema__(:prefix)}\t#{table}\t#{column}\n"
      end

    File.write!(Path.join(results, "schemas"), lines)
  end

  defp field("history"), do: {:all, :history}
  defp field("new " <> path), do: {Path.expand(path), :new}
  defp field("edited " <> path), do: {Path.expand(path), :edited}

  defp field("dump " <> rest) do
    [path, text] = String.split(rest, "\0", parts: 2)
    {Path.expand(path), text}
  end

  # As production meets them: the new ones last, whatever their versions.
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

  defp rehearse(_repo, [], _wanted, _results), do: []

  # Without the structure file where that has the migrations already, or does not load.
  defp rehearse(repo, files, wanted, results) do
    {:ok, _} = Application.ensure_all_started(:ecto_sql)
    Application.ensure_all_started(:postgrex)
    dump = dump(repo, wanted, results)
    first = attempt(repo, files, dump)
    count = &length(Keyword.get_values(&1, &2))

    if dump && count.(first, :skipped) > 0 && !first[:raised],
      do: better(first, attempt(repo, files, nil), &count.(&1, :ran)),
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

  defp attempt(repo, files, dump) do
    Aiex.MigrationObserver.collect(repo, fn ->
      try do
        if repo.__adapter__() != Ecto.Adapters.Postgres,
          do:
            raise(
              "#{inspect(repo)} uses #{inspect(repo.__adapter__())}, and only PostgreSQL is supported"
            )

        unless Aiex.TestDatabase.answers?(repo),
          do: raise("the database server accepts no connections")

        {:ok, _, _} = Aiex.ScratchDatabase.with_repo(repo, dump, fn -> migrate(repo, files) end)
      rescue
        error -> skip(files, Exception.message(error))
      end
    end)
  end

  defp migrate(repo, files) do
    if Enum.any?(files, & &1.prefix),
      do: Aiex.ScratchDatabase.query(repo, "CREATE SCHEMA IF NOT EXISTS tenant")

    loaded =
      for prefix <- Enum.uniq(Enum.map(files, & &1.prefix)),
          version <- Ecto.Migrator.migrated_versions(repo, prefix: prefix),
          into: MapSet.new(),
          do: {prefix, version}

    {covered, open} = Enum.split_with(files, &({&1.prefix, &1.version} in loaded))

    skip(
      covered,
      "the structure file has it already, and the history does not run without that file"
    )

    in_order(
      repo,
      for(
        it <- open,
        do: Map.put(it, :twin_is_loaded, it.twin && {it.prefix, it.twin.version} in loaded)
      )
    )
  end

  defp in_order(_repo, []), do: :ok

  defp in_order(repo, [file | later]) do
    if file.role, do: tell(:migration, file.path)
    name = Path.basename(file.path)

    if file.role && file.twin && !file[:twin_is_loaded],
      do: tell(:refused, "#{Path.basename(file.twin.path)} has the same name")

    case apply_file(repo, file) do
      :ok ->
        in_order(repo, later)

      {:error, why} when file.role == nil ->
        skip(later, "the earlier migration #{name} fails on a new database: #{why}")

      {:error, why} ->
        # roles belong to the server, so the tests have created it; the other is caused by observing
        ours? = why =~ ~r/role ".*" already exists|must be called before any query/
        tell(if(ours?, do: :skipped, else: :raised), why)
        skip(later, "it comes after #{name}")
    end
  end

  defp apply_file(repo, file) do
    options = [log: false, prefix: file.prefix, skip_table_creation: true]

    module =
      Enum.find(load(file), &function_exported?(&1, :__migration__, 0)) ||
        raise "it defines no Ecto.Migration"

    if file.role,
      do:
        Aiex.MigrationObserver.migrate(repo, file.version, module, options, file.role != :history),
      else: Ecto.Migrator.up(repo, file.version, module, options)

    :ok
  catch
    kind, reason -> {:error, Exception.format_banner(kind, reason, __STACKTRACE__)}
  end

  # Compiling the earlier migrations takes longer than running them, so they are kept.
  defp load(%{path: path, role: role}) do
    versions = [System.version(), System.otp_release(), Application.spec(:ecto_sql, :vsn)]
    text = File.read!(path)

    kept =
      Path.join([
        Mix.Project.build_path(),
        "aiex.migrations",
        Base.encode16(:erlang.md5([path, text | versions]))
      ])

    case role == nil and not String.contains?(text, ["Code.", "File."]) and
           Aiex.Manifest.read(kept) do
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
      tell(:migration, path)
      tell(:skipped, why)
    end
  end
end
