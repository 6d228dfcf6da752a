defmodule MyApp.MyPlain do
  @moduledoc """
  Its work begins in `run/1`.
  """

  @doc """
  Takes `input` and gives it back unchanged.

  ## Examples

      iex> MyApp.MyPlain.run(:input)
      {:ok, :input}

  """
  @spec run(input) :: {:ok, input} when input: term()
  def run(input), do: {:ok, input}
end
