defmodule Aiex.ExitHooks do
  @moduledoc """
  Runs the hooks of `System.at_exit/1` without ending the VM, and says which of them fail the suite.

  The exit status alone would not do, because a failed test hides every other failure in it.
  """

  # A hook may add another hook.
  @rounds_max 10

  @type failure :: {:coverage_threshold | :exit_hook, String.t()}

  @doc "Runs and removes the hooks. Returns the exit status, and the failures that are not those of tests."
  @spec run() :: {non_neg_integer(), [failure()]}
  def run, do: rounds({0, []}, @rounds_max)

  defp rounds(outcome, 0), do: outcome

  defp rounds(outcome, left) do
    case Aiex.PrivateApi.swap_exit_hooks([]) do
      [] -> outcome
      hooks -> hooks |> Enum.reduce(outcome, &run_hook/2) |> rounds(left - 1)
    end
  end

  defp run_hook(hook, {code, failures}) do
    {:module, owner} = Function.info(hook, :module)

    # Newer versions of Mix keep silent about the threshold if they are told of an earlier failure.
    given = if owner == Mix.Tasks.Test.Coverage, do: 0, else: code

    case {owner, call(hook, given)} do
      {_any, :returned} -> {code, failures}
      {_any, {:exited, ^given}} -> {code, failures}
      {_any, {:exited, 0}} -> {0, failures}
      {Mix.Tasks.Test, {:exited, code}} -> {code, failures}
      {Mix.Tasks.Test.Coverage, {:exited, code}} -> {code, [{:coverage_threshold, ""} | failures]}
      {_project, {:exited, code}} -> {code, [{:exit_hook, "it exits with #{code}"} | failures]}
      {_project, {:crashed, banner}} -> {1, [{:exit_hook, banner} | failures]}
    end
  end

  defp call(hook, code) do
    hook.(code)
    :returned
  catch
    :exit, {:shutdown, code} when is_integer(code) ->
      {:exited, code}

    :exit, reason when reason in [:normal, :shutdown] ->
      :returned

    kind, reason ->
      IO.puts(:stderr, Exception.format(kind, reason, __STACKTRACE__))
      {:crashed, Exception.format_banner(kind, reason)}
  end
end
