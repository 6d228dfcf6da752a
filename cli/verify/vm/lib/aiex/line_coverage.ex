defmodule Aiex.LineCoverage do
  @moduledoc """
  Counts which lines of a module run, with OTP's `:cover`. The generation and measurement of tests use it.

  Their scripts carry a copy of this file for a VM that lacks it, so it may use no other module of ours.
  """

  @compile {:no_warn_undefined, :cover}

  @doc "Starts the server that counts."
  @spec start() :: term()
  def start do
    # Newer versions of Mix hide the applications that the project does not name.
    if function_exported?(Mix, :ensure_application!, 1),
      do: apply(Mix, :ensure_application!, [:tools])

    :cover.start()
  end

  @doc "Begins to count the lines of a module. Returns false if the module has no file or no debug info."
  @spec instrument(module()) :: boolean()
  def instrument(module) do
    # We look for the file, because a module that Mix has just compiled is loaded from memory.
    case :code.where_is_file(~c"#{module}.beam") do
      :non_existing -> false
      file -> match?({:ok, _}, :cover.compile_beam(file))
    end
  end
end
