defmodule Aiex.PlainRun do
  @moduledoc """
  Runs the plain `mix test`, for an Elixir whose private parts are not as `Aiex.PrivateApi` expects.

  The tests run in a VM of their own, because only its exit status tells of every failure. No file is
  left out, and nothing is recorded.
  """

  @formatters ~w(--formatter Aiex.ResultLines --formatter ExUnit.CLIFormatter)
  # Mix exits with this status when tests have failed, and nothing else has.
  @tests_failed 2
  # This status means a missed coverage threshold, or warnings together with failed tests.
  @suite_failed 3

  @doc "Runs the whole suite, and returns the status of the request."
  @spec run(map()) :: :ok | :tests_failed | :failed
  def run(request) do
    Aiex.VmState.remember()

    code = mix_test(request)

    ran = if code in [0, @tests_failed, @suite_failed], do: request.files, else: []
    files = Map.new(ran, &{Path.relative_to_cwd(&1), %{state: :ran}})

    failures =
      if code == @suite_failed, do: [%{kind: :aborted, detail: "it exits with #{code}"}], else: []

    Aiex.Message.answer(request.results, %{
      files: files,
      failures: failures,
      leaks: [],
      was_slowed: false
    })

    case code do
      0 -> :ok
      @tests_failed -> :tests_failed
      _other -> :failed
    end
  end

  defp mix_test(request) do
    # An option would overrule the project's own seed, but this setting does not.
    seeds =
      for seed <- request.seeds,
          do: "\nApplication.put_env(:ex_unit, :seed, #{seed}, persistent: true)"

    boot = Enum.join([System.fetch_env!("AIEX_BOOT") | seeds])
    words = ["-e", boot, "-S", "mix", "aiex.run", "test"] ++ @formatters ++ request.arguments

    variables = [
      {"AIEX_PROJECT", request.root},
      {"AIEX_RESULTS", Path.join(request.results, "tests")},
      {"AIEX_OUTSIDE_READS", Path.join(request.results, "outside_reads")},
      {"MIX_TEST_PARTITION", request.partition || System.get_env("MIX_TEST_PARTITION")}
    ]

    {_output, code} =
      System.cmd("elixir", words, env: variables, stderr_to_stdout: true, into: IO.stream())

    code
  end
end
