defmodule Aiex.ResultLines do
  @moduledoc """
  An ExUnit formatter that writes one JSON object on each line, so that results survive a killed
  VM.

  The first line has the version. Then come the finished tests, the failed modules and the end of
  the suite. `tally.rs` reads the lines.
  """

  use GenServer

  @without_result ~w(suite_started module_started case_started case_finished test_started sigquit)a

  @impl true
  def init(options) do
    Process.put(:seed, options[:seed])
    file = File.open!(options[:aiex_results] || System.fetch_env!("AIEX_RESULTS"), [:append])

    line(file, event: "started", version: Aiex.Message.version())
    {:ok, file}
  end

  @impl true
  def handle_cast({:test_finished, test}, file) do
    {state, message} = state(test)

    line(file,
      event: "test",
      module: inspect(test.module),
      name: to_string(test.name),
      parameters: parameters(test),
      describe: test.tags[:describe],
      state: state,
      message: message,
      file: test.tags[:file] && Path.relative_to(test.tags[:file], project_root()),
      line: test.tags[:line] || 0,
      async: test.tags[:async] == true,
      seed: Process.get(:seed),
      time_us: test.time
    )

    {:noreply, file}
  end

  def handle_cast({:module_finished, %{state: {:failed, failures}} = module}, file) do
    message = ExUnit.Formatter.format_test_all_failure(module, failures, 1, 100, &plain/2)

    line(file,
      event: "module",
      module: inspect(module.name),
      parameters: parameters(module),
      message: message
    )

    {:noreply, file}
  end

  def handle_cast({:suite_finished, _times}, file) do
    line(file, event: "finished")
    {:noreply, file}
  end

  def handle_cast({:module_finished, %{state: nil}}, file), do: {:noreply, file}
  def handle_cast({event, _subject}, file) when event in @without_result, do: {:noreply, file}
  def handle_cast(:max_failures_reached, file), do: {:noreply, file}

  # A later ExUnit may report a failure in a new way, so such a run must not pass.
  def handle_cast(event, file) do
    line(file, event: "unknown", message: inspect(event, limit: 3, printable_limit: 80))
    {:noreply, file}
  end

  defp state(%{state: nil}), do: {"passed", nil}

  defp state(%{state: {:failed, failures}} = test),
    do: {"failed", ExUnit.Formatter.format_test_failure(test, failures, 1, 100, &plain/2)}

  defp state(%{state: {:skipped, reason}}), do: {"skipped", to_string(reason)}
  defp state(%{state: {:excluded, reason}}), do: {"excluded", to_string(reason)}
  defp state(%{state: {:invalid, _module}}), do: {"invalid", "setup_all failed"}
  defp state(%{state: other}), do: {"failed", "unknown result from ExUnit: #{inspect(other)}"}

  # The text identifies a test, so it must be complete, and the same in another VM and in a copy of the project.
  # Tests and modules have this field from Elixir 1.18 on.
  @spec parameters(map()) :: String.t() | nil
  defp parameters(%{parameters: parameters}) when map_size(parameters) > 0 do
    parameters
    |> inspect(limit: :infinity, printable_limit: :infinity, custom_options: [sort_maps: true])
    |> String.replace(project_root() <> "/", "")
  end

  defp parameters(_test_or_module), do: nil

  @spec project_root() :: String.t()
  defp project_root, do: System.get_env("AIEX_PROJECT", File.cwd!())

  defp plain(_key, text), do: text

  defp line(file, fields), do: IO.binwrite(file, [Aiex.Message.JSON.encode(Map.new(fields)), ?\n])
end
