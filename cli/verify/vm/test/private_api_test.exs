defmodule Aiex.PrivateApiTest do
  use ExUnit.Case, async: true

  alias Aiex.PrivateApi

  test "this Elixir is as expected" do
    assert PrivateApi.problems() == []
  end

  test "a check names a missing function, and does not run the probe" do
    assert PrivateApi.check(:any, [{Enum, :map, 2}, {Enum, :map, 9}], &flunk/0) ==
             {:error, "Enum.map/9 is missing"}
  end

  test "a probe that raises or exits is a problem" do
    for probe <- [fn -> raise "changed" end, fn -> exit(:changed) end] do
      assert {:error, "the private exit hooks" <> _} = PrivateApi.check(:exit_hooks, [], probe)
    end
  end

  test "the settings include those of an application that is not loaded" do
    Application.put_env(:not_loaded, :size, 1)
    on_exit(fn -> Application.delete_env(:not_loaded, :size) end)

    assert PrivateApi.application_settings()[{:not_loaded, :size}] == 1
  end

  describe "the manifest" do
    setup do
      copy = Path.join(Mix.Project.build_path(), "manifest-#{System.unique_integer([:positive])}")
      File.cp!(Aiex.Project.manifest(:aiex_vm), copy)
      %{copy: copy}
    end

    test "describes each source", %{copy: copy} do
      {:ok, sources} = PrivateApi.read_manifest(copy)
      source = Enum.find(sources, &(&1.path == "lib/aiex/project.ex"))

      assert source.modules == [Aiex.Project]
      assert PrivateApi in source.references
      assert is_binary(source.digest)
    end

    test "keeps its time and its sources when one is invalidated", %{copy: copy} do
      File.touch!(copy, 1_000_000)
      before = {PrivateApi.read_manifest(copy), Aiex.TermFile.read(copy)}
      PrivateApi.invalidate_sources(copy, ["lib/aiex/project.ex"])

      assert PrivateApi.read_manifest(copy) == elem(before, 0)
      assert Aiex.TermFile.read(copy) != elem(before, 1)
      assert File.stat!(copy, time: :posix).mtime == 1_000_000
    end

    test "is refused if it has another shape", %{copy: copy} do
      for term <- [:other, {1, %{}}, {1, %{}, %{"a.ex" => {:source, 1}}}, {1, [], [:source]}] do
        File.write!(copy, :erlang.term_to_binary(term))
        assert PrivateApi.read_manifest(copy) == :error
      end
    end
  end

  describe "private names" do
    test "are recognised" do
      code =
        "Mix.Dep.cached(); :ets.info(:ac_tab); :elixir_config.get(1); Mix.Project.push(1); m.__ex_unit__(); Enum.sum([])"

      assert private_names(code) ==
               ["Mix.Dep", ":ac_tab", ":elixir_config", "Mix.Project.push", "__ex_unit__"]
    end

    test "stand in no other module" do
      found =
        for file <- Path.wildcard("lib/**/*.ex") -- ["lib/aiex/private_api.ex"],
            name <- private_names(File.read!(file)),
            # This is the name of a library's compiler, and no module of Elixir.
            name != ":elixir_make",
            do: "#{file}: #{name}"

      assert found == []
    end
  end

  # Elixir's own documentation says what is private. Debian's OTP has none, so Erlang's names are listed.
  defp private_names(code) do
    code
    |> Code.string_to_quoted!()
    |> Macro.prewalker()
    |> Enum.flat_map(&private_name/1)
    |> Enum.uniq()
  end

  defp private_name({{:., _, [_module, :__ex_unit__]}, _, _}), do: ["__ex_unit__"]

  defp private_name({{:., _, [{:__aliases__, _, [first | _] = parts}, name]}, _, _})
       when is_atom(first) do
    module = Module.concat(parts)

    with {:docs_v1, _, _, _, %{}, _, entries} <- foreign_docs(module),
         [_ | _] = docs <- for({{_kind, ^name, _arity}, _, _, doc, _} <- entries, do: doc),
         true <- Enum.all?(docs, &(&1 == :hidden)) and not task_run?(module, name) do
      ["#{inspect(module)}.#{name}"]
    else
      _public -> []
    end
  end

  # The documentation of `ExUnit.configure/1` names this module as the default formatter.
  defp private_name({:__aliases__, _, [:ExUnit, :CLIFormatter]}), do: []

  defp private_name({:__aliases__, _, [first | _] = parts}) when is_atom(first) do
    module = Module.concat(parts)

    if match?({:docs_v1, _, _, _, :hidden, _, _}, foreign_docs(module)),
      do: [inspect(module)],
      else: []
  end

  defp private_name(atom) when is_atom(atom),
    do: if("#{atom}" =~ ~r/^(ac_tab$|elixir_|erts_|prim_)/, do: [inspect(atom)], else: [])

  defp private_name(_other), do: []

  # `@impl true` hides this function, although the behaviour `Mix.Task` documents it.
  defp task_run?(module, name),
    do: name == :run and String.starts_with?(inspect(module), "Mix.Tasks.")

  defp foreign_docs(module),
    do: if(inspect(module) =~ "Aiex", do: nil, else: Code.fetch_docs(module))
end
