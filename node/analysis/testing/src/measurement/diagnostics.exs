# Compiles what is made up here, a mutant or an argument: what the compiler says of it is no news.
defmodule Aiex.Diagnostics do
  @moduledoc false

  # Before Elixir 1.15 the compiler cannot be kept from printing.
  def discard(work) do
    if function_exported?(Code, :with_diagnostics, 1),
      do: elem(apply(Code, :with_diagnostics, [work]), 0),
      else: work.()
  end
end
