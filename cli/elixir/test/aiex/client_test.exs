defmodule Aiex.ClientTest do
  use ExUnit.Case, async: true

  alias Aiex.{Client, Error}

  setup do
    {:ok, client} = Client.start(text: true)
    on_exit(fn -> Client.stop(client) end)
    %{client: client}
  end

  test "several callers share one program", %{client: client} do
    answers =
      ["lib/aiex.ex", "lib/aiex/error.ex", "lib"]
      |> Enum.map(&Task.async(fn -> Client.request(client, "analyze_code", %{path: &1}) end))
      |> Task.await_many(60_000)

    assert [{:ok, one}, {:ok, other}, {:ok, all}] = answers
    assert [%{"module" => "Aiex"}] = one.result["modules"]
    assert [%{"module" => "Aiex.Error"}] = other.result["modules"]
    assert all.text =~ "Aiex.Client"
  end

  test "events come to the caller before the end", %{client: client} do
    me = self()
    on_event = fn event -> send(me, {self(), event["type"]}) end
    assert {:ok, _} = Client.request(client, "analyze_code", %{path: "lib"}, on_event: on_event)
    assert_received {^me, "progress"}
  end

  test "a refusal is an error with a hint", %{client: client} do
    for {method, params, code} <- [
          {"no_such_method", %{}, "usage"},
          {"analyze_code", %{path: "absent.ex"}, "not_found"},
          {"analyze_code", %{}, "usage"}
        ] do
      assert {:error, %Error{code: ^code, hint: hint}} = Client.request(client, method, params)
      assert hint != ""
    end
  end

  test "a request that takes too long is given up", %{client: client} do
    assert {:error, %Error{code: "timeout"}} =
             Client.request(client, "analyze_code", %{path: "lib"}, timeout: 0)

    refute_received _
    assert {:ok, _} = Client.request(client, "analyze_code", %{path: "lib/aiex.ex"})
  end

  test "the end of the program is told to who waits and who comes later", %{client: client} do
    port = :sys.get_state(client).port
    {:os_pid, pid} = Port.info(port, :os_pid)
    monitor = Process.monitor(client)
    {_, 0} = System.cmd("kill", ["-9", Integer.to_string(pid)])

    assert_receive {:DOWN, ^monitor, :process, _, {:shutdown, %Error{code: "program_ended"}}},
                   5_000

    assert {:error, %Error{code: "program_ended"}} = Client.request(client, "doctor", %{})
  end

  test "the program ends with its process", %{client: client} do
    {:os_pid, pid} = client |> :sys.get_state() |> Map.fetch!(:port) |> Port.info(:os_pid)
    assert File.dir?("/proc/#{pid}")
    Client.stop(client)
    assert gone?(pid, 200)
  end

  test "an idle program leaves" do
    {:ok, client} = Client.start(idle_ms: 50)
    monitor = Process.monitor(client)
    assert_receive {:DOWN, ^monitor, :process, _, reason}, 5_000
    # on a busy machine it has left before it is monitored
    assert reason in [:normal, :noproc]
  end

  # Looks until the process is gone; between two looks it waits for nothing.
  defp gone?(_pid, 0), do: false

  defp gone?(pid, looks) do
    receive do
    after
      20 -> not File.dir?("/proc/#{pid}") or gone?(pid, looks - 1)
    end
  end
end
