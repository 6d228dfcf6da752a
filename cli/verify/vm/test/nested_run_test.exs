defmodule Aiex.NestedRunTest do
  use ExUnit.Case, async: true

  import ServedProject

  test "a test runs a module twice, and counts the lines that it reaches" do
    script = """
    defmodule OuterTest do
      use ExUnit.Case

      test "runs" do
        Aiex.NestedRun.with_ex_unit(fn ->
          Aiex.LineCoverage.start()
          assert Aiex.LineCoverage.instrument(Shop)
          Code.compile_file("inner.exs")

          for _round <- 1..2 do
            states = for result <- Aiex.NestedRun.run_modules([InnerTest], []), do: result.state
            assert Enum.sort(states) == [:failed, :not_run, :passed]
          end

          assert {:ok, lines} = :cover.analyse(Shop, :calls, :line)
          assert {{Shop, 2}, 2} in lines
        end)
      end
    end
    """

    inner = """
    defmodule InnerTest do
      use ExUnit.Case
      test "passes", do: Shop.f()
      test "fails", do: flunk()
      @tag :skip
      test "is skipped", do: :ok
    end
    """

    root =
      new(%{
        "lib/shop.ex" => "defmodule Shop do\ndef f, do: 1\nend",
        "inner.exs" => inner,
        "test/outer_test.exs" => script
      })

    [run] = ask(root, [%{kind: :test, arguments: []}])

    assert run.status == "ok", run.output
  end
end
