# Looks for calls that run what no call before them did: arguments are changed a little, again and again, and those that lead
# somewhere new are changed further. What is found is made as simple as it can be, and tried once more as it will be written.
# In the end the fewest calls are told that run all that was reached, and then some that take other ways through it.
#
# An argument is a value and how it is written: `nil` for what `Probe.written/1` writes, a text, or a call as a list.
defmodule Aiex.Search do
  @moduledoc false
  @compile {:no_warn_undefined, :cover}
  alias Aiex.Probe
  import Aiex.Variations

  @module <module>
  @budget_ms 6_000
  @call_limit_ms 500
  # A function is left after so many calls that took longer.
  @late_max 3
  # Tries of a function before it is the next one's turn, and those without anything new after which it is left.
  @turn 50
  @patience 12_000
  # Calls of one function that are kept because they run something new, and because they take another way.
  @new_max 60
  @ways_max 6
  @simpler_max 40
  @corpus_max 40
  @alike_max 120
  @text_limit_bytes 200
  @value_limit_bytes value_limit_bytes()
  @number_max number_max()

  # {function, name, calls that tests make already, calls to begin with, values for each argument,
  # how many of the calls to begin with are told whatever they run}
  def subjects do
    [
<searches>
    ]
  end

  # What the module and its documentation are written with.
  def words do
    [
<words>
    ]
  end

  def run(slow) do
    subjects = Enum.reject(subjects(), &(elem(&1, 0) in slow))

    if subjects != [] do
      Aiex.LineCoverage.start()
      Aiex.LineCoverage.instrument(@module)
      :rand.seed(:exsss, {1, 2, 3})

      # `run`: by calls that can be told, or that tests make already; `seen`: by any call.
      state = %{
        deadline: now() + @budget_ms,
        run: MapSet.new(),
        seen: MapSet.new(),
        found: [],
        pool: pool(arguments(words()))
      }

      {subjects, state} = Enum.map_reduce(subjects, state, &begin/2)
      subjects |> rounds(state) |> Enum.reverse() |> tell_all()
    end
  end

  defp begin({function, name, known, rows, columns, telling}, state) do
    subject = %{
      function: function,
      name: name,
      columns: Enum.map(columns, &arguments/1),
      corpus: [],
      ways: MapSet.new(),
      kept: 0,
      late: 0,
      idle: 0
    }

    found = Enum.reduce(known, {subject, state}, &try_row(&1, &2, :known))
    {first, rows} = Enum.split(rows, telling)
    found = Enum.reduce(first, found, &try_row(&1, &2, :telling))
    Enum.reduce(rows, found, &try_row(&1, &2, :given))
  end

  defp try_row(row, {subject, state}, origin) do
    arguments = if over?(state) or subject.late == @late_max, do: [], else: arguments(row)
    if length(arguments) == length(row), do: try_call(subject, state, arguments, origin), else: {subject, state}
  end

  # Gives what was found, the last first.
  defp rounds(subjects, state) do
    open = Enum.filter(subjects, &(&1.columns != [] and &1.late < @late_max and &1.idle < @patience and &1.kept < @new_max))

    if open == [] or over?(state) do
      state.found
    else
      {open, state} = Enum.map_reduce(open, state, &turn/2)
      rounds(open, state)
    end
  end

  defp over?(state), do: now() > state.deadline or Probe.stuck?()

  defp turn(subject, state) do
    Enum.reduce_while(1..@turn, {subject, state}, fn _, {subject, state} ->
      next = try_call(subject, state, changed(subject, state.pool), :made)
      if over?(state) or elem(next, 0).late == @late_max, do: {:halt, next}, else: {:cont, next}
    end)
  end

  defp try_call(subject, state, arguments, origin) do
    {outcome, way} = call(subject.name, arguments)
    new = MapSet.difference(way, state.run)
    is_first = way not in subject.ways

    cond do
      outcome == :late ->
        {%{subject | late: subject.late + 1}, state}

      origin == :telling and outcome != :useless ->
        subject = %{subject | ways: MapSet.put(subject.ways, way)}
        fields = fields(subject, arguments)
        {subject, state} = if fields, do: keep(subject, state, fields, way), else: {subject, state}
        learn(subject, state, arguments, way, outcome)

      outcome == :useless or not is_first ->
        learn(subject, state, arguments, way)

      origin == :known ->
        learn(subject, %{state | run: MapSet.union(state.run, way)}, arguments, way, outcome)

      MapSet.size(new) > 0 or subject.kept < @ways_max ->
        {arguments, simple} = if origin == :made, do: simpler(subject.name, arguments, new, way), else: {arguments, way}
        fields = if simple not in subject.ways, do: fields(subject, arguments)
        subject = %{subject | ways: MapSet.union(subject.ways, MapSet.new([way, simple]))}
        {subject, state} = if fields, do: keep(subject, state, fields, simple), else: {subject, state}
        learn(subject, state, arguments, simple, outcome)

      true ->
        learn(subject, state, arguments, way, outcome)
    end
  end

  defp keep(subject, state, fields, way) do
    found = %{function: subject.function, fields: fields, way: way}
    {%{subject | kept: subject.kept + 1}, %{state | run: MapSet.union(state.run, way), found: [found | state.found]}}
  end

  # What leads somewhere new is changed further, and what it gives may be an argument of others.
  defp learn(subject, state, arguments, way, outcome \\ :useless) do
    if MapSet.subset?(way, state.seen) do
      {%{subject | idle: subject.idle + 1}, state}
    else
      pool =
        case outcome do
          {:value, value} -> add(state.pool, result(value, subject.name, arguments))
          _ -> state.pool
        end

      subject = %{subject | corpus: Enum.take([arguments | subject.corpus], @corpus_max), idle: 0}
      {subject, %{state | seen: MapSet.union(state.seen, way), pool: pool}}
    end
  end

  # `:useless`: an exception that only says that the input makes no sense.
  defp call(name, arguments) do
    values = Enum.map(arguments, &elem(&1, 0))
    clear()

    case Probe.alone(fn -> Probe.quietly(fn -> reach(name, values) end) end, @call_limit_ms) do
      {:value, value} -> {{:value, value}, way()}
      {"raised", _, true} -> {:raised, way()}
      {"timed_out", _, _} -> {:late, MapSet.new()}
      _ -> {:useless, way()}
    end
  end

  # What is large is no argument for another call, and takes its time to look at.
  defp reach(name, values) do
    value = apply(@module, name, values)
    Probe.taken(value)
    if :erlang.external_size(value) <= @value_limit_bytes, do: value
  end

  # The counters of `:cover` are read directly where they are to be found: asking for its report takes a hundred times longer.
  defp clear do
    case :persistent_term.get({:cover, @module}, nil) do
      nil -> :cover.reset(@module)
      counters -> for place <- 1..:counters.info(counters).size, do: :counters.put(counters, place, 0)
    end
  end

  defp way do
    case :persistent_term.get({:cover, @module}, nil) do
      nil ->
        with {:ok, counts} <- :cover.analyse(@module, :calls, :line) do
          for {{_, line}, count} <- counts, count > 0, into: MapSet.new(), do: line
        else
          _ -> MapSet.new()
        end

      counters ->
        for place <- 1..:counters.info(counters).size, :counters.get(counters, place) > 0, into: MapSet.new(), do: place
    end
  end

  # What is told of a call, if it can be: as it will be written, it does the same each time.
  defp fields(subject, arguments) do
    written = Enum.map(arguments, &written/1)
    source = source([to_string(subject.name) | written])
    fields = if byte_size(source) <= @text_limit_bytes * 2, do: source |> Probe.attempt() |> Probe.fields(source), else: []
    taken = if fields[:readable] == false and fields[:shape] != "%{}", do: taken(source)

    cond do
      fields[:bound] -> [call: []] ++ fields
      taken != nil -> [call: written, taken: Probe.taken()] ++ taken
      fields[:deliberate] || (fields[:stable] && (fields[:readable] || fields[:shape])) -> [call: written] ++ fields
      true -> nil
    end
  end

  # The first values of a long list, or of what makes them one by one; where they are random, that there are some.
  defp taken(source) do
    source = "Enum.take(#{source}, #{Probe.taken()})"
    fields = source |> Probe.attempt() |> Probe.fields(source)

    cond do
      fields[:outcome] != "value" or fields[:text] == "[]" -> nil
      fields[:stable] && fields[:readable] -> fields
      true -> [outcome: "value", text: "", stable: true, readable: false, shape: "[_ | _]"]
    end
  end

  # Those that run most come first, then those go that the others make needless; what room is left is for other ways.
  defp tell_all(found) do
    lines = lines()
    found = for call <- found, do: %{call | way: MapSet.new(call.way, &Map.get(lines, &1, &1))}
    all = found |> Enum.with_index() |> Enum.sort_by(fn {call, place} -> {-MapSet.size(call.way), place} end)
    {chosen, others, _} = Enum.reduce(all, {[], [], MapSet.new()}, &choose/2)
    {needed, needless, _} = Enum.reduce(chosen, {[], [], MapSet.new()}, &choose/2)
    rest = Enum.sort_by(others ++ needless, &elem(&1, 1))
    by_turns = rest |> Enum.group_by(&elem(&1, 0).function) |> Enum.flat_map(fn {_, own} -> Enum.with_index(own) end)
    others = for {call, _turn} <- Enum.sort_by(by_turns, fn {{_, place}, turn} -> {turn, place} end), do: call

    Enum.reduce_while(Enum.sort_by(needed, &elem(&1, 1)) ++ others, %{}, fn {call, _place}, numbers ->
      number = Map.get(numbers, call.function, 0) + 1
      Probe.report("#{call.function} call #{number}", call.fields)
      if Probe.full?(), do: {:halt, numbers}, else: {:cont, Map.put(numbers, call.function, number)}
    end)
  end

  # The line that each counter belongs to, where it is to be found.
  defp lines do
    for {{:bump, @module, _, _, _, line}, place} <- :ets.tab2list(:cover_internal_mapping_table), into: %{}, do: {place, line}
  rescue
    _ -> %{}
  end

  defp choose({%{way: way}, _} = call, {chosen, others, run}) do
    if MapSet.subset?(way, run),
      do: {chosen, [call | others], run},
      else: {[call | chosen], others, MapSet.union(run, way)}
  end

  # Tries smaller arguments as long as they run what is new.
  defp simpler(name, arguments, new, way) do
    places = 0..(length(arguments) - 1)//1

    {_, arguments, way} =
      Enum.reduce(places, {@simpler_max, arguments, way}, fn place, {left, arguments, way} ->
        simpler(name, arguments, place, new, way, left)
      end)

    {arguments, way}
  end

  defp simpler(name, arguments, place, new, way, left) do
    {value, written} = Enum.at(arguments, place)

    candidates =
      if written == nil and MapSet.size(new) > 0, do: value |> smaller() |> Enum.uniq() |> Enum.take(left), else: []

    found =
      Enum.reduce_while(candidates, left, fn candidate, left ->
        changed = List.replace_at(arguments, place, {candidate, nil})

        case call(name, changed) do
          {outcome, way} when outcome not in [:useless, :late] ->
            if MapSet.subset?(new, way), do: {:halt, {left - 1, changed, way}}, else: {:cont, left - 1}

          _ ->
            {:cont, left - 1}
        end
      end)

    case found do
      {left, arguments, way} -> simpler(name, arguments, place, new, way, left)
      left -> {left, arguments, way}
    end
  end

  defp pool(words) do
    common =
      ~w|1.5 [1,2] %{"a"=>1} {:ok,1} ~c"text" <<255>> 1..3 ~r/a+/ MapSet.new([1,2])| ++
        ~w|~D[2024-02-29] ~T[23:59:59] ~N[2024-02-29T23:59:59] ~U[2024-02-29T23:59:59Z]|

    functions = ["&Function.identity/1", "&is_binary/1", "&is_nil/1", "&{&1, &2}", "&Kernel.==/2", "&{&1, &2, &3}"]
    common = arguments(common ++ ["[a: 1]" | functions])
    Enum.reduce(Enum.reverse(words) ++ common, %{atom: [{nil, nil}, {true, nil}]}, &add(&2, &1))
  end

  defp add(pool, nil), do: pool
  defp add(pool, {number, _}) when is_number(number) and abs(number) > @number_max, do: pool

  defp add(pool, {value, _} = argument) do
    Map.update(pool, kind(value), [argument], fn alike -> Enum.take([argument | alike -- [argument]], @alike_max) end)
  end

  # Those that can be read.
  defp arguments(sources) do
    for source <- sources, {:value, value} <- [Probe.alone(fn -> Probe.quietly(fn -> Probe.read(source) end) end, 1_000)] do
      {value, if(is_function(value) or String.starts_with?(source, "~c"), do: source)}
    end
  end

  defp result(value, name, arguments) do
    text = Probe.written(value)

    cond do
      byte_size(text) <= @text_limit_bytes and Probe.readable?(text, value) -> {value, nil}
      Enum.any?(arguments, &is_list(elem(&1, 1))) -> nil
      is_struct(value) or is_function(value) or is_tuple(value) -> {value, [to_string(name) | Enum.map(arguments, &written/1)]}
      true -> nil
    end
  end

  defp written({value, nil}), do: Probe.written(value)
  defp written({_, written}), do: written

  defp source([name | arguments]), do: "#{inspect(@module)}.#{name}(#{Enum.map_join(arguments, ", ", &source/1)})"
  defp source(text) when is_binary(text), do: text

  defp now, do: System.monotonic_time(:millisecond)
end
