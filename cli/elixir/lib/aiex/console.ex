defmodule Aiex.Console do
  @moduledoc """
  Prints a running request's progress, notes and warnings, and prompts for approvals.

  Messages go to stderr. Progress is shown only on ANSI terminals, where the line can be cleared.
  """

  @wipe "\r\e[2K"

  @doc """
  Returns an `:on_event` handler for `Aiex.Client.request/4`. With `quiet: true` only warnings and questions are shown.
  """
  @spec handler(keyword()) :: (map() -> String.t() | :ok)
  def handler(options \\ []) do
    quiet = Keyword.get(options, :quiet, false)

    fn
      %{"type" => "question"} = question -> ask(question)
      %{"type" => "verdict", "text" => text} -> say(text)
      %{"type" => "verdict"} = verdict -> IO.puts(Aiex.JSON.encode!(verdict))
      %{"type" => "warning", "text" => text} -> say("warning: " <> text)
      %{"type" => "note", "text" => text} -> unless quiet, do: say(text)
      %{"type" => "progress", "text" => text} -> unless quiet, do: progress(text)
      _ -> :ok
    end
  end

  @doc "Clears the progress line. Call it before printing a result."
  @spec rest() :: :ok
  def rest, do: if(IO.ANSI.enabled?(), do: IO.write(:stderr, @wipe), else: :ok)

  @doc """
  Parses the answer to an approval prompt. Anything unrecognised means no.

      iex> Enum.map(["y\\n", "All", "", "nope", :eof], &Aiex.Console.words/1)
      ["yes", "all", "no", "no", "no"]
  """
  @spec words(String.t() | :eof | {:error, term()}) :: String.t()
  def words(typed) when is_binary(typed) do
    case typed |> String.trim() |> String.downcase() do
      yes when yes in ["y", "yes"] -> "yes"
      all when all in ["a", "all"] -> "all"
      _ -> "no"
    end
  end

  def words(_nobody), do: "no"

  defp ask(%{"name" => "grant"} = question) do
    say(question["preview"])
    words(IO.gets("Allow this? [y]es, [N]o: "))
  end

  defp ask(question) do
    say(question["preview"])
    words(IO.gets("Allow #{question["name"]}? [y]es, [a]ll of this turn, [N]o: "))
  end

  defp say(text) do
    rest()
    IO.puts(:stderr, text)
  end

  defp progress(text) do
    if IO.ANSI.enabled?() do
      line = text |> String.split("\n") |> hd() |> String.slice(0, 70)
      IO.write(:stderr, [@wipe, IO.ANSI.faint(), line, " …", IO.ANSI.reset()])
    end

    :ok
  end
end
