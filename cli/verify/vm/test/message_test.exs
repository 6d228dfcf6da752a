defmodule Aiex.MessageTest do
  use ExUnit.Case, async: true

  alias Aiex.Message
  alias Aiex.Message.JSON

  defp encode(value), do: IO.iodata_to_binary(JSON.encode(value))

  test "values survive a round trip on one line" do
    every_byte = for byte <- 0..127, into: "", do: <<byte>>

    for value <- [
          nil,
          true,
          -12,
          "",
          "größe 🙂",
          every_byte,
          [],
          %{},
          %{"a" => [1, %{"b" => false}]}
        ] do
      assert JSON.decode(encode(value)) == {:ok, value}
      refute encode(value) =~ "\n"
    end
  end

  test "atoms, encoded parts and bytes that are not UTF-8 are written" do
    assert encode(%{a: [:b, {:encoded, "1"}]}) == ~s({"a":["b",1]})
    assert String.valid?(encode(<<"a", 255>>))
  end

  test "white space and every escape are read" do
    assert JSON.decode(~S( { "a" : [ "\"\\\/\b\f\n\r\t\u00e4\ud83d\ude42" , 0 ] } )) ==
             {:ok, %{"a" => ["\"\\/\b\f\n\r\tä🙂", 0]}}
  end

  test "what is not JSON is refused" do
    for text <- [
          "",
          "-",
          "1.5",
          "[1,]",
          "[1",
          "{1:2}",
          ~s({"a"}),
          ~s("a),
          ~S("\x"),
          ~S("\ud83d"),
          "1 2"
        ] do
      assert JSON.decode(text) == :error
    end
  end

  test "only a message of our version is read" do
    assert Message.decode(IO.iodata_to_binary(Message.encode([1]))) == {:ok, [1]}

    assert Message.decode(~s({"version":2,"body":1})) ==
             {:error, "the request has the unknown version 2"}

    assert {:error, _} = Message.decode(~s({"body":1}))
  end
end
