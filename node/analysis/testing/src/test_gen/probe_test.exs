Aiex.Sandboxes.close()

for {doctest, number} <- Enum.with_index(Aiex.Probe.doctests()) do
  Aiex.Probe.compile(doctest, number)
end

defmodule Aiex.ProbeTest do
  use ExUnit.Case, async: false

  @tag timeout: 300_000
  test "tries every call" do
    # What decides over a whole test comes first: the output may not reach to the end.
    slow = Enum.reduce(Aiex.Probe.rows(), [], &Aiex.Probe.try_rows/2)
    slow = Enum.reduce(Aiex.Probe.calls(), slow, &Aiex.Probe.try_call/2)
    Aiex.Database.run()
    Aiex.Search.run(slow)
  end
end
