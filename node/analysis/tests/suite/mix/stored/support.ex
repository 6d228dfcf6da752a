defmodule Shop.Transactional do
  use ExUnit.CaseTemplate

  setup tags do
    owner = Ecto.Adapters.SQL.Sandbox.start_owner!(Shop.Store, shared: not tags[:async])
    on_exit(fn -> Ecto.Adapters.SQL.Sandbox.stop_owner(owner) end)
  end
end

defmodule Shop.Rows do
  def an_order(attrs \\ %{}) do
    usual = %{number: "n#{System.unique_integer([:positive])}", total: 42}
    {:ok, order} = attrs |> Enum.into(usual) |> Shop.Orders.create_order()
    order
  end
end
