defmodule Shop.Orders do
  alias Shop.{Archive, Order, Store}

  def list_orders, do: Store.all(Order)
  def get_order!(id), do: Store.get!(Order, id)
  def create_order(attrs), do: %Order{} |> Order.changeset(attrs) |> Store.insert()
  def update_order(%Order{} = order, attrs), do: order |> Order.changeset(attrs) |> Store.update()
  def delete_order(%Order{} = order), do: Store.delete(order)
  def first, do: List.first(Store.all(Order))
  def revenue, do: Enum.sum(for order <- Store.all(Order), do: order.total) + 100

  def stamps,
    do:
      for(
        order <- Store.all(Order),
        do: %{id: order.id, day: DateTime.to_date(order.inserted_at)}
      )

  def archive(%Order{} = order), do: Archive.insert(Order.changeset(order, %{}))
  def export, do: File.write!("exported", inspect(Store.all(Order)))

  # No call that can be seen says which repo these write to.
  def seed, do: configured(:main).insert(Order.changeset(%Order{}, %{number: "1", total: 1}))
  def copy(%Order{} = order), do: configured(:archive).insert(Order.changeset(order, %{}))

  defp configured(key), do: Application.get_env(:shop, key, %{main: Store, archive: Archive}[key])
end
