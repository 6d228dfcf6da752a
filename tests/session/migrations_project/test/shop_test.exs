defmodule ShopTest do
  use ExUnit.Case

  test "the database answers" do
    assert Shop.Repo.query!("select 1") == [["1"]]
  end
end
