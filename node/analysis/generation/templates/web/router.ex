defmodule MyApp.Router do
  @moduledoc "Answers HTTP requests."

  use Plug.Router

  plug(Plug.Logger)
  plug(:match)
  plug(:dispatch)

  get "/" do
    send_resp(conn, 200, "Hello from my_app")
  end

  match _ do
    send_resp(conn, 404, "Not found")
  end
end
