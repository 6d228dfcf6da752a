defmodule Aiex.HttpTest do
  use ExUnit.Case, async: true

  alias Aiex.{Client, Error, Http}

  @tag :tmp_dir
  test "a redirect is reported, not followed", %{tmp_dir: dir} do
    {_, 0} = System.cmd("git", ["init", "--quiet"], cd: dir)
    File.write!(Path.join(dir, "mix.exs"), "def project, do: [\n  app: :mall\n]")
    endpoint = serve(["307 Temporary Redirect\r\nlocation: /elsewhere", "404 Not Found"])
    {:ok, client} = GenServer.start_link(Http, directory: dir)

    answer = Client.request(client, "ask", %{text: "What is this?", endpoint: endpoint})

    assert {:error, %Error{message: message}} = answer
    assert message =~ "HTTP status 307"
  end

  # Answers one connection with each head, on any free port.
  defp serve(heads) do
    {:ok, listener} = :gen_tcp.listen(0, [:binary, active: false, ip: {127, 0, 0, 1}])
    {:ok, port} = :inet.port(listener)
    start_supervised!({Task, fn -> Enum.each(heads, &respond(listener, &1)) end})
    "127.0.0.1:#{port}"
  end

  defp respond(listener, head) do
    {:ok, socket} = :gen_tcp.accept(listener)
    {:ok, _request} = :gen_tcp.recv(socket, 0)
    response = "HTTP/1.1 #{head}\r\ncontent-length: 2\r\nconnection: close\r\n\r\n{}"
    :ok = :gen_tcp.send(socket, response)
  end
end
