# Needs no server, as a repo of SQLite.
defmodule Shop.FileRepo do
  def __adapter__, do: __MODULE__
  def config, do: Application.fetch_env!(:shop, __MODULE__)
end
