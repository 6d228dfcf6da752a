# The Ecto repos that run in this VM, and what keeps code from writing through them outside of a test's transaction.
defmodule Aiex.Sandboxes do
  @moduledoc false
  @compile {:no_warn_undefined, [Ecto.Repo, Ecto.Adapters.SQL.Sandbox]}

  # None in a project without Ecto.
  def repos do
    Enum.filter(Ecto.Repo.all_running(), &is_atom/1)
  rescue
    _ -> []
  end

  # From now on only a checked-out sandbox reaches a database. Ecto finds a repo by its name,
  # so one that has no sandbox loses its name.
  def close do
    for repo <- repos(), not manual(repo), do: Process.unregister(repo)
    :ok
  end

  # A repo that was started anew is in the automatic mode, in which every write is committed.
  def restore do
    with {:ok, helper} <- File.read("test/test_helper.exs"),
         true <- helper =~ ":manual",
         do: Enum.each(repos(), &manual/1)
  end

  defp manual(repo) do
    Ecto.Adapters.SQL.Sandbox.mode(repo, :manual)
    true
  catch
    _, _ -> false
  end
end
