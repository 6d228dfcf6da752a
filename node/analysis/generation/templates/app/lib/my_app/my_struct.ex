defmodule MyApp.MyStruct do
  @moduledoc """
  Build one with `new/2`, which checks the name.
  """

  @enforce_keys [:name]
  defstruct [:name, metadata: %{}]

  @type t :: %__MODULE__{name: String.t(), metadata: map()}

  @doc """
  Builds one from a name that is not blank.

  ## Examples

      iex> {:ok, built} = MyApp.MyStruct.new("first")
      iex> built.name
      "first"

      iex> MyApp.MyStruct.new("  ")
      {:error, :blank_name}

  """
  @spec new(String.t(), map()) :: {:ok, t()} | {:error, :blank_name}
  def new(name, metadata \\ %{}) when is_binary(name) and is_map(metadata) do
    case String.trim(name) do
      "" -> {:error, :blank_name}
      trimmed -> {:ok, %__MODULE__{name: trimmed, metadata: metadata}}
    end
  end
end
