defmodule Aiex.Coverage do
  @moduledoc "OTP's native coverage: which functions have run, in any process."

  @compile {:no_warn_undefined, :code}

  @doc "Returns true if this OTP has native coverage."
  @spec available?() :: boolean()
  def available?, do: function_exported?(:code, :coverage_support, 0) and :code.coverage_support()

  @doc "Gives counters to the modules that are loaded from now on."
  @spec enable() :: term()
  def enable, do: available?() and :code.set_coverage_mode(:function)

  @doc """
  Returns the functions that ran since the last call, or `:unknown` for a module without counters.
  """
  @spec take(module()) :: [{atom(), arity()}] | :unknown
  def take(module) do
    cond do
      not :erlang.module_loaded(module) ->
        []

      # The counters of `mix test --cover` must not be reset.
      :code.get_coverage_mode(module) != :function ->
        :unknown

      true ->
        functions = for {function, true} <- :code.get_coverage(:function, module), do: function
        if functions != [], do: :code.reset_coverage(module)
        functions
    end
  rescue
    ArgumentError -> :unknown
  end
end
