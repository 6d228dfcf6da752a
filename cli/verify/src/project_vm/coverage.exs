# OTP's native coverage: which functions have run, in any process.
defmodule Aiex.Coverage do
  @moduledoc false
  @compile {:no_warn_undefined, :code}

  def available?, do: function_exported?(:code, :coverage_support, 0) and :code.coverage_support()

  # Only modules that are loaded afterwards have counters.
  def enable, do: available?() and :code.set_coverage_mode(:function)

  # The functions that ran since the last call, or `:unknown` for a module without counters.
  def take(module) do
    cond do
      not :erlang.module_loaded(module) ->
        []

      # those of `mix test --cover` must not be reset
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
