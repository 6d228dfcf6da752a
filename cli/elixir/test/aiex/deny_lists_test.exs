defmodule Aiex.DenyListsTest do
  # Not async, because the warnings go to the shared standard error.
  use ExUnit.Case

  import ExUnit.CaptureIO

  alias Aiex.{DenyLists, JSON}

  # The executable's tests read the same inputs.
  @external_resource Path.expand("../path_spellings.json", __DIR__)
  {:ok, cases} = @external_resource |> hd() |> File.read!() |> JSON.decode()

  for %{"about" => about} = spellings <- cases, "deny" in Map.get(spellings, "only", ["deny"]) do
    @tag tmp_dir: "home", spellings: spellings
    test about, %{tmp_dir: home, spellings: spellings} do
      root = Path.join(home, "code/shop")
      folder = Path.join([home, Map.get(spellings, "settings_in", "code/shop"), ".claude"])
      Enum.each([root, folder, Path.join(home, "code/.git")], &File.mkdir_p!/1)
      File.ln_s!(root, Path.join(home, "link"))
      {closed, open} = {Map.get(spellings, "closed", []), Map.get(spellings, "open", [])}

      for list <- ["deny", "ask"], entry <- spellings["entries"] do
        settings = %{permissions: %{list => ["Read(#{String.replace(entry, "<home>", home)})"]}}
        File.write!(Path.join(folder, "settings.json"), JSON.encode!(settings))

        {{:ok, patterns}, warning} = with_io(:stderr, fn -> DenyLists.read(root, home) end)
        denied? = fn path -> Enum.any?(patterns, &(Path.join(root, path) =~ &1)) end

        assert {entry, Enum.filter(closed ++ open, denied?)} == {entry, closed}
        assert {entry, warning != ""} == {entry, Map.get(spellings, "warns", false)}
      end
    end
  end
end
