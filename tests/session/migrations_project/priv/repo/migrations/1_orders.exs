defmodule Orders do
  def __migration__, do: []
  def up, do: Shop.Repo.query!("create table orders (id integer)")
end
