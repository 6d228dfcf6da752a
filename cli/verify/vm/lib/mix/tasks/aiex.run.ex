defmodule Mix.Tasks.Aiex.Run do
  @moduledoc "`mix aiex.run TASK …`: the task, with a test database of its own."

  use Mix.Task

  @impl true
  def run([task | arguments]) do
    Aiex.SettingFiles.stop()
    Aiex.TestDatabase.isolate(task)
    System.argv([task | arguments])
    compiles? = Mix.Project.get() && task in ~w(test compile aiex.elsewhere)
    Mix.Task.run(task, arguments ++ if(compiles?, do: Aiex.StaleSources.mark(), else: []))
  end
end
