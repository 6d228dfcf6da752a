defmodule Aiex.JSON do
  @moduledoc """
  Encodes and decodes JSON with `:json` on OTP 27 and later, and with `Aiex.JSON.Codec` on older versions.

  `null` is `nil`. Objects are maps with string keys, and are encoded in key order.
  """

  @type value ::
          nil | boolean() | number() | String.t() | [value()] | %{optional(String.t()) => value()}

  @doc """
  Encodes a term. Keys and atoms become strings.

      iex> Aiex.JSON.encode!(%{path: "lib/a.ex", line: 3, ok: nil})
      ~s({"line":3,"ok":null,"path":"lib/a.ex"})
  """
  @spec encode!(term()) :: String.t()
  def encode!(term), do: term |> write() |> IO.iodata_to_binary()

  @doc """
  Decodes a JSON string.

      iex> Aiex.JSON.decode(~S({"a": [1, 2.5, "\\u00e9", null]}))
      {:ok, %{"a" => [1, 2.5, "é", nil]}}

      iex> Aiex.JSON.decode("{")
      :error
  """
  @spec decode(String.t()) :: {:ok, value()} | :error
  def decode(text), do: read(text)

  if Code.ensure_loaded?(:json) do
    defp write(term), do: :json.encode(term, &write_value/2)

    # OTP would write `nil` as a text, and the pairs in any order.
    defp write_value(nil, _write), do: "null"

    defp write_value(map, write) when is_map(map) do
      pairs = Enum.sort(for {key, value} <- map, do: {to_string(key), value})
      :json.encode_key_value_list(pairs, write)
    end

    defp write_value(other, write), do: :json.encode_value(other, write)

    defp read(text) do
      {value, :ok, rest} = :json.decode(text, :ok, %{null: nil})
      if String.trim(rest) == "", do: {:ok, value}, else: :error
    rescue
      ErlangError -> :error
    end
  else
    defp write(term), do: Aiex.JSON.Codec.encode(term)
    defp read(text), do: Aiex.JSON.Codec.decode(text)
  end
end
