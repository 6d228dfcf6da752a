defmodule Aiex.KeptState do
  @moduledoc """
  Finds the stores that a test file has left changed, in which later files may find its values.
  """

  @runtime [:kernel, :stdlib, :elixir, :logger, :mix, :hex, :ex_unit]
  # A larger table is compared only by its size.
  @hashed_words_max 20_000
  @answer_ms 100

  @type stores :: %{{module(), term()} => term()}

  @doc "Returns a fingerprint of each store. `own` has the project's modules as its keys."
  @spec now(%{module() => term()}) :: stores()
  def now(own) do
    servers =
      for pid <- Process.list(),
          {_, {module, name, _}} <- [:erlang.process_info(pid, {:dictionary, :"$initial_call"})],
          is_map_key(own, module) or module == Map,
          {:dictionary, dictionary} <- [Process.info(pid, :dictionary)],
          store <- if(name == :init, do: [module, Agent], else: [Agent]),
          do: {{store, pid}, :erlang.phash2({dictionary, state(pid)})}

    terms =
      for {key, value} <- :persistent_term.get(),
          not Aiex.VmState.of_runtime?(key),
          do: {{:persistent_term, key}, value}

    settings =
      for {{app, key}, value} <- Aiex.PrivateApi.application_settings(),
          app not in @runtime,
          do: {{Application, {app, key}}, value}

    Map.new(servers ++ terms ++ settings ++ Enum.flat_map(:ets.all(), &table/1))
  end

  @doc "Returns the processes among the stores."
  @spec servers(stores()) :: [pid()]
  def servers(stores),
    do: for({{store, pid}, _} <- stores, store == Agent and is_pid(pid), do: pid)

  @doc "Returns the kinds of store that have changed, such as `:ets` or `Agent`."
  @spec changed(stores(), stores()) :: [module()]
  def changed(before, now) do
    for {{store, _} = key, value} <- now,
        Map.fetch(before, key) !== {:ok, value},
        uniq: true,
        do: store
  end

  # Only a server that waits is asked; any other process would get a stray message.
  defp state(pid) do
    case Process.info(pid, :current_function) do
      {_, {module, _, _}} when module in [:gen_server, :gen_statem] ->
        :sys.get_state(pid, @answer_ms)

      _busy ->
        Process.info(pid, :reductions)
    end
  catch
    :exit, _ -> make_ref()
  end

  defp table(id) do
    with [_ | _] = info <- :ets.info(id),
         true <-
           info[:size] > 0 and
             info[:name] not in [
               Aiex.SuiteFiles,
               Aiex.EnvironmentLeaks | Aiex.PrivateApi.names(:application_table)
             ],
         false <- :application.get_application(info[:owner]) in Enum.map(@runtime, &{:ok, &1}) do
      small? = info[:memory] <= @hashed_words_max and info[:protection] != :private
      [{{:ets, id}, {info[:size], info[:memory], small? && :erlang.phash2(:ets.tab2list(id))}}]
    else
      _ -> []
    end
  rescue
    # The table's owner has just ended.
    ArgumentError -> []
  end
end
