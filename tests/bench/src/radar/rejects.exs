# For each line of JSON: does the compiler report the function as undefined within these lines of the source?
Code.compiler_options(ignore_module_conflict: true, docs: false)

for line <- IO.stream() do
  %{"lines" => [first, last]} = merge = JSON.decode!(line)

  {_, diagnostics} =
    Code.with_diagnostics(fn ->
      try do
        Code.compile_string(merge["source"], Path.expand(merge["path"]))
      rescue
        _ -> :failed
      end
    end)

  for name <- merge["modules"], module = Module.concat([name]) do
    :code.purge(module)
    :code.delete(module)
    :code.purge(module)
  end

  rejected =
    Enum.any?(diagnostics, fn %{message: message, position: position} ->
      at = with {at, _column} <- position, do: at
      at in first..last and message =~ "undefined" and message =~ merge["name"] <> "/"
    end)

  IO.puts("\nrejected: #{rejected}")
end
