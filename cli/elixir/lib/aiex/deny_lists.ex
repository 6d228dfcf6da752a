defmodule Aiex.DenyLists do
  @moduledoc false
  # The `Read` entries of Claude Code's deny and ask lists: files that `Aiex.Sources` must not upload.

  alias Aiex.{Error, JSON, PathEntry}

  @settings [".claude/settings.json", ".claude/settings.local.json"]
  # What a company's administrators set for everyone on the machine.
  @managed [
    "/etc/claude-code/managed-settings.json",
    "/Library/Application Support/ClaudeCode/managed-settings.json"
  ]

  @doc """
  Returns patterns of absolute paths, from the settings of the machine, of the home directory, and of the project up to its
  repository's top. Warns of entries that cannot match.
  """
  @spec read(Path.t(), Path.t() | nil) :: {:ok, [Regex.t()]} | {:error, Error.t()}
  def read(root, home) do
    Enum.reduce_while(files(root, home), {:ok, []}, fn {directory, file}, {:ok, found} ->
      case denied(file) do
        {:ok, paths} ->
          origin = %{root: root, directory: directory, home: home}
          Enum.each(paths, &warn_of_flaw(&1, file))
          {:cont, {:ok, found ++ Enum.flat_map(paths, &PathEntry.patterns(&1, origin))}}

        :error ->
          {:halt, {:error, unreadable(file)}}
      end
    end)
  end

  # Each file comes with the folder that its paths start from. For those outside of the repository that is the project.
  defp files(root, home) do
    personal = for directory <- List.wrap(home), name <- @settings, do: Path.join(directory, name)

    own =
      for directory <- up_to_repository(root),
          name <- @settings,
          do: {directory, Path.join(directory, name)}

    (own ++ Enum.map(@managed ++ personal, &{root, &1}))
    |> Enum.uniq_by(fn {_directory, file} -> file end)
    |> Enum.filter(fn {_directory, file} -> File.exists?(file) end)
  end

  defp warn_of_flaw(path, file) do
    if flaw = PathEntry.flaw(path),
      do: IO.puts(:stderr, "warning: #{file}: check the entry Read(#{path}): #{flaw}")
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
      {:ok, paths(settings)}
    else
      # UTF-16 has a zero byte beside each letter
      {:error, text} when is_binary(text) ->
        if String.replace(text, <<0>>, "") =~ "deny", do: :error, else: {:ok, []}

      {:error, _reason} ->
        :error
    end
  end

  # Nobody can be asked here, so a file on the ask list stays, too. A bare `Read` in that list is about calls, not files.
  defp paths(%{"permissions" => %{} = permissions}) do
    for list <- ["deny", "ask"],
        entry when is_binary(entry) <- List.wrap(permissions[list]),
        path <- path(list, String.trim(entry)),
        do: path
  end

  defp paths(_settings), do: []

  defp path("deny", "Read"), do: ["*"]

  defp path(_list, entry),
    do: Regex.run(~r/\ARead\s*\((.*?)\)?\z/s, entry, capture: :all_but_first) || []

  defp unreadable(file) do
    %Error{
      code: "usage",
      message: "the deny list in #{file} cannot be read; nothing was sent",
      hint: "save it as UTF-8 JSON, without comments or trailing commas",
      exit_code: 2
    }
  end
end
