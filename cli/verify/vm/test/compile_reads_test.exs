defmodule Aiex.CompileReadsTest do
  use ExUnit.Case, async: true

  import ServedProject

  # Each module prints that it is being compiled.
  defp source(name, value),
    do:
      "defmodule #{name} do IO.puts(\"compiled #{name}\"); @value #{value}; def f, do: @value end"

  defp shop do
    new(%{
      "priv/rate" => "1",
      "data/a" => "",
      "lib/loader.ex" =>
        "defmodule Loader do def read(path), do: Task.await(Task.async(fn -> File.read!(path) end)) end",
      "lib/direct.ex" =>
        source("Direct", ~s[File.read!(Application.app_dir(:shop, "priv/rate"))]),
      "lib/listing.ex" => source("Listing", ~s[Path.wildcard("data/*")]),
      "lib/pure.ex" => source("Pure", "Enum.sum([1])")
    })
  end

  defp compiled(root) do
    [%{status: "ok", output: output}] = ask(root, [compile()])

    ~r/compiled (\w+)/
    |> Regex.scan(output, capture: :all_but_first)
    |> Enum.concat()
    |> Enum.sort()
  end

  test "only the sources that read what has changed are compiled again" do
    root = shop()
    assert compiled(root) == ~w(Direct Listing Pure)

    put(root, %{"priv/rate" => "2"})
    assert compiled(root) == ~w(Direct)

    put(root, %{"data/b" => "", "lib/task.ex" => source("InTask", ~s[Loader.read("data/a")])})
    assert compiled(root) == ~w(InTask Listing)

    put(root, %{"data/a" => "2"})
    assert "InTask" in compiled(root)
  end

  test "in the developer's build, the sources that may have read a file are compiled once more" do
    root = shop()
    put(root, %{"lib/task.ex" => source("InTask", ~s[Loader.read("data/a")])})
    assert {_output, 0} = mix(root, ["compile"])

    assert compiled(root) == ~w(Direct InTask Listing)
    assert compiled(root) == []
  end
end
