defmodule Aiex.BindingsTest do
  use ExUnit.Case, async: true

  alias Aiex.Bindings

  test "types are described, and strings and numbers are left out" do
    for {value, type} <- [
          {"hunter2", "String.t()"},
          {<<255>>, "bitstring()"},
          {~c"hunter2", "[integer()]"},
          {{:ok, 1.5}, "{:ok, float()}"},
          {[], "[]"},
          {[1 | 2], "[integer()]"},
          {[retries: 3, name: nil], "[retries: integer(), name: nil]"},
          {1..2, "%Range{first: integer(), last: integer(), step: integer()}"},
          {%{"id" => 1}, ~s[%{"id" => integer()}]},
          {%{"ada@example.com" => 1, "bo@example.com" => 2}, "%{String.t() => integer()}"},
          {&Enum.map/2, "function/2"},
          {self(), "pid()"},
          {[[[[[[1]]]]]], "[[[[term()]]]]"}
        ] do
      assert Bindings.describe(x: value) == ["x :: " <> type]
    end
  end

  test "the size is limited" do
    wide = Map.new(1..500, &{:"field_#{&1}", &1})
    lines = Bindings.describe(for n <- 1..500, do: {:"x#{n}", %{a: wide, b: wide}})
    assert length(lines) == 50
    assert Enum.all?(lines, &(String.length(&1) <= 501))
  end
end
