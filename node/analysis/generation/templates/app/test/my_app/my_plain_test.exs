defmodule MyApp.MyPlainTest do
  use ExUnit.Case, async: true

  alias MyApp.MyPlain

  doctest MyApp.MyPlain

  describe "run/1" do
    test "gives its input back" do
      for input <- [nil, 1, "text", [a: 1]] do
        assert MyPlain.run(input) == {:ok, input}
      end
    end
  end
end
