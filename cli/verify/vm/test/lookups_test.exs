defmodule Aiex.LookupsTest do
  use ExUnit.Case, async: true

  defp uses(call, own \\ %{}), do: call |> Aiex.Lookups.event() |> Aiex.Lookups.lines(own)

  test "a file is an input if it is read, but not if it is only written" do
    assert uses({:file, :open, ["/missing/a", [:read]]}) == [[:file, "/missing/a"]]
    assert uses({:file, :open, ["/missing/a", [:write]]}) == []
  end

  test "a module is an input if it belongs to the project or is missing" do
    assert uses({:code, :ensure_loaded, [Enum]}) == []
    assert uses({:code, :ensure_loaded, [Enum]}, %{Enum => :compiled}) == [[:exists, Enum]]
    assert uses({:code, :ensure_loaded, [Shop.Missing]}) == [[:exists, Shop.Missing]]
  end

  test "another program may read anything" do
    assert uses({:erlang, :open_port, [{:spawn, "git status"}, []]}) == [[:unseen, ""]]
  end
end
