# As much of Ecto, Postgrex and telemetry as a rehearsal meets, with a connection for each process.
defmodule Postgrex.Utils do
  def default_opts(options), do: options
end

defmodule Postgrex.Protocol do
  def connect(options) do
    {:ok, socket} = :gen_tcp.connect(~c"localhost", options[:port], [:binary, active: false])
    hello = <<3::16, 0::16>> <> "user\0postgres\0database\0#{options[:database]}\0\0"
    :gen_tcp.send(socket, [<<byte_size(hello) + 4::32>>, hello])
    with {:ok, _} <- answer(socket, {:ok, []}), do: {:ok, %{sock: {:gen_tcp, socket}}}
  end

  # The first column, as text.
  def query(options, sql) do
    key = {:connection, options[:database]}

    with {:ok, %{sock: {_, socket}}} = connection <- Process.get(key) || connect(options) do
      Process.put(key, connection)
      :gen_tcp.send(socket, [?Q, <<byte_size(sql) + 5::32>>, sql, 0])
      answer(socket, {:ok, []})
    end
  end

  defp answer(socket, {_, rows} = result) do
    with {:ok, <<kind, size::32>>} <- :gen_tcp.recv(socket, 5) do
      case {kind, size > 4 && :gen_tcp.recv(socket, size - 4)} do
        {?Z, _} ->
          result

        {?E, {:ok, text}} ->
          answer(socket, {:error, String.replace(text, "\0", " ")})

        {?D, {:ok, <<_::16, n::32, it::binary-size(n), _::binary>>}} ->
          answer(socket, {:ok, rows ++ [[it]]})

        _ ->
          answer(socket, result)
      end
    end
  end
end

defmodule :telemetry do
  def attach(_id, event, handler, config),
    do: :persistent_term.put(:telemetry, &handler.(event, %{}, &1, config))

  def detach(_id), do: :persistent_term.erase(:telemetry)
end

defmodule Ecto.Adapters.SQL do
  def query!(repo, sql, [], options) do
    {status, rows} = result = Postgrex.Protocol.query(repo.config(), sql)
    if options == [], do: :persistent_term.get(:telemetry, & &1).(%{query: sql, result: result})
    if status == :ok, do: %{rows: rows}, else: raise("#{rows}")
  end
end

defmodule Ecto.Adapters.Postgres do
  def storage_status(_config), do: :down

  def storage_up(config),
    do:
      with(
        {:error, _} <- maintain(config, "create database #{config[:database]}"),
        do: {:error, :already_up}
      )

  def storage_down(config), do: maintain(config, "drop database #{config[:database]} (force)")

  def structure_load(_, config),
    do: Postgrex.Protocol.query(config, File.read!(config[:dump_path]))

  defp maintain(config, sql),
    do: with({:ok, _} <- Postgrex.Protocol.query([database: "postgres"] ++ config, sql), do: :ok)
end

defmodule Ecto.Migration.Runner do
  def flush, do: :ok
end

defmodule Ecto.Migrator do
  def with_repo(repo, work, _options), do: {:ok, work.(repo), []}
  def migrated_versions(_repo, _options), do: []
  def up(repo, _version, module, _options), do: run(repo, module, :up)
  def down(repo, _version, module, _options), do: run(repo, module, :down)

  defp run(repo, module, direction) do
    Postgrex.Protocol.query(repo.config(), "begin")

    for name <- [:after_begin, direction, :before_commit],
        function_exported?(module, name, 0),
        do: apply(module, name, [])

    Postgrex.Protocol.query(repo.config(), "commit")
  after
    Postgrex.Protocol.query(repo.config(), "rollback")
  end
end

# The tests of this project need no tables.
defmodule Mix.Tasks.Ecto.Migrate do
  def run(_arguments), do: :ok
end
