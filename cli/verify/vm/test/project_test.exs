defmodule Aiex.ProjectTest do
  use ExUnit.Case, async: true

  import ServedProject

  test "Mix's own settings decide the layout and the roles, and the other requests are answered" do
    files = %{
      "source/shop.ex" =>
        "defmodule Shop do @external_resource \"rates.csv\"; def f(x), do: 1 end",
      "rates.csv" => "1",
      "spec/shop_spec.exs" => "",
      "spec/helper.exs" => ""
    }

    options =
      ~s(elixirc_paths: ["source"], test_paths: ["spec"], test_pattern: "*_spec.exs", test_load_filters: [fn _ -> true end])

    root = new(files, options)
    paths = ["source/gone.ex", "lib/other.ex", "spec/gone_spec.exs", "test/other_test.exs"]
    texts = [%{path: "a.ex", text: "f( 1 )"}, %{path: "b.ex", text: "f("}]

    [roles, format, compiled, layout, checkup, unknown] =
      ask(root, [
        %{kind: :roles, paths: paths},
        %{kind: :format, texts: texts},
        compile(),
        %{kind: :layout},
        %{kind: :checkup},
        %{kind: :dance}
      ])

    assert %{"compiled" => ["source/gone.ex"], "tests" => ["spec/gone_spec.exs"]} = roles.answer
    assert [%{"formatted" => "f(1)\n"}, %{"refused" => _}] = format.answer

    assert [%{"line" => 1, "message" => "variable \"x\" is unused" <> _}] =
             compiled.answer["warnings"]

    assert %{"applications" => ["shop"], "why_plain" => nil} = layout.answer
    assert Enum.map(layout.answer["compiled"], &Path.basename/1) == ["shop.ex", "rates.csv"]
    assert Enum.map(layout.answer["tests"], &Path.basename/1) == ["shop_spec.exs"]
    assert checkup.answer == %{"databases" => [], "dependencies" => []}
    assert unknown.status == "failed"
  end

  test "an umbrella consists of its applications" do
    mixfile =
      ~s(defmodule A.P do use Mix.Project; def project, do: [app: :a, version: "1.0.0"] end)

    files = %{
      "apps/a/mix.exs" => mixfile,
      "apps/a/lib/a.ex" => "defmodule A do end",
      "apps/a/test/a_test.exs" => ""
    }

    [%{answer: layout}] = ask(new(files, ~s(apps_path: "apps")), [%{kind: :layout}])

    assert %{"applications" => ["a"], "compiled" => [_], "tests" => [test]} = layout
    assert String.ends_with?(test, "/shop/apps/a/test/a_test.exs")
  end
end
