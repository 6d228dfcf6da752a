defmodule Aiex.ErlangSourcesTest do
  use ExUnit.Case, async: true

  import ServedProject

  defp sources(rate, number) do
    %{
      "include/rate.hrl" => "-define(RATE, #{rate}).\n",
      "src/fee.erl" => "-module(fee). -export([get/0]). get() -> #{number}.\n",
      "src/price.yrl" =>
        "Nonterminals price. Terminals word. Rootsymbol price. price -> word : #{number}.\n",
      "test/a_test.exs" => """
      defmodule ATest do
        use ExUnit.Case

        test "it" do
          assert [:rate.get(), :fee.get(), :price.parse([{:word, 1}])] == [#{rate}, #{number}, {:ok, #{number}}]
        end
      end
      """
    }
  end

  test "sources, headers and grammars that come with an older time are compiled again" do
    rate = ~s[-module(rate). -export([get/0\]). -include("rate.hrl"). get() -> ?RATE.\n]
    root = new(Map.put(sources(1, 1), "src/rate.erl", rate))
    assert [%{status: "ok"}] = ask(root, [suite()])

    # A changed header has every source compiled, so it changes in a step of its own.
    for files <- [sources(1, 2), sources(2, 2)] do
      put(root, files)
      for path <- Map.keys(files), do: File.touch!(Path.join(root, path), 1_000)

      [run] = ask(root, [suite()])
      assert run.status == "ok", run.output
    end

    [again] = ask(root, [suite()])
    refute again.output =~ "Compiling"
  end
end
