# Counts which lines run, with what ships with Erlang.
defmodule Aiex.Cover do
  @moduledoc false
  @compile {:no_warn_undefined, :cover}

  def start do
    # Newer versions of Mix hide what the project does not name.
    if function_exported?(Mix, :ensure_application!, 1), do: apply(Mix, :ensure_application!, [:tools])
    :cover.start()
  end

  # By its file: what Mix has just compiled is loaded from memory.
  def instrument(module) do
    case :code.where_is_file(~c"#{module}.beam") do
      :non_existing -> false
      file -> match?({:ok, _}, :cover.compile_beam(file))
    end
  end
end
