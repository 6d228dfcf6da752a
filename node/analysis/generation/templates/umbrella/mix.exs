defmodule MyApp.Umbrella.MixProject do
  use Mix.Project

  def project do
    [
      apps_path: "apps",
      version: "0.1.0",
      start_permanent: Mix.env() == :prod,
      deps: deps()
    ]
  end

  # For the umbrella itself, such as tools; applications name their own in their mix.exs.
  defp deps do
    []
  end
end
