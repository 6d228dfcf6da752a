defmodule Aiex.SourcesTest do
  use ExUnit.Case, async: true

  alias Aiex.{Error, Sources}

  setup %{tmp_dir: dir} do
    {_, 0} = System.cmd("git", ["init", "--quiet"], cd: dir)

    write = fn path, text ->
      path = Path.join(dir, path)
      File.mkdir_p!(Path.dirname(path))
      File.write!(path, text)
    end

    write.("mix.exs", "def project, do: [\n  apps_path: \"parts\",\n  app: :mall\n]")
    write.("parts/till/mix.exs", "def project, do: [\n  app: :till\n]")
    write.("parts/till/lib/till.ex", "defmodule Till do\nend")
    %{write: write, till: Path.join(dir, "parts/till")}
  end

  @tag :tmp_dir
  test "ignored files, dependencies and links stay here", %{
    write: write,
    tmp_dir: dir,
    till: till
  } do
    write.(".gitignore", "secret.exs\n")
    write.("config/secret.exs", "password")
    write.("deps/other/lib/other.ex", "defmodule Other do\nend")
    write.("lib/blob.ex", <<255, 254>>)
    File.ln_s!("/etc/hostname", Path.join(dir, "lib/link.ex"))

    assert {:ok, sources} = Sources.read(till)
    assert sources.project == "mall"
    assert Map.keys(sources.files) == ["mix.exs", "parts/till/lib/till.ex", "parts/till/mix.exs"]
    assert Sources.target("lib/till.ex:1", till) == "parts/till/lib/till.ex:1"
    assert Sources.target("Till.hello/0", till) == "Till.hello/0"
  end

  @tag :tmp_dir
  test "rule files are sent", %{write: write, till: till} do
    write.("AGENTS.md", "Use cents.")
    write.("README.md", "A mall.")
    assert {:ok, %{files: %{"AGENTS.md" => "Use cents."} = files}} = Sources.read(till)
    refute Map.has_key?(files, "README.md")
  end

  @tag :tmp_dir
  test "what a deny list names stays here", %{write: write, tmp_dir: dir, till: till} do
    write.("config/keys.exs", "password")

    for {entry, sent?} <- [
          {"Read(./config/keys.exs)", false},
          {"Read(/config/**)", false},
          {"Read(config/)", false},
          {"Read(keys.*)", false},
          {"Read(**/config/*.exs)", false},
          {"Read(/#{dir}/config)", false},
          {"Read", false},
          {"Read(./.env)", true},
          {"Read(./keys.exs)", true},
          {"Read(conf)", true},
          {"Edit(./config/keys.exs)", true}
        ] do
      settings = Aiex.JSON.encode!(%{permissions: %{deny: [entry]}})
      write.(".claude/settings.local.json", "\uFEFF" <> settings)
      assert {:ok, %{files: files}} = Sources.read(till)
      assert Map.has_key?(files, "config/keys.exs") == sent?, entry
    end

    write.(".claude/settings.json", ~s({"permissions": {"deny": ["Read",]}}))
    assert {:error, %Error{message: message}} = Sources.read(till)
    assert message =~ "settings.json cannot be read"
  end

  @tag :tmp_dir
  test "an .aiex.toml above the project counts, unless it has its own", %{
    write: write,
    tmp_dir: dir,
    till: till
  } do
    File.rm!(Path.join(dir, "mix.exs"))
    write.(".aiex.toml", "exclude = [\"parts/till/lib/**\"]\n")
    assert {:error, %Error{code: "no_program"}} = Sources.read(till)
    write.("parts/till/.aiex.toml", "")
    assert {:ok, _} = Sources.read(till)
  end

  @tag :tmp_dir
  test "outside of a repository, ignored files stay here too" do
    # ExUnit's directory lies in this repository
    dir = Path.join(System.tmp_dir!(), "aiex-sources-#{System.pid()}")
    File.mkdir!(dir)
    on_exit(fn -> File.rm_rf!(dir) end)
    for name <- ["mix.exs", "page.leex", "secret.exs"], do: File.write!(Path.join(dir, name), "")
    File.write!(Path.join(dir, ".gitignore"), "secret.exs\n")
    assert {:ok, %{files: files}} = Sources.read(dir)
    assert Map.keys(files) == ["mix.exs", "page.leex"]
  end

  @tag :tmp_dir
  test "what the project excludes is not guessed", %{write: write, till: till} do
    for key <- ["exclude", "\uFEFFexclude", ~s(  "exclude")] do
      write.(".aiex.toml", "#{key} = [\"parts/till/**\"]\n")
      assert {:error, %Error{message: message}} = Sources.read(till)
      assert message =~ "needs the program aiex"
    end
  end
end
