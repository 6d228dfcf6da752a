defmodule Aiex.Format do
  @moduledoc "Formats texts by the project's rules."

  # Takes paths and texts in turns. The formatted text of the first goes to `0.formatted`, what the
  # formatter has against the text to `0.refused`, and why it formats nothing to `0.unavailable`.
  # `0.no_input` says that the text would change, but that plain `mix format` leaves its file out.
  def run(texts, results) do
    for {[name, text], index} <- texts |> Enum.chunk_every(2) |> Enum.with_index() do
      place = Path.join(results, "#{index}")

      with {:ok, formatter} <- attempt(place <> ".unavailable", fn -> formatter(name) end),
           {:ok, formatted} <- attempt(place <> ".refused", fn -> formatter.(text) end) do
        if formatted != text and left_out?(name),
          do: File.write!(place <> ".no_input", ""),
          else: File.write!(place <> ".formatted", formatted)
      end
    end

    # tasks that failed on the way count as done, so a later request would not see their failure
    if Process.get(:unavailable), do: :failed, else: :ok
  end

  # One whose plugins raise whatever they are given is no better than one that cannot be loaded.
  defp formatter(name) do
    was = Process.put(:unavailable, true)
    {formatter, _options} = Mix.Tasks.Format.formatter_for_file(name)
    formatter.("")
    Process.put(:unavailable, was)
    formatter
  end

  # A file that is about to be made is formatted, and so is one in a project that names no inputs.
  defp left_out?(name) do
    above = name |> Path.dirname() |> Path.split() |> Enum.scan(&Path.join(&2, &1))

    listed =
      for directory <- Enum.uniq(["." | above]),
          file = Path.join(directory, ".formatter.exs"),
          File.regular?(file),
          {options, _} = Code.eval_file(file),
          options[:inputs] do
        files(directory, options[:inputs]) -- files(directory, options[:excludes])
      end

    File.regular?(name) and listed != [] and Path.expand(name) not in Enum.concat(listed)
  rescue
    _ -> false
  end

  defp files(directory, globs) do
    for glob <- List.wrap(globs),
        path <- Path.wildcard(Path.expand(glob, directory), match_dot: true),
        uniq: true,
        do: path
  end

  defp attempt(complaint, work) do
    {:ok, work.()}
  rescue
    error -> File.write!(complaint, Exception.message(error))
  catch
    kind, reason -> File.write!(complaint, Exception.format_banner(kind, reason))
  end
end
