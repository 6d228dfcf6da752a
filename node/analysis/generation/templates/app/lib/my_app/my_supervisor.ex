defmodule MyApp.MySupervisor do
  @moduledoc """
  Restarts each child on its own when it ends abnormally.
  """

  use Supervisor

  @doc """
  Starts the supervisor.

  `:children` are the child specifications it begins with; other options go to
  `Supervisor.start_link/3`.
  """
  @spec start_link(keyword()) :: Supervisor.on_start()
  def start_link(opts \\ []) do
    {children, opts} = Keyword.pop(opts, :children, [])
    Supervisor.start_link(__MODULE__, children, opts)
  end

  @impl true
  def init(children) do
    Supervisor.init(children, strategy: :one_for_one)
  end
end
