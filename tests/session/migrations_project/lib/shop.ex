defmodule Shop.Repo do
  def __adapter__, do: Ecto.Adapters.Postgres

  def config,
    do: [otp_app: :shop, telemetry_prefix: [:shop]] ++ Application.fetch_env!(:shop, __MODULE__)

  def query!(sql), do: Ecto.Adapters.SQL.query!(__MODULE__, sql, [], []).rows
end

defmodule Shop.Item do
  def __changeset__, do: %{}
  def __schema__(:source), do: "items"
  def __schema__(:prefix), do: nil
  def __schema__(:query_fields), do: [:amount, :name]
  def __schema__(:field_source, field), do: field
end
