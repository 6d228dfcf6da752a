defmodule Aiex.MixProject do
  use Mix.Project

  @version "0.6.0"

  def project do
    [
      app: :aiex,
      version: @version,
      elixir: "~> 1.14",
      name: "Aiex",
      description:
        "Mix tasks and IEx helpers that explain, test and refactor Elixir code " <>
          "with Aiex, a self-hosted coding assistant.",
      package: package(),
      docs: docs(),
      test_coverage: [summary: [threshold: 55]],
      deps: deps(Mix.env())
    ]
  end

  # No supervision tree: processes start on first use.
  def application, do: [extra_applications: [:crypto, :inets, :ssl]]

  # Only `MIX_ENV=docs` has a dependency, so builds and tests need neither Hex nor a network.
  defp deps(:docs), do: [{:ex_doc, "~> 0.34", only: :docs, runtime: false}]
  defp deps(_env), do: []

  defp package do
    [
      licenses: ["MIT"],
      links: %{},
      files: ["lib", "mix.exs", "README.md", "LICENSE", ".formatter.exs"]
    ]
  end

  defp docs do
    [
      main: "readme",
      extras: ["README.md": [title: "Overview"], LICENSE: [title: "License"]],
      groups_for_modules: [
        IEx: [Aiex.IEx],
        "Client API": [Aiex, Aiex.Client, Aiex.Console, Aiex.Error, Aiex.Program],
        Internals: ~r/^Aiex\./
      ]
    ]
  end
end
