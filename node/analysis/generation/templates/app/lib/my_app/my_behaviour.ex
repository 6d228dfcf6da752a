defmodule MyApp.MyBehaviour do
  @moduledoc """
  Implementations are modules with `handle/1`; `run/2` calls the one it is given.
  """

  @doc """
  Handles one input.
  """
  @callback handle(input :: term()) :: {:ok, term()} | {:error, term()}

  @doc """
  Hands `input` to `implementation` and gives its answer.
  """
  @spec run(module(), term()) :: {:ok, term()} | {:error, term()}
  def run(implementation, input) when is_atom(implementation) do
    implementation.handle(input)
  end
end
