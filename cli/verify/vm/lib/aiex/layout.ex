defmodule Aiex.Layout do
  @moduledoc "Answers what the compiled project consists of. `layout.rs` reads the answer."

  alias Aiex.Project

  @doc "Writes the answer."
  @spec write(Path.t()) :: :ok
  def write(results) do
    why_plain = Project.why_plain()
    applications = Project.applications()

    Aiex.Message.answer(results, %{
      can_record: why_plain == nil and Aiex.Coverage.available?(),
      why_plain: why_plain,
      toolchain: System.version() <> System.otp_release(),
      settings: settings_digest(),
      applications: Keyword.keys(applications),
      directories: [File.cwd!() | Keyword.values(applications)],
      compiled: Enum.flat_map(applications, &compiled_files/1),
      outside_reads: Aiex.OutsideReads.before_tests(),
      edited: Aiex.EditedFiles.modules(),
      tests:
        for({root, config} <- Project.members(), file <- Project.tests(root, config), do: file)
    })
  end

  defp settings_digest do
    digests =
      for file <- Mix.Project.config_files(),
          String.ends_with?(file, ".exs"),
          {:ok, text} <- [File.read(file)],
          do: Base.encode16(:erlang.md5(text))

    digests |> Enum.sort() |> Enum.join()
  end

  defp compiled_files({app, root}) do
    for source <- Project.sources(app),
        {path, _digest} <- [{source.path, nil} | source.external],
        do: Path.expand(path, root)
  end
end
