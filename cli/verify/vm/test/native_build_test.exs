defmodule Aiex.NativeBuildTest do
  use ExUnit.Case

  setup do
    top = Path.join(System.tmp_dir!(), "native-#{System.pid()}-#{System.unique_integer()}")
    on_exit(fn -> File.rm_rf!(top) end)

    places = %{root: Path.join(top, "app"), build: Path.join(top, "build")}
    for file <- ~w(Makefile c_src/nif.c c_src/deep/nif.h), do: write(places.root, file, "first")
    Aiex.NativeBuild.remove_if_outdated(places.root, places.build)

    for file <- ~w(obj/nif.o ebin/app.app), do: write(places.build, file, "built")
    places
  end

  for {file, stays?} <- [
        {"c_src/nif.c", true},
        {"c_src/nif.o", true},
        {"c_src/deep/nif.h", false},
        {"c_src/other.c", false},
        {"Makefile", false}
      ] do
    test "after a write to #{file}, the objects stay: #{stays?}", %{root: root, build: build} do
      write(root, unquote(file), "second")
      Aiex.NativeBuild.remove_if_outdated(root, build)

      assert File.exists?(Path.join(build, "obj/nif.o")) == unquote(stays?)
      assert File.exists?(Path.join(build, "ebin/app.app"))
    end
  end

  test "a source that comes back with an older time is built again", %{root: root, build: build} do
    write(root, "c_src/nif.c", "second")
    File.touch!(Path.join(root, "c_src/nif.c"), 1_000)
    Aiex.NativeBuild.remove_if_outdated(root, build)

    refute File.exists?(Path.join(build, "obj/nif.o"))
  end

  test "the project's own priv directory is left alone", %{root: root, build: build} do
    write(root, "priv/data", "kept")
    File.ln_s!(Path.join(root, "priv"), Path.join(build, "priv"))

    write(root, "Makefile", "second")
    Aiex.NativeBuild.remove_if_outdated(root, build)

    assert File.read!(Path.join(build, "priv/data")) == "kept"
  end

  defp write(directory, file, text) do
    path = Path.join(directory, file)
    File.mkdir_p!(Path.dirname(path))
    File.write!(path, text)
  end
end
