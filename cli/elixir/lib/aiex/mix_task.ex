defmodule Aiex.MixTask do
  @moduledoc """
  Shared code of the `mix ai.*` tasks: option parsing, the request, output and exit status.

  Nothing here compiles or starts the project, so the tasks work even when it does not compile. An umbrella is one project:
  a task gives the same answer at its root and in an application.
  """

  alias Aiex.{Client, Console, Error, JSON}

  @everywhere [
    json: :boolean,
    quiet: :boolean,
    model: :string,
    session: :string,
    endpoint: :string
  ]
  @changing [dry_run: :boolean, yes: :boolean, allow_unchecked: :boolean]
  @aliases [n: :dry_run, y: :yes, q: :quiet]
  # These are for this side, not for the program.
  @ours [:json, :quiet]

  @doc """
  Parses a task's own options and the common ones. `changes: true` adds `--dry-run`, `--yes` and `--allow-unchecked`.

  Raises on an unknown option.
  """
  @spec parse!([String.t()], keyword(), keyword()) :: {keyword(), [String.t()]}
  def parse!(argv, own \\ [], options \\ []) do
    changing = if options[:changes], do: @changing, else: []
    OptionParser.parse!(argv, strict: own ++ changing ++ @everywhere, aliases: @aliases)
  end

  @doc "Raises a usage error with exit status 2."
  @spec usage!(String.t()) :: no_return()
  def usage!(line), do: Mix.raise("usage: " <> line, exit_status: 2)

  @doc """
  Sends the request and prints the result as text, or as JSON with `--json`.

  On failure, exits with the same status as the equivalent `aiex` command.
  """
  @spec run(String.t(), map(), keyword()) :: :ok
  def run(method, params, options) do
    json = Keyword.get(options, :json, false)
    params = options |> Keyword.drop(@ours) |> Map.new() |> Map.merge(params)
    started = System.monotonic_time(:millisecond)

    answer =
      with {:ok, client} <- Client.start(text: not json, color: color?(json), questions: not json) do
        handler = Console.handler(quiet: options[:quiet] || json)
        answer = Client.request(client, method, params, on_event: handler, timeout: :infinity)
        Client.stop(client)
        unless options[:quiet] || json, do: Console.rest()
        answer
      end

    case answer do
      {:ok, answer} -> finish(answer, json, System.monotonic_time(:millisecond) - started)
      {:error, error} -> fail!(error, json)
    end
  end

  @doc "Raises the error. If `json` is true, first prints it to stdout as JSON."
  @spec fail!(Error.t(), boolean()) :: no_return()
  def fail!(error, json) do
    if json do
      object = Map.take(error, [:code, :message, :hint])
      Mix.shell().info(JSON.encode!(%{error: object}))
    end

    Mix.raise(Exception.message(error), exit_status: error.exit_code)
  end

  defp finish(answer, json, elapsed_ms) do
    if json do
      Mix.shell().info(JSON.encode!(answer.result))
    else
      Mix.shell().info(String.trim_trailing(answer.text))
      if report = report(answer.result, elapsed_ms), do: Mix.shell().info("\n" <> report)
    end

    if answer.exit_code != 0, do: exit({:shutdown, answer.exit_code})
    :ok
  end

  @doc """
  Returns the summary of a task that changed files, or `nil` if nothing changed.

      iex> verdict = %{"steps" => [%{"name" => "parse", "status" => "passed"}, %{"name" => "tests", "status" => "skipped"}]}
      iex> Aiex.MixTask.report(%{"changed_files" => ["lib/a.ex"], "verdict" => verdict}, 1234)
      "1 file changed in 1.2 s: lib/a.ex\\nverified: parse passed, tests skipped\\nto undo: mix ai.undo"

  A suite that still has old failures is not called passed:

      iex> step = %{"name" => "tests", "status" => "passed", "tests" => %{"failing_before" => ["test/a_test.exs: test a"]}}
      iex> Aiex.MixTask.report(%{"changed_files" => ["lib/a.ex"], "verdict" => %{"steps" => [step]}}, 1234)
      "1 file changed in 1.2 s: lib/a.ex\\nverified: tests have no new failures\\nto undo: mix ai.undo"
  """
  @spec report(JSON.value(), non_neg_integer()) :: String.t() | nil
  def report(%{"changed_files" => [_ | _] = files} = result, elapsed_ms) do
    count = if length(files) == 1, do: "1 file", else: "#{length(files)} files"
    seconds = Float.round(elapsed_ms / 1000, 1)

    verified =
      case result["verdict"] do
        %{"steps" => [_ | _] = steps} ->
          ["verified: " <> Enum.map_join(steps, ", ", &step/1)]

        _ ->
          []
      end

    Enum.join(
      ["#{count} changed in #{seconds} s: #{Enum.join(files, ", ")}"] ++
        verified ++ ["to undo: mix ai.undo"],
      "\n"
    )
  end

  def report(_result, _elapsed_ms), do: nil

  defp step(%{"name" => name, "obstacle" => %{}}), do: "#{name} not checked"

  # Such a step has not failed the change, but the suite is red.
  defp step(%{"name" => name, "status" => "passed", "tests" => %{"failing_before" => [_ | _]}}),
    do: "#{name} have no new failures"

  defp step(step), do: "#{step["name"]} #{step["status"]}"

  defp color?(json), do: not json and IO.ANSI.enabled?()
end
