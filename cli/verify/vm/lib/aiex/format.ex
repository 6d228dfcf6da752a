defmodule Aiex.Format do
  @moduledoc "Formats texts by the project's rules."

  @doc "Answers with one outcome for each text, in the same order. `formatter.rs` reads them."
  @spec run([%{String.t() => String.t()}], Path.t()) :: :ok | :failed
  def run(texts, results) do
    outcomes = for %{"path" => path, "text" => text} <- texts, do: format(path, text)
    Aiex.Message.answer(results, outcomes)

    # Mix counts a task that failed on the way as done, so a later request would not see its failure.
    if Enum.any?(outcomes, &match?(%{unavailable: _}, &1)), do: :failed, else: :ok
  end

  defp format(path, text) do
    with {:ok, formatter} <- attempt(:unavailable, fn -> formatter(path) end),
         {:ok, formatted} <- attempt(:refused, fn -> IO.iodata_to_binary(formatter.(text)) end) do
      if formatted != text and left_out?(path), do: :no_input, else: %{formatted: formatted}
    end
  end

  # A formatter whose plugins raise even for an empty text counts as one that cannot be loaded.
  defp formatter(path) do
    {formatter, _options} = Mix.Tasks.Format.formatter_for_file(path)
    formatter.("")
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

  defp attempt(outcome, work) do
    {:ok, work.()}
  rescue
    error -> %{outcome => Exception.message(error)}
  catch
    kind, reason -> %{outcome => Exception.format_banner(kind, reason)}
  end
end
