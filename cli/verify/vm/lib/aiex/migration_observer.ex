defmodule Aiex.MigrationObserver do
  @moduledoc """
  Runs one migration, and asks PostgreSQL after each statement what it has done.

  This module judges nothing. `migrations/observation.rs` reads its events.
  """

  @compile {:no_warn_undefined, [:telemetry, Ecto.Migrator, Ecto.Migration.Runner]}
  alias Aiex.ScratchDatabase
  alias Aiex.Message.JSON

  @statements_max 2_000
  @differences_max 3
  @lock_not_available "55P03"
  # PostgreSQL takes the statement only outside of a transaction.
  @refused_in_transaction ["25001", "2D000"]
  @statements [execute_ddl: 4, query: 4, query!: 4]
  @own "n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'"
  @relations "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace AND #{@own}"
  @held "WITH held AS (SELECT relation, mode FROM pg_locks WHERE pid = pg_backend_pid() AND relation >= 16384)"
  @tables """
  #{@held} SELECT c.oid || ' ' || json_build_object('schema', n.nspname, 'name', c.relname,
    'is_view', c.relkind IN ('v', 'm'), 'file', c.relfilenode::int8, 'scans', pg_stat_get_xact_numscans(c.oid),
    'index_scans', (SELECT coalesce(sum(pg_stat_get_xact_numscans(indexrelid)), 0) FROM pg_index WHERE indrelid = c.oid),
    'indexes', (SELECT count(*) FROM pg_index WHERE indrelid = c.oid),
    'locks', array(SELECT mode FROM held WHERE relation = c.oid ORDER BY 1),
    'columns', array(
      SELECT json_build_object('number', attnum, 'name', attname, 'is_json', atttypid IN ('json'::regtype, 'json[]'::regtype),
        'labels', array(SELECT enumlabel FROM pg_enum WHERE enumtypid IN (t.oid, t.typelem) ORDER BY 1))
      FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid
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

  @doc "Runs `work`, and returns its events, each as a name and its JSON."
  @spec collect(module(), fun()) :: [{atom(), iodata()}]
  def collect(repo, work) do
    :ets.new(__MODULE__, [:named_table, :public, :ordered_set])
    :ets.insert(__MODULE__, repo: repo, caller: self())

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

  @doc "Adds an event that consists of a text."
  @spec tell(atom(), String.t()) :: term()
  def tell(name, text), do: event(name, JSON.encode(text))

  @doc "Fills the tables with made-up rows, and adds an event that says so."
  @spec add_rows(module(), :mixed | :plain) :: term()
  def add_rows(repo, kind) do
    :ets.insert(__MODULE__, rows: kind)
    event(:rows, Aiex.MadeUpRows.add(repo, kind))
  end

  @doc "Runs a migration under observation, and tries its rollback if `rolls_back?` is true."
  @spec migrate(module(), integer(), module(), keyword(), boolean()) :: term()
  def migrate(repo, version, module, options, rolls_back?) do
    # left by an attempt that raised in this process
    Process.delete(__MODULE__)
    in_transaction? = !module.__migration__()[:disable_ddl_transaction]
    before = rolls_back? && in_transaction? && ScratchDatabase.query(repo, @schema)
    :ets.insert(__MODULE__, module: module, direction: :up, statements: 0, is_trial: false)

    unless in_transaction?,
      do: Aiex.PrivateApi.hook(Ecto.Adapters.SQL, @statements, Aiex.OwnTransactions)

    with :already_up <- Ecto.Migrator.up(repo, version, __MODULE__, options),
         do: raise("another migration has the version #{version}")

    event(:ran, changes(repo, :all))

    cond do
      before -> roll_back(repo, version, module, options, before)
      rolls_back? -> tell(:rollback, "was not tried, as it has @disable_ddl_transaction")
      true -> :ok
    end
  end

  @doc """
  Tries a migration of the history on rows. Both are rolled back, so the database stays empty.
  """
  @spec try_on_rows(module(), integer(), module(), keyword()) :: term()
  def try_on_rows(repo, version, module, options) do
    unless module.__migration__()[:disable_ddl_transaction] do
      tell(:attempt, "")
      :ets.insert(__MODULE__, module: module, direction: :up, statements: 0, is_trial: true)
      Ecto.Migrator.up(repo, version, __MODULE__, options)
    end
  catch
    :tried -> event(:taken_back, "null")
    kind, reason -> take_back(raised(kind, reason, __STACKTRACE__))
  end

  @doc "Describes the error with which a migration ended."
  @spec raised(term(), term(), Exception.stacktrace()) :: map()
  def raised(kind, reason, stack) do
    reason = Exception.normalize(kind, reason, stack)
    failed = for {_, sql} <- :ets.take(__MODULE__, :failed), do: sql

    %{
      error: Exception.format_banner(kind, reason, stack),
      sql: List.first(failed),
      code: code(reason),
      is_blocked: code(reason) == @lock_not_available,
      is_about_code: about_code?(reason)
    }
  end

  @doc """
  Notes that a migration raised on made-up rows, so that it is tried again on simpler ones.
  """
  @spec take_back(map()) :: term()
  def take_back(raised) do
    texts =
      for key <- [:error, :sql, :code],
          text = raised[key],
          do: ~s("#{key}":#{JSON.encode(text)})

    flags = [~s("is_about_code":#{raised.is_about_code}), ~s("rows":"#{get(:rows)}")]
    event(:taken_back, "{#{Enum.join(texts ++ flags, ",")}}")
  end

  defp code(%{postgres: %{pg_code: code}}), do: code
  defp code(_reason), do: nil

  # No value of a row would have avoided it.
  defp about_code?(%KeyError{key: key}), do: is_atom(key)
  defp about_code?(%UndefinedFunctionError{module: module}), do: module != nil
  defp about_code?(%{__struct__: name}), do: name in [Ecto.QueryError, Ecto.MigrationError]
  defp about_code?(_reason), do: false

  @doc """
  Gives a statement a transaction of its own, in which its locks can be seen. This is for
  migrations without a transaction.
  """
  @spec alone(fun()) :: term()
  def alone(statement) do
    repo = Process.get(__MODULE__) == true && get(:repo)

    if repo && !repo.in_transaction?() do
      with {:error, :refused} <- in_own_transaction(repo, statement), do: statement.()
    else
      statement.()
    end
  end

  defp in_own_transaction(repo, statement) do
    run = fn ->
      Process.put(__MODULE__, :alone)
      event(:before, changes(repo, :all))

      case statement.() do
        {:error, error} = failed when is_exception(error) -> throw({:failed, failed})
        result -> result
      end
    end

    {:ok, result} = repo.transaction(run, timeout: :infinity)
    result
  rescue
    error ->
      if code(error) in @refused_in_transaction,
        do: {:error, :refused},
        else: reraise(error, __STACKTRACE__)
  catch
    {:failed, {:error, error} = failed} ->
      if code(error) in @refused_in_transaction, do: {:error, :refused}, else: failed
  after
    if Process.get(__MODULE__), do: Process.put(__MODULE__, true)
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

  @doc "Returns the options of the observed migration, for which this module stands in."
  @spec __migration__() :: keyword()
  def __migration__, do: get(:module).__migration__()

  @doc "Stands in for `down/0` of the observed migration."
  @spec down() :: term()
  def down, do: call([:down])

  @doc "Stands in for `up/0` or `change/0` of the observed migration."
  @spec up() :: term()
  def up do
    begin()
    call([:up, :change])
  end

  @doc "Stands in for `after_begin/0` of the observed migration."
  @spec after_begin() :: term()
  def after_begin do
    if get(:is_trial), do: add_rows(get(:repo), :plain)
    if get(:direction) == :up, do: begin()
    if defines?(:after_begin), do: call([:after_begin])
  end

  @doc "Stands in for `before_commit/0` of the observed migration."
  @spec before_commit() :: term()
  def before_commit do
    if defines?(:before_commit), do: call([:before_commit])
    Ecto.Migration.Runner.flush()
    Process.delete(__MODULE__)
    :ets.delete(__MODULE__, :migrating)
    if get(:is_trial), do: throw(:tried)
    if get(:direction) == :down, do: throw({:schema, ScratchDatabase.query(get(:repo), @schema)})
  end

  @doc "Calls the observed migration by one of these names."
  @spec call([atom()]) :: term()
  def call(names) do
    name =
      Enum.find(names, &defines?/1) || raise "it has neither #{get(:direction)}/0 nor change/0"

    apply(get(:module), name, [])
  end

  # Scan counters include earlier transactions, so the first look is from inside this one.
  defp begin do
    unless Process.put(__MODULE__, true) do
      :ets.insert(__MODULE__, migrating: self())
      event(:before, changes(get(:repo), :all))
    end
  end

  @doc "Looks at the database after a statement. This is a handler for `:telemetry`."
  @spec seen([atom()], map(), map(), module()) :: term()
  def seen(_event, _times, %{query: sql, result: result} = about, repo) do
    if !about[:options][:schema_migration] && sql not in ["begin", "commit", "rollback"] do
      {shown, rest} = String.split_at(sql, 4_000)
      sql = if rest == "", do: shown, else: shown <> "…"

      cond do
        !Process.get(__MODULE__) -> seen_elsewhere(sql)
        match?({:ok, _}, result) -> ran(repo, sql)
        true -> :ets.insert(__MODULE__, failed: sql)
      end
    end
  rescue
    error ->
      Process.delete(__MODULE__)
      tell(:not_observed, "its later statements: " <> Exception.message(error))
  end

  # Another process has another connection, whose locks are not the migration's. Ecto's caller
  # only holds the migration lock. Said once for each migration.
  defp seen_elsewhere(sql) do
    with [migrating: process] <- :ets.lookup(__MODULE__, :migrating),
         true <- self() not in [process, get(:caller)] and Process.alive?(process),
         [_] <- :ets.take(__MODULE__, :migrating) do
      tell(
        :not_observed,
        "its statements in other processes, such as: #{String.slice(sql, 0, 120)}"
      )
    end
  end

  defp ran(repo, sql) do
    :ets.delete(__MODULE__, :failed)

    if :ets.update_counter(__MODULE__, :statements, 1) > @statements_max,
      do: raise("it has more than #{@statements_max} statements")

    transaction =
      cond do
        Process.get(__MODULE__) == :alone -> :own
        __migration__()[:disable_ddl_transaction] -> :none
        true -> :shared
      end

    tables = changes(repo, if(transaction == :none, do: :all, else: :locked))

    event(
      :statement,
      ~s({"sql":#{JSON.encode(sql)},"transaction":"#{transaction}","tables":#{tables}})
    )
  end

  # By OID, the tables that differ from the last look.
  defp changes(repo, extent) do
    known = if extent == :all, do: :ets.match(__MODULE__, {{:table, :"$1"}, :_}), else: []

    now =
      for row <- ScratchDatabase.query(repo, if(extent == :all, do: @tables, else: @locked)),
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
