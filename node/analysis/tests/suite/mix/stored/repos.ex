defmodule Shop.Store do
  use Ecto.Repo, sandbox: true
end

defmodule Shop.Archive do
  use Ecto.Repo, sandbox: false
end

defmodule Shop.Application do
  use Application

  def start(_, _), do: Supervisor.start_link([Shop.Store, Shop.Archive], strategy: :one_for_one)
end
