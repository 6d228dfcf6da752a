defmodule MyApp.MyBehaviourTest do
  use ExUnit.Case, async: true

  alias MyApp.MyBehaviour

  defmodule Echo do
    @behaviour MyApp.MyBehaviour

    @impl true
    def handle(nil), do: {:error, :nothing}
    def handle(input), do: {:ok, input}
  end

  describe "run/2" do
    test "gives the answer of the implementation" do
      assert MyBehaviour.run(Echo, 1) == {:ok, 1}
      assert MyBehaviour.run(Echo, nil) == {:error, :nothing}
    end

    test "raises when there is no implementation" do
      assert_raise UndefinedFunctionError, fn -> MyBehaviour.run(:none, 1) end
    end
  end
end
