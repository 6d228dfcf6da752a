defmodule MyApp.Application do
  @moduledoc false

  use Application

  @impl true
  def start(_type, _args) do
    # Started in this order, as in {MyApp.Cache, name: MyApp.Cache}
    children = []

    Supervisor.start_link(children, strategy: :one_for_one, name: MyApp.Supervisor)
  end
end
