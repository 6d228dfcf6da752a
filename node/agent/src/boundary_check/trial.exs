# Runs one example against the old module, the new one, and the new one with the other operator.
# `given` and `Aiex.Sandboxes` are defined above this text.
defmodule AiexBoundaryTest do
  use ExUnit.Case

  @given given

  test "the model's example" do
    {module, path, example, new, corrected} = @given
    code = "import ExUnit.Assertions\nimport #{module}\nalias #{module}\n#{example}"
    Aiex.Sandboxes.close()
    Code.put_compiler_option(:ignore_module_conflict, true)

    case Enum.map(["", new, corrected], &outcome(&1, path, code)) do
      [_, :passed, _] -> :ok
      [:passed, :failed, :passed] -> off_by_one(example)
      [_, :failed, _] -> flunk("`#{example}` fails with the new code; one of them is wrong")
      [_, :raised, _] -> flunk("`#{example}` could not be run, so the boundary is unchecked")
    end
  end

  defp off_by_one(example) do
    IO.puts("aiex: off by one")
    flunk("`#{example}` shows an off-by-one error; Aiex corrects the comparison")
  end

  defp outcome(source, path, code) do
    Code.compile_string(source, path)
    Code.eval_string(code)
    :passed
  rescue
    ExUnit.AssertionError -> :failed
    _ -> :raised
  catch
    _, _ -> :raised
  end
end
