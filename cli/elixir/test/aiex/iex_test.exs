defmodule Aiex.IExTest do
  # Registers a mock under the name of the shell's client.
  use ExUnit.Case

  import ExUnit.CaptureIO

  setup do
    test = self()
    mock = start_supervised!({Task, fn -> serve(test) end})
    Process.register(mock, Aiex.IEx.Client)
    :ok
  end

  test "unfinished code goes to the model with the shell's bindings" do
    cart = %{items: [%{price: 1250}], owner: "Ada"}
    assert shell(~s[ai_complete "def total(cart) do"], cart: cart) =~ "the answer"
    assert_received {:asked, prompt}
    assert prompt =~ "def total(cart) do"
    assert prompt =~ "cart :: %{items: [%{price: integer()}], owner: String.t()}"
    refute prompt =~ "Ada"
  end

  test "a name is completed without the model" do
    assert shell(~s[ai_complete "Shop.Ca"]) =~ "Shop.Cart"
    assert shell(~s[ai_complete "Shop.Absent"]) =~ "No module or function"
    refute_received {:asked, _}
  end

  test "a bound variable is not the start of a function's name" do
    assert shell(~s[ai_complete "case tot"]) =~ "Shop.Cart.total/1"
    assert shell(~s[ai_complete "case tot"], tot: 1) =~ "the answer"
  end

  test "it can still be called as a function, without bindings" do
    assert capture_io(fn -> apply(Aiex.IEx, :ai_complete, ["if ok? do"]) end) =~ "the answer"
    assert_received {:asked, prompt}
    refute prompt =~ "variables"
    assert_raise UndefinedFunctionError, fn -> apply(Aiex.IEx, :absent, []) end
  end

  defp shell(line, binding \\ []) do
    capture_io(fn -> Code.eval_string("import Aiex.IEx\n" <> line, binding) end)
  end

  defp serve(test) do
    receive do
      {:"$gen_cast", {:request, _pid, call, method, params}} ->
        if method == "ask", do: send(test, {:asked, params.text})
        cart = %{"module" => "Shop.Cart", "functions" => [%{"name" => "total", "arity" => 1}]}
        answer = %{result: %{"modules" => [cart]}, text: "the answer", exit_code: 0}
        send(call, {call, {:ended, {:ok, answer}}})
        serve(test)
    end
  end
end
