# What a function that uses the database is called with, and which rows are there when it is.
#
# A choice has the `steps` it needs, `words` for the name of a test, and an argument its `source`.
defmodule Aiex.Arguments do
  @moduledoc false
  alias Aiex.{Attempt, Attributes, Fixtures, Schemas}

  @variants_max 10
  @values_max 4
  # As a limit it cuts nothing off, and as a time it is not over while a test runs.
  @ample "5_000"

  # The choices for a parameter, the likeliest first.
  def of(parameter, subject) do
    name = parameter.name
    struct = parameter.struct || named(name, subject.schemas) || Fixtures.named(name)
    one = String.replace_suffix(name, "s", "")
    several = named(one, subject.schemas) || Fixtures.named(one)

    literals =
      for source <- parameter.values,
          not may_be_key?(source, subject),
          do: choice(source, [], source)

    choices =
      cond do
        struct -> of_row(struct, &[{&1, nil}])
        several -> of_row(several, &[{"[#{&1}]", nil}]) ++ [choice("[]", [], "none")]
        name == "repo" -> [choice(inspect(Attempt.repo()))]
        name in ~w(query queryable schema) -> Enum.map(subject.schemas, &choice(inspect(&1)))
        name =~ ~r/(^|_)(attrs|attributes|params|changes)$/ -> attributes(name, subject)
        name in ~w(opts options filters criteria) -> options(subject)
        name =~ ~r/(^|_)ids?$/ -> keys(name, subject)
        (own = fields(name, subject)) != [] -> own ++ literals
        true -> guesses(literals, subject)
      end

    Enum.uniq_by(if(choices == [], do: literals, else: choices), &{&1.source, &1.steps})
  end

  # Whether a row has the id 1 is up to the database.
  defp may_be_key?(source, subject) do
    source =~ ~r/[1-9]/ and Enum.any?(subject.mentions.atoms, &("#{&1}" =~ ~r/(^|_)id$|^get!?$/))
  end

  defp choice(source, steps \\ [], words \\ nil),
    do: %{source: source, steps: steps, words: words}

  defp named(name, schemas), do: Enum.find(schemas, &(Schemas.variable(&1) == name))

  # Choices that are made of the variable of a struct; none where there is no way to make it.
  defp of_row(struct, choices) do
    for [_ | _] = steps <- [Fixtures.steps(struct)],
        {source, words} <- choices.(Schemas.variable(struct)),
        do: choice(source, steps, words)
  end

  # Parameters come from a form, with strings as keys.
  defp attributes(name, subject) do
    for schema <- Enum.take(subject.schemas, 2),
        {fields, steps, words} <- Attributes.of(schema, subject.mentions) do
      pairs =
        if name =~ "params",
          do: Enum.map_join(fields, ", ", fn {key, source} -> ~s("#{key}" => #{source}) end),
          else: Schemas.pairs(fields)

      if fields == [],
        do: choice("%{}", [], words),
        else: choice(name, steps ++ [{name, "%{#{pairs}}"}], words)
    end
  end

  defp options(subject) do
    keys = subject.mentions.options
    all = "[#{Schemas.pairs(for key <- keys, do: {key, @ample})}]"

    filters =
      for key <- keys, value <- fields(Atom.to_string(key), subject) do
        %{value | source: "[#{key}: #{value.source}]"}
      end

    repo = "[repo: #{inspect(Attempt.repo())}]"
    [choice("[]")] ++ filters ++ [choice(all), choice(repo)]
  end

  defp keys(name, subject) do
    owner = String.replace(name, ~r/_?ids?$/, "")
    parents = for schema <- subject.schemas, {_, parent, _} <- Schemas.parents(schema), do: parent
    schema = named(owner, subject.schemas ++ parents) || Fixtures.named(owner)
    wrap = if String.ends_with?(name, "s"), do: &"[#{&1}]", else: & &1

    own =
      for schema <- if(schema, do: [schema], else: Enum.take(subject.schemas, 2)),
          Schemas.table?(schema) and Schemas.key(schema) != nil do
        of_row(schema, &[{wrap.("#{&1}.#{Schemas.key(schema)}"), "its #{name}"}]) ++
          [choice(wrap.(Schemas.missing_key(schema)), [], "an unknown #{name}")]
      end

    # `external_id` is a field like any other.
    plain = if schema == nil and owner != "", do: fields(name, subject), else: []
    plain ++ List.flatten(own)
  end

  # The value that a row has in the field of this name, and others.
  defp fields(name, subject) do
    for schema <- subject.schemas,
        field <- schema.__schema__(:fields),
        Atom.to_string(field) == name,
        choice <- of_field(schema, field, subject),
        do: choice
  end

  defp of_field(schema, field, subject) do
    own = if Schemas.moment_field?(schema, field), do: [], else: [field]

    of_row(schema, fn row -> for field <- own, do: {"#{row}.#{field}", "its #{field}"} end) ++
      for source <- values(schema, field, subject), do: choice(source, [], "#{field} #{source}")
  end

  # A parameter without a telling name is likely compared with a field that the code reads.
  defp guesses(literals, subject) do
    read = for schema <- subject.schemas, field <- read(schema, subject), do: {schema, field}

    near =
      for {schema, field} <- read, Schemas.type(schema, field) == :integer do
        of_row(schema, fn row ->
          for {step, words} <- [{" + 1", "more"}, {" - 1", "less"}],
              do: {"#{row}.#{field}#{step}", "#{words} than its #{field}"}
        end)
      end

    compared = Enum.flat_map(read, fn {schema, field} -> of_field(schema, field, subject) end)
    whole = &[{&1, nil}, {"[#{&1}]", nil}, {"#{&1}.id", "its id"}]
    rows = subject.schemas |> Enum.take(1) |> Enum.flat_map(&of_row(&1, whole))
    {first, rest} = Enum.split(compared, 1)

    Enum.take(literals, 1) ++
      first ++ List.flatten(near) ++ Enum.drop(literals, 1) ++ rest ++ rows
  end

  # The fields of the schema that the code reads, matches or sets.
  def read(schema, subject) do
    for field <- subject.mentions.fields,
        field in schema.__schema__(:fields) and not Schemas.assigned?(schema, field),
        do: field
  end

  # Those of the function, then those of its module, then those of the type.
  defp values(schema, field, subject) do
    written = Keyword.get_values(subject.mentions.values ++ subject.module_values, field)
    (written ++ Schemas.samples(schema, field)) |> Enum.uniq() |> Enum.take(@values_max)
  end

  # The rows that are there beside those of the arguments, the usual ones first. A step of
  # theirs takes the place of an argument's step for the same variable.
  def rows(%{schemas: []}, _columns), do: [choice(nil)]

  def rows(%{schemas: [schema | others]} = subject, columns) do
    name = Schemas.variable(schema)
    wanted = for [first | _] <- columns, {variable, _} <- first.steps, do: variable
    {links, before} = links(schema, wanted)
    row = &Fixtures.steps(schema, links ++ &1, before)
    usual = row.([]) || Fixtures.steps(schema) || []

    variants =
      for fields <- variants(schema, subject), [_ | _] = steps <- [row.(fields)] do
        choice(nil, steps, variant(name, fields))
      end

    beside =
      for other <- Enum.take(others, 2), [_ | _] = steps <- [Fixtures.steps(other)] do
        choice(nil, usual ++ steps, "#{name} and #{Schemas.variable(other)}")
      end

    [choice(nil, usual)] ++
      second(schema, usual, wanted) ++ variants ++ beside ++ [choice(nil, [], "no #{name}")]
  end

  defp variant(_name, [{field, source}]) when byte_size(source) <= 20, do: "#{field} #{source}"
  defp variant(name, fields), do: "the #{name}'s #{Enum.join(Keyword.keys(fields), ", ")} set"

  # Where an argument is the parent of the row, the row belongs to it.
  defp links(schema, wanted) do
    links =
      for {_, parent, _} = link <- Schemas.parents(schema),
          parent != schema and Schemas.variable(parent) in wanted,
          {_, _} = link <- [Fixtures.link(link)],
          do: link

    {Enum.map(links, &elem(&1, 0)), Enum.flat_map(links, &elem(&1, 1))}
  end

  # A row that the call is not about, with parents of its own where an argument is the first one's.
  defp second(schema, usual, wanted) do
    for [_ | _] = steps <- [Fixtures.steps(schema)] do
      {before, [{name, source}]} = Enum.split(steps, -1)

      parents =
        for {parent, _} = step <- before, parent in wanted, source =~ "#{parent}.", do: step

      source =
        Enum.reduce(
          parents,
          source,
          &String.replace(&2, " #{elem(&1, 0)}.", " other_#{elem(&1, 0)}.")
        )

      {first, own} = Enum.split(usual, -1)
      others = for {parent, source} <- parents, do: {"other_#{parent}", source}
      steps = Enum.uniq(first ++ before) ++ others ++ own ++ [{"other_#{name}", source}]
      choice(nil, steps, "another #{name}")
    end
  end

  # All the fields that the code reads at once, as a query may ask for all; then one at a time.
  defp variants(schema, subject) do
    columns =
      for field <- read(schema, subject),
          [_ | _] = values <- [values(schema, field, subject)],
          do: Enum.map(values, &{field, &1})

    together = if length(columns) > 1, do: [Enum.map(columns, &hd/1)], else: []
    single = for column <- columns, {pair, turn} <- Enum.with_index(column), do: {turn, [pair]}
    single = single |> Enum.sort_by(&elem(&1, 0)) |> Enum.map(&elem(&1, 1))
    Enum.take(together ++ single, @variants_max)
  end
end
