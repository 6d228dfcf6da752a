defmodule Aiex.ProcessOwnersTest do
  use ExUnit.Case, async: true

  import Aiex.ProcessOwners

  @a {:run, "a_test.exs"}
  @b {:run, "b_test.exs"}

  # Part a runs from 10 to 30, and part b from 20 to 50. Atoms stand for the processes.
  defp overlapping do
    new()
    |> open(:runs_a, @a, 10)
    |> open(:runs_b, @b, 20)
    |> close(:runs_a, @a, 30)
    |> close(:runs_b, @b, 50)
  end

  defp lived(owners, pid, parent, from, to),
    do: owners |> spawned(pid, parent, from) |> exited(pid, to)

  test "a process belongs to the part of its ancestors" do
    owners = overlapping() |> lived(:test, :runs_a, 21, 29) |> lived(:task, :test, 22, 28)

    assert parts(owners, :runs_a) == [@a]
    assert parts(owners, :task) == [@a]
  end

  test "a process that outlives its part counts for every part during its life" do
    assert overlapping() |> lived(:late, :runs_a, 11, 31) |> parts(:late) == [@a, @b]
    assert overlapping() |> spawned(:alive, :runs_a, 11) |> parts(:alive) == [@a, @b]
  end

  test "a process of no part counts for the parts that ran during its life" do
    assert overlapping() |> lived(:worker, :pool, 35, 40) |> parts(:worker) == [@b]
    assert parts(overlapping(), :from_before_the_run) == [@a, @b]
    assert parts(overlapping(), {:since, 31}) == [@b]
  end

  test "a process that a loading file spawns may end after the file is loaded" do
    load = {:load, "c_test.exs"}
    owners = overlapping() |> open(:loads, load, 11) |> close(:loads, load, 15)

    assert owners |> lived(:checker, :loads, 12, 45) |> parts(:checker) == [load]
  end

  test "the clients of a server are found through other servers, also in a cycle" do
    owners =
      overlapping()
      |> watch([:cache, :front])
      |> received(:front, :runs_b, {:"$gen_cast", :put})
      |> received(:cache, :front, :put)
      |> received(:front, :cache, :done)

    assert clients(owners, :cache) == [@b]
    assert clients(owners, :runs_a) == nil
  end

  test "only the requests of a process from before the run make it a client" do
    owners = watch(overlapping(), [:cache])

    assert owners |> received(:cache, :pool, :answer) |> clients(:cache) == []
    assert owners |> received(:cache, :pool, {:"$gen_cast", :put}) |> clients(:cache) == [@a, @b]
  end

  test "the next stage keeps only the unfinished parts" do
    owners = new() |> open(:runs_a, @a, 1) |> open(:runs_b, @b, 2) |> close(:runs_a, @a, 3)

    refute idle?(owners)
    assert owners |> still_open() |> parts() == [@b]
    assert idle?(overlapping())
  end
end
