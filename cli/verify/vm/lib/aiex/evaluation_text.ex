defmodule Aiex.EvaluationText do
  @moduledoc """
  Writes the answer of an evaluation as text: values, pages, logs and SQL statements, each within
  a limit.
  """

  @compile {:no_warn_undefined, Phoenix.LiveViewTest}

  @value_bytes 12_000
  @list_bytes 6_000
  @entities %{
    "&lt;" => "<",
    "&gt;" => ">",
    "&quot;" => "\"",
    "&#39;" => "'",
    "&amp;" => "&",
    "&nbsp;" => " "
  }
  # What follows the name of a tag; a quoted value may contain `>`.
  @attributes ~S/(?:[^>"']++|"[^"]*+"|'[^']*+')*+>/

  @doc "Shows the value that the code returned."
  @spec value(term()) :: String.t()
  def value(value), do: value |> shown() |> cut(@value_bytes)

  defp shown({:ok, %{__struct__: Phoenix.LiveViewTest.View} = view, _html}), do: shown(view)

  defp shown(%{__struct__: Phoenix.LiveViewTest.View} = view),
    do: "LiveView #{inspect(view.module)}, as text:\n#{page(Phoenix.LiveViewTest.render(view))}"

  defp shown(%{__struct__: Plug.Conn, status: status} = conn) when status != nil do
    headers = Map.new(conn.resp_headers)
    {type, body} = {headers["content-type"] || "", IO.iodata_to_binary(conn.resp_body || "")}

    flash =
      for {kind, text} <- conn.assigns[:flash] || %{}, do: "\nflash #{kind}: #{inspect(text)}"

    cond do
      headers["location"] && status in 300..399 ->
        "HTTP #{status} to #{headers["location"]}#{flash}"

      not String.valid?(body) ->
        "HTTP #{status} #{type}, #{byte_size(body)} bytes"

      type =~ "html" ->
        "HTTP #{status}, as text (the HTML is in .resp_body):\n#{page(body)}"

      true ->
        "HTTP #{status} #{type}\n#{body}"
    end
  end

  defp shown(value),
    do:
      inspect(value,
        pretty: true,
        width: 110,
        limit: 500,
        printable_limit: @value_bytes,
        charlists: :as_lists
      )

  defp page(html) do
    html
    |> String.replace(~r/<!--.*?-->|<(script|style|svg)\b.*?<\/\1>/si, "")
    |> without_hidden()
    |> String.replace(~r/[ \t\r\n]+/, " ")
    |> String.replace(~r/<(?:td|th)\b#{@attributes}/i, " | ")
    |> String.replace(
      ~r/<\/?(?:p|div|br|li|tr|h[1-6]|title|table|form|option|dt)\b#{@attributes}/i,
      "\n"
    )
    |> String.replace(~r/<[!\/a-z]#{@attributes}/i, "")
    |> String.replace(Map.keys(@entities), &@entities[&1])
    |> String.replace(~r/ *\n[ \n]*/, "\n")
    |> String.replace(~r/ +/, " ")
    |> String.trim()
  end

  # Such as the error banners that every Phoenix layout has ready.
  defp without_hidden(html) do
    ~r/<\/?[a-z]#{@attributes}/i
    |> Regex.split(html, include_captures: true)
    |> Enum.flat_map_reduce([], fn part, open ->
      case {tag(part), open} do
        {{:start, name}, []} -> if hidden?(part), do: {[], [name]}, else: {[part], []}
        {_, []} -> {[part], []}
        {{:start, name}, [name | _]} -> {[], [name | open]}
        {{:end, name}, [name | outer]} -> {[], outer}
        _ -> {[], open}
      end
    end)
    |> case do
      {shown, []} -> Enum.join(shown)
      {_, _never_closed} -> html
    end
  end

  defp tag(part) do
    case Regex.run(~r/^<(\/?)([a-z][\w-]*)/i, part) do
      [_, "/", name] -> {:end, name}
      [_, "", name] when name not in ~w(input img br hr link meta source) -> {:start, name}
      _ -> nil
    end
  end

  defp hidden?(tag), do: String.replace(tag, ~r/"[^"]*"|'[^']*'/, "") =~ ~r/\shidden[\s=>]/

  @doc "Shows an error, with only the frames above the evaluated code."
  @spec error(term(), term(), Exception.stacktrace()) :: String.t()
  def error(kind, reason, stack),
    do: cut(Exception.format(kind, reason, frames(stack)), @value_bytes)

  @doc "Returns the frames above the evaluated code."
  @spec frames(Exception.stacktrace()) :: Exception.stacktrace()
  def frames(stack),
    do:
      Enum.take_while(
        stack,
        &(elem(&1, 0) not in [Aiex.Evaluation | Aiex.PrivateApi.names(:test_runner)])
      )

  @doc "Shortens a long list of columns, which would hide the rest of a statement."
  @spec statement(String.t()) :: String.t()
  def statement(sql),
    do: String.replace(sql, ~r/((?:\w+\."\w+", ){2})(?:\w+\."\w+", ){2,}/, "\\1…, ")

  @doc "Shows texts under a heading, each with how often it occurred."
  @spec list(String.t(), [{String.t(), pos_integer()}]) :: iodata()
  def list(_heading, []), do: []

  def list(heading, counted) do
    total = Enum.sum(for {_, count} <- counted, do: count)
    lines = Enum.map_join(counted, "\n", fn {text, count} -> "#{count}× #{text}" end)
    "\n\n#{heading} (#{total}):\n#{cut(lines, @list_bytes)}"
  end

  @doc "Shortens a text to about `limit` bytes."
  @spec cut(String.t(), pos_integer()) :: String.t()
  def cut(text, limit) when byte_size(text) <= limit, do: String.trim_trailing(text)

  def cut(text, limit) do
    whole =
      with {:incomplete, whole, _} <- :unicode.characters_to_binary(binary_part(text, 0, limit)),
           do: whole

    if(is_binary(whole), do: whole, else: binary_part(text, 0, limit)) <>
      " [cut at #{limit} bytes]"
  end
end
