defmodule Aiex.KeptTests do
  @moduledoc """
  Keeps the compiled modules of test files in the build. `kept_tests.rs` decides which are still
  valid.

  Loading them repeats nothing else that the file did. So a file is kept only if its code outside
  of functions calls nothing but pure functions and the plumbing of macros.
  """

  alias Aiex.PrivateApi

  @pure ~w(Access Atom Decimal Enum ExUnit Float Function Integer Kernel Keyword List Macro Map MapSet
           Module Range Regex String Tuple URI Version :lists :maps :erlang :re)
  @impure ~w(random shuffle take_random apply self send spawn spawn_link make_ref put get erase
             date time localtime universaltime system_time monotonic_time timestamp unique_integer
             system_info configure configuration after_suite start set)a
  @plain_forms ~w(__block__ {} %{} % <<>> :: = | . -> case)a
  # How many functions deep a definition is followed.
  @depth_max 4

  @doc "Notes a call that the loading file makes outside of its functions."
  @spec note_call(module(), atom(), arity()) :: term()
  def note_call(module, name, arity) do
    is_new = Process.put({__MODULE__, module, name, arity}, :seen) == nil

    if is_new and Process.get(__MODULE__) != :refused and not repeatable?(module, name, arity),
      do: refuse()
  end

  # Every controller test of a Phoenix application calls `static_paths/0`, which is such a constant.
  defp repeatable?(module, name, arity) do
    listed?(module, name) or String.starts_with?("#{name}", "__") or
      (arity == 0 and defined_purely?(module, name, 0, @depth_max))
  end

  defp listed?(System, name), do: name in [:version, :otp_release]
  defp listed?(module, _name) when module in [Access, Keyword, Map, :maps], do: true

  defp listed?(module, name),
    do:
      (hd(String.split(inspect(module), ".")) in @pure or
         module in PrivateApi.names(:compiler_plumbing)) and name not in @impure

  defp defined_purely?(_module, _name, _arity, 0), do: false

  defp defined_purely?(module, name, arity, depth) do
    with {_, beam, _} <- :code.get_object_code(module),
         {:ok, info, _specs} <- PrivateApi.debug_info(beam),
         {_, _, _, clauses} <- List.keyfind(info.definitions, {name, arity}, 0) do
      bodies = for {_, _, _, body} <- clauses, do: body
      Enum.all?(Macro.prewalker(bodies), &pure_node?(&1, module, depth - 1))
    else
      _ -> false
    end
  end

  # Of expanded code, in which `Process.whereis/1` and its like have become functions of `:erlang`.
  defp pure_node?({{:., _, [:erlang, name]}, _, arguments}, _module, _depth) do
    kinds = [:guard_bif, :arith_op, :bool_op, :comp_op, :list_op]
    name != :self and Enum.any?(kinds, &apply(:erl_internal, &1, [name, length(arguments)]))
  end

  defp pure_node?({{:., _, [other, name]}, _, arguments}, _module, depth) when is_atom(other),
    do: listed?(other, name) or defined_purely?(other, name, length(arguments), depth)

  defp pure_node?({form, _, arguments}, module, depth) when is_list(arguments) do
    form in @plain_forms or
      (is_atom(form) and defined_purely?(module, form, length(arguments), depth))
  end

  defp pure_node?(_literal_or_variable, _module, _depth), do: true

  @doc "Refuses to keep the file that the calling process is compiling."
  @spec refuse() :: term()
  def refuse, do: Process.put(__MODULE__, :refused)

  @doc "Notes a module of the file that the calling process is compiling."
  @spec add(module(), binary(), boolean(), list()) :: term()
  def add(module, code, registers?, after_compile) do
    with modules when is_list(modules) <- Process.get(__MODULE__, []),
         [] <- List.keydelete(after_compile, ExUnit.Case, 0),
         # before Elixir 1.18, a module can be registered only while it compiles
         true <- not registers? or PrivateApi.test_module_options(module) != nil do
      async? = registers? and PrivateApi.test_module_options(module).async?

      Process.put(
        __MODULE__,
        modules ++ [%{name: module, code: code, registers?: registers?, async?: async?}]
      )
    else
      _ -> refuse()
    end
  end

  @doc "Saves the modules of a file. `token` names the recorded run."
  @spec write(Path.t(), String.t() | nil) :: term()
  def write(file, token) do
    with true <- token != nil, [_ | _] = modules <- Process.get(__MODULE__) do
      PrivateApi.write_untraced(path(file), :erlang.term_to_binary({token, modules}))
    end
  end

  @doc "Returns the kept modules of those files that `valid` lists with the right token."
  @spec read([Path.t()], list()) :: %{Path.t() => [map()]}
  def read(files, valid) do
    here = MapSet.new(files, &Path.expand/1)
    root = Aiex.SuiteFiles.request().root

    for [file, token] <- valid,
        file = Path.expand(file, root),
        file in here,
        {:ok, {^token, modules}} <- [Aiex.TermFile.read(path(file))],
        into: %{},
        do: {file, modules}
  end

  @doc "Returns true if a kept file has an async module."
  @spec async?({Path.t(), [map()]}) :: boolean()
  def async?({_file, modules}), do: Enum.any?(modules, & &1.async?)

  @doc "Loads the modules of a kept file, and registers them with ExUnit."
  @spec load({Path.t(), [map()]}) :: term()
  def load({file, modules}) do
    for %{name: name} = module <- modules do
      {:module, _} = :code.load_binary(name, [], module.code)
      Aiex.SuiteFiles.define(file, name, module.registers?)
      if module.registers?, do: PrivateApi.register_test_module(name, module.code)
    end

    Aiex.SuiteFiles.loaded(file, 0)
  end

  defp path(file),
    do: Path.join([Mix.Project.build_path(), "aiex.tests", Base.encode16(:erlang.md5(file))])
end
