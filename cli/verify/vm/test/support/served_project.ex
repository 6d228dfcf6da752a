defmodule ServedProject do
  @moduledoc "A small Mix project in a temporary directory, and a VM that answers requests about it."

  @doc "Makes a project from paths and texts. `options` is source text for its `project/0`."
  @spec new(%{Path.t() => String.t()}, String.t()) :: Path.t()
  def new(files, options \\ "") do
    root =
      Path.join(Mix.Project.build_path(), "projects/#{System.unique_integer([:positive])}/shop")

    mixfile =
      ~s(defmodule P do use Mix.Project; def project, do: [app: :shop, version: "1.0.0", #{options}] end)

    put(
      root,
      Map.merge(%{"mix.exs" => mixfile, "test/test_helper.exs" => "ExUnit.start()"}, files)
    )

    root
  end

  @doc "Writes files into a project."
  @spec put(Path.t(), %{Path.t() => String.t()}) :: :ok
  def put(root, files) do
    Enum.each(files, fn {path, text} ->
      File.mkdir_p!(Path.dirname(Path.join(root, path)))
      File.write!(Path.join(root, path), text)
    end)
  end

  @doc "Runs the plain `mix` in a project, as its developer would."
  @spec mix(Path.t(), [String.t()]) :: {String.t(), non_neg_integer()}
  def mix(root, words),
    do: System.cmd("mix", words, cd: root, env: variables(root), stderr_to_stdout: true)

  @doc "Sends requests to one new VM. Returns the `status`, the `answer` and the `output` of each."
  @spec ask(Path.t(), [map()]) :: [map()]
  def ask(root, requests) do
    results = Path.expand("../results-#{System.unique_integer([:positive])}", root)
    command = ~s(exec elixir -e "$AIEX_BOOT" -S mix aiex.serve "$0" MARK 3<&0 < /dev/null 2>&1)
    env = for {name, value} <- variables(root), do: {to_charlist(name), to_charlist(value)}

    port =
      Port.open({:spawn_executable, "/bin/sh"}, [
        :binary,
        :exit_status,
        args: ["-c", command, results],
        cd: root,
        env: env
      ])

    answers =
      for {request, number} <- Enum.with_index(requests, 1) do
        message = IO.iodata_to_binary(Aiex.Message.encode(request))
        Port.command(port, [<<byte_size(message)::32>>, message])
        {status, output} = await(port, "")

        answer =
          with {:ok, bytes} <- File.read(Path.join(results, "#{number}/answer.json")),
               {:ok, body} <- Aiex.Message.decode(bytes),
               do: body

        %{status: status, answer: answer, output: output}
      end

    # Unlike `Port.close/1`, this also works if the VM has ended by itself.
    send(port, {self(), :close})
    answers
  end

  @doc "Returns the request to compile the whole project."
  @spec compile() :: map()
  def compile,
    do: %{kind: :compile, extent: :whole, claim: [], leads_nowhere: [], checks_calls_again: false}

  @doc "Returns the request to run all tests with these arguments."
  @spec suite([String.t()]) :: map()
  def suite(arguments \\ []) do
    %{
      kind: :suite,
      arguments: arguments,
      files: [],
      excluded_tests: [],
      kept: [],
      report_after_ms: 600_000
    }
    |> Map.merge(%{is_extra: false, in_order: false, shows_progress: false})
  end

  defp await(port, printed) do
    case Regex.run(~r/\nMARK (?!begin)(\w+)\n/, printed) do
      [_line, status] ->
        {status, printed}

      nil ->
        receive do
          {^port, {:data, more}} -> await(port, printed <> more)
          {^port, {:exit_status, _code}} -> {"ended", printed}
        end
    end
  end

  # The modules are loaded as `scripts/boot.exs` loads them, but from this project's build.
  defp variables(root) do
    boot = """
    for beam <- Path.wildcard("#{Mix.Project.compile_path()}/*Aiex*.beam"),
      do: :code.load_binary(String.to_atom(Path.basename(beam, ".beam")), ~c"aiex", File.read!(beam))
    Aiex.Needs.watch(System.fetch_env!("AIEX_NEEDS"))
    Aiex.SettingFiles.watch()
    """

    [
      {"AIEX_BOOT", boot},
      {"AIEX_NEEDS", Path.expand("../needs", root)},
      {"MIX_BUILD_ROOT", Path.join(root, "_build")},
      {"MIX_ENV", "test"}
    ]
  end
end
