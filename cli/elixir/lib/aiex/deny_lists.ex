defmodule Aiex.DenyLists do
  @moduledoc false
  # The `Read` entries in Claude Code's settings: files that `Aiex.Sources` must not upload.

  alias Aiex.{Error, JSON}

  @settings [".claude/settings.json", ".claude/settings.local.json"]

  @doc "Patterns of absolute paths, from the home directory and from the project up to its repository's top."
  @spec read(Path.t(), Path.t() | nil) :: {:ok, [Regex.t()]} | {:error, Error.t()}
  def read(root, home) do
    files =
      for directory <- List.wrap(home) ++ up_to_repository(root),
          name <- @settings,
          file = Path.join(directory, name),
          File.exists?(file),
          do: {directory, file}

    Enum.reduce_while(files, {:ok, []}, fn {directory, file}, {:ok, found} ->
      case denied(file) do
        {:ok, paths} ->
          globs = Enum.flat_map(paths, &absolute(&1, Enum.uniq([directory, root]), home))
          {:cont, {:ok, found ++ Enum.map(globs, &pattern/1)}}

        :error ->
          {:halt, {:error, unreadable(file)}}
      end
    end)
  end

  defp up_to_repository(root) do
    above = root |> Path.split() |> Enum.scan(&Path.join(&2, &1)) |> Enum.reverse()

    case Enum.split_while(above, &(not File.exists?(Path.join(&1, ".git")))) do
      {below, [top | _]} -> below ++ [top]
      {_, []} -> [root]
    end
  end

  defp denied(file) do
    with {:ok, text} <- File.read(file),
         text = String.replace_prefix(text, "\uFEFF", ""),
         {{:ok, settings}, _} <- {JSON.decode(text), text} do
      {:ok, Enum.flat_map(entries(settings), &path/1)}
    else
      # UTF-16 has a zero byte beside each letter
      {:error, text} when is_binary(text) ->
        if String.replace(text, <<0>>, "") =~ "deny", do: :error, else: {:ok, []}

      {:error, _reason} ->
        :error
    end
  end

  defp entries(%{"permissions" => %{"deny" => denied}}),
    do: for(entry <- List.wrap(denied), is_binary(entry), do: String.trim(entry))

  defp entries(_settings), do: []

  defp path("Read"), do: ["*"]
  defp path("Read(" <> rest), do: [String.replace_suffix(rest, ")", "")]
  defp path(_entry), do: []

  defp absolute("//" <> path, _bases, _home), do: ["/" <> path]
  defp absolute("~/" <> path, _bases, home) when home != nil, do: [Path.join(home, path)]

  # A name without a directory counts at any depth.
  defp absolute(path, bases, _home) do
    has_directory? = String.contains?(String.trim_trailing(path, "/"), "/")
    below = if has_directory?, do: path, else: "**/" <> path
    as_typed = if String.starts_with?(path, "/"), do: [path], else: []
    as_typed ++ for(base <- bases, do: Path.expand(Path.join(base, below)))
  end

  # `*` also crosses `/`, and a directory stands for all that is in it.
  defp pattern(glob) do
    source =
      glob
      |> String.trim_trailing("/")
      |> Regex.escape()
      |> String.replace("\\*\\*/", "(?:.*/)?")
      |> String.replace(["\\*\\*", "\\*"], ".*")

    Regex.compile!("^#{source}(?:$|/)", "is")
  end

  defp unreadable(file) do
    %Error{
      code: "usage",
      message: "the deny list in #{file} cannot be read; nothing was sent",
      hint: "save it as UTF-8 JSON, without comments or trailing commas",
      exit_code: 2
    }
  end
end
