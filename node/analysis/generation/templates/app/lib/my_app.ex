defmodule MyApp do
  @moduledoc """
  Documentation for `MyApp`.
  """

  @doc """
  Greets the world.

  ## Examples

      iex> MyApp.hello()
      :world

  """
  @spec hello() :: :world
  def hello, do: :world
end
