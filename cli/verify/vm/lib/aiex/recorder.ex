defmodule Aiex.Recorder do
  @moduledoc """
  Records what the parts of a test run use.

  The run is cut into stages: the start, all that runs concurrently (loading files and async
  modules), each other module, and the end. `Aiex.Coverage` and `Aiex.Lookups` say what a stage
  has used. The uses of the concurrent stage are divided by process, and a use that cannot be
  placed counts for all of its parts.

  Each part adds a message to the result `parts`. Its uses are in `used.N`, where N is the number
  of that line. `recording/messages.rs` reads both.
  """

  @compile {:no_warn_undefined, :trace}

  alias Aiex.{CallCounters, Coverage, KeptState, Lookups, ProcessOwners}

  @everyone {:run, ""}
  @hot_check_ms 25
  # With more processes than this, we no longer tell them apart.
  @processes_max 200_000

  @doc "Starts recording. Without this call, the other functions of this module do nothing."
  @spec start(map()) :: term()
  def start(request) do
    Process.register(spawn(fn -> loop(init(request)) end), __MODULE__)
    call(:ready)
  end

  @doc "Notes that Mix runs in the calling process, whose search for test files is no input."
  @spec mix_runs_here() :: term()
  def mix_runs_here, do: call(:mix)

  @doc "Begins the concurrent stage. With `by_process?`, its uses are divided among its parts."
  @spec begin_suite(boolean()) :: term()
  def begin_suite(by_process?), do: call({:begin_suite, by_process?})

  @doc "Notes that the calling process begins to load a test file."
  @spec begin_loading(Path.t()) :: term()
  def begin_loading(file), do: call({:open, {:load, file}})

  @doc "Notes that the calling process has loaded a test file."
  @spec end_loading(Path.t()) :: term()
  def end_loading(file), do: call({:close, {:load, file}})

  @doc "Notes that a test file has defined a module."
  @spec define(module(), Path.t()) :: term()
  def define(module, file), do: call({:define, module, file})

  @doc "Notes that the calling process begins to run a test module of this file."
  @spec begin_module(Path.t(), boolean()) :: term()
  def begin_module(file, true = _async?), do: call({:open, {:run, file}})
  def begin_module(file, false), do: call({:open_alone, {:run, file}})

  @doc "Notes that the calling process has run a test module of this file."
  @spec end_module(Path.t()) :: term()
  def end_module(file), do: call({:close, {:run, file}})

  @doc "Ends the last stage of the tests."
  @spec end_suite() :: term()
  def end_suite, do: call(:end_suite)

  @doc "Writes all that was seen so far. Returns `true` only if the recorder has done so."
  @spec flush() :: term()
  def flush, do: call(:flush)

  @doc "Ends the recording."
  @spec stop() :: term()
  def stop, do: call(:stop)

  @doc "Notes a use that tracing does not see, as an event of `Aiex.Lookups`."
  @spec note({atom(), term()}) :: term()
  def note(event),
    do:
      with(
        pid when is_pid(pid) <- Process.whereis(__MODULE__),
        do: send(pid, {:note, self(), event})
      )

  # If the recorder dies, the tests go on. The result is `true` if it has answered.
  defp call(request) do
    with pid when is_pid(pid) <- Process.whereis(__MODULE__) do
      monitor = Process.monitor(pid)
      send(pid, {:call, self(), monitor, request})

      receive do
        ^monitor -> Process.demonitor(monitor, [:flush])
        {:DOWN, ^monitor, _, _, _} -> :ok
      end
    end
  end

  defp init(request) do
    Process.flag(:priority, :high)
    Process.flag(:message_queue_data, :off_heap)
    modules = Aiex.Project.modules()

    for module <- modules,
        Coverage.take(module) == :unknown,
        :code.soft_purge(module),
        do: :code.load_file(module)

    searches = Aiex.PrivateApi.test_file_searches()
    session = :trace.session_create(__MODULE__, self(), [])

    for {functions, match} <- [
          {Lookups.traced(), true},
          {Keyword.values(searches), [{:_, [], [{:exception_trace}]}]}
        ],
        {module, _, _} = function <- functions,
        Code.ensure_loaded?(module),
        do: :trace.function(session, function, match, [:meta])

    %{
      request: request,
      session: session,
      own: Map.from_keys(modules, :compiled),
      seen: MapSet.new(Aiex.SettingFiles.all(), &{&1, self()}),
      mix: nil,
      searches: Map.new(searches, fn {tool, {module, _name, _arity}} -> {module, tool} end),
      muted: MapSet.new(),
      owners: ProcessOwners.new(),
      counters: nil,
      concurrent?: false,
      stores: nil,
      written: 0
    }
  end

  defp loop(state) do
    receive do
      {:call, from, monitor, request} ->
        state = answer(request, from, state)
        send(from, monitor)
        if request != :stop, do: loop(state)

      :drop_hot ->
        loop(drop_hot(state))

      message ->
        loop(observe(message, state))
    end
  end

  defp answer(:ready, _from, state), do: state
  defp answer(:mix, from, state), do: %{state | mix: from}

  defp answer(:stop, _from, state) do
    :trace.session_destroy(state.session)
    Process.unregister(__MODULE__)
    state
  end

  defp answer(:end_suite, _from, state), do: end_stage(state)

  defp answer(:flush, _from, state) do
    state = end_stage(state)
    append(state, %{end: %{has_native_code: native_code?()}})
    %{state | written: state.written + 1}
  end

  defp answer({:begin_suite, by_process?}, _from, state) do
    state = end_stage(state)
    send(self(), :drop_hot)

    counters =
      if by_process?,
        do: CallCounters.start(for {module, origin} <- state.own, is_atom(origin), do: module)

    servers =
      if counters,
        do: CallCounters.watch_senders(counters, KeptState.servers(state.stores)),
        else: []

    owners = ProcessOwners.watch(state.owners, servers)
    %{state | counters: counters, owners: owners, concurrent?: true}
  end

  # Other files may call a module that a test file defines.
  defp answer({:define, module, file}, _from, state) do
    # The module has so far run only for the file that defines it, as in an `@after_compile` callback.
    # These calls were not counted, so they would otherwise count for all files.
    Coverage.take(module)

    if state.counters, do: Enum.each(callable(module), &CallCounters.add(state.counters, &1))
    %{state | own: Map.put_new(state.own, module, {:defined, file})}
  end

  defp answer({:open_alone, part}, from, state) do
    ends? = state.concurrent? and ProcessOwners.idle?(state.owners)
    answer({:open, part}, from, if(ends?, do: end_stage(state), else: state))
  end

  defp answer({:open, part}, from, state),
    do: %{state | owners: ProcessOwners.open(state.owners, from, part, now())}

  defp answer({:close, part}, from, state) do
    state = %{state | owners: ProcessOwners.close(state.owners, from, part, now())}

    if not state.concurrent? and ProcessOwners.idle?(state.owners),
      do: end_stage(state),
      else: state
  end

  # Mix lists the test files, and ExUnit looks for those that once failed. These reads are no inputs.
  defp observe({:trace_ts, pid, :call, {module, _, _}, _}, %{searches: searches} = state)
       when is_map_key(searches, module) do
    # A test may call Mix's functions, too, and then their reads count.
    of_tool? = pid == state.mix or searches[module] == :ex_unit
    if of_tool?, do: %{state | muted: MapSet.put(state.muted, pid)}, else: state
  end

  defp observe({:trace_ts, pid, ended, _, _, _}, state)
       when ended in [:return_from, :exception_from],
       do: %{state | muted: MapSet.delete(state.muted, pid)}

  defp observe({:trace_ts, pid, :call, call, _}, state) when pid != self(),
    do: if(pid in state.muted, do: state, else: observe({:note, pid, Lookups.event(call)}, state))

  defp observe({:note, pid, event}, state),
    do: %{state | seen: MapSet.put(state.seen, {event, if(state.counters, do: pid)})}

  defp observe({:trace_ts, parent, :spawn, pid, _, time}, %{counters: %{}} = state) do
    state = %{
      state
      | owners: ProcessOwners.spawned(state.owners, pid, parent, time),
        counters: CallCounters.spawned(state.counters, pid)
    }

    if map_size(state.owners.spawns) > @processes_max, do: stop_counting(state), else: state
  end

  defp observe({:trace_ts, pid, :exit, _, time}, %{counters: %{}} = state),
    do: %{state | owners: ProcessOwners.exited(state.owners, pid, time)}

  defp observe({:trace_ts, server, :receive, message, sender, _}, %{counters: %{}} = state),
    do: %{state | owners: ProcessOwners.received(state.owners, server, sender, message)}

  defp observe(_other, state), do: state

  defp drop_hot(%{counters: nil} = state), do: state

  defp drop_hot(state) do
    {microseconds, counters} =
      :timer.tc(fn -> CallCounters.drop_hot(state.counters, state.own) end)

    if counters.hot != %{},
      do: Aiex.SuiteFiles.note(:slowed)

    # These checks take at most a tenth of one processor.
    Process.send_after(self(), :drop_hot, max(@hot_check_ms, div(microseconds, 100)))
    %{state | counters: counters}
  end

  defp stop_counting(state) do
    if state.counters, do: CallCounters.stop(state.counters)
    %{state | counters: nil}
  end

  defp end_stage(state) do
    state = catch_up(state, :trace.delivered(state.session, :all))

    # A mock library replaces a module, and its counters with it.
    replaced =
      for {{:replaced, module}, _} <- state.seen,
          state.own[module] == :compiled,
          into: %{},
          do: {module, :replaced}

    state = %{state | own: Map.merge(state.own, replaced)}
    used = Enum.flat_map(state.own, &ran(&1, state.counters)) ++ lookups(state)
    # We no longer know who called a replaced module in this stage, so it counts for all parts.
    used =
      for(
        {{:replaced, module}, _} <- state.seen,
        state.own[module] == :replaced,
        uniq: true,
        do: {[:module, module], []}
      ) ++ used

    state = stop_counting(state)
    stores = KeptState.now(state.own)

    kept =
      for store <- KeptState.changed(state.stores || stores, stores), do: {[:kept, store], []}

    parts = divide(kept ++ used, state.owners)

    for {{{kind, file}, uses}, number} <- Enum.with_index(parts, state.written) do
      File.write!(Path.join(state.request.results, "used.#{number}"), Aiex.Message.encode(uses), [
        :raw
      ])

      append(state, %{part: %{stage: state.written, is_compile: kind == :load, file: file}})
    end

    %{
      state
      | seen: MapSet.new(),
        owners: ProcessOwners.still_open(state.owners),
        concurrent?: false,
        stores: stores,
        written: state.written + map_size(parts)
    }
  end

  defp catch_up(state, delivered) do
    receive do
      {:trace_delivered, :all, ^delivered} ->
        state

      message when elem(message, 0) in [:trace_ts, :note] ->
        catch_up(observe(message, state), delivered)
    end
  end

  # `used` has the fields of each line, with the processes that it is about.
  defp divide(used, owners) do
    all = with [] <- ProcessOwners.parts(owners), do: [@everyone]
    pids = for {_, pids} <- used, pid <- pids, uniq: true, do: pid
    parts_of = Map.new(pids, &{&1, with([] <- ProcessOwners.parts(owners, &1), do: all)})

    clients =
      for pid <- pids, parts = ProcessOwners.clients(owners, pid), into: %{}, do: {pid, parts}

    for {fields, pids} <- used,
        {fields, receivers} <- shares(fields, pids, {all, parts_of, clients}),
        entry = encoded(fields),
        part <- receivers,
        reduce: Map.from_keys(all, []),
        do: (parts -> Map.update!(parts, part, &[entry | &1]))
  end

  # An entry is encoded once, although many parts may share it.
  defp encoded([kind | details]) do
    details = with [only] <- details, do: only
    {:encoded, IO.iodata_to_binary(Aiex.Message.JSON.encode(%{kind => details}))}
  end

  defp shares(fields, [], {all, _parts_of, _clients}), do: [{fields, all}]

  # What a shared server ran is `beside` the parts that sent it nothing.
  defp shares([kind | rest] = fields, pids, {all, parts_of, clients}) do
    if kind == :ran and Enum.any?(pids, &is_map_key(clients, &1)) do
      users = Enum.uniq(Enum.flat_map(pids, &(clients[&1] || parts_of[&1])))
      [{fields, users}, {[:beside | rest], all -- users}]
    else
      [{fields, Enum.uniq(Enum.flat_map(pids, &parts_of[&1]))}]
    end
  end

  defp lookups(state) do
    for {event, pids} <- Enum.group_by(state.seen, &elem(&1, 0), &elem(&1, 1)),
        fields <- Lookups.lines(event, state.own),
        do: {fields, pids}
  end

  defp ran({module, origin}, counters) do
    case {Coverage.take(module), origin} do
      {:unknown, {:defined, file}} ->
        [{[:defined, file], []}]

      {:unknown, _} ->
        [{[:module, module], []}]

      {[], _} ->
        []

      {functions, {:defined, file}} ->
        for {_, name, arity} = function <- callable(module),
            {name, arity} in functions,
            do: {[:defined, file], callers(counters, function)}

      {functions, _} ->
        for {name, arity} <- functions do
          fields =
            if origin == :compiled,
              do: [:ran, module, "#{name}/#{arity}"],
              else: [:module, module]

          {fields, callers(counters, {module, name, arity})}
        end
    end
  end

  defp callers(nil, _function), do: []
  defp callers(counters, function), do: CallCounters.callers(counters, function)

  # Returns the functions that other files may call. That leaves out the tests, and what ExUnit
  # and the compiler call.
  defp callable(module) do
    for true <- [:erlang.module_loaded(module)],
        {name, arity} <- :erlang.get_module_info(module, :exports),
        not String.contains?("#{name}", [" ", "__ex_unit", "__info__", "module_info"]),
        do: {module, name, arity}
  end

  # We cannot see what a NIF reads. OTP's own NIFs read nothing of the project.
  defp native_code? do
    Enum.any?(:code.all_loaded(), fn {module, file} ->
      is_list(file) and not :lists.prefix(:code.root_dir(), file) and
        :erlang.get_module_info(module, :nifs) != []
    end)
  end

  defp append(state, body),
    do:
      File.write!(Path.join(state.request.results, "parts"), Aiex.Message.encode(body), [
        :append,
        :raw
      ])

  defp now, do: :erlang.monotonic_time()
end
