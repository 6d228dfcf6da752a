defmodule MyApp.MyStructTest do
  use ExUnit.Case, async: true

  alias MyApp.MyStruct

  doctest MyApp.MyStruct

  describe "new/2" do
    test "trims the name and keeps the metadata" do
      assert {:ok, built} = MyStruct.new(" first ", %{a: 1})
      assert built == %MyStruct{name: "first", metadata: %{a: 1}}
    end

    test "refuses a blank name" do
      assert MyStruct.new("") == {:error, :blank_name}
    end
  end
end
