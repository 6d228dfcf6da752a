defmodule Shop.StockTest do
  use ExUnit.Case

  test "an item is stored" do
    assert Shop.Stock.add() == "1"
  end
end
