# What is to be found out. Filled in before the run.
defmodule Aiex.Wanted do
  @moduledoc false

  # Time for mutants. What the tests reach is found out within it, too, unless that has a time of its own.
  def budget_ms, do: <budget_ms>
  def coverage_ms, do: <coverage_ms>

  # {path, size, checksum, functions}; a function is {module, name, smallest arity, largest arity, places}, and a place
  # {first line, last line, first byte, last byte}.
  def subjects do
    [
<subjects>
    ]
  end

  # {id, subject, function, first byte, last byte, replacement}
  def mutants do
    [
<mutants>
    ]
  end

  # Test files that are there already.
  def files, do: [<files>]

  # Tests that are to be judged one by one.
  def candidates, do: <candidates>

  def late?(deadline), do: System.monotonic_time(:millisecond) > deadline
end
