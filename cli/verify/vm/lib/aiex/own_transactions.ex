defmodule Aiex.OwnTransactions do
  @moduledoc "Stands in front of `Ecto.Adapters.SQL`, which has no event before a statement."

  for name <- [:execute_ddl, :query, :query!] do
    def unquote(name)(repo, first, second, options) do
      run = fn ->
        Aiex.PrivateApi.original(Ecto.Adapters.SQL).unquote(name)(repo, first, second, options)
      end

      # the observer's own questions have no event
      if options[:telemetry_event] == nil and Keyword.has_key?(options, :telemetry_event),
        do: run.(),
        else: Aiex.MigrationObserver.alone(run)
    end
  end
end
