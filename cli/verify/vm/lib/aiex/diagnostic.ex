defmodule Aiex.Diagnostic do
  @moduledoc "A warning or an error of the compiler, in the short form that `warnings.rs` reads."

  @type t :: %{file: Path.t(), line: non_neg_integer(), message: String.t()}

  @doc "Shortens a diagnostic of the compiler or of Mix."
  @spec new(map()) :: t()
  def new(%{file: file, position: position, message: message}) do
    line = if is_tuple(position), do: elem(position, 0), else: position || 0
    %{file: to_string(file), line: line, message: summary(IO.iodata_to_binary(message))}
  end

  # Puts the first paragraph on one line. If it ends in a colon, the next paragraph belongs to it.
  defp summary(message) do
    [first | more] = String.split(message, ~r/\n\s*\n/, parts: 3)
    more = if String.ends_with?(String.trim(first), ":"), do: Enum.take(more, 1), else: []

    [first | more] |> Enum.flat_map(&String.split/1) |> Enum.join(" ")
  end
end
