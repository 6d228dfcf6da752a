# Prints the person's Hex repositories as Hex resolves them. See downloads.rs.
Mix.start()
Mix.Local.append_archives()
Hex.start()

for {name, _} <- Hex.State.fetch!(:repos) do
  repository = Hex.Repo.get_repo(name)
  key = if Map.get(repository, :trusted, true), do: repository[:auth_key]
  fields = [name, repository.url, repository[:public_key] || "", key || ""]
  IO.puts(Enum.join(["aiex" | Enum.map(fields, &Base.encode64/1)], " "))
end
