defmodule Aiex.ResultLinesTest do
  use ExUnit.Case, async: true

  defp lines(events) do
    path = Path.join(Mix.Project.build_path(), "lines-#{System.unique_integer([:positive])}")
    {:ok, formatter} = GenServer.start_link(Aiex.ResultLines, seed: 7, aiex_results: path)
    Enum.each(events, &GenServer.cast(formatter, &1))
    GenServer.stop(formatter)

    [%{"event" => "started", "version" => 1} | lines] =
      for line <- String.split(File.read!(path), "\n", trim: true),
          do: elem(Aiex.Message.JSON.decode(line), 1)

    lines
  end

  defp finished(state) do
    tags = %{file: Path.expand("test/a_test.exs"), line: 3}
    {:test_finished, %ExUnit.Test{name: :"test größe", module: ATest, state: state, tags: tags}}
  end

  test "a test is written with its identity" do
    assert [
             %{
               "module" => "ATest",
               "name" => "test größe",
               "file" => "test/a_test.exs",
               "seed" => 7
             }
           ] = lines([finished(nil)])
  end

  test "an unknown state is a failure" do
    failed = {:failed, [{:error, %RuntimeError{}, []}]}
    states = [nil, failed, {:skipped, "why"}, {:excluded, "why"}, {:invalid, nil}, {:flaky, 2}]

    assert states |> Enum.map(&finished/1) |> lines() |> Enum.map(& &1["state"]) ==
             ~w(passed failed skipped excluded invalid failed)
  end

  test "an unknown event or state of a module is reported, and the known events are not" do
    module = %ExUnit.TestModule{name: ATest}

    assert lines([{:suite_started, []}, {:module_finished, module}, :max_failures_reached]) == []

    assert [%{"event" => "unknown"}, %{"event" => "unknown"}] =
             lines([{:test_retried, 1}, {:module_finished, %{module | state: :flaky}}])
  end
end
