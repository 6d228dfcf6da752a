defmodule Aiex.MadeUpRows do
  @moduledoc """
  Gives each table of a scratch database a few rows, made from the catalog. PostgreSQL says which
  values fit.

  Rows 1 and 2 have a value in each column, and share none. In `mixed`, row 2 has long texts and
  negative numbers, row 3 repeats row 1 as far as the indexes allow, and row 4 has NULL wherever
  it may.
  """

  alias Aiex.ScratchDatabase

  # Ids are high, so that neither a sequence nor a constant in a migration meets one by chance.
  @value """
  CREATE OR REPLACE FUNCTION aiex_rehearsal.value(col pg_attribute, n int, is_odd bool) RETURNS text AS $$
  DECLARE
    kind pg_type;
    candidate text;
    type_name text := format_type(col.atttypid, col.atttypmod);
  BEGIN
    SELECT b.* INTO kind FROM pg_type t JOIN pg_type b ON b.oid IN (t.typbasetype, t.oid) AND b.typtype <> 'd'
      WHERE t.oid = col.atttypid;
    FOREACH candidate IN ARRAY ARRAY[
      CASE
        WHEN kind.typcategory = 'B' THEN (n % 2)::text
        WHEN kind.typcategory = 'E' THEN (SELECT enumlabel::text FROM pg_enum WHERE enumtypid = kind.oid
          ORDER BY enumsortorder OFFSET (n - 1) % (SELECT greatest(count(*), 1) FROM pg_enum WHERE enumtypid = kind.oid) LIMIT 1)
        WHEN kind.typname IN ('json', 'jsonb') THEN '{}'
        WHEN kind.typcategory = 'N' AND col.attname ~ '(^|_)id$' THEN (30000 + n)::text
        WHEN kind.typcategory = 'N' AND is_odd THEN (-n)::text
        WHEN kind.typcategory = 'S' AND is_odd THEN n || repeat(' word', 60)
        WHEN kind.typcategory = 'D' THEN format('202%1$s-0%1$s-0%1$s 0%1$s:00', n)
      END,
      n::text, md5(n::text), '{}', '0.' || n, '0' || n || ':00', format('[%s,%s)', n, n + 1), 'empty', '10.0.0.' || n,
      format('(%s,%1$s)', n), format('POINT(%s %1$s)', n), '00:00:00:00:00:0' || n, n || '@example.com',
      '[' || n || repeat(',0', least(greatest(col.atttypmod, 1), 16000) - 1) || ']'
    ] LOOP
      CONTINUE WHEN candidate IS NULL;
      BEGIN
        EXECUTE format('SELECT %L::%s', candidate, type_name);
        RETURN format('%L::%s', candidate, type_name);
      EXCEPTION WHEN OTHERS THEN NULL;
      END;
    END LOOP;
    RETURN 'DEFAULT';
  END $$ LANGUAGE plpgsql
  """

  # What a column may get, the best first. Further ones are for checks and triggers that refuse a row.
  @choices """
  CREATE OR REPLACE FUNCTION aiex_rehearsal.choices(col pg_attribute, n int, is_mixed bool) RETURNS text[] AS $$
  DECLARE
    word text := '\\m' || regexp_replace(col.attname, '\\W', '.', 'g') || '\\M';
    checks text := (SELECT string_agg(pg_get_constraintdef(oid), ' ') FROM pg_constraint
      WHERE conrelid = col.attrelid AND contype = 'c' AND col.attnum = ANY (conkey));
    ends_key bool := EXISTS (SELECT 1 FROM pg_index WHERE indrelid = col.attrelid AND (indisunique OR indisexclusion)
      AND (indkey[indnatts - 1] = col.attnum OR pg_get_expr(indexprs, indrelid) ~ word));
    twin int := CASE WHEN n = 3 AND NOT ends_key THEN 1 ELSE n END;
    is_serial bool := pg_get_serial_sequence(col.attrelid::regclass::text, col.attname) IS NOT NULL;
    parent text;
    choices text[];
  BEGIN
    SELECT format('(SELECT %I FROM %s ORDER BY ctid OFFSET %s %% (SELECT greatest(count(*), 1) FROM %2$s) LIMIT 1)',
        p.attname, confrelid::regclass, twin - 1) INTO parent
      FROM pg_constraint, generate_subscripts(conkey, 1) i, pg_attribute p
      WHERE conrelid = col.attrelid AND contype = 'f' AND conkey[i] = col.attnum AND p.attrelid = confrelid AND p.attnum = confkey[i];
    choices := array_remove(ARRAY[
      CASE WHEN n = 4 AND NOT col.attnotnull THEN 'NULL' END,
      parent,
      CASE WHEN twin = 1 AND col.atthasdef AND NOT is_serial AND NOT ends_key AND parent IS NULL THEN 'DEFAULT' END,
      CASE WHEN parent IS NULL THEN aiex_rehearsal.value(col, twin, is_mixed AND n = 2) END], NULL);
    IF checks IS NULL THEN RETURN choices[1:1]; END IF;
    RETURN choices || array_remove(ARRAY[CASE WHEN NOT col.attnotnull THEN 'NULL' END,
        CASE WHEN parent IS NULL THEN aiex_rehearsal.value(col, n + 4, false) END], NULL)
      || ARRAY(SELECT DISTINCT quote_literal(coalesce(literal[1], literal[2])) FROM regexp_matches(checks, $r$'([^']*)'|\\m(\\d+)$r$, 'g') literal
        WHERE parent IS NULL ORDER BY 1);
  END $$ LANGUAGE plpgsql
  """

  # NULL, or why no attempt was taken.
  @row """
  CREATE OR REPLACE FUNCTION aiex_rehearsal.add_row(target oid, n int, is_mixed bool) RETURNS text AS $$
  DECLARE
    columns json := (SELECT json_agg(json_build_object('name', attname, 'is_optional', NOT attnotnull OR atthasdef,
        'choices', aiex_rehearsal.choices(a, n, is_mixed)) ORDER BY attnum)
      FROM pg_attribute a WHERE attrelid = target AND attnum > 0 AND NOT attisdropped
        AND row_to_json(a)::text !~ '"attidentity":"a"|"attgenerated":"[sv]"');
    statement text;
    tried text[] := '{}';
    refusal text;
  BEGIN
    FOR attempt IN 0..79 LOOP
      SELECT format('INSERT INTO %s (%s) VALUES (%s)', target::regclass, string_agg(quote_ident(c->>'name'), ', '), string_agg(
          CASE WHEN attempt >= 60 AND (c->>'is_optional')::bool AND json_array_length(c->'choices') = 1 THEN 'DEFAULT'
          ELSE c->'choices'->>(sign(attempt)::int * (hashtext(attempt || (c->>'name')) & 65535) % json_array_length(c->'choices')) END, ', '))
        INTO statement FROM json_array_elements(columns) c;
      CONTINUE WHEN statement = ANY (tried);
      tried := tried || statement;
      BEGIN
        EXECUTE CASE WHEN columns IS NULL THEN format('INSERT INTO %s DEFAULT VALUES', target::regclass) ELSE statement END;
        RETURN NULL;
      EXCEPTION WHEN OTHERS THEN refusal := coalesce(refusal, SQLERRM);
      END;
    END LOOP;
    RETURN refusal;
  END $$ LANGUAGE plpgsql
  """

  # Parents come first. A constraint that is NOT VALID does not hold for old rows, so it is away meanwhile.
  @fill """
  CREATE OR REPLACE FUNCTION aiex_rehearsal.fill(is_mixed bool, versions text) RETURNS text AS $$
  DECLARE
    waiting oid[] := ARRAY(SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_|^information_schema$' AND relname <> versions
        AND row_to_json(c)::text !~ '"relispartition":true'
        AND NOT EXISTS (SELECT 1 FROM pg_depend WHERE objid = c.oid AND deptype = 'e') ORDER BY 1);
    tables int := cardinality(waiting);
    statement text;
    restoring text[] := '{}';
    unfilled text[] := '{}';
    refusals text[];
    target oid;
    k record;
  BEGIN
    FOR k IN SELECT conrelid::regclass AS owner, conname, pg_get_constraintdef(oid) AS definition FROM pg_constraint
      WHERE NOT convalidated AND conislocal AND conrelid = ANY (waiting) AND contype = 'c'
    LOOP
      EXECUTE format('ALTER TABLE %s DROP CONSTRAINT %I', k.owner, k.conname);
      restoring := restoring || format('ALTER TABLE %s ADD CONSTRAINT %I %s', k.owner, k.conname, k.definition);
    END LOOP;
    SET CONSTRAINTS ALL IMMEDIATE;
    WHILE cardinality(waiting) > 0 LOOP
      SELECT t INTO target FROM unnest(waiting) t
        LEFT JOIN pg_constraint ON conrelid = t AND contype = 'f' AND confrelid <> t AND confrelid = ANY (waiting)
        LEFT JOIN pg_attribute ON attrelid = t AND attnum = conkey[1]
        GROUP BY t ORDER BY coalesce(bool_or(attnotnull), false), count(confrelid), t LIMIT 1;
      waiting := array_remove(waiting, target);
      refusals := ARRAY(SELECT aiex_rehearsal.add_row(target, n, is_mixed) FROM generate_series(1, CASE WHEN is_mixed THEN 4 ELSE 2 END) n);
      IF cardinality(array_remove(refusals, NULL)) = cardinality(refusals) THEN
        unfilled := unfilled || (SELECT json_build_object('table', regexp_replace(nspname || '.' || relname, '^public\\.', ''),
          'cause', refusals[1])::text FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = target);
      END IF;
    END LOOP;
    FOREACH statement IN ARRAY restoring LOOP EXECUTE statement; END LOOP;
    RETURN format('{"tables":%s,"without_rows":[%s]}', tables, array_to_string(unfilled, ','));
  END $$ LANGUAGE plpgsql
  """

  @doc "Creates the database functions that make the rows."
  @spec install(module()) :: term()
  def install(repo) do
    ScratchDatabase.query(repo, "CREATE SCHEMA IF NOT EXISTS aiex_rehearsal")
    Enum.each([@value, @choices, @row, @fill], &ScratchDatabase.query(repo, &1))
  end

  @doc "Adds rows. Returns JSON with the number of tables, and the tables that got no row."
  @spec add(module(), :mixed | :plain) :: String.t()
  def add(repo, kind) when kind in [:mixed, :plain] do
    versions = String.replace(repo.config()[:migration_source] || "schema_migrations", "'", "''")

    hd(
      ScratchDatabase.query(repo, "SELECT aiex_rehearsal.fill(#{kind == :mixed}, '#{versions}')")
    )
  end
end
