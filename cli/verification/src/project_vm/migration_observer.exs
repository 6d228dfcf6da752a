# Runs one migration, and asks PostgreSQL after each statement what it has done. Judges nothing:
# `migrations/observation.rs` reads the events.
defmodule Aiex.MigrationObserver do
  @moduledoc false
  @compile {:no_warn_undefined, [:telemetry, Ecto.Migrator, Ecto.Migration.Runner]}
  import Aiex.ScratchDatabase, only: [query: 2]
  import Aiex.ResultLines, only: [json: 1]

  @statements_max 2_000
  @differences_max 3
  @own "n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'"
  @relations "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace AND #{@own}"
  @held "WITH held AS (SELECT relation, mode FROM pg_locks WHERE pid = pg_backend_pid() AND relation >= 16384)"
  @tables """
  #{@held} SELECT c.oid || ' ' || json_build_object('schema', n.nspname, 'name', c.relname,
    'is_view', c.relkind IN ('v', 'm'), 'file', c.relfilenode::int8, 'scans', pg_stat_get_xact_numscans(c.oid),
    'index_scans', (SELECT coalesce(sum(pg_stat_get_xact_numscans(indexrelid)), 0) FROM pg_index WHERE indrelid = c.oid),
    'locks', array(SELECT mode FROM held WHERE relation = c.oid ORDER BY 1),
    'columns', array(
      SELECT json_build_object('number', attnum, 'name', attname, 'is_required', attnotnull, 'has_default',
        coalesce(pg_get_expr(adbin, adrelid), typdefault, 'NULL') !~ '^NULL(::|$)'
          OR attnotnull AND row_to_json(a)::text ~ '"attidentity":"[ad]"|"atthasmissing":true')
      FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
      WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum))::text
  FROM #{@relations} WHERE c.relkind IN ('r', 'p', 'v', 'm')
  """
  # A statement changes only what it has locked; what is locked and gone was dropped.
  @locked """
  #{@tables} AND c.oid IN (SELECT relation FROM held)
  UNION ALL SELECT relation || ' null' FROM held WHERE NOT EXISTS (SELECT 1 FROM pg_class WHERE oid = relation)
  """
  @schema """
  SELECT format('column %s.%s %s%s%s', c.oid::regclass, attname, format_type(atttypid, atttypmod),
    CASE WHEN attnotnull THEN ' NOT NULL' END, ' DEFAULT ' || pg_get_expr(adbin, adrelid))
  FROM #{@relations} JOIN pg_attribute ON attrelid = c.oid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
  WHERE c.relkind IN ('r', 'p', 'v', 'm', 'c') AND attnum > 0 AND NOT attisdropped
  UNION ALL SELECT pg_get_indexdef(c.oid) FROM #{@relations} WHERE c.relkind IN ('i', 'I')
  UNION ALL SELECT 'sequence ' || c.oid::regclass FROM #{@relations} WHERE c.relkind = 'S'
  UNION ALL SELECT format('view %s %s', c.oid::regclass, pg_get_viewdef(c.oid)) FROM #{@relations} WHERE c.relkind IN ('v', 'm')
  UNION ALL SELECT format('constraint %s %s', conname, pg_get_constraintdef(k.oid))
    FROM #{@relations} JOIN pg_constraint k ON conrelid = c.oid AND contype <> 'n'
  UNION ALL SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE NOT tgisinternal
  UNION ALL SELECT format('enum value %s.%s', enumtypid::regtype, enumlabel) FROM pg_enum
  UNION ALL SELECT format('function %s %s', p.oid::regprocedure, regexp_replace(prosrc, '\\s+', ' ', 'g'))
    FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace AND #{@own}
  """

  # Stands in for a migration that Ecto reverses by itself; this module stands in for all others.
  defmodule Reversed do
    @moduledoc false
    def __migration__, do: Aiex.MigrationObserver.__migration__()
    def after_begin, do: Aiex.MigrationObserver.after_begin()
    def before_commit, do: Aiex.MigrationObserver.before_commit()
    def change, do: Aiex.MigrationObserver.call([:change])
  end

  # The events of `work`, each a name and its JSON.
  def collect(repo, work) do
    :ets.new(__MODULE__, [:named_table, :public, :ordered_set])
    :ets.insert(__MODULE__, repo: repo)

    :telemetry.attach(
      __MODULE__,
      repo.config()[:telemetry_prefix] ++ [:query],
      &__MODULE__.seen/4,
      repo
    )

    tell(:database, inspect(repo))
    work.()
    for [name, json] <- :ets.match(__MODULE__, {{:event, :_}, :"$1", :"$2"}), do: {name, json}
  after
    :telemetry.detach(__MODULE__)
    :ets.delete(__MODULE__)
  end

  def tell(name, text), do: event(name, json(text))

  def migrate(repo, version, module, options, rolls_back?) do
    in_transaction? = !module.__migration__()[:disable_ddl_transaction]
    before = rolls_back? && in_transaction? && query(repo, @schema)
    :ets.insert(__MODULE__, module: module, direction: :up, statements: 0)

    with :already_up <- Ecto.Migrator.up(repo, version, __MODULE__, options),
         do: raise("another migration has the version #{version}")

    tell(:ran, "")
    if before, do: roll_back(repo, version, module, options, before)

    unless in_transaction?,
      do: tell(:not_observed, "its locks, scans and rollback, as it runs without a transaction")
  end

  # In a transaction that is rolled back itself, as a scratch database does not contain roles.
  defp roll_back(repo, version, module, options, before) do
    :ets.insert(__MODULE__, direction: :down)
    stand_in = if function_exported?(module, :down, 0), do: __MODULE__, else: Reversed
    Ecto.Migrator.down(repo, version, stand_in, options)
  catch
    {:schema, now} ->
      found =
        for(it <- now -- before, do: "leaves #{it}") ++
          for(it <- before -- now, do: "loses #{it}")

      {shown, more} = Enum.split(found, @differences_max)
      more = if more != [], do: "; and #{length(more)} more"

      if shown != [],
        do: tell(:rollback, "#{Enum.map_join(shown, "; ", &String.slice(&1, 0, 120))}#{more}")

    kind, reason ->
      tell(:rollback, "fails: " <> Exception.format_banner(kind, reason))
  end

  def __migration__, do: get(:module).__migration__()
  def down, do: call([:down])

  def up do
    begin()
    call([:up, :change])
  end

  def after_begin do
    if get(:direction) == :up, do: begin()
    if defines?(:after_begin), do: call([:after_begin])
  end

  def before_commit do
    if defines?(:before_commit), do: call([:before_commit])
    Ecto.Migration.Runner.flush()
    Process.delete(__MODULE__)
    if get(:direction) == :down, do: throw({:schema, query(get(:repo), @schema)})
  end

  def call(names) do
    name =
      Enum.find(names, &defines?/1) || raise "it has neither #{get(:direction)}/0 nor change/0"

    apply(get(:module), name, [])
  end

  # Scan counters include earlier transactions, so the first look is from inside this one.
  defp begin do
    unless Process.put(__MODULE__, true), do: event(:before, changes(get(:repo), :all))
  end

  def seen(_event, _times, %{query: sql, result: result} = about, repo) do
    if Process.get(__MODULE__) && match?({:ok, _}, result) && !about[:options][:schema_migration] do
      if :ets.update_counter(__MODULE__, :statements, 1) > @statements_max,
        do: raise("it has more than #{@statements_max} statements")

      extent = if __migration__()[:disable_ddl_transaction], do: :all, else: :locked
      {shown, rest} = String.split_at(sql, 4_000)
      sql = json(if rest == "", do: shown, else: shown <> "…")

      event(
        :statement,
        ~s({"sql":#{sql},"in_transaction":#{extent == :locked},"tables":#{changes(repo, extent)}})
      )
    end
  rescue
    error ->
      Process.delete(__MODULE__)
      tell(:not_observed, "its later statements: " <> Exception.message(error))
  end

  # By OID, the tables that differ from the last look.
  defp changes(repo, extent) do
    known = if extent == :all, do: :ets.match(__MODULE__, {{:table, :"$1"}, :_}), else: []

    now =
      for row <- query(repo, if(extent == :all, do: @tables, else: @locked)),
          into: Map.new(known, fn [oid] -> {oid, "null"} end),
          do: List.to_tuple(String.split(row, " ", parts: 2))

    changed =
      for {oid, table} <- now,
          entry = {{:table, oid}, table},
          :ets.lookup(__MODULE__, {:table, oid}) != [entry],
          :ets.insert(__MODULE__, entry),
          do: ~s("#{oid}":#{table})

    "{#{Enum.join(changed, ",")}}"
  end

  defp event(name, json),
    do: :ets.insert(__MODULE__, {{:event, System.unique_integer([:monotonic])}, name, json})

  defp defines?(name), do: function_exported?(get(:module), name, 0)
  defp get(key), do: :ets.lookup_element(__MODULE__, key, 2)
end
