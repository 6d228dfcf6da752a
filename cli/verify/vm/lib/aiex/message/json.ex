defmodule Aiex.Message.JSON do
  @moduledoc """
  A small JSON codec, because Elixir has none before 1.18.

  It covers what Aiex's messages contain, so the only numbers are integers. The scripts that
  generate tests carry a copy of this file for a VM that lacks it, so it may use no other module of ours.
  """

  @typedoc "An atom is written as a string, and `{:encoded, json}` is written as it is."
  @type value :: atom() | integer() | binary() | [value()] | map() | {:encoded, iodata()}

  @doc "Encodes a value on one line. A binary that is not UTF-8 is written as `inspect/1` shows it."
  @spec encode(value()) :: iodata()
  def encode(nil), do: "null"
  def encode(value) when is_boolean(value) or is_integer(value), do: to_string(value)
  def encode(atom) when is_atom(atom), do: encode(Atom.to_string(atom))
  def encode({:encoded, json}), do: json
  def encode(list) when is_list(list), do: [?[, Enum.map_intersperse(list, ?,, &encode/1), ?]]

  def encode(%{} = map) do
    pair = fn {key, value} -> [encode(to_string(key)), ?:, encode(value)] end
    [?{, Enum.map_intersperse(map, ?,, pair), ?}]
  end

  def encode(text) when is_binary(text) do
    text = if String.valid?(text), do: text, else: inspect(text, binaries: :as_strings)
    [?", escape(text, text, 0), ?"]
  end

  @doc "Decodes one value. The keys of objects stay strings."
  @spec decode(binary()) :: {:ok, term()} | :error
  def decode(json) do
    {value, rest} = value(skip(json))
    if skip(rest) == "", do: {:ok, value}, else: :error
  rescue
    # The clauses below match only valid JSON.
    _invalid in [FunctionClauseError, MatchError, CaseClauseError, ArgumentError] -> :error
  end

  # The first `length` bytes of `text` need no escape, and the first argument is what follows them.
  defp escape(<<>>, text, _length), do: text

  defp escape(<<byte, rest::binary>>, text, length) when byte < 32 or byte in [?", ?\\, 127],
    do: [binary_part(text, 0, length), escaped(byte), escape(rest, rest, 0)]

  defp escape(<<_byte, rest::binary>>, text, length), do: escape(rest, text, length + 1)

  defp escaped(?\n), do: "\\n"
  defp escaped(byte) when byte < 32 or byte == 127, do: ["\\u00", Base.encode16(<<byte>>)]
  defp escaped(byte), do: [?\\, byte]

  defp value("null" <> rest), do: {nil, rest}
  defp value("true" <> rest), do: {true, rest}
  defp value("false" <> rest), do: {false, rest}
  defp value("\"" <> rest), do: string(rest, rest, 0, [])
  defp value("[" <> rest), do: items(skip(rest), ?], &value/1)

  defp value("{" <> rest) do
    {pairs, rest} = items(skip(rest), ?}, &pair/1)
    {Map.new(pairs), rest}
  end

  defp value(<<first, _::binary>> = json) when first == ?- or first in ?0..?9,
    do: {_integer, _rest} = Integer.parse(json)

  defp pair("\"" <> json) do
    {key, rest} = string(json, json, 0, [])
    ":" <> rest = skip(rest)
    {value, rest} = value(skip(rest))
    {{key, value}, rest}
  end

  defp items(<<closing, rest::binary>>, closing, _read), do: {[], rest}
  defp items(json, closing, read), do: items(json, closing, read, [])

  defp items(json, closing, read, earlier) do
    {item, rest} = read.(json)

    case skip(rest) do
      "," <> rest -> items(skip(rest), closing, read, [item | earlier])
      <<^closing, rest::binary>> -> {Enum.reverse([item | earlier]), rest}
    end
  end

  defp string("\"" <> rest, text, length, done),
    do: {IO.iodata_to_binary([done, binary_part(text, 0, length)]), rest}

  defp string("\\" <> rest, text, length, done) do
    {character, rest} = unescape(rest)
    string(rest, rest, 0, [done, binary_part(text, 0, length), <<character::utf8>>])
  end

  defp string(<<_byte, rest::binary>>, text, length, done),
    do: string(rest, text, length + 1, done)

  defp unescape(<<?u, digits::binary-size(4), rest::binary>>) do
    case {String.to_integer(digits, 16), rest} do
      {high, <<"\\u", low::binary-size(4), rest::binary>>} when high in 0xD800..0xDBFF ->
        <<character::utf16>> = <<high::16, String.to_integer(low, 16)::16>>
        {character, rest}

      single ->
        single
    end
  end

  defp unescape(<<byte, rest::binary>>) when byte in [?", ?\\, ?/], do: {byte, rest}
  defp unescape("n" <> rest), do: {?\n, rest}
  defp unescape("r" <> rest), do: {?\r, rest}
  defp unescape("t" <> rest), do: {?\t, rest}
  defp unescape("b" <> rest), do: {?\b, rest}
  defp unescape("f" <> rest), do: {?\f, rest}

  defp skip(<<byte, rest::binary>>) when byte in [?\s, ?\n, ?\r, ?\t], do: skip(rest)
  defp skip(rest), do: rest
end
