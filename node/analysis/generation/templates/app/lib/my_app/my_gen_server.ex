defmodule MyApp.MyGenServer do
  @moduledoc """
  One process keeps values by key; calls are answered in the order they arrive.
  """

  use GenServer

  @typedoc "What the process keeps between messages."
  @type state :: %{optional(term()) => term()}

  @doc """
  Starts the server.

  `:initial` is the map it begins with; other options go to `GenServer.start_link/3`.
  """
  @spec start_link(keyword()) :: GenServer.on_start()
  def start_link(opts \\ []) do
    {initial, opts} = Keyword.pop(opts, :initial, %{})
    GenServer.start_link(__MODULE__, initial, opts)
  end

  @doc """
  Gives the value under `key`, or `default` when there is none.
  """
  @spec get(GenServer.server(), term(), term()) :: term()
  def get(server, key, default \\ nil) do
    GenServer.call(server, {:get, key, default})
  end

  @doc """
  Puts `value` under `key` and returns when it is there.
  """
  @spec put(GenServer.server(), term(), term()) :: :ok
  def put(server, key, value) do
    GenServer.call(server, {:put, key, value})
  end

  @impl true
  def init(initial) when is_map(initial), do: {:ok, initial}

  @impl true
  def handle_call({:get, key, default}, _from, state) do
    {:reply, Map.get(state, key, default), state}
  end

  def handle_call({:put, key, value}, _from, state) do
    {:reply, :ok, Map.put(state, key, value)}
  end
end
