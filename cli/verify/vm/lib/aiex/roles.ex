defmodule Aiex.Roles do
  @moduledoc """
  Answers what Mix would do with some files: compile them, load them as tests, or neither.

  Some of the files may exist only in the base. So empty files of the same names are put into a
  scratch directory, where Mix's own patterns can find them.
  """

  @doc "Writes the answer for these paths, which are relative to the project."
  @spec write([Path.t()], Path.t()) :: :ok
  def write(paths, results) do
    scratch = Path.join(results, "tree")
    File.mkdir_p!(scratch)

    # A path that is also the directory of another one cannot be made, and has no role.
    for path <- paths, place = Path.join(scratch, path), not File.dir?(path) do
      with :ok <- File.mkdir_p(Path.dirname(place)), do: File.write(place, "")
    end

    found =
      for {root, config} <- Aiex.Project.members(),
          directory = Path.expand(inside(root), scratch),
          {role, path} <- roles(root, directory, config),
          do: {role, Path.relative_to(path, scratch)}

    roles = [:compiled, :tests, :source_directories, :test_directories]
    Aiex.Message.answer(results, Map.new(roles, &{&1, Keyword.get_values(found, &1)}))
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
      tests: Aiex.Project.tests(directory, Keyword.put(config, :test_paths, tests)),
      source_directories: sources,
      test_directories: tests
    ]
    |> Enum.flat_map(fn {role, paths} -> Enum.map(paths, &{role, Path.expand(&1, directory)}) end)
  end

  defp inside(root), do: if(root == File.cwd!(), do: ".", else: Path.relative_to_cwd(root))
end
