defmodule Aiex.Hooks do
  @moduledoc """
  Puts `Aiex.Suite` in front of three private functions of Mix and ExUnit, which have no callback
  between `test_helper.exs` and the tests, and none in the process that runs a test module.

  The original module stays, under another name, and does all the work.
  """

  @hooked %{
    Mix.Compilers.Test => [require_and_run: 4],
    ExUnit.EventManager => [module_started: 2, module_finished: 2]
  }
  # As long as "Elixir.", so that only the name's bytes change in the table of atoms.
  @prefix "hooked."

  def available? do
    Enum.all?(@hooked, fn {module, functions} ->
      Code.ensure_loaded?(module) and functions -- module.module_info(:exports) == []
    end)
  end

  # `target` gets the calls of these functions, and passes them on to `original/1`.
  def install(hooked \\ @hooked, target \\ Aiex.Suite) do
    for {module, functions} <- hooked, not :erlang.module_loaded(original(module)) do
      {_, beam, _} = :code.get_object_code(module)
      {:module, _} = :code.load_binary(original(module), ~c"aiex", renamed(module, beam))
      {:ok, _, code} = :compile.noenv_forms(forwarder(module, functions, target), [])
      :code.purge(module)
      {:module, _} = :code.load_binary(module, ~c"aiex", code)
    end
  end

  def original(module), do: :"#{@prefix}#{inspect(module)}"

  defp renamed(module, beam) do
    {:ok, _, chunks} = :beam_lib.all_chunks(beam)
    {id, atoms} = List.keyfind(chunks, ~c"AtU8", 0)
    atoms = :binary.replace(atoms, "#{module}", "#{original(module)}")
    {:ok, beam} = :beam_lib.build_module(List.keyreplace(chunks, id, 0, {id, atoms}))
    beam
  end

  defp forwarder(module, hooked, own) do
    exports = Keyword.delete(module.module_info(:exports), :module_info)

    functions =
      for {name, arity} = function <- exports do
        target = if function in hooked, do: own, else: original(module)
        arguments = for number <- 1..arity//1, do: {:var, 0, :"A#{number}"}
        call = {:call, 0, {:remote, 0, {:atom, 0, target}, {:atom, 0, name}}, arguments}
        {:function, 0, name, arity, [{:clause, 0, arguments, [], [call]}]}
      end

    [{:attribute, 0, :module, module}, {:attribute, 0, :export, exports} | functions]
  end
end
