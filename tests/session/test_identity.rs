//! A verdict tells tests apart as ExUnit does: by module and parameters, and with the failures of their modules.

use crate::session::harness::{World, check_has};
use anyhow::{Result, ensure};

const STORE: &str = "lib/store.ex";
const TEST: &str = "test/store_test.exs";

/// Returns a module whose stores have these sizes at the start, and which stops with this result.
fn store(memory: u32, disk: u32, stop_result: &str) -> String {
    format!(
        "defmodule Store do
  def size(:memory), do: {memory}
  def size(:disk), do: {disk}
  def stop, do: {stop_result}
end
"
    )
}

/// Returns a test file that defines one module for each store, with the same tests.
fn module_for_each_store(more_tests: &str) -> String {
    format!(
        r#"for store <- [:memory, :disk] do
  defmodule Module.concat(StoreTest, store) do
    use ExUnit.Case

    @moduletag store: store

    setup_all do
      on_exit(fn -> assert Store.stop() == :ok end)
    end

    test "starts empty", %{{store: store}} do
      assert Store.size(store) == 0
    end{more_tests}
  end
end
"#
    )
}

/// Returns a repository in which the memory store's test already fails.
fn with_an_old_failure(test_file: &str) -> Result<World> {
    let world = World::shop()?;
    world.write(STORE, store(1, 0, ":ok"))?;
    world.write(TEST, test_file)?;
    world.with_git()
}

fn check_verdict(world: &World, exit_code: i32, wanted: &[&str]) -> Result<()> {
    let ran = world.run(&["verify", "changes"])?;
    check_has(ran.expect(exit_code)?, wanted)
}

#[test]
fn an_old_failure_hides_neither_its_namesake_nor_a_failed_cleanup_on_every_elixir() -> Result<()> {
    let world = with_an_old_failure(&module_for_each_store(""))?;

    world.write(STORE, store(2, 0, ":ok"))?;
    check_verdict(&world, 0, &["without the change too", "StoreTest.memory"])?;

    world.write(STORE, store(0, 1, ":ok"))?;
    check_verdict(&world, 6, &["newly failing (1)", "StoreTest.disk"])?;

    world.write(STORE, store(1, 0, ":busy"))?;
    check_verdict(&world, 6, &["newly failing (2)", "setup_all"])
}

#[test]
fn an_old_failure_does_not_hide_one_with_other_parameters() -> Result<()> {
    let world = with_an_old_failure(
        r#"defmodule StoreTest do
  use ExUnit.Case, parameterize: [%{store: :memory}, %{store: :disk}]

  test "starts empty", %{store: store} do
    assert Store.size(store) == 0
  end
end
"#,
    )?;
    if !has_parameterized_tests()? {
        return Ok(());
    }

    world.write(STORE, store(2, 0, ":ok"))?;
    check_verdict(&world, 0, &["starts empty with %{store: :memory}"])?;

    world.write(STORE, store(0, 1, ":ok"))?;
    check_verdict(&world, 6, &["starts empty with %{store: :disk}"])
}

/// ExUnit has the option `parameterize` from Elixir 1.18 on.
fn has_parameterized_tests() -> Result<bool> {
    let version = std::process::Command::new("elixir")
        .arg("--short-version")
        .output()?;

    Ok(version.stdout.as_slice() >= b"1.18".as_slice())
}

#[test]
fn a_new_test_does_not_run_in_a_module_that_the_project_excludes_on_every_elixir() -> Result<()> {
    let world = World::shop()?;
    let helper = "ExUnit.start(exclude: [store: :memory])\n";
    world.write("test/test_helper.exs", helper)?;
    world.write(STORE, store(1, 0, ":ok"))?;
    world.write(TEST, module_for_each_store(""))?;
    let world = world.with_git()?;

    let new_test = "\n\n    test \"is small\", %{store: store} do\n      assert Store.size(store) < 1\n    end";
    world.write(TEST, module_for_each_store(new_test))?;
    let ran = world.run(&["verify", "changes"])?;

    let said = ran.expect(0)?;
    ensure!(
        said.contains("tests ✓") && !said.contains("flaky"),
        "{said}"
    );
    Ok(())
}
