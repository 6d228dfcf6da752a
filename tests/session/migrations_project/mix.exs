defmodule Shop.MixProject do
  use Mix.Project

  def project do
    [app: :shop, version: "0.1.0", deps: [{:ecto_sql, path: "ecto_sql"}], aliases: aliases()]
  end

  defp aliases, do: []
end
