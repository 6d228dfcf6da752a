defmodule MyApp.MySupervisorTest do
  use ExUnit.Case, async: true

  alias MyApp.MySupervisor

  test "starts without children" do
    supervisor = start_supervised!(MySupervisor)

    assert Supervisor.which_children(supervisor) == []
  end

  test "restarts a child that is killed" do
    parent = self()
    child = {Agent, fn -> send(parent, {:started, self()}) end}
    start_supervised!({MySupervisor, children: [child]})

    assert_receive {:started, first}
    Process.exit(first, :kill)
    assert_receive {:started, second}
    assert first != second
  end
end
