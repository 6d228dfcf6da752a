defmodule Aiex.ProcessOwners do
  @moduledoc """
  Says for which parts of a concurrent run a process has worked. A part is `{:load | :run, file}`.

  1. The process that loads a file or runs a module belongs to that part, with all that it spawns.
  2. Any other process, or one that outlives its part, counts for every part during its life.

  Times are monotonic; the atom `:never` compares as later than any.
  """

  @type part :: {:load | :run, Path.t()}

  @type t :: %__MODULE__{}

  defstruct spans: %{}, spawns: %{}, exits: %{}, senders: %{}

  @doc "Returns the state before any part has begun."
  @spec new() :: t()
  def new, do: %__MODULE__{}

  @doc "Notes that a process begins to work for a part."
  @spec open(t(), pid(), part(), integer()) :: t()
  def open(owners, pid, part, time) do
    span = %{part: part, from: time, to: :never}
    %{owners | spans: Map.update(owners.spans, pid, [span], &[span | &1])}
  end

  @doc "Notes that a process has finished a part."
  @spec close(t(), pid(), part(), integer()) :: t()
  def close(owners, pid, part, time) do
    spans =
      for span <- Map.get(owners.spans, pid, []),
          do: if(span.part == part, do: %{span | to: min(span.to, time)}, else: span)

    put_in(owners.spans[pid], spans)
  end

  @doc """
  Keeps only the unfinished parts, for the next stage. A run that nears its time limit ends a
  stage in the middle of its parts.
  """
  @spec still_open(t()) :: t()
  def still_open(owners) do
    open = for {pid, spans} <- owners.spans, span <- spans, span.to == :never, do: {pid, span}
    %__MODULE__{spans: Enum.group_by(open, &elem(&1, 0), &elem(&1, 1))}
  end

  @doc "Notes that `parent` has spawned a process."
  @spec spawned(t(), pid(), pid(), integer()) :: t()
  def spawned(owners, pid, parent, time), do: put_in(owners.spawns[pid], {parent, time})

  @doc "Notes that a process has ended."
  @spec exited(t(), pid(), integer()) :: t()
  def exited(owners, pid, time), do: put_in(owners.exits[pid], time)

  @doc "Returns true if no part is open."
  @spec idle?(t()) :: boolean()
  def idle?(owners), do: Enum.all?(spans(owners), &(&1.to != :never))

  @doc "Returns all parts of the stage."
  @spec parts(t()) :: [part()]
  def parts(owners), do: owners |> spans() |> parts_of()

  @doc """
  Returns the parts for which a process may have worked. `{:since, time}` stands for the processes
  that were not watched from that time on.
  """
  @spec parts(t(), pid() | {:since, integer()}) :: [part()]
  def parts(owners, {:since, time}), do: during(owners, time, :never)

  def parts(owners, pid) do
    case {Map.get(owners.spans, pid) || inherited(owners, pid), owners.spawns[pid]} do
      {[_ | _] = spans, _} -> parts_of(spans)
      {[], {_parent, born}} -> during(owners, born, died(owners, pid))
      {[], nil} -> parts(owners)
    end
  end

  @doc "Begins to note who sends messages to these servers."
  @spec watch(t(), [pid()]) :: t()
  def watch(owners, servers), do: %{owners | senders: Map.from_keys(servers, MapSet.new())}

  @doc "Notes a message to a server."
  @spec received(t(), pid(), pid(), term()) :: t()
  def received(owners, server, sender, message) do
    request? = match?({:"$gen_call", _, _}, message) or match?({:"$gen_cast", _}, message)

    if is_map_key(owners.senders, server),
      do: update_in(owners.senders[server], &MapSet.put(&1, {sender, request?})),
      else: owners
  end

  @doc """
  Returns the parts that sent something to a watched server, also through other servers. Returns
  `nil` for a process that is not watched.
  """
  @spec clients(t(), pid()) :: [part()] | nil
  def clients(owners, pid) when is_map_key(owners.senders, pid),
    do: :lists.usort(clients(owners, [pid], MapSet.new([pid])))

  def clients(_owners, _pid), do: nil

  defp clients(_owners, [], _visited), do: []

  defp clients(owners, [server | waiting], visited) do
    {relays, others} =
      Enum.split_with(owners.senders[server], &is_map_key(owners.senders, elem(&1, 0)))

    relays = for {pid, _} <- relays, pid not in visited, uniq: true, do: pid

    # A process from before the run, such as a pool or the code server, mostly sends answers. So
    # only its requests count.
    direct =
      for {pid, request?} <- others,
          request? or is_map_key(owners.spawns, pid) or is_map_key(owners.spans, pid),
          part <- parts(owners, pid),
          do: part

    direct ++ clients(owners, relays ++ waiting, Enum.into(relays, visited))
  end

  defp inherited(owners, pid) do
    case owners.spawns[pid] do
      {parent, born} ->
        spans = Map.get(owners.spans, parent) || inherited(owners, parent)
        Enum.filter(spans, &(&1.from <= born and ends_within?(&1, died(owners, pid))))

      nil ->
        []
    end
  end

  # The type checker's process for a module waits until all files are loaded.
  defp ends_within?(%{part: {:load, _}}, died), do: died != :never
  defp ends_within?(span, died), do: died != :never and died <= span.to

  defp during(owners, from, to),
    do: owners |> spans() |> Enum.filter(&(&1.from <= to and from <= &1.to)) |> parts_of()

  defp died(owners, pid), do: Map.get(owners.exits, pid, :never)
  defp spans(owners), do: owners.spans |> Map.values() |> Enum.concat()
  defp parts_of(spans), do: spans |> Enum.map(& &1.part) |> :lists.usort()
end
