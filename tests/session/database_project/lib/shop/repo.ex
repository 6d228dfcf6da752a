defmodule Shop.Repo do
  def __adapter__, do: Ecto.Adapters.Postgres
  def config, do: [otp_app: :shop] ++ Application.fetch_env!(:shop, __MODULE__)

  def query!(sql) do
    {:ok, rows} = Ecto.Adapters.Postgres.query(config(), sql)
    rows
  end
end
