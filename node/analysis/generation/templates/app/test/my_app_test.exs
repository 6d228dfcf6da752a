defmodule MyAppTest do
  use ExUnit.Case, async: true

  doctest MyApp

  test "greets the world" do
    assert MyApp.hello() == :world
  end
end
