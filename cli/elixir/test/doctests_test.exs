defmodule Aiex.DoctestsTest do
  use ExUnit.Case, async: true

  doctest Aiex.Bindings
  doctest Aiex.Completion
  doctest Aiex.Console
  doctest Aiex.Documentation
  doctest Aiex.Error
  doctest Aiex.Http
  doctest Aiex.JSON
  doctest Aiex.MixTask
  doctest Aiex.Program
  doctest Aiex.Target
  doctest Mix.Tasks.Aiex.Install
end
