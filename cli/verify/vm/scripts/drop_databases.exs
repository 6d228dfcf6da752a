# Drops a worker's or worktree's test databases, given the notes of `Aiex.TestDatabase`.
for file <- System.argv() do
  {adapter, config, paths} = :erlang.binary_to_term(File.read!(file))
  :code.add_pathsz(paths)
  {:ok, _} = Application.ensure_all_started(:ecto_sql)

  with {:error, reason} when reason != :already_down <- adapter.storage_down(config),
       do: raise("#{config[:database]} was not dropped: #{inspect(reason)}")
end
