defmodule Aiex.Roles do
  @moduledoc """
  Writes to `roles` what Mix would do with some files: a role and a path in each line, with a tab.

  Some of the files may exist only in the base. So empty files of the same names are put into a
  scratch directory, where Mix's own patterns can find them.
  """

  def write(paths, results) do
    scratch = Path.join(results, "tree")
    File.mkdir_p!(scratch)

    # A path that is also the directory of another one cannot be made, and has no role.
    for path <- paths, place = Path.join(scratch, path), not File.dir?(path) do
      with :ok <- File.mkdir_p(Path.dirname(place)), do: File.write(place, "")
    end

    lines =
      for {root, config} <- Aiex.Project.members(),
          directory = Path.expand(inside(root), scratch),
          {role, path} <- roles(root, directory, config) do
        "#{role}\t#{Path.relative_to(path, scratch)}\n"
      end

    File.write!(Path.join(results, "roles"), lines)
  end

  defp roles(root, directory, config) do
    File.mkdir_p!(directory)

    # A project may name these directories by absolute paths, which would lead out of the scratch.
    relative = fn paths -> Enum.map(paths, &Path.relative_to(&1, root)) end
    sources = relative.(config[:elixirc_paths] || ["lib"])
    tests = relative.(config[:test_paths] || ["test"])
    compiled = File.cd!(directory, fn -> Aiex.PrivateApi.find_files(sources, "*.ex") end)

    [
      compiled: compiled,
      test: Aiex.Project.tests(directory, Keyword.put(config, :test_paths, tests)),
      source_directory: sources,
      test_directory: tests
    ]
    |> Enum.flat_map(fn {role, paths} -> Enum.map(paths, &{role, Path.expand(&1, directory)}) end)
  end

  defp inside(root), do: if(root == File.cwd!(), do: ".", else: Path.relative_to_cwd(root))
end
