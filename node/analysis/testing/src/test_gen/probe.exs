# Tries calls and prints what happened, one JSON object per line. Needs nothing but what ships with Elixir 1.14 and later.
defmodule Aiex.Probe do
  @moduledoc false
  import Aiex.Message.JSON, only: [encode: 1]

  @time_limit_ms 1_000
  @end_limit_ms 2_000
  @heap_limit_words 16_000_000
  @text_limit_bytes 800
  @output_limit_bytes 36_000
  # Longer values are shown by their shape, too.
  @brief_bytes 400
  @shape_limit_bytes 70
  @start_chars 30
  @taken 5
  # What is random has few chances to look as if it were not. Each time the clock is a season, two weekdays and a quarter of
  # a day further, where it can be moved.
  @repeats 3
  @ahead_s 93 * 86_400 + 19_800

  def doctests do
    [
<doctests>
    ]
  end

  # Calls of which only counts that they give a value: {id, function, expressions}.
  def rows do
    [
<rows>
    ]
  end

  # Calls whose value is shown: {id, function, expression}.
  def calls do
    [
<calls>
    ]
  end

  def compile({id, options}, number) do
    source = """
    defmodule Aiex.ProbeDoctest#{number}Test do
      use ExUnit.Case
      doctest <module>, #{options}
    end
    """

    try do
      Code.compile_string(source)
      report(id, outcome: "compiled")
    rescue
      error -> report(id, outcome: "raised", text: inspect(error.__struct__))
    catch
      _, _ -> report(id, outcome: "raised", text: "exit")
    end
  end

  # A function that once took too long is not called again; nothing is called that could not be reported.
  def try_rows({id, function, sources}, slow) do
    if full?() or stuck?() do
      slow
    else
      {letters, slow} =
        Enum.map_reduce(sources, slow, fn source, slow ->
          outcome = if function in slow, do: "timed_out", else: source |> attempt() |> outcome()
          {String.first(outcome), note(slow, function, outcome)}
        end)

      report(id, rows: Enum.join(letters))
      slow
    end
  end

  def try_call({id, function, source}, slow) do
    cond do
      full?() or stuck?() ->
        slow

      function in slow ->
        report(id, outcome: "timed_out")
        slow

      true ->
        found = attempt(source)
        report(id, fields(found, source))
        note(slow, function, outcome(found))
    end
  end

  defp note(slow, function, "timed_out"), do: [function | slow]
  defp note(slow, _function, _outcome), do: slow

  defp outcome({:value, _, _, _}), do: "value"
  defp outcome({outcome, _, _}), do: outcome

  def fields(found, source) do
    {told, shape} = if elem(found, 0) == :value, do: {elem(found, 1), elem(found, 3)}, else: {"", ""}

    if Enum.any?([source, told, shape], &is_of_here?/1),
      do: [outcome: "value", stable: false, readable: false, bound: true],
      else: fields_of(found, source)
  end

  defp fields_of({:value, text, readable, shape} = found, source) do
    shape = if shape == "", do: [], else: [shape: shape]
    stable = Enum.all?(1..@repeats, fn number -> later(number, fn -> attempt(source) == found end) end)
    [outcome: "value", text: text, stable: stable, readable: readable] ++ shape
  end

  defp fields_of({outcome, text, deliberate}, _source), do: [outcome: outcome, text: text, deliberate: deliberate]

  def later(number, work) do
    case System.get_env("AIEX_CLOCK") do
      nil ->
        work.()

      clock ->
        set(clock, number * @ahead_s)
        result = work.()
        set(clock, 0)
        result
    end
  end

  # Lets time pass at once, where the clock can be moved.
  def pause(seconds) do
    with clock when clock != nil and seconds > 0 <- System.get_env("AIEX_CLOCK"),
         <<ahead_s::signed-native-64>> <- File.read!(clock),
         do: set(clock, ahead_s + seconds)
  end

  # In place: other processes read the clock meanwhile.
  defp set(clock, ahead_s), do: File.write!(clock, <<ahead_s::signed-native-64>>, [:read])

  # What the module does not have from its author: a path that is there, a folder of this machine, its day or version.
  def is_of_here?(text) do
    own = <module>.module_info(:compile)[:source] |> List.to_string() |> File.read()
    known = with {:ok, source} <- own, do: source, else: (_ -> "")
    here = [System.user_home(), System.tmp_dir(), File.cwd!(), Date.to_iso8601(Date.utc_today()), System.version()]
    named = for word <- here, word not in [nil, "/"], text =~ ~r/(?<![\w.])#{Regex.escape(word)}(?![\w-])/u, do: word
    paths = for [path] <- Regex.scan(~r{/[^/\s"'\\]+/[^/\s"'\\]+}u, text), File.exists?(path), do: path
    Enum.any?(named ++ paths, &(not String.contains?(known, &1)))
  end

  def attempt(source), do: alone(fn -> evaluate(source) end, @time_limit_ms)

  # Does the work in a process of its own, with a limit of time and memory.
  def alone(work, time_limit_ms) do
    parent = self()
    tag = make_ref()
    limit = %{size: @heap_limit_words, kill: true, error_logger: false}
    {pid, monitor} = Process.spawn(fn -> send(parent, {tag, work.()}) end, [:monitor, {:max_heap_size, limit}])

    receive do
      {^tag, answer} ->
        Process.demonitor(monitor, [:flush])
        answer

      {:DOWN, ^monitor, :process, ^pid, _reason} ->
        {"exited", "", false}
    after
      time_limit_ms ->
        Process.exit(pid, :kill)
        await(monitor)
        {"timed_out", "", false}
    end
  end

  # What does not end when it is killed takes a whole processor: nothing is called beside it.
  defp await(monitor) do
    receive do
      {:DOWN, ^monitor, _, _, _} -> :ok
    after
      @end_limit_ms -> :persistent_term.put({__MODULE__, :stuck}, true)
    end
  end

  defp evaluate(source) do
    with {:value, value} <- quietly(fn -> read(source) end) do
      text = written(value, source)
      text = if byte_size(text) > @text_limit_bytes, do: "", else: text
      readable = text != "" and readable?(text, value)
      is_brief = readable and byte_size(text) <= @brief_bytes
      {:value, text, readable, if(is_brief, do: "", else: shape(value))}
    end
  end

  # `[49]` is a list of integers, unless the call that gave it speaks of charlists.
  def written(value, call \\ "") do
    charlists = if String.contains?(call, ["~c", "charlist"]), do: :infer, else: :as_lists
    inspect(value, limit: :infinity, printable_limit: :infinity, charlists: charlists)
  end

  # Nobody hears what the work prints. An exception is deliberate when the module itself raises it.
  def quietly(work) do
    {:ok, device} = StringIO.open("")
    Process.group_leader(self(), device)
    {:value, work.()}
  catch
    :error, %{__exception__: true, __struct__: name} ->
      {"raised", inspect(name), match?([{<module>, _, _, _} | _], __STACKTRACE__)}

    :error, reason ->
      {"raised", inspect(Exception.normalize(:error, reason, __STACKTRACE__).__struct__), false}

    kind, _ ->
      {"exited", inspect(kind), false}
  end

  # The first values of what makes them when they are asked for: only those tell what it does.
  def taken, do: @taken
  def taken(value), do: if(lazy?(value), do: Enum.take(value, @taken), else: value)

  defp lazy?(%module{}) when module in [Range, MapSet, Date.Range, File.Stream, IO.Stream], do: false
  defp lazy?(value) when is_struct(value), do: Enumerable.impl_for(value) != nil
  defp lazy?(value), do: is_function(value, 2) and Function.info(value, :module) == {:module, Stream}

  def read(source) do
    {value, _} = Aiex.Diagnostics.discard(fn -> Code.eval_string("require <module>\n" <> source) end)
    value
  end

  def readable?(text, value) do
    {again, _} = Aiex.Diagnostics.discard(fn -> Code.eval_string(text) end)
    again === value
  rescue
    _ -> false
  catch
    _, _ -> false
  end

  # A pattern for what cannot be written down: `{:ok, %Socket{}}`, `"<html>" <> _`. Empty when it would say nothing.
  defp shape(value) do
    pattern = pattern(value)
    if pattern == "_" or byte_size(pattern) > @shape_limit_bytes, do: "", else: pattern
  end

  defp pattern(%module{}), do: "%#{inspect(module)}{}"
  defp pattern(value) when is_atom(value) or value in -9_999..9_999, do: inspect(value)
  defp pattern(value) when value in [[], %{}], do: inspect(value)
  defp pattern([_ | _]), do: "[_ | _]"
  defp pattern(%{}), do: "%{}"

  defp pattern(value) when is_binary(value) do
    start = value |> String.split("\n") |> hd() |> String.slice(0, @start_chars)

    cond do
      not String.valid?(value) or start == "" -> "_"
      start == value -> inspect(value)
      true -> inspect(start) <> " <> _"
    end
  end

  defp pattern(value) when is_tuple(value) and tuple_size(value) in 1..4 do
    parts = value |> Tuple.to_list() |> Enum.map(&pattern/1)
    if Enum.all?(parts, &(&1 == "_")), do: "_", else: "{" <> Enum.join(parts, ", ") <> "}"
  end

  defp pattern(_), do: "_"

  def report(id, fields) do
    rest = Enum.map(fields, fn {key, value} -> [", ", encode(Atom.to_string(key)), ": ", encode(value)] end)
    line = IO.iodata_to_binary(["{\"aiex_probe\": ", encode(id), rest, "}"])
    :persistent_term.put(__MODULE__, printed_bytes() + byte_size(line) + 2)
    IO.puts(["\n", line])
  end

  def full?, do: printed_bytes() > @output_limit_bytes
  def stuck?, do: :persistent_term.get({__MODULE__, :stuck}, false)

  # Doctests are compiled in another process than calls are made in.
  def printed_bytes, do: :persistent_term.get(__MODULE__, 0)
end
