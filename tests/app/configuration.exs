# Prints what Mix knows of the project, for facts.py. It starts nothing, so it reaches no database.
fact = fn fields -> IO.puts(Enum.join(["\nfact" | fields], "\t")) end

elixir = Path.expand("../../bin", :code.lib_dir(:elixir))
erlang = Path.join(:code.root_dir(), "bin")
fact.(["toolchain", elixir, erlang, Mix.Utils.mix_home(), Mix.path_for(:archives)])

for {name, _path} <- Mix.Project.deps_paths(), do: fact.(["dependency", name])

for task <- List.wrap(Mix.Project.config()[:aliases][:test]), is_binary(task) do
  fact.(["test_alias", task])
end

for {app, folder} <- Mix.Project.apps_paths() || [{Mix.Project.config()[:app], "."}],
    Application.load(app),
    module <- Enum.sort(Application.spec(app, :modules)),
    Code.ensure_loaded?(module) do
  if function_exported?(module, :__adapter__, 0) and Application.get_env(app, module) do
    config = module.config()
    socket = config[:socket] || config[:socket_dir]
    address = socket || "#{config[:hostname]}:#{config[:port]}"
    url_database = if Application.get_env(app, module)[:url], do: config[:database]

    priv =
      config[:priv] || "priv/#{module |> Module.split() |> List.last() |> Macro.underscore()}"

    migrated? = module in Application.get_env(app, :ecto_repos, [])
    migrations = if migrated?, do: Path.expand(Path.join([folder, priv, "migrations"]))
    adapter = inspect(module.__adapter__())
    lock = Keyword.get(config, :migration_lock, :table_lock)
    repo = [app, inspect(module), adapter, address, url_database, migrations, folder, lock]
    fact.(["repo" | repo])
  end

  if function_exported?(module, :__routes__, 0) do
    for %{verb: :get, path: path} <- module.__routes__(),
        not String.contains?(path, [":", "*"]),
        do: fact.(["page", path, folder])
  end
end
