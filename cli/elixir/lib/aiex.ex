defmodule Aiex do
  @moduledoc """
  Calls Aiex from Elixir code.

  `request/3` starts the `aiex` executable, sends one request and stops it. To keep it running for several requests, use
  `Aiex.Client`. For interactive use, see `Aiex.IEx` and Mix tasks such as `mix ai.explain`.
  """

  alias Aiex.{Client, Error}

  @doc """
  Runs one request on the project in the current directory.

  Methods and parameters are those of `aiex serve stdio`, which mirror the command line:

      Aiex.request("explain_code", %{target: "Shop.Cart.total/1"})
      Aiex.request("create_tests", %{target: "Shop.Cart", dry_run: true})

  Takes the options of `Aiex.Client.start/1` and of `Aiex.Client.request/4`. Files change only with `yes: true` among
  the parameters, or when `:on_event` answers the questions.
  """
  @spec request(String.t(), map(), keyword()) :: {:ok, Client.answer()} | {:error, Error.t()}
  def request(method, params, options \\ []) do
    with {:ok, client} <- Client.start(options) do
      answer = Client.request(client, method, params, options)
      Client.stop(client)
      answer
    end
  end
end
