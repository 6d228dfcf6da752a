# Keeps the compiled modules of test files in the build. `kept_tests.rs` decides which are still valid.
#
# Loading them repeats nothing else that the file did. So a file is kept only if its code outside of
# functions calls nothing but pure functions and the plumbing of macros.
defmodule Aiex.KeptTests do
  @moduledoc false

  @pure ~w(Access Atom Decimal Enum ExUnit Float Function Integer Kernel Keyword List Macro Map MapSet
           Module Range Regex String Tuple URI :lists :maps :erlang :re :elixir_def :elixir_module
           :elixir_quote :elixir_utils)
  @impure ~w(random shuffle take_random apply self send spawn spawn_link make_ref put get erase
             date time localtime universaltime system_time monotonic_time timestamp unique_integer
             system_info configure configuration after_suite start set)a

  def note_call(module, name, arity) do
    unless Process.put({__MODULE__, module, name, arity}, :seen),
      do: check_call(module, name, arity)
  end

  defp check_call(module, name, arity) do
    [top | _] = String.split(inspect(module), ".")
    pure? = module in [Access, Keyword, Map, :maps] or (top in @pure and name not in @impure)

    unless pure? or String.starts_with?("#{name}", "__") or
             (arity == 0 and constant?(module, name)),
           do: refuse()
  end

  # Such as `static_paths/0`, which every controller test of a Phoenix application calls.
  defp constant?(module, name) do
    with {_, beam, _} <- :code.get_object_code(module),
         {:ok, {_, [debug_info: {_, :elixir_erl, {:elixir_v1, info, _}}]}} <-
           :beam_lib.chunks(beam, [:debug_info]),
         {_, :def, _, [{_, [], [], body}]} <- List.keyfind(info.definitions, {name, 0}, 0) do
      Macro.quoted_literal?(body)
    else
      _ -> false
    end
  end

  # Each test file is compiled in a process of its own.
  def refuse, do: Process.put(__MODULE__, :refused)

  def add(module, code, registers?, after_compile) do
    with modules when is_list(modules) <- Process.get(__MODULE__, []),
         [] <- List.keydelete(after_compile, ExUnit.Case, 0),
         # before Elixir 1.18, a module can be registered only while it compiles
         true <- not registers? or function_exported?(module, :__ex_unit__, 1) do
      async? = registers? and module.__ex_unit__(:config).async?

      Process.put(
        __MODULE__,
        modules ++ [%{name: module, code: code, registers?: registers?, async?: async?}]
      )
    else
      _ -> refuse()
    end
  end

  # `token` names the recorded run.
  def write(file, token) do
    with true <- token != nil, [_ | _] = modules <- Process.get(__MODULE__) do
      :prim_file.make_dir(Path.dirname(path(file)))
      :prim_file.write_file(path(file), :erlang.term_to_binary({token, modules}))
    end
  end

  # `valid` has `TOKEN PATH` for each file that may be taken.
  def read(files, valid) do
    here = MapSet.new(files, &Path.expand/1)
    root = Aiex.SuiteFiles.request().root

    for [token, file] <- Enum.map(valid, &String.split(&1, " ", parts: 2)),
        file = Path.expand(file, root),
        file in here,
        {:ok, {^token, modules}} <- [Aiex.Manifest.read(path(file))],
        into: %{},
        do: {file, modules}
  end

  def async?({_file, modules}), do: Enum.any?(modules, & &1.async?)

  def load({file, modules}) do
    for %{name: name} = module <- modules do
      {:module, _} = :code.load_binary(name, [], module.code)
      Aiex.SuiteFiles.define(file, name, module.registers?)
      if module.registers?, do: ExUnit.Case.__after_compile__(%{module: name}, module.code)
    end

    Aiex.SuiteFiles.loaded(file, 0)
  end

  defp path(file),
    do: Path.join([Mix.Project.build_path(), "aiex.tests", Base.encode16(:erlang.md5(file))])
end
