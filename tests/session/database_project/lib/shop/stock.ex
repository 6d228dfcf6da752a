defmodule Shop.Stock do
  def add, do: Shop.Repo.query!("insert into items default values returning amount")
end
