# Runs the project's tests as on another machine, as far as the environment alone does not do it: with another version of
# Elixir, of Erlang and of the project, and with every environment variable set that its code asks for.
#
# Needs nothing but what ships with Elixir 1.14 and later.
defmodule Mix.Tasks.Aiex.Elsewhere do
  @moduledoc false
  use Mix.Task

  # The original, under a name as long as its own: only so it can take its place in the compiled module.
  @original :"Elixir.Sys_em"
  @version "97.1.4"
  # Makes sense as a number, a text and a switch.
  @set "7"
  # Callers of a question that are looked at.
  @depth 64

  # Before Mix reads the project.
  def prepare do
    Mix.start()
    Aiex.PrivateApi.override_next_project(version: @version)
  end

  # Dependencies are checked against the true version: they need not be compiled again.
  @impl true
  def run(arguments) do
    Mix.Task.run("deps.loadpaths", [])
    Code.compiler_options(ignore_module_conflict: true)
    pretend()
    Mix.Task.run("compile", [])
    Aiex.MapOrder.turn()
    Mix.Task.run("test", arguments)
  end

  defp pretend do
    :erlang.system_flag(:backtrace_depth, @depth)
    {System, binary, file} = :code.get_object_code(System)
    {:ok, System, chunks} = :beam_lib.all_chunks(binary)
    {:ok, renamed} = chunks |> Enum.map(&renamed/1) |> :beam_lib.build_module()
    {:module, @original} = :code.load_binary(@original, file, renamed)
    stand_ins = for {name, arity} <- System.__info__(:functions), do: stand_in(name, Macro.generate_arguments(arity, nil))
    Module.create(System, stand_ins, Macro.Env.location(__ENV__))
  end

  defp renamed({name, names}) when name in [~c"AtU8", ~c"Atom"],
    do: {name, String.replace(names, "Elixir.System", Atom.to_string(@original), global: false)}

  defp renamed(other), do: other

  defp stand_in(name, arguments) do
    quote do
      def unquote(name)(unquote_splicing(arguments)),
        do: unquote(__MODULE__).answer(unquote(name), unquote(arguments), apply(unquote(@original), unquote(name), unquote(arguments)))
    end
  end

  def answer(:version, [], version), do: next(version)
  # the same number for who compares it, another text for who shows it
  def answer(:otp_release, [], release), do: "0" <> release
  def answer(:pid, [], number), do: number <> "7"
  def answer(:build_info, [], info), do: %{info | version: next(info.version), build: "another", date: "another", revision: "another"}
  def answer(:get_env, [_name], nil), do: if(asked_by_code?(), do: @set)
  def answer(:get_env, [name, _default], value), do: if(unset?(name) and asked_by_code?(), do: @set, else: value)
  def answer(:fetch_env, [_name], :error), do: if(asked_by_code?(), do: {:ok, @set}, else: :error)
  def answer(_function, _arguments, value), do: value

  # It still meets what projects ask for.
  defp next(version), do: String.replace(version, ~r/^(\d+\.\d+\.)\d+/, "\\g{1}97")

  defp unset?(name), do: apply(@original, :get_env, [name]) == nil

  # Not by the configuration, nor by an application that starts: what they connect to is not to be another thing.
  defp asked_by_code?, do: Process.get(:elixir_compiler_info) != nil or Enum.any?(callers(), &match?({ExUnit.Runner, _, _, _}, &1))
  defp callers, do: self() |> Process.info(:current_stacktrace) |> elem(1)
end

Mix.Tasks.Aiex.Elsewhere.prepare()
