defmodule Aiex.Checkup do
  @moduledoc "Answers what `aiex doctor` asks about a project, without compiling it."

  @doc "Writes the answer: the state of each dependency, and the address of each database."
  @spec run(Path.t()) :: :ok
  def run(results) do
    wanted = Mix.Project.config()[:elixir]

    if wanted && !Version.match?(System.version(), wanted),
      do:
        Mix.raise(
          "You're trying to run #{inspect(Mix.Project.config()[:app])} on Elixir v#{System.version()} but it has declared in its mix.exs file it supports only Elixir #{wanted}"
        )

    Mix.Task.run("loadpaths", ["--no-deps-check"])

    dependencies =
      for {app, state} <- Aiex.PrivateApi.dependency_states() do
        case state do
          {:unusable, why} -> %{name: app, state: %{unusable: String.replace(why, ~r/\s+/, " ")}}
          state -> %{name: app, state: state}
        end
      end

    runtime = Mix.Project.config()[:config_path] |> Path.dirname() |> Path.join("runtime.exs")
    if File.exists?(runtime), do: Aiex.PrivateApi.load_runtime_config(runtime)

    databases =
      for {{app, :ecto_repos}, repos} <- Aiex.PrivateApi.application_settings(),
          repo <- repos,
          {host, port} <- [address(repo, Application.get_env(app, repo, []))],
          do: %{host: to_string(host), port: port, refusal: refusal(repo, host, port)}

    Aiex.Message.answer(results, %{dependencies: dependencies, databases: databases})
  end

  # Says why the repo cannot log in. The result is also `nil` if that cannot be tried, because the
  # repo is not compiled or no server answers.
  defp refusal(repo, host, port) do
    with true <- Code.ensure_loaded?(repo) and function_exported?(repo, :__adapter__, 0),
         {:ok, socket} <- :gen_tcp.connect(to_charlist(host), String.to_integer(port), [], 2000),
         :ok <- :gen_tcp.close(socket),
         {:ok, _} <- Application.ensure_all_started(:ecto_sql),
         {:error, reason} <- repo.__adapter__().storage_status(repo.config()) do
      text = if is_exception(reason), do: Exception.message(reason), else: "#{inspect(reason)}"
      # For a wrong password, Ecto says only "killed".
      why = if text =~ "killed", do: "", else: ": " <> String.replace(text, ~r/\s+/, " ")
      "#{inspect(repo)} cannot log in at #{host}:#{port}#{why}"
    else
      _ -> nil
    end
  end

  defp address(repo, config) do
    url = URI.parse(config[:url] || "")

    config =
      Keyword.merge(config, Enum.filter([hostname: url.host, port: url.port], &elem(&1, 1)))

    Aiex.TestDatabase.address(adapter(repo), config)
  end

  # If the repo is not compiled yet, the driver among the dependencies tells its adapter.
  defp adapter(repo) do
    cond do
      Code.ensure_loaded?(repo) and function_exported?(repo, :__adapter__, 0) ->
        repo.__adapter__()

      is_map_key(Mix.Project.deps_paths(), :postgrex) ->
        Ecto.Adapters.Postgres

      is_map_key(Mix.Project.deps_paths(), :myxql) ->
        Ecto.Adapters.MyXQL

      true ->
        nil
    end
  end
end
