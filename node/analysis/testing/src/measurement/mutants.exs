# Which mutants the tests notice. Before every mutant the tests are green on the original, else the application is started
# anew.
defmodule Aiex.Mutants do
  @moduledoc false
  import Aiex.NestedRun, only: [quietly: 1, restore_environment: 0]
  import Aiex.Units
  import Aiex.Wanted

  @heap_limit_words 64_000_000
  # Tests that together took less than this are run at once.
  @quick_us 200_000

  def judge_all(reached, deadline) do
    :erlang.system_flag(:max_heap_size, %{size: @heap_limit_words, kill: true, error_logger: false})
    # Mutants that no test reaches are only compiled, to know whether they count: they can wait.
    {near, far} = Enum.split_with(mutants(), fn mutant -> reaching(mutant, reached) != [] end)

    left =
      Enum.drop_while(near ++ far, fn {id, subject, _, _, _, _} = mutant ->
        unless late?(deadline) or full?() do
          original = original(subject, reached)
          # A subject that cannot be exchanged has said so.
          if original, do: say([{:mutant, id} | judge(mutant, original, reaching(mutant, reached))]), else: true
        end
      end)

    if left != [], do: say(measure: "left", count: length(left))
  end

  defp reaching({_, subject, function, _, _, _}, reached) do
    for {unit, functions} <- reached, {subject, function} in functions, do: unit
  end

  # The subject as it stays loaded between mutants, made at its first one.
  defp original(subject, reached) do
    with nil <- Process.get({:original, subject}) do
      units = for {unit, functions} <- reached, Enum.any?(functions, &(elem(&1, 0) == subject)), do: unit
      original = exchangeable(subject, units) || replaceable(subject, units)
      Process.put({:original, subject}, original)
      original
    end
  end

  # The null mutant: with the module compiled anew and unchanged, all must be as it was. Some tests are particular about
  # how the module looks from inside, such as the function named in an error: they see whole modules only.
  defp exchangeable(subject, units) do
    {path, _, _, functions} = Enum.at(subjects(), subject)
    source = File.read!(path)

    named =
      for {module, name, low, high, _} <- functions, do: {Module.concat([module]), String.to_atom(name), low, high}

    opened = if Process.get(:whole), do: :error, else: unwarned(fn -> Aiex.Exchange.open(path, source, named) end)

    with {:ok, binaries, exchange} <- opened,
         particular = red_units(units, []),
         load(binaries),
         [] <- red_units(particular, []) do
      load(exchange.opened)
      loaded = %{binaries: binaries, loaded: exchange.opened, exchange: exchange, particular: particular}
      Map.merge(%{subject: subject, path: path, source: source, functions: functions}, loaded)
    else
      _ -> nil
    end
  end

  defp replaceable(subject, units) do
    {path, _, _, functions} = Enum.at(subjects(), subject)
    source = File.read!(path)

    with {:ok, binaries} <- compile(path, source),
         [] <- red_units(units, []) do
      loaded = %{binaries: binaries, loaded: binaries, exchange: nil, particular: []}
      Map.merge(%{subject: subject, path: path, source: source, functions: functions}, loaded)
    else
      :error ->
        say(measure: "unfit", subject: subject, reason: "it does not compile by itself")
        false

      [test | _] ->
        name = if test.name, do: ", #{test.name},", else: ""

        say(
          measure: "unfit",
          subject: subject,
          reason: "#{inspect(test.module)}#{name} fails when the module is only recompiled"
        )

        false
    end
  end

  defp judge({_, _, function, from, to, replacement}, original, units) do
    case stand_in(original, function, from, to, replacement) do
      :unfit ->
        judge_whole(original, from, to, replacement, units)

      :error ->
        [end: "invalid"]

      :same ->
        [end: "equivalent"]

      :ready when units == [] ->
        [end: "unreached"]

      :ready ->
        judge_function(original, function, units, fn units -> judge_whole(original, from, to, replacement, units) end)
    end
  end

  defp judge_function(original, function, units, whole) do
    {particular, others} = Enum.split_with(units, &(&1 in original.particular))

    fate =
      if others == [], do: [end: "survived"], else: face(original, fn -> Aiex.Exchange.start(original.exchange, function + 1) end, others)

    if particular != [] and fate == [end: "survived"], do: whole.(particular), else: fate
  end

  defp stand_in(%{exchange: nil}, _function, _from, _to, _replacement), do: :unfit

  defp stand_in(%{exchange: exchange, source: source} = original, function, from, to, replacement) do
    {_, _, _, _, places} = Enum.at(original.functions, function)

    text = fn change ->
      Enum.map_join(places, "\n", fn {_, _, first, last} ->
        if change && first <= from && to <= last,
          do: binary_part(source, first, from - first) <> replacement <> binary_part(source, to, last - to),
          else: binary_part(source, first, last - first)
      end)
    end

    compile = fn text -> unwarned(fn -> Aiex.Exchange.compile(exchange, function + 1, text) end) end
    key = {:unchanged, original.subject, function}

    unchanged =
      with nil <- Process.get(key) do
        code =
          with {:ok, binary} <- compile.(text.(false)),
               do: Aiex.Exchange.fits?(exchange, function + 1, binary) && :beam_lib.md5(binary)

        Process.put(key, code)
        code
      end

    if is_tuple(unchanged) do
      case compile.(text.(true)) do
        {:ok, binary} -> if :beam_lib.md5(binary) == unchanged, do: :same, else: :ready
        :error -> :error
      end
    else
      :unfit
    end
  end

  defp judge_whole(%{path: path, source: source} = original, from, to, replacement, units) do
    changed = binary_part(source, 0, from) <> replacement <> binary_part(source, to, byte_size(source) - to)

    case compile(path, changed) do
      :error ->
        restore(original)
        [end: "invalid"]

      {:ok, mutated} ->
        cond do
          same?(mutated, original.binaries) -> restore(original) && [end: "equivalent"]
          units == [] -> restore(original) && [end: "unreached"]
          true -> face(original, fn -> :ok end, units)
        end
    end
  end

  # The tests that were there come first and stop at the first that notices; each candidate has its say.
  defp face(original, enter, units) do
    {old, new} = Enum.split_with(units, &(&1.name == nil or Map.has_key?(&1, :old)))
    enter.()
    noticed = old |> Enum.sort_by(& &1.time) |> first_red(0, [])
    told = if new == [], do: [], else: all_red(new)
    restore(original)
    recover(original, Enum.reject(noticed ++ told, &(&1 in original.particular)))

    case {noticed, told} do
      {[], []} -> [end: "survived"]
      {[], told} -> [end: "killed", by: Aiex.Reach.judged(told)]
      {_, told} -> [end: "killed", before: true, by: Aiex.Reach.judged(told)]
    end
  end

  # Quick ones at once, slow ones one by one.
  defp first_red([unit | rest], time, quick) when time + unit.time < @quick_us,
    do: first_red(rest, time + unit.time, [unit | quick])

  defp first_red(slow, _time, quick) do
    groups = if quick == [], do: [], else: [Enum.reverse(quick)]

    Enum.find_value(groups ++ Enum.map(slow, &[&1]), [], fn group ->
      if (red = red_units(group, max_failures: 1)) != [], do: red
    end)
  end

  # An endless loop meets every test that comes near it: one of them is enough to wait for.
  defp all_red([first | rest] = all) do
    case red(run_units([first])) do
      [%{state: :timed_out}] -> all
      [] -> red_units(rest, [])
      _ -> [first | red_units(rest, [])]
    end
  end

  # What failed must pass again on the original: a mutant may have spoilt the application's state.
  defp recover(_original, []), do: :ok

  defp recover(original, units) do
    if red_units(units, max_failures: 1) != [] do
      restart()
      restore(original)
      failed = red_units(units, max_failures: 1)
      if failed != [], do: throw({:stopped, "#{inspect(hd(failed).module)} fails after a mutant was removed"})
    end
  end

  # Also on disk, which is a copy: tests that compile their subject again shall meet the mutant.
  defp compile(path, source) do
    restore_environment()
    File.write!(path, source)

    unwarned(fn ->
      try do
        {:ok, Code.compile_string(source, Path.expand(path))}
      rescue
        _ -> :error
      catch
        _, _ -> :error
      end
    end)
  end

  defp unwarned(work), do: quietly(fn -> Aiex.Diagnostics.discard(work) end)

  defp same?(binaries, original) do
    code = fn all -> for {module, binary} <- all, do: {module, :beam_lib.md5(binary)} end
    Enum.sort(code.(binaries)) == Enum.sort(code.(original))
  end

  defp restore(%{path: path, source: source, exchange: exchange} = original) do
    restore_environment()
    if exchange, do: Aiex.Exchange.stop(exchange)

    if File.read!(path) != source do
      File.write!(path, source)
      load(original.loaded)
    end

    start()
  end

  defp load(binaries) do
    for {module, binary} <- binaries do
      :code.purge(module)
      {:module, _} = :code.load_binary(module, ~c"nofile", binary)
    end
  end
end
