# Scenarios as they will stand in the test file: short names, the directives that these need, and
# the layout of the formatter.
defmodule Aiex.TestSource do
  @moduledoc false
  alias Aiex.Attempt

  # The formatter's width, less the margin of a test's body in a `describe`.
  @width 98 - 6

  # By full name, its short form and the directive that allows it, if the template has none.
  # `modules` may get an alias and `calls` an import; of two that would be written alike, the first.
  def names(module, modules, calls) do
    environment = Attempt.environment()

    aliases =
      for other <- Enum.uniq_by([module | modules], &last/1),
          short = Module.concat([last(other)]),
          given <- [environment.aliases[short]],
          other == module or given == other or (given == nil and not Code.ensure_loaded?(short)) do
        directive = if other != module and given == nil, do: "alias #{inspect(other)}"
        {inspect(other), {last(other), directive}}
      end

    imports =
      for {_, [{call, owner, name}]} <- Enum.group_by(owners(calls), &elem(&1, 2)),
          imported = environment.functions ++ environment.macros,
          sources =
            for({source, all} <- imported, Keyword.has_key?(all, name), do: inspect(source)),
          sources in [[], [owner]],
          do: {call, {"#{name}", if(sources == [], do: "import #{owner}")}}

    Map.new(aliases ++ imports)
  end

  defp owners(calls) do
    for call <- Enum.uniq(calls) do
      {name, owner} = call |> String.split(".") |> List.pop_at(-1)
      {call, Enum.join(owner, "."), String.to_atom(name)}
    end
  end

  defp last(module), do: module |> Module.split() |> List.last()

  # Gives the body and its directives.
  def write(steps, lines, names) do
    text = Enum.join(made(steps, lines), "\n") <> "\n\n" <> Enum.join(lines, "\n")
    # A text, which stays as it is, or a module with the function that follows it.
    name = ~r/"(?:\\.|[^"\\])*"|(?<![\w.:])([A-Z]\w*(?:\.[A-Z]\w*)*)(\.[a-z_]\w*[!?]?)?/
    directives = for found <- Regex.scan(name, text), do: elem(shortened(found, names), 1)
    text = Regex.replace(name, text, &elem(shortened([&1, &2, &3], names), 0))
    body = text |> Code.format_string!(line_length: @width) |> IO.iodata_to_binary()
    {body, directives |> Enum.reject(&is_nil/1) |> Enum.uniq()}
  end

  defp shortened([whole | parts], names) do
    module = List.first(parts)

    case names do
      %{^whole => short} -> short
      %{^module => {short, directive}} -> {String.replace_prefix(whole, module, short), directive}
      _ -> {whole, nil}
    end
  end

  # A variable that nothing reads would draw a warning.
  defp made([], _lines), do: []

  defp made([{name, source} | rest], lines) do
    step =
      if read?(name, Enum.map(rest, &elem(&1, 1)) ++ lines),
        do: "#{name} = #{source}",
        else: source

    [step | made(rest, lines)]
  end

  def read?(name, sources) do
    quoted = sources |> Enum.join("\n") |> Code.string_to_quoted!()
    variable = String.to_atom(name)
    Enum.any?(Macro.prewalker(quoted), &match?({^variable, _, nil}, &1))
  end
end
