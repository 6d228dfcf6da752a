//! `aiex test` answers the question of `mix test`, and `aiex verify changes` agrees with Mix about ordinary mistakes.

use anyhow::Result;

use crate::session::harness::{World, check_has};

const RATE: &str = "defmodule Rate do\n  def percent, do: 19\nend\n";

fn test_file(module: &str, assertion: &str) -> String {
    format!(
        "defmodule {module} do\n  use ExUnit.Case\n\n  test \"holds\" do\n    assert {assertion}\n  end\nend\n"
    )
}

/// Returns a project without a repository, in which only `rate_test.exs` uses `lib/rate.ex`.
fn project() -> Result<World> {
    let world = World::shop()?;
    world.write("lib/rate.ex", RATE)?;
    world.write(
        "test/rate_test.exs",
        test_file("RateTest", "Rate.percent() == 19"),
    )?;
    Ok(world)
}

fn check(world: &World, line: &str, exit_code: i32, wanted: &[&str]) -> Result<()> {
    let ran = world.run(&Vec::from_iter(line.split(' ')))?;
    ran.expect(exit_code)?;
    check_has(&ran.transcript(), wanted)
}

#[test]
fn only_tests_without_a_passing_record_run_and_a_red_suite_never_passes() -> Result<()> {
    let world = project()?;
    check(
        &world,
        "test",
        0,
        &["passed · the whole project", "2 of 2 files"],
    )?;
    check(&world, "test", 0, &["0 of 2 files; 2 passed earlier"])?;
    check(
        &world,
        "test lib/rate.ex",
        0,
        &["1 of 2 files; 1 passed earlier"],
    )?;

    world.write("lib/rate.ex", RATE.replace("19", "7"))?;
    check(&world, "test", 6, &["failed · ", "1 of 2 files"])?;

    // A commit does not hide the failure, and a later change is not called passed.
    let world = world.with_git()?;
    check(&world, "verify changes", 6, &["rate_test.exs: test holds"])?;
    world.write("README.md", "Another text.\n")?;
    let old = [
        "no new failures, with 1 old failure",
        "tests: no new failures",
    ];
    check(&world, "verify changes", 0, &old)?;

    // The record of that old failure does not let the file be left out here.
    check(&world, "test", 6, &["rate_test.exs: test holds"])
}

#[test]
fn a_file_that_contradicts_its_record_is_not_left_out_again() -> Result<()> {
    let world = project()?;

    // This test depends on the number of its runs, which it keeps where no record can see it.
    let counting = "File.write!(p = Path.join(Mix.Project.build_path(), \"runs\"), \"x\", [:append]) && File.read!(p) != \"xx\"";
    world.write(
        "test/counting_test.exs",
        test_file("CountingTest", counting),
    )?;

    check(&world, "test", 0, &["3 of 3 files"])?;
    check(
        &world,
        "test test/counting_test.exs",
        6,
        &["never be left out again"],
    )?;
    check(&world, "test", 0, &["1 of 3 files"])?;
    check(&world, "test", 0, &["1 of 3 files"])
}

#[test]
fn only_what_mix_reads_as_elixir_has_to_parse() -> Result<()> {
    let world = project()?.with_git()?;

    world.write(
        "priv/templates/schema.ex",
        "defmodule <%= @name %> do\nend\n",
    )?;
    world.write("test/fixtures/broken.exs", "def (")?;
    check(
        &world,
        "verify changes",
        0,
        &["Mix neither compiles nor loads it"],
    )?;

    for path in ["lib/broken.ex", "priv/seeds.exs", "test/broken_test.exs"] {
        world.write(path, "def (")?;
        check(&world, "verify changes", 6, &["parse ✗", path])?;
        world.write(path, "")?;
    }
    Ok(())
}

#[test]
fn a_copied_test_file_that_keeps_its_module_fails() -> Result<()> {
    let world = project()?.with_git()?;
    check(&world, "test", 0, &[])?;

    world.write("test/copy_test.exs", test_file("RateTest", "true"))?;
    check(
        &world,
        "verify changes",
        6,
        &["both define the module RateTest"],
    )
}
