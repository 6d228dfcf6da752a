defmodule MyApp.MyGenServerTest do
  use ExUnit.Case, async: true

  alias MyApp.MyGenServer

  test "keeps what is put" do
    server = start_supervised!(MyGenServer)

    assert MyGenServer.put(server, :key, 1) == :ok
    assert MyGenServer.get(server, :key) == 1
  end

  test "gives the default for an unknown key" do
    server = start_supervised!(MyGenServer)

    assert MyGenServer.get(server, :unknown) == nil
    assert MyGenServer.get(server, :unknown, :default) == :default
  end

  test "begins with the given state" do
    server = start_supervised!({MyGenServer, initial: %{key: 1}})

    assert MyGenServer.get(server, :key) == 1
  end
end
