# Packs the Mix project of the working directory as a hex package (tarball version 3), on a machine without Hex.
# usage: mix run --no-start hex_package.exs FILE
[target] = System.argv()
project = Mix.Project.config()
[] = project[:deps]

files =
  for entry <- project[:package][:files],
      file <- [entry | Path.wildcard(entry <> "/**")],
      File.regular?(file),
      do: file

facts = %{
  "name" => to_string(project[:app]),
  "app" => to_string(project[:app]),
  "version" => project[:version],
  "description" => project[:description],
  "elixir" => project[:elixir],
  "licenses" => project[:package][:licenses],
  "links" => Map.to_list(project[:package][:links]),
  "build_tools" => ["mix"],
  "requirements" => [],
  "files" => files
}

metadata = Enum.map_join(facts, &:io_lib.format("~tp.~n", [&1]))
:ok = :erl_tar.create(target, Enum.map(files, &to_charlist/1), [:compressed])
contents = File.read!(target)
checksum = Base.encode16(:crypto.hash(:sha256, ["3", metadata, contents]))

:ok =
  :erl_tar.create(target, [
    {~c"VERSION", "3"},
    {~c"CHECKSUM", checksum},
    {~c"metadata.config", metadata},
    {~c"contents.tar.gz", contents}
  ])
