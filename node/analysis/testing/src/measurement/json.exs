# Values as JSON, as iodata: the standard library has no encoder before Elixir 1.18.
defmodule Aiex.Json do
  @moduledoc false

  def json(value) when is_boolean(value) or is_integer(value), do: to_string(value)
  def json(list) when is_list(list), do: ["[", list |> Enum.map(&json/1) |> Enum.intersperse(","), "]"]

  def json(text) do
    text = if String.valid?(text), do: text, else: inspect(text)
    ["\"", for(<<char::utf8 <- text>>, do: escape(char)), "\""]
  end

  defp escape(char) when char in [?", ?\\], do: <<?\\, char>>

  defp escape(char) when char < 0x20 or char == 0x7F do
    "\\u" <> String.pad_leading(Integer.to_string(char, 16), 4, "0")
  end

  defp escape(char), do: <<char::utf8>>
end
