defmodule Aiex.PathEntry do
  @moduledoc false
  # Reads a path of a deny list as the executable does: where a spelling has several readings, it covers them all.
  # `test/path_spellings.json` holds both to the same answers.

  @type origin :: %{root: Path.t(), directory: Path.t(), home: Path.t() | nil}

  @home_spellings ["~", "$HOME", "${HOME}"]
  @choices_max 1024
  @class ~S"\[[!^]?+.[^\]]*\]"
  @token "\\*\\*/|\\\\.|#{@class}|."

  @doc "Returns patterns for the absolute paths that an entry covers."
  @spec patterns(String.t(), origin()) :: [Regex.t()]
  def patterns(written, origin) do
    trimmed = trim(written)

    # A backslash may be an escape or the separator of Windows, and a name may really end in a space.
    globs =
      for spelling <- Enum.uniq([String.replace(trimmed, "\\", "/"), trimmed, written]),
          choice <- [spelling | Enum.take(choices(tokens(spelling)), @choices_max)],
          String.trim(choice) != "",
          glob <- readings(choice, origin),
          uniq: true,
          do: String.trim_trailing(glob, "/")

    for glob <- globs do
      Regex.compile!("^#{Enum.map_join(tokens(glob), &source/1)}(?:$|/)", "isu")
    end
  end

  @doc "Says why an entry probably does not do what its author meant, or returns `nil`."
  @spec flaw(String.t()) :: String.t() | nil
  def flaw(written) do
    trimmed = trim(written)
    tokens = tokens(trimmed)
    [first | below] = String.split(trimmed, ["/", "\\"])

    cond do
      trimmed == "" ->
        "it is empty, so it matches nothing"

      "[" in tokens or Enum.reduce(tokens, 0, &depth_after/2) > 0 ->
        "a `[` or `{` in it is not closed"

      Enum.at(choices(tokens), @choices_max) ->
        "its braces give more than #{@choices_max} patterns"

      String.starts_with?(trimmed, "!") ->
        "`!` does not make an exception"

      below != [] and first not in @home_spellings and first =~ ~r/^[$%~]|^[a-z]:$/i ->
        "it matches nothing, because variables, drive letters and other users' homes are not expanded"

      true ->
        nil
    end
  end

  defp trim(written), do: String.replace(String.trim(written), ~r/\A(["'])(.*)\1\z/s, "\\2")

  defp tokens(text), do: @token |> Regex.compile!("su") |> Regex.scan(text) |> List.flatten()

  # Writes out `{a,b}`. The stream is lazy, because each group multiplies the choices.
  defp choices(tokens) do
    {before, rest} = Enum.split_while(tokens, &(&1 != "{"))

    case split_group(Enum.drop(rest, 1), 1, [[]]) do
      {parts, later} -> Stream.flat_map(parts, &choices(before ++ &1 ++ later))
      :unclosed -> [Enum.join(tokens)]
    end
  end

  defp split_group([], _depth, _parts), do: :unclosed
  defp split_group(["}" | later], 1, parts), do: {Enum.map(parts, &Enum.reverse/1), later}
  defp split_group(["," | later], 1, parts), do: split_group(later, 1, [[] | parts])

  defp split_group([token | later], depth, [part | parts]),
    do: split_group(later, depth_after(token, depth), [[token | part] | parts])

  defp depth_after("{", depth), do: depth + 1
  defp depth_after("}", depth), do: max(depth - 1, 0)
  defp depth_after(_token, depth), do: depth

  defp readings(spelling, origin) do
    case String.split(spelling, "/", parts: 2) do
      [first | below] when first in @home_spellings ->
        for home <- List.wrap(origin.home), glob <- from(home, "#{below}", origin), do: glob

      _ ->
        relative_readings(spelling, origin) ++ absolute_readings(spelling, origin)
    end
  end

  # A name without a folder counts at any depth.
  defp relative_readings(spelling, origin) do
    name = String.trim_trailing(spelling, "/")
    bare? = name not in ["", ".", ".."] and not String.contains?(name, "/")
    path = if bare?, do: "**/" <> name, else: spelling

    Enum.flat_map([origin.root, origin.directory], &from(&1, path, origin))
  end

  # Claude Code marks an absolute path with two slashes. With one, the path has to spell out the project's folder.
  defp absolute_readings("//" <> path, origin), do: from("/", path, origin)
  defp absolute_readings("/" <> _ = path, origin), do: through_project(Path.expand(path), origin)
  defp absolute_readings(_path, _origin), do: []

  defp from(start, path, origin) do
    absolute = Path.expand(start <> "/" <> path)
    [absolute | through_project(absolute, origin)]
  end

  # The beginning of a path may lead to the project through a symbolic link.
  defp through_project(absolute, origin) do
    names = Path.split(absolute)
    project = identity(origin.root)

    for count <- 1..length(names),
        {beginning, rest} = Enum.split(names, count),
        identity(Path.join(beginning)) == project,
        do: Path.join([origin.root | rest])
  end

  defp identity(path) do
    case File.stat(path) do
      {:ok, %{inode: inode, major_device: device}} when inode > 0 -> {device, inode}
      _ -> path
    end
  end

  # A class and an escape also match their own text, so that `[id].heex` covers the file of that name.
  defp source("**/"), do: "(?:.*/)?"
  defp source("*"), do: ".*"
  defp source("?"), do: "[^/]"

  defp source("\\" <> escaped) when escaped != "", do: "\\\\?" <> Regex.escape(escaped)

  defp source("[" <> rest = written) when rest != "" do
    class =
      case rest |> String.to_charlist() |> Enum.drop(-1) do
        [sign | members] when sign in [?!, ?^] -> "(?!(?-i:#{ranges(members)}))"
        members -> "(?=#{ranges(members)})"
      end

    "(?:#{class}[^/]|#{Regex.escape(written)})"
  end

  defp source(character), do: Regex.escape(character)

  defp ranges([]), do: "(?!)"
  defp ranges([first, ?-, last | others]) when first > last, do: ranges(others)
  defp ranges([first, ?-, last | others]), do: "[#{code(first)}-#{code(last)}]|" <> ranges(others)
  defp ranges([member | others]), do: code(member) <> "|" <> ranges(others)

  defp code(character), do: "\\x{#{Integer.to_string(character, 16)}}"
end
