defmodule Aiex.Error do
  @moduledoc """
  The error of a failed request: a stable code, a message, and usually a hint.

  The codes are those of `aiex` (`not_found`, `unavailable`, `usage` …). The package adds `no_program`, `program_ended`
  and `timeout`. `exit_code` is the exit status of the equivalent `aiex` command.
  """

  @type t :: %__MODULE__{
          code: String.t(),
          message: String.t(),
          hint: String.t(),
          exit_code: non_neg_integer()
        }

  defexception code: "internal", message: "", hint: "", exit_code: 1

  @impl true
  @doc """
  Formats the message and the hint.

      iex> Exception.message(%Aiex.Error{message: "file not found", hint: "check the path"})
      "file not found\\nhint: check the path"
  """
  def message(%__MODULE__{message: message, hint: ""}), do: message
  def message(%__MODULE__{message: message, hint: hint}), do: message <> "\nhint: " <> hint
end
