defmodule Aiex.Message do
  @moduledoc """
  The messages that Aiex and this VM exchange: JSON objects with a `version` and a `body`.

  `vm_message.rs` is the other side. Raise the version on both sides when the meaning of a field changes.
  """

  alias Aiex.Message.JSON

  @version 1

  @doc "Returns the version that this VM speaks."
  @spec version() :: pos_integer()
  def version, do: @version

  @doc "Encodes a message as one line."
  @spec encode(JSON.value()) :: iodata()
  def encode(body), do: [JSON.encode(%{version: @version, body: body}), ?\n]

  @doc "Returns the body of a message, or says why it cannot be used."
  @spec decode(binary()) :: {:ok, term()} | {:error, String.t()}
  def decode(bytes) do
    case JSON.decode(bytes) do
      {:ok, %{"version" => @version, "body" => body}} ->
        {:ok, body}

      {:ok, %{"version" => other}} when other != @version ->
        {:error, "the request has the unknown version #{inspect(other)}"}

      _other ->
        {:error, "the request is not a message"}
    end
  end

  @doc "Writes the answer into a request's directory of results. It appears whole or not at all."
  @spec answer(Path.t(), JSON.value()) :: :ok
  def answer(results, body) do
    draft = Path.join(results, "answer.#{System.unique_integer([:positive])}")
    File.write!(draft, encode(body))
    File.rename!(draft, Path.join(results, "answer.json"))
  end
end
