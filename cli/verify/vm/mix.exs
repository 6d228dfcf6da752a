defmodule Aiex.Vm.MixProject do
  use Mix.Project

  # This code runs inside other people's projects, so it can have no dependencies.
  # Aiex does not use this build. It embeds `lib/` as one script; see `../build.rs`.
  def project do
    [
      app: :aiex_vm,
      version: "0.0.0",
      elixir: "~> 1.14",
      deps: [],
      elixirc_paths: paths(Mix.env())
    ]
  end

  def application do
    [extra_applications: [:crypto, :ex_unit, :logger, :mix, :tools]]
  end

  defp paths(:test), do: ["lib", "test/support"]
  defp paths(_other), do: ["lib"]
end
