defmodule Aiex.Sources do
  @moduledoc """
  Collects a project's sources for `Aiex.Http` to upload.

  Like the executable, it reads Elixir files, templates, `AGENTS.md` and `CLAUDE.md`. It skips ignored files, dependencies,
  build output, symlinks, and what Claude Code's deny and ask lists name.
  """

  alias Aiex.{DenyLists, Error}

  @kinds [".ex", ".exs", ".heex", ".eex", ".leex"]
  @rules ["AGENTS.md", "CLAUDE.md"]
  @skipped ["deps", "_build", "node_modules", "cover", ".elixir_ls", ".lexical", ".expert"]
  @file_bytes_max 4 * 1024 * 1024
  # What a node takes in one request, less what JSON adds.
  @bytes_max 24 * 1024 * 1024

  @type t :: %{project: String.t(), files: %{optional(String.t()) => String.t()}}

  @doc "Reads the project that a directory belongs to."
  @spec read(Path.t()) :: {:ok, t()} | {:error, Error.t()}
  def read(directory) do
    root = root(directory)

    with :ok <- check_settings(root),
         {:ok, denied} <- DenyLists.read(root, System.user_home()),
         {:ok, paths} <- paths(root),
         paths = Enum.reject(paths, &denied?(Path.join(root, &1), denied)),
         files = for(path <- paths, text = text(root, path), into: %{}, do: {path, text}),
         :ok <- check_size(files) do
      {:ok, %{project: project(root), files: files}}
    end
  end

  @doc "Makes a file path relative to the project root. Other targets are unchanged."
  @spec target(String.t(), Path.t()) :: String.t()
  def target(typed, directory) do
    [path | line] = String.split(typed, ":", parts: 2)
    full = Path.expand(path, directory)

    if File.regular?(full) do
      Enum.join([Path.relative_to(full, root(directory)) | line], ":")
    else
      typed
    end
  end

  # A name that is not UTF-8 can be neither matched nor sent.
  defp denied?(path, patterns), do: not String.valid?(path) or Enum.any?(patterns, &(path =~ &1))

  # An application of an umbrella belongs to its umbrella.
  defp root(directory) do
    above = directory |> Path.expand() |> Stream.iterate(&Path.dirname/1)

    above =
      above |> Stream.chunk_every(2, 1) |> Enum.take_while(fn [one, next] -> one != next end)

    projects =
      for [one, _] <- above, {:ok, mix} <- [File.read(Path.join(one, "mix.exs"))], do: {one, mix}

    umbrella = Enum.find(projects, fn {_, mix} -> mix =~ ~r/^\s*apps_path:/m end)

    case umbrella || List.first(projects) do
      {root, _} -> root
      nil -> Path.expand(directory)
    end
  end

  # `exclude` holds globs of files that must not leave the machine.
  defp check_settings(root) do
    file = settings_file(root)

    case File.read(file) do
      {:ok, text} ->
        # The key may be quoted or follow a byte-order mark, and UTF-16 has a zero byte beside each letter.
        if String.replace(text, <<0>>, "") =~ ~r/^[^#a-z_\n]*exclude["']?\s*=/m do
          message = "#{file} sets `exclude`, which needs the program aiex; nothing was sent"

          {:error,
           %Error{
             code: "no_program",
             message: message,
             hint: "install the aiex executable: mix help aiex.install_binary"
           }}
        else
          :ok
        end

      _ ->
        :ok
    end
  end

  # As for the executable, the nearest one counts, but not that of the home directory above.
  defp settings_file(root) do
    [^root | above] = upward(root)

    [root | Enum.take_while(above, &(&1 != System.user_home()))]
    |> Enum.map(&Path.join(&1, ".aiex.toml"))
    |> Enum.find(Path.join(root, ".aiex.toml"), &File.regular?/1)
  end

  defp upward(path), do: path |> Path.split() |> Enum.scan(&Path.join(&2, &1)) |> Enum.reverse()

  defp paths(root) do
    if in_repository?(root), do: listed_by_git(root, []), else: not_ignored(root, found(root))
  end

  defp in_repository?(root), do: Enum.any?(upward(root), &File.exists?(Path.join(&1, ".git")))

  # Git reads a `.gitignore` only for a repository, so it gets an empty one elsewhere.
  defp not_ignored(root, paths) do
    directories = Enum.uniq(["." | Enum.flat_map(paths, &upward(Path.dirname(&1)))])

    if Enum.any?(directories, &File.exists?(Path.join([root, &1, ".gitignore"]))) do
      name = "aiex-" <> Base.encode16(:crypto.strong_rand_bytes(12))
      empty = Path.join(System.tmp_dir!(), name)

      try do
        with {:ok, _} <- git(root, ["init", "--quiet", "--bare", empty]),
             {:ok, listed} <- listed_by_git(root, ["--git-dir", empty, "--work-tree", root]) do
          {:ok, Enum.filter(paths, &MapSet.member?(listed, &1))}
        end
      after
        File.rm_rf(empty)
      end
    else
      {:ok, paths}
    end
  end

  # Only Git knows what is ignored.
  defp listed_by_git(root, options) do
    arguments = options ++ ["ls-files", "--cached", "--others", "--exclude-standard", "-z"]

    with {:ok, listed} <- git(root, arguments) do
      {:ok, listed |> String.split(<<0>>, trim: true) |> Enum.filter(&source?/1) |> MapSet.new()}
    end
  end

  defp git(root, arguments) do
    case System.cmd("git", arguments, cd: root, stderr_to_stdout: true) do
      {printed, 0} -> {:ok, printed}
      {said, _} -> {:error, no_git(String.trim(said))}
    end
  rescue
    error in ErlangError -> {:error, no_git(inspect(error.original))}
  end

  defp no_git(reason) do
    %Error{
      code: "internal",
      message: "could not list the project's files with git: #{reason}",
      hint:
        "nothing was sent; check that Git is installed and, in a repository, that `git ls-files` works"
    }
  end

  defp found(root) do
    for path <- Path.wildcard(Path.join(root, "**/*.{ex,exs,heex,eex,leex,md}")),
        path = Path.relative_to(path, root),
        source?(path),
        do: path
  end

  defp source?(path) do
    (Path.extname(path) in @kinds or Path.basename(path) in @rules) and
      not Enum.any?(Path.split(path), &(&1 in @skipped))
  end

  defp text(root, path) do
    full = Path.join(root, path)

    with {:ok, %{type: :regular, size: size}} when size <= @file_bytes_max <- File.lstat(full),
         {:ok, text} <- File.read(full),
         true <- String.valid?(text) do
      text
    else
      _ -> nil
    end
  end

  defp check_size(files) do
    size = files |> Map.values() |> Enum.map(&byte_size/1) |> Enum.sum()

    if size <= @bytes_max do
      :ok
    else
      message =
        "the project's sources are #{div(size, 1024 * 1024)} MiB, too large for one request"

      hint = "the program aiex uploads only changes; see mix help aiex.install_binary"
      {:error, %Error{code: "limit_reached", message: message, hint: hint, exit_code: 4}}
    end
  end

  defp project(root) do
    with {:ok, mix} <- File.read(Path.join(root, "mix.exs")),
         [_, name] <- Regex.run(~r/^\s*app:\s*:(\w+)/m, mix) do
      name
    else
      _ -> Path.basename(root)
    end
  end
end
