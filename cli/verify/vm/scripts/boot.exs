# Loads the modules of `../lib` into a VM, before Mix starts. Compiling them takes longer than a
# verdict, so they are compiled once for each Elixir and kept.
source = System.fetch_env!("AIEX_SCRIPT")
name = Enum.join([Path.basename(source), System.version(), System.otp_release()], "-")
kept = Path.join(System.fetch_env!("AIEX_SCRIPT_CACHE"), name)

case File.read(kept) do
  {:ok, bytes} ->
    for {module, code} <- :erlang.binary_to_term(bytes),
        do: {:module, _} = :code.load_binary(module, ~c"aiex", code)

  {:error, _} ->
    new = "#{kept}.#{System.os_time()}"
    File.write!(new, :erlang.term_to_binary(Code.compile_file(source)))
    File.rename!(new, kept)
end

Aiex.Needs.watch(System.fetch_env!("AIEX_NEEDS"))
Aiex.SettingFiles.watch()
