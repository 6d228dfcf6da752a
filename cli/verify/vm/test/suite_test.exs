defmodule Aiex.SuiteTest do
  use ExUnit.Case, async: true

  import ServedProject

  defp test_file(name, body),
    do: ~s(defmodule #{name} do use ExUnit.Case; test "it" do #{body} end end)

  defp kinds(run), do: run.answer["failures"] |> Enum.map(& &1["kind"]) |> Enum.sort()

  test "each file gets its own outcome" do
    files = %{
      "test/a_test.exs" => test_file("ATest", ":ok"),
      "test/b_test.exs" => test_file("BTest", "flunk()")
    }

    [run] = ask(new(files), [suite()])

    assert run.status == "tests_failed"
    assert kinds(run) == []

    assert %{
             "test/a_test.exs" => %{"state" => "passed"},
             "test/b_test.exs" => %{"state" => "failed"}
           } = run.answer["files"]
  end

  test "a run does not pass if its reads were not watched to the end" do
    kill = "Process.exit(Process.whereis(Aiex.OutsideReads), :kill)"
    [run] = ask(new(%{"test/a_test.exs" => test_file("ATest", kill)}), [suite()])

    assert run.status == "failed"
    assert run.output =~ "could not watch which files the tests read"
  end

  test "the files that leave the application environment changed are named" do
    restores =
      "Application.put_env(:shop, :b, 1); on_exit(fn -> Application.delete_env(:shop, :b) end)"

    async = &String.replace(&1, "ExUnit.Case", "ExUnit.Case, async: true")

    files = %{
      "test/a_test.exs" => test_file("ATest", "Application.put_env(:shop, :a, 1)"),
      "test/b_test.exs" => test_file("BTest", restores),
      "test/c_test.exs" => async.(test_file("CTest", "Application.put_env(:shop, :c, 1)"))
    }

    [run] = ask(new(files), [suite()])

    leaks =
      for leak <- run.answer["leaks"], do: {leak["file"], leak["setting"], leak["is_concurrent"]}

    assert for({file, setting, false} <- leaks, do: {file, setting}) == [
             {"test/a_test.exs", ":shop, :a"}
           ]

    assert {"test/c_test.exs", ":shop, :c", true} in leaks
  end

  test "a failed test hides no failure of the suite, and then no file gets a record" do
    helper = """
    ExUnit.start()
    ExUnit.after_suite(fn _ -> if :rand.uniform() < 2, do: raise("left over") end)
    System.at_exit(fn _ -> exit({:shutdown, 9}) end)
    """

    files = %{
      "test/test_helper.exs" => helper,
      "test/a_test.exs" => test_file("ATest", "unused = 1; flunk()")
    }

    [run] = ask(new(files), [suite(["--warnings-as-errors"])])

    assert kinds(run) == ~w(after_suite exit_hook warnings)
    assert %{"test/a_test.exs" => %{"state" => "ran"}} = run.answer["files"]
  end

  test "a failed test does not hide a missed coverage threshold" do
    files = %{
      "lib/shop.ex" => "defmodule Shop do\ndef f, do: 1\nend",
      "test/a_test.exs" => test_file("ATest", "flunk()")
    }

    [run] = ask(new(files), [suite(["--cover"])])

    assert kinds(run) == ["coverage_threshold"], run.output
  end

  test "without the private parts of Elixir, the plain mix test runs" do
    root = new(%{"test/a_test.exs" => test_file("ATest", "flunk()")})

    break =
      ~s[for f <- Aiex.PrivateApi.features(), do: :persistent_term.put({Aiex.PrivateApi, f}, {:error, "changed"})\n]

    put(root, %{"mix.exs" => break <> File.read!(Path.join(root, "mix.exs"))})

    [layout, run] = ask(root, [%{kind: :layout}, %{suite() | files: ["test/a_test.exs"]}])

    assert %{"can_record" => false, "why_plain" => "changed", "tests" => [_]} = layout.answer
    assert run.status == "tests_failed"
    assert run.answer["files"] == %{"test/a_test.exs" => %{"state" => "ran"}}
  end
end
