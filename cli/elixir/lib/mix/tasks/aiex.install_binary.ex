defmodule Mix.Tasks.Aiex.InstallBinary do
  @shortdoc "Installs the aiex and aiex-node executables"

  @moduledoc """
  Installs `aiex` and `aiex-node` (the server, needed for a local node) for the current user.

      $ mix aiex.install_binary ~/aiex/target/release
      $ mix aiex.install_binary ./aiex --sha256 9f86d0…
      $ mix aiex.install_binary https://example.com/aiex --sha256 9f86d0…

  A source is a directory with the executables, a file, or a URL. A file whose name starts with `aiex-node` is installed
  as the server. A URL requires `--sha256`. A file is verified if you pass `--sha256` or if `FILE.sha256` exists. The
  task prints each installed path and its checksum.

  ## Options

    * `--sha256 HEX` - the expected checksum; repeat it for each source, in order
  """

  use Mix.Task

  alias Aiex.{MixTask, Program}

  @timeout_ms 300_000

  @impl true
  def run(argv) do
    {options, sources} = OptionParser.parse!(argv, strict: [sha256: :keep])

    if sources == [],
      do: MixTask.usage!("mix aiex.install_binary DIRECTORY|FILE|URL [--sha256 HEX]")

    sums = Keyword.get_values(options, :sha256)

    if length(sums) > length(sources) do
      Mix.raise("there are more checksums than sources", exit_status: 2)
    end

    sources
    |> Enum.with_index(&{&1, Enum.at(sums, &2)})
    |> Enum.flat_map(fn {source, sum} -> fetch(source, sum && String.downcase(sum)) end)
    |> Enum.each(fn {name, content, sum} -> install(name, content, sum) end)
  end

  defp install(name, content, sum) do
    case Program.install(name, content, sum) do
      {:ok, path, sum} -> Mix.shell().info("installed #{path}#{version(path)}\nsha256 #{sum}")
      {:error, error} -> MixTask.fail!(error, false)
    end
  end

  # A program that does not run here, of another system for example, is found out now.
  defp version(path) do
    case System.cmd(path, ["--version"], stderr_to_stdout: true) do
      {version, 0} -> " (#{String.trim(version)})"
      {said, status} -> Mix.raise("#{path} failed to run (exit status #{status}): #{said}")
    end
  rescue
    error in ErlangError -> Mix.raise("#{path} failed to run: #{inspect(error.original)}")
  end

  defp fetch("http" <> _ = url, sum) do
    unless sum, do: Mix.raise("a download needs its checksum: --sha256 HEX", exit_status: 2)
    [{name(URI.parse(url).path || ""), download(url), sum}]
  end

  defp fetch(path, sum) do
    if File.dir?(path) do
      if sum, do: Mix.raise("--sha256 cannot be used with a directory", exit_status: 2)
      files = Enum.filter(["aiex", "aiex-node"], &File.regular?(Path.join(path, &1)))
      if files == [], do: Mix.raise("there is neither aiex nor aiex-node in #{path}")
      Enum.flat_map(files, &fetch(Path.join(path, &1), nil))
    else
      [{name(path), read(path), sum || beside(path)}]
    end
  end

  defp name(path), do: if(Path.basename(path) =~ ~r/^aiex-node/, do: "aiex-node", else: "aiex")

  defp beside(path) do
    case File.read(path <> ".sha256") do
      {:ok, text} -> text |> String.split() |> List.first("") |> String.downcase()
      _ -> nil
    end
  end

  defp read(path) do
    case File.read(path) do
      {:ok, content} -> content
      {:error, reason} -> Mix.raise("cannot read #{path}: #{:file.format_error(reason)}")
    end
  end

  defp download(url) do
    {:ok, _} = Application.ensure_all_started(:inets)
    {:ok, _} = Application.ensure_all_started(:ssl)

    tls = [
      verify: :verify_peer,
      cacerts: :public_key.cacerts_get(),
      customize_hostname_check: [match_fun: :public_key.pkix_verify_hostname_match_fun(:https)]
    ]

    http = [timeout: @timeout_ms] ++ if(url =~ ~r/^https:/, do: [ssl: tls], else: [])

    case :httpc.request(:get, {to_charlist(url), []}, http, body_format: :binary) do
      {:ok, {{_, 200, _}, _, content}} ->
        content

      {:ok, {{_, status, _}, _, _}} ->
        Mix.raise("#{url} returned HTTP status #{status}" <> by_hand())

      {:error, reason} ->
        Mix.raise("#{url} cannot be reached: #{inspect(reason)}" <> by_hand())
    end
  end

  defp by_hand do
    "\nhint: download it manually, then run: mix aiex.install_binary FILE --sha256 HEX"
  end
end
