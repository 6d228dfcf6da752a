defmodule MyApp.MixProject do
  use Mix.Project

  def project do
    [
      app: :my_app,
      version: "0.1.0",
      elixir: "~> 1.14",
      start_permanent: Mix.env() == :prod,
      deps: deps()
    ]
  end

  # What runs beside the code; see `mix help compile.app`.
  def application do
    [
      extra_applications: [:logger]
    ]
  end

  # Packages from https://hex.pm, as in {:decimal, "~> 2.0"}; see `mix help deps`.
  defp deps do
    []
  end
end
