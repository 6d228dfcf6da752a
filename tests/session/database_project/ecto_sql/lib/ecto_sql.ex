# As much of Ecto as Aiex meets when it gives a project a test database. Speaks to PostgreSQL through psql.
defmodule Ecto.Adapters.Postgres do
  def query(config, sql) do
    url = "postgres://postgres@#{config[:hostname]}:#{config[:port]}/#{config[:database]}"

    case System.cmd("psql", [url, "-XAtqc", sql], stderr_to_stdout: true) do
      {rows, 0} -> {:ok, String.trim(rows)}
      {message, _} -> {:error, message}
    end
  end

  def storage_status(config),
    do: if(query(config, "select 1") == {:ok, "1"}, do: :up, else: :down)

  def storage_down(config), do: maintain(config, "drop database #{config[:database]}")

  def storage_up(config) do
    template = config[:template] || "template1"
    maintain(config, "create database #{config[:database]} template #{template}")
  end

  defp maintain(config, sql) do
    with {:ok, _} <- query(Keyword.put(config, :database, "postgres"), sql), do: :ok
  end
end

defmodule Mix.Tasks.Ecto.Create do
  use Mix.Task

  def run(_arguments) do
    Mix.Task.run("app.config")

    for repo <- Application.fetch_env!(:shop, :ecto_repos),
        do: Ecto.Adapters.Postgres.storage_up(repo.config())
  end
end

defmodule Mix.Tasks.Ecto.Migrate do
  use Mix.Task

  def run(_arguments) do
    Mix.Task.run("app.config")

    for repo <- Application.fetch_env!(:shop, :ecto_repos),
        file <- Path.wildcard("priv/repo/migrations/*.exs") do
      repo.query!("create table if not exists versions (name text)")

      if repo.query!("select name from versions where name = '#{file}'") == "" do
        {sql, _} = Code.eval_file(file)
        repo.query!("#{sql}; insert into versions values ('#{file}')")
      end
    end
  end
end
