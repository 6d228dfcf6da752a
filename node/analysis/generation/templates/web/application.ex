defmodule MyApp.Application do
  @moduledoc false

  use Application

  # Tests take any free port.
  @port if Mix.env() == :test, do: "0", else: "4000"

  @impl true
  def start(_type, _args) do
    port = String.to_integer(System.get_env("PORT", @port))
    children = [{Bandit, plug: MyApp.Router, ip: :loopback, port: port}]

    Supervisor.start_link(children, strategy: :one_for_one, name: MyApp.Supervisor)
  end
end
