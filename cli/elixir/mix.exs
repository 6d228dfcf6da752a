defmodule Aiex.MixProject do
  use Mix.Project

  @version "0.3.0"

  def project do
    [
      app: :aiex,
      version: @version,
      elixir: "~> 1.14",
      description: "Mix tasks and IEx helpers for Aiex, a coding assistant run by your team",
      package: [
        licenses: ["MIT"],
        links: %{},
        files: ["lib", "mix.exs", "README.md", ".formatter.exs"]
      ],
      deps: []
    ]
  end

  # No process of its own is started: the package only works when it is asked.
  def application, do: [extra_applications: [:crypto, :inets, :ssl]]
end
