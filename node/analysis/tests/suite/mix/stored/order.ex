defmodule Shop.Order do
  use Ecto.Schema
  import Ecto.Changeset

  schema "orders" do
    field(:number, :string)
    field(:total, :integer)
  end

  def changeset(order, attrs) do
    order
    |> cast(attrs, [:number, :total])
    |> validate_required([:number, :total])
    |> unique_constraint(:number)
  end
end
