defmodule EctoSQL.MixProject do
  use Mix.Project

  def project, do: [app: :ecto_sql, version: "0.1.0"]
end
