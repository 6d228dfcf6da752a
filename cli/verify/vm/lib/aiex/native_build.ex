defmodule Aiex.NativeBuild do
  @moduledoc """
  Has native code built from scratch when Make's own rules may miss a change.

  A Makefile seldom lists every header, and Make never removes a library that it no longer builds.
  So a build that is kept can pass where a clean clone fails. When a header or a makefile has
  changed, or a source has come or gone, we remove what Make has put into our build directory.
  """

  alias Aiex.Project

  @note ".mix/aiex.native"
  @source_directories "{c_src,src,native,include}"
  # Make notices an edit of these files by their times.
  @compiled_directly ~w(.c .cc .cpp .cxx .m .s .S)
  @read_indirectly ~w(.h .hh .hpp .hxx .inc .def .mk .cmake)
  # Mix owns these entries of an application's build.
  @of_mix ~w(.mix consolidated ebin include)

  @doc "Removes the outdated native builds of the project's applications."
  @spec remove_outdated() :: :ok
  def remove_outdated do
    # A precompiled library would have to be downloaded again.
    for {root, config} <- Project.members(),
        :elixir_make in (config[:compilers] || []),
        config[:make_precompiler] == nil do
      remove_if_outdated(root, Project.build(config[:app]))
    end

    :ok
  end

  @doc "Does the same for the application in the directory `root`, whose build is in `build`."
  @spec remove_if_outdated(Path.t(), Path.t()) :: :ok
  def remove_if_outdated(root, build) do
    {note, present} = {Path.join(build, @note), fingerprint(root)}

    if File.read(note) != {:ok, present} do
      # A link, such as `priv`, leads into the project, whose files are not ours to remove.
      for {:ok, names} <- [File.ls(build)],
          name <- names -- @of_mix,
          {:ok, %{type: type}} <- [File.lstat(Path.join(build, name))],
          type != :symlink,
          do: File.rm_rf!(Path.join(build, name))

      File.mkdir_p!(Path.dirname(note))
      File.write!(note, present)
    end

    :ok
  end

  defp fingerprint(root) do
    File.cd!(root, fn ->
      files = Path.wildcard("{Makefile*,*.mk}") ++ Path.wildcard("#{@source_directories}/**")
      :erlang.md5(:erlang.term_to_binary(Enum.flat_map(files, &describe/1)))
    end)
  end

  defp describe(file) do
    cond do
      Path.extname(file) in @compiled_directly ->
        [{file, older_than_its_write?(file) and File.read(file)}]

      Path.extname(file) in @read_indirectly ->
        [{file, File.read(file)}]

      String.starts_with?(Path.basename(file), "Makefile") ->
        [{file, File.read(file)}]

      true ->
        []
    end
  end

  # This is so for a backup that was moved into place. Make would take it for already compiled.
  defp older_than_its_write?(file) do
    match?(
      {:ok, %{mtime: modified, ctime: written}} when modified < written,
      File.stat(file, time: :posix)
    )
  end
end
