# How a test comes by a row or another struct: from the project's fixtures and factories, each
# tried to see what it makes, or else from the repo. Everything is given as steps of a scenario.
defmodule Aiex.Fixtures do
  @moduledoc false
  alias Aiex.{Attempt, Schemas}

  # A fixture may need what another one makes, which may need a third.
  @rounds 3
  @attributes ~w(attrs attributes args params overrides)

  def discover(fixtures) do
    Process.put(__MODULE__, %{})
    Enum.reduce(1..@rounds, fixtures, fn _, open -> Enum.reject(open, &try_fixture/1) end)
  end

  # False while something that it needs is missing.
  defp try_fixture(fixture) do
    given = Enum.map(fixture.parameters, &argument/1)

    if Enum.all?(given) do
      steps = given |> Enum.flat_map(&elem(&1, 1)) |> Enum.uniq()
      arguments = Enum.map(given, &elem(&1, 0))
      source = &call(fixture, arguments, &1)
      with %{} = maker <- maker(steps, source), do: register(maker)
      true
    end
  end

  defp argument(%{values: [value | _]}), do: {value, []}
  defp argument(%{name: name}) when name in @attributes, do: {"%{}", []}

  defp argument(%{name: name, struct: struct}) do
    struct = struct || named(name)
    if struct && makers()[struct], do: {Schemas.variable(struct), steps(struct)}
  end

  # The ways to write the call with some fields set.
  defp call(fixture, arguments, []), do: ["#{fixture.call}(#{Enum.join(arguments, ", ")})"]

  defp call(fixture, arguments, fields) do
    pairs = Schemas.pairs(fields)
    leading = if fixture.takes_more, do: arguments, else: Enum.drop(arguments, -1)

    if fixture.takes_more or List.last(arguments) == "%{}",
      do: Enum.flat_map([pairs, "%{#{pairs}}"], &call(fixture, leading ++ [&1], [])),
      else: []
  end

  # Made twice, to tell the values that the fixture chooses anew each time.
  defp maker(steps, source) do
    make = fn -> Attempt.bind(steps ++ [{"made", hd(source.([]))}])[:made] end

    with {:ok, %struct{} = first} <- Attempt.inside(make, 1),
         {:ok, %^struct{} = second} <- Attempt.inside(make, 2),
         true <- Schemas.row?(first) or not Schemas.table?(struct) do
      %{struct: struct, steps: steps, source: source, samples: [first, second]}
    else
      _ -> nil
    end
  end

  # `user_fixture` is the plain way to a user, not `admin_user_fixture`.
  defp register(maker) do
    plainness = &{length(&1.steps), byte_size(hd(&1.source.([])))}
    best = Enum.min_by(List.wrap(makers()[maker.struct]) ++ [maker], plainness)
    Process.put(__MODULE__, Map.put(makers(), maker.struct, best))
    best
  end

  defp makers, do: Process.get(__MODULE__)

  # The struct that fixtures make for a variable of this name.
  def named(name), do: makers() |> Map.keys() |> Enum.find(&(Schemas.variable(&1) == name))

  def samples(struct), do: Map.get(find(struct) || %{}, :samples, [])

  defp find(struct) do
    makers()[struct] || once({:made, struct}, fn -> without_fixture(struct) end)
  end

  defp without_fixture(struct) do
    cond do
      Schemas.table?(struct) ->
        parents = Schemas.parents(struct)
        # With no more than the table asks for.
        linked = Enum.uniq([[] | Enum.map(parents, &[&1])] ++ [parents])
        ways = for moments? <- [false, true], parents <- linked, do: {parents, moments?}
        Enum.find_value(ways, fn {parents, moments?} -> inserted(struct, parents, moments?) end)

      Code.ensure_loaded?(struct) and function_exported?(struct, :__struct__, 0) ->
        repo = if is_map_key(struct.__struct__(), :repo), do: "repo: #{inspect(Attempt.repo())}"
        maker([], fn _ -> ["%#{inspect(struct)}{#{repo}}"] end)

      true ->
        nil
    end
  end

  defp inserted(schema, parents, moments?) do
    links = Enum.flat_map(parents, &List.wrap(link(&1)))

    own =
      for field <- Schemas.fields(schema) -- Schemas.virtual(schema),
          Map.fetch!(schema.__struct__(), field) == nil and not Schemas.assigned?(schema, field),
          moments? or not Schemas.moment_field?(schema, field),
          [sample | _] <- [Schemas.samples(schema, field)],
          do: {field, sample}

    maker(Enum.flat_map(links, &elem(&1, 1)), fn fields ->
      pairs = Schemas.pairs(Keyword.merge(own ++ Enum.map(links, &elem(&1, 0)), fields))
      ["#{inspect(Attempt.repo())}.insert!(%#{inspect(schema)}{#{pairs}})"]
    end)
  end

  # The foreign key with its source, and the steps that make the row it points to.
  def link({field, parent, key}) do
    with [_ | _] = steps <- steps(parent),
         do: {{field, "#{Schemas.variable(parent)}.#{key}"}, steps}
  end

  # The last step binds the struct's variable. Nothing where it cannot be made with these fields.
  def steps(struct, fields \\ [], before \\ []) do
    with %{} = maker <- find(struct) do
      once({:steps, struct, fields}, fn ->
        before = Enum.uniq(before ++ maker.steps)

        ways =
          for source <- ways(maker, fields), do: before ++ [{Schemas.variable(struct), source}]

        Enum.find(ways, &(fields == [] or sets?(&1, struct, fields)))
      end)
    end
  end

  defp ways(maker, []), do: maker.source.([])

  defp ways(maker, fields) do
    change = "Ecto.Changeset.change(#{Schemas.pairs(fields)})"
    updated = "#{hd(maker.source.([]))} |> #{change} |> #{inspect(Attempt.repo())}.update!()"
    maker.source.(fields) ++ [updated]
  end

  defp sets?(steps, struct, fields) do
    checks =
      for {field, source} <- fields, do: "#{Schemas.variable(struct)}.#{field} == #{source}"

    check = fn -> checks |> Enum.join(" and ") |> Attempt.evaluate(Attempt.bind(steps)) end
    match?({:ok, {true, _}}, Attempt.inside(check))
  end

  # Whoever asks while the answer is being found gets none: schemas may belong to each other.
  defp once(key, find) do
    case Process.get({__MODULE__, key}) do
      {:found, value} ->
        value

      nil ->
        Process.put({__MODULE__, key}, {:found, nil})
        value = find.()
        Process.put({__MODULE__, key}, {:found, value})
        value
    end
  end
end
