defmodule Aiex.JSON.Codec do
  @moduledoc """
  An RFC 8259 JSON codec for OTP versions without `:json`. Numbers are integers or floats.

  Use `Aiex.JSON`, which selects the codec.
  """

  @doc "Encodes a term as iodata."
  @spec encode(term()) :: iodata()
  def encode(nil), do: "null"
  def encode(true), do: "true"
  def encode(false), do: "false"
  def encode(atom) when is_atom(atom), do: atom |> Atom.to_string() |> encode()
  def encode(text) when is_binary(text), do: [?", escape(text, text, 0, 0), ?"]
  def encode(number) when is_integer(number), do: Integer.to_string(number)
  def encode(number) when is_float(number), do: Float.to_string(number)
  def encode([]), do: "[]"
  def encode(list) when is_list(list), do: [?[, Enum.map_intersperse(list, ?,, &encode/1), ?]]

  def encode(map) when is_map(map) do
    pairs = Enum.sort(for {key, value} <- map, do: {to_string(key), value})

    [
      ?{,
      Enum.map_intersperse(pairs, ?,, fn {key, value} -> [encode(key), ?:, encode(value)] end),
      ?}
    ]
  end

  # `from` and `size` bound the bytes that stand as they are.
  defp escape(<<char, rest::binary>>, text, from, size) when char < 0x20 or char in [?", ?\\] do
    [binary_part(text, from, size), escaped(char) | escape(rest, text, from + size + 1, 0)]
  end

  defp escape(<<_char::utf8, _::binary>> = all, text, from, size) do
    <<char::utf8, rest::binary>> = all
    escape(rest, text, from, size + byte_size(<<char::utf8>>))
  end

  defp escape("", text, from, size), do: [binary_part(text, from, size)]
  defp escape(_, _, _, _), do: raise(ArgumentError, "the string is not valid UTF-8")

  defp escaped(?"), do: "\\\""
  defp escaped(?\\), do: "\\\\"
  defp escaped(?\n), do: "\\n"
  defp escaped(char), do: ["\\u00", char |> Integer.to_string(16) |> String.pad_leading(2, "0")]

  @doc "Decodes a string that contains one JSON value."
  @spec decode(String.t()) :: {:ok, Aiex.JSON.value()} | :error
  def decode(text) do
    {value, rest} = value(space(text))
    if space(rest) == "", do: {:ok, value}, else: :error
  catch
    :malformed -> :error
  end

  defp value("null" <> rest), do: {nil, rest}
  defp value("true" <> rest), do: {true, rest}
  defp value("false" <> rest), do: {false, rest}
  defp value("\"" <> rest), do: string(rest, [])

  defp value("[" <> rest) do
    case space(rest) do
      "]" <> rest -> {[], rest}
      rest -> items(rest, [])
    end
  end

  defp value("{" <> rest) do
    case space(rest) do
      "}" <> rest -> {%{}, rest}
      rest -> pairs(rest, [])
    end
  end

  defp value(text), do: number(text)

  defp items(text, read) do
    {value, rest} = value(space(text))

    case space(rest) do
      "," <> rest -> items(rest, [value | read])
      "]" <> rest -> {Enum.reverse([value | read]), rest}
      _ -> throw(:malformed)
    end
  end

  defp pairs(text, read) do
    with "\"" <> rest <- space(text),
         {key, rest} <- string(rest, []),
         ":" <> rest <- space(rest),
         {value, rest} <- value(space(rest)) do
      case space(rest) do
        "," <> rest -> pairs(rest, [{key, value} | read])
        "}" <> rest -> {Map.new(Enum.reverse([{key, value} | read])), rest}
        _ -> throw(:malformed)
      end
    else
      _ -> throw(:malformed)
    end
  end

  defp string(text, read) do
    plain = plain_size(text, 0)
    {piece, rest} = :erlang.split_binary(text, plain)
    read = [read, piece]

    case rest do
      "\"" <> rest ->
        {IO.iodata_to_binary(read), rest}

      "\\u" <> rest ->
        {char, rest} = unicode(rest)
        string(rest, [read, <<char::utf8>>])

      <<?\\, char, rest::binary>> ->
        string(rest, [read, unescaped(char)])

      _ ->
        throw(:malformed)
    end
  end

  defp plain_size(<<char, _::binary>>, size) when char < 0x20 or char in [?", ?\\], do: size
  defp plain_size(<<_, rest::binary>>, size), do: plain_size(rest, size + 1)
  defp plain_size("", size), do: size

  defp unescaped(char) when char in [?", ?\\, ?/], do: char
  defp unescaped(?b), do: ?\b
  defp unescaped(?f), do: ?\f
  defp unescaped(?n), do: ?\n
  defp unescaped(?r), do: ?\r
  defp unescaped(?t), do: ?\t
  defp unescaped(_), do: throw(:malformed)

  # Characters beyond the first plane come as two escapes.
  defp unicode(text) do
    case unit(text) do
      {high, "\\u" <> rest} when high in 0xD800..0xDBFF ->
        case unit(rest) do
          {low, rest} when low in 0xDC00..0xDFFF ->
            {0x10000 + (high - 0xD800) * 0x400 + low - 0xDC00, rest}

          _ ->
            throw(:malformed)
        end

      {unit, _} when unit in 0xD800..0xDFFF ->
        throw(:malformed)

      found ->
        found
    end
  end

  defp unit(<<digits::binary-size(4), rest::binary>>) do
    case Integer.parse(digits, 16) do
      {unit, ""} when unit >= 0 -> {unit, rest}
      _ -> throw(:malformed)
    end
  end

  defp unit(_), do: throw(:malformed)

  defp number(text) do
    case Regex.run(~r/\A(-?(?:0|[1-9]\d*))(\.\d+)?([eE][+-]?\d+)?/, text) do
      [all, whole] -> {String.to_integer(whole), after_bytes(text, all)}
      [all, whole, part] -> {String.to_float(whole <> part), after_bytes(text, all)}
      [all, whole, part, power] -> {float(whole, part, power), after_bytes(text, all)}
      nil -> throw(:malformed)
    end
  end

  # Elixir wants a fraction before an exponent.
  defp float(whole, "", power), do: float(whole, ".0", power)

  defp float(whole, part, power) do
    String.to_float(whole <> part <> power)
  rescue
    # Beyond what a float holds.
    ArgumentError -> throw(:malformed)
  end

  defp after_bytes(text, read) do
    binary_part(text, byte_size(read), byte_size(text) - byte_size(read))
  end

  defp space(<<char, rest::binary>>) when char in [?\s, ?\t, ?\n, ?\r], do: space(rest)
  defp space(text), do: text
end
