defmodule Mix.Tasks.Aiex.Install do
  @shortdoc "Sets up a project for Aiex"

  @moduledoc """
  Sets up the project for Aiex. Run it after adding the dependency; running it again changes nothing.

      $ mix aiex.install

    * `.iex.exs` - imports `Aiex.IEx`, so that `iex -S mix` has the `ai_*` helpers
    * `.aiex.toml` - the project's restrictions on Aiex, created with every line commented out

  It also checks the dependency in `mix.exs` and looks for the `aiex` executable. In an umbrella, run it at the root.

  ## Options

    * `--dry-run`, `-n` - shows the changes and writes nothing
  """

  use Mix.Task

  alias Aiex.Program

  @import_line "import_if_available(Aiex.IEx)"

  # Only the first .iex.exs found is read, and this one comes before the one at home.
  @iex_exs """
  import_file_if_available("~/.iex.exs")
  #{@import_line}
  """

  @aiex_toml """
  # Restrictions on Aiex in this project. This file cannot grant permissions; see docs/cli.md in Aiex.
  # exclude = ["priv/secrets/**"]     # files that are not sent to the cluster
  # read_only = true                  # refuses every tool that changes files or runs commands
  # deny_tools = ["run_command"]
  """

  @impl true
  def run(argv) do
    {options, words} =
      OptionParser.parse!(argv, strict: [dry_run: :boolean], aliases: [n: :dry_run])

    if words != [], do: Aiex.MixTask.usage!("mix aiex.install [--dry-run]")
    root = umbrella_root(Path.dirname(File.cwd!()))

    if root do
      Mix.raise("this is an application of the umbrella #{root}\nhint: run it there",
        exit_status: 2
      )
    end

    changes = [
      {".iex.exs", iex_exs(read(".iex.exs"))},
      {".aiex.toml", aiex_toml(read(".aiex.toml"))}
    ]

    Enum.each(changes, fn {path, change} -> apply_change(path, change, options[:dry_run]) end)
    advise(Enum.find(Mix.Project.config()[:deps] || [], &(elem(&1, 0) == :aiex)))

    case Program.find() do
      {:ok, program} -> Mix.shell().info("found #{program}; next, run mix ai.doctor")
      {:error, error} -> Mix.shell().info(Exception.message(error))
    end
  end

  @doc """
  Returns the new contents of `.iex.exs`, or `:unchanged`.

      iex> Mix.Tasks.Aiex.Install.iex_exs("IO.puts(:hello)")
      "IO.puts(:hello)\\nimport_if_available(Aiex.IEx)\\n"

      iex> Mix.Tasks.Aiex.Install.iex_exs("import Aiex.IEx\\n")
      :unchanged
  """
  @spec iex_exs(String.t() | nil) :: String.t() | :unchanged
  def iex_exs(nil), do: @iex_exs

  def iex_exs(text) do
    cond do
      text =~ "Aiex.IEx" -> :unchanged
      text == "" or String.ends_with?(text, "\n") -> text <> @import_line <> "\n"
      true -> text <> "\n" <> @import_line <> "\n"
    end
  end

  defp aiex_toml(nil), do: @aiex_toml
  defp aiex_toml(_text), do: :unchanged

  defp read(path) do
    case File.read(path) do
      {:ok, text} -> text
      {:error, :enoent} -> nil
      {:error, reason} -> Mix.raise("cannot read #{path}: #{:file.format_error(reason)}")
    end
  end

  defp apply_change(path, :unchanged, _dry_run) do
    Mix.shell().info([:cyan, "* unchanged ", :reset, path])
  end

  defp apply_change(path, text, dry_run) do
    verb = if File.exists?(path), do: "* extending ", else: "* creating "
    Mix.shell().info([:green, verb, :reset, path])
    added = String.replace_prefix(text, read(path) || "", "")
    Mix.shell().info(added |> String.trim() |> String.replace(~r/^/m, "    "))
    unless dry_run, do: File.write!(path, text)
  end

  defp advise(dependency) do
    options = dependency |> Tuple.to_list() |> List.last()

    unless is_list(options) and options[:runtime] == false and options[:only] do
      Mix.shell().info("""
      mix.exs: use {:aiex, …, only: :dev, runtime: false} to keep it out of releases and tests\
      """)
    end
  rescue
    # Not among the dependencies: the task came from elsewhere.
    ArgumentError ->
      Mix.shell().info("mix.exs: add {:aiex, …, only: :dev, runtime: false} to the dependencies")
  end

  # The umbrella above this directory, if it is one of its applications.
  defp umbrella_root(directory) do
    parent = Path.dirname(directory)

    cond do
      umbrella?(directory) -> directory
      parent == directory -> nil
      true -> umbrella_root(parent)
    end
  end

  defp umbrella?(directory) do
    case File.read(Path.join(directory, "mix.exs")) do
      {:ok, text} -> text =~ ~r/^[^#]*\bapps_path:/m
      _ -> false
    end
  end
end
