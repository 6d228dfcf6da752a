# Stand-ins for as much of Ecto as generated tests meet. Rows are kept by an agent; ids are never
# given twice, as with a sequence. A write outside of a sandbox leaves the file `committed`.
defmodule Ecto.NoResultsError, do: defexception(message: "no row")
defmodule DBConnection.OwnershipError, do: defexception(message: "no connection")

defmodule Ecto.Schema do
  defmacro __using__(_), do: quote(do: import(Ecto.Schema))

  defmacro schema(source, do: {:__block__, _, lines}) do
    own = for {:field, _, [name, type]} <- lines, do: {name, type}
    types = [id: :id] ++ own ++ [inserted_at: :utc_datetime]

    quote do
      defstruct [{:__meta__, %{state: :built}} | Keyword.keys(unquote(types))]
      def __schema__(:source), do: unquote(source)
      def __schema__(:primary_key), do: [:id]
      def __schema__(:fields), do: Keyword.keys(unquote(types))
      def __schema__(:autogenerate_id), do: {:id, :id, :id}
      def __schema__(:autogenerate), do: [{[:inserted_at], nil}]
      def __schema__(_), do: []
      def __schema__(:type, field), do: unquote(types)[field]
    end
  end
end

defmodule Ecto.Changeset do
  defstruct [:data, changes: %{}, errors: [], unique: [], valid?: true]

  def change(data, changes), do: %__MODULE__{data: data, changes: Map.new(changes)}
  def cast(data, %{} = attrs, fields), do: change(data, Map.take(attrs, fields))
  def unique_constraint(changeset, field), do: %{changeset | unique: [field]}
  def apply_changes(changeset), do: Map.merge(changeset.data, changeset.changes)

  def validate_required(changeset, fields) do
    blank = Enum.filter(fields, &(Map.get(apply_changes(changeset), &1) == nil))
    Enum.reduce(blank, changeset, &add_error(&2, &1, "is blank"))
  end

  def add_error(changeset, field, message),
    do: %{changeset | valid?: false, errors: [{field, message} | changeset.errors]}
end

defmodule Ecto.Adapters.SQL.Sandbox do
  def mode(repo, mode) do
    unless repo.sandbox?(), do: raise("not a sandbox")
    Agent.update(repo, &%{&1 | mode: mode})
  end

  def start_owner!(repo, _options) do
    Agent.update(repo, &%{&1 | owned?: true})
    repo
  end

  def stop_owner(repo), do: Agent.update(repo, &%{&1 | owned?: false, rows: []})
end

defmodule Ecto.Repo do
  def all_running, do: Enum.filter([Shop.Store, Shop.Archive], &Process.whereis/1)

  defmacro __using__(options) do
    quote do
      use Agent
      def sandbox?, do: unquote(options[:sandbox])
      def start_link(_), do: Agent.start_link(&Ecto.Repo.empty/0, name: __MODULE__)
      def transaction(work), do: Ecto.Repo.rows(__MODULE__) && {:ok, work.()}
      def all(schema), do: Enum.filter(Ecto.Repo.rows(__MODULE__), &is_struct(&1, schema))
      def aggregate(schema, :count), do: length(all(schema))
      def get(schema, id), do: Enum.find(all(schema), &(&1.id == id))
      def get!(schema, id), do: get(schema, id) || raise(Ecto.NoResultsError)
      def reload(%schema{id: id}), do: get(schema, id)
      def reload!(%schema{id: id}), do: get!(schema, id)
      def insert(changeset), do: Ecto.Repo.store(__MODULE__, changeset)
      def update(changeset), do: Ecto.Repo.store(__MODULE__, changeset)
      def delete(row), do: Ecto.Repo.write(__MODULE__, row, [])
    end
  end

  def empty, do: %{mode: :auto, owned?: false, rows: []}

  def rows(repo) do
    state = Agent.get(repo, & &1)
    if state.mode == :manual and not state.owned?, do: raise(DBConnection.OwnershipError)
    state.rows
  end

  def store(_repo, %{valid?: false} = changeset), do: {:error, changeset}

  def store(repo, changeset) do
    row = Ecto.Changeset.apply_changes(changeset)
    others = Enum.reject(rows(repo), &(&1.id == row.id))
    taken? = fn field -> Enum.any?(others, &(Map.get(&1, field) == Map.get(row, field))) end
    id = row.id || System.unique_integer([:positive, :monotonic])
    row = %{row | id: id, inserted_at: row.inserted_at || DateTime.utc_now()}
    row = %{row | __meta__: %{state: :loaded}}

    case Enum.find(changeset.unique, taken?) do
      nil -> write(repo, row, [row])
      field -> {:error, Ecto.Changeset.add_error(changeset, field, "is taken")}
    end
  end

  def write(repo, row, instead) do
    rows = Enum.reject(rows(repo), &(&1.id == row.id)) ++ instead
    unless Agent.get(repo, & &1.owned?), do: File.write!("committed", "")
    Agent.update(repo, &%{&1 | rows: rows})
    {:ok, row}
  end
end
