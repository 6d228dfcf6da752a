defmodule Mix.Tasks.Aiex.Run do
  @moduledoc "`mix aiex.run TASK …`: the task, with a test database of its own."

  use Mix.Task

  @impl true
  def run([task | arguments]) do
    Aiex.SettingFiles.stop()
    Aiex.TestDatabase.isolate(task)
    System.argv([task | arguments])

    if output = System.get_env("AIEX_OUTSIDE_READS") do
      Aiex.OutsideReads.watch(output)
      System.at_exit(fn _status -> Aiex.OutsideReads.stop() end)
    end

    compiles? = Mix.Project.get() && task in ~w(test compile aiex.elsewhere)
    Mix.Task.run(task, arguments ++ if(compiles?, do: Aiex.StaleSources.mark(), else: []))
  end
end
