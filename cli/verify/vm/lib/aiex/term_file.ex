defmodule Aiex.TermFile do
  @moduledoc "Reads a file that holds one Erlang term."

  @doc "Returns the term, or an error if the file is missing or damaged."
  @spec read(Path.t()) :: {:ok, term()} | {:error, atom()}
  def read(path) do
    with {:ok, bytes} <- File.read(path), do: {:ok, :erlang.binary_to_term(bytes)}
  rescue
    ArgumentError -> {:error, :damaged}
  end
end
