defmodule MyApp.RouterTest do
  use ExUnit.Case, async: true

  defp get(path), do: MyApp.Router.call(Plug.Test.conn(:get, path), [])

  test "the start page greets" do
    assert %{status: 200, resp_body: "Hello" <> _} = get("/")
  end

  test "an unknown path is not found" do
    assert get("/missing").status == 404
  end
end
