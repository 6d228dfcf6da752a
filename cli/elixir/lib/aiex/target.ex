defmodule Aiex.Target do
  @moduledoc """
  Parses the argument of an IEx helper: a module, a function capture, a name, a path or code.
  """

  alias Aiex.Error

  @typedoc "A name or path that `aiex explain code` accepts, or a piece of code."
  @type t :: {:named, String.t()} | {:code, String.t()}

  @doc """
  Classifies the argument as a name or as code.

      iex> Aiex.Target.of(Enum)
      {:ok, {:named, "Enum"}}

      iex> Aiex.Target.of(&Enum.map/2)
      {:ok, {:named, "Enum.map/2"}}

      iex> Aiex.Target.of("lib/shop/cart.ex:12")
      {:ok, {:named, "lib/shop/cart.ex:12"}}

      iex> Aiex.Target.of("Enum.map(list, & &1 + 1)")
      {:ok, {:code, "Enum.map(list, & &1 + 1)"}}
  """
  @spec of(term()) :: {:ok, t()} | {:error, Error.t()}
  def of(module) when is_atom(module) and module not in [nil, true, false] do
    {:ok, {:named, inspect(module)}}
  end

  def of(function) when is_function(function) do
    info = Function.info(function)

    if info[:type] == :external do
      {:ok, {:named, Exception.format_mfa(info[:module], info[:name], info[:arity])}}
    else
      {:error,
       unusable(
         "anonymous and local functions are not supported",
         "capture a public function: &Shop.Cart.total/1"
       )}
    end
  end

  def of(text) when is_binary(text) do
    cond do
      String.trim(text) == "" ->
        {:error, unusable("the string is empty", "pass a module or a file")}

      text =~ ~r/\A[[:upper:]][\w.]*([.][\w?!]+\/\d+)?\z/u ->
        {:ok, {:named, text}}

      text =~ ~r/\A\S+\.(ex|exs|heex|eex)(:\d+)?\z/ ->
        {:ok, {:named, text}}

      true ->
        {:ok, {:code, text}}
    end
  end

  def of(other) do
    hint = "pass a module, &Module.function/arity, or a string with a name, a path or code"
    {:error, unusable("#{inspect(other, limit: 5)} is not a valid target", hint)}
  end

  defp unusable(message, hint) do
    %Error{code: "usage", message: message, hint: hint, exit_code: 2}
  end
end
