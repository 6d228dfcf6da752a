# Compiles pairs of sources, NUMBER.before.ex and NUMBER.after.ex, and says for each whether the BEAM code is the same.
# Line numbers do not count. The modules are redefined in this VM; none of them runs here.
Code.compiler_options(ignore_module_conflict: true)

code = fn path ->
  try do
    for {module, binary} <- Code.compile_file(path), into: %{} do
      {:beam_file, _, exports, _, _, functions} = :beam_disasm.file(binary)

      functions =
        for {:function, name, arity, _entry, instructions} <- functions do
          {name, arity, Enum.reject(instructions, &match?({:line, _}, &1))}
        end

      {module, {Enum.sort(exports), functions}}
    end
  rescue
    error -> {:failed, Exception.message(error)}
  end
end

for before <- Path.wildcard(Path.join(hd(System.argv()), "*.before.ex")) |> Enum.sort() do
  number = before |> Path.basename() |> String.split(".") |> hd()

  verdict =
    case {code.(before), code.(String.replace(before, ".before.ex", ".after.ex"))} do
      {{:failed, _}, _} -> "unusable"
      {_, {:failed, message}} -> "broken " <> inspect(message)
      {same, same} -> "same"
      _ -> "other"
    end

  IO.puts("PAIR #{number} #{verdict}")
end
