# Formats texts by the project's rules.
defmodule Aiex.Format do
  @moduledoc false

  # Takes paths and texts in turns. The formatted text of the first goes to `0.formatted`, what the
  # formatter has against the text to `0.refused`, and why it formats nothing to `0.unavailable`.
  def run(texts, results) do
    for {[name, text], index} <- texts |> Enum.chunk_every(2) |> Enum.with_index() do
      place = Path.join(results, "#{index}")

      with {:ok, formatter} <- attempt(place <> ".unavailable", fn -> formatter(name) end),
           {:ok, text} <- attempt(place <> ".refused", fn -> formatter.(text) end),
           do: File.write!(place <> ".formatted", text)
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

  defp attempt(complaint, work) do
    {:ok, work.()}
  rescue
    error -> File.write!(complaint, Exception.message(error))
  catch
    kind, reason -> File.write!(complaint, Exception.format_banner(kind, reason))
  end
end
