# Drops a worker's test databases, given the files in which `Aiex.TestDatabase` noted them.
for file <- System.argv() do
  {adapter, config, paths} = :erlang.binary_to_term(File.read!(file))
  :code.add_pathsz(paths)
  {:ok, _} = Application.ensure_all_started(:ecto_sql)

  with {:error, reason} when reason != :already_down <- adapter.storage_down(config),
       do: raise("#{config[:database]} was not dropped: #{inspect(reason)}")
end
