defmodule Aiex.CompletionTest do
  use ExUnit.Case, async: true

  alias Aiex.Completion

  # A function begins with each keyword below, so no case passes for lack of candidates.
  @functions ~w(total cart_size download ending else_branch whenever index android order notify
                fn_name true_total nil_price rescue_all catch_up afterwards with_tax format default)
  @sources %{"Shop.Cart" => Enum.map(@functions, &{&1, 1})}

  for code <- [
        "def total(cart) do",
        "def total(cart) do\n",
        "def total(cart), do:",
        "def total(cart) when",
        "if ok? do 1 else",
        "fn x -> x end",
        "try do\n  run()\nrescue",
        "try do\n  run()\ncatch",
        "receive do\nafter",
        "x in",
        "x and",
        "x or",
        "x = not",
        "x = true",
        "x = nil",
        "Enum.map(items, fn",
        "do",
        "def",
        "with",
        "for",
        # A new name is being declared.
        "def tot",
        "defp total(cart",
        "defmodule Shop.Ca",
        "Enum.map(items, fn tot",
        "Enum.reduce(items, 0, fn item, tot",
        "for cart",
        # Comments and strings hold prose.
        "# returns the tot",
        "run( # see Shop.Ca",
        ~s(IO.puts "the tot),
        ~s(@doc """\nSee Shop.Ca),
        "~s(the tot",
        # Longer code whose last word begins no known name.
        "case basket",
        "items |> Shop.Absent.su",
        "cart.it",
        "x = ",
        ""
      ] do
    test "#{inspect(code)} does not end in a name to complete" do
      assert Completion.of(unquote(code), @sources) == :no_name
    end
  end

  for {code, expected} <- [
        {"Shop.Ca", "Shop.Cart"},
        {"alias Shop.Ca", "Shop.Cart"},
        {"Shop.Cart.to", "Shop.Cart.total/1"},
        {"Shop.Cart.do", "Shop.Cart.download/1"},
        {"Shop.Cart.total(", "Shop.Cart.total/1"},
        {"dow", "Shop.Cart.download/1"},
        {"x = tot", "Shop.Cart.total/1"},
        {"def sum(cart), do: tot", "Shop.Cart.total/1"},
        {"def sum(cart) do # adds\n  Shop.Cart.to", "Shop.Cart.total/1"},
        {"Enum.map(carts, fn cart -> tot", "Shop.Cart.total/1"},
        {~S(x = "#" <> Shop.Cart.to), "Shop.Cart.total/1"},
        {~S("sum: #{Shop.Cart.to), "Shop.Cart.total/1"}
      ] do
    test "#{inspect(code)} completes to #{expected}" do
      assert {:ok, [{unquote(expected), _}]} = Completion.of(unquote(code), @sources)
    end
  end

  test "an unknown name on its own has no candidates" do
    for code <- ["Shop.Absent", "Shop.Cart.absent", "absent"] do
      assert Completion.of(code, @sources) == {:ok, []}
    end
  end
end
