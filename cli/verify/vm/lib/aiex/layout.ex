defmodule Aiex.Layout do
  @moduledoc """
  Writes to `layout` what the project consists of: a kind and a value in each line, with a tab.
  """

  def write(results) do
    settings =
      for file <- Mix.Project.config_files(),
          String.ends_with?(file, ".exs"),
          {:ok, text} <- [File.read(file)],
          do: Base.encode16(:erlang.md5(text))

    why_plain = Aiex.Project.why_plain()

    lines =
      [why_plain: why_plain] ++
        [records: Aiex.Coverage.available?() and why_plain == nil, directory: File.cwd!()] ++
        [toolchain: System.version(), toolchain: System.otp_release()] ++
        for(hash <- Enum.sort(settings), do: {:setting, hash}) ++
        Enum.flat_map(Aiex.Project.applications(), &application/1) ++
        for(module <- Aiex.EditedFiles.modules(), do: {:edited, module}) ++
        for(
          {root, config} <- Aiex.Project.members(),
          file <- Aiex.Project.tests(root, config),
          do: {:test, file}
        )

    File.write!(Path.join(results, "layout"), for({kind, it} <- lines, do: "#{kind}\t#{it}\n"))
  end

  defp application({app, root}) do
    compiled =
      for source <- Aiex.Project.sources(app),
          {path, _} <- [{source.path, nil} | source.external],
          do: {:compiled, Path.expand(path, root)}

    [application: app, directory: root] ++ compiled
  end
end
