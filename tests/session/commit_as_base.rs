//! A commit excuses a failure only if it was rebuilt whole, with its submodules and the files behind Git's filters.

use crate::session::harness::{World, check_has};
use anyhow::Result;

const RATE: &str = "rates/parcel.txt";
const TEST: &str = r#"defmodule RateTest do
  use ExUnit.Case

  test "parcels" do
    assert File.read!("rates/parcel.txt") == "900"
  end
end
"#;
const NO_BASE: &str = "every failure counts";

fn check_verdict(world: &World, exit_code: i32, wanted: &str) -> Result<()> {
    let ran = world.run(&["verify", "changes", "--since", "main"])?;
    check_has(ran.expect(exit_code)?, &[wanted])
}

/// Returns a project on a new branch, whose test reads a file of the submodule `rates`.
fn with_a_submodule(rate: &str) -> Result<World> {
    let world = World::shop()?.with_git()?;
    world.write("test/rate_test.exs", TEST)?;
    world.write(RATE, rate)?;

    world.git(&["-C", "rates", "init", "--quiet"])?;
    commit(&world, "rates")?;
    world.git(&["submodule", "--quiet", "add", "./rates", "rates"])?;
    world.git(&["submodule", "--quiet", "absorbgitdirs"])?;
    commit(&world, ".")?;

    world.git(&["switch", "--quiet", "--create", "work"])?;
    Ok(world)
}

fn commit(world: &World, folder: &str) -> Result<()> {
    world.git(&["-C", folder, "add", "--all"])?;
    world.git(&["-C", folder, "commit", "--quiet", "--message", "Work"])?;
    Ok(())
}

#[test]
fn a_change_in_a_submodule_is_part_of_the_change() -> Result<()> {
    let world = with_a_submodule("900")?;

    world.write(RATE, "90")?;
    check_verdict(&world, 6, "newly failing")?;

    commit(&world, "rates")?;
    commit(&world, ".")?;
    check_verdict(&world, 6, "newly failing")?;

    // Now the submodule lacks the base's commit, like a shallow clone.
    let old_commit = world.git(&["rev-parse", "main:rates"])?;
    let (folder, file) = old_commit.trim().split_at(2);
    let objects = world.project.join(".git/modules/rates/objects");
    std::fs::remove_file(objects.join(folder).join(file))?;
    check_verdict(&world, 6, NO_BASE)
}

#[test]
fn a_failure_stays_old_beside_an_unchanged_submodule() -> Result<()> {
    let world = with_a_submodule("90")?;
    world.write(
        "test/other_test.exs",
        TEST.replace("RateTest", "OtherTest").replace("900", "90"),
    )?;

    check_verdict(&world, 0, "without the change too")
}

#[test]
fn the_stored_form_of_a_filtered_file_excuses_no_failure() -> Result<()> {
    let world = World::shop()?.with_git()?;
    world.git(&["config", "filter.shift.clean", "tr 0-9 a-j"])?;
    world.git(&["config", "filter.shift.smudge", "tr a-j 0-9"])?;
    world.write(".gitattributes", "*.txt filter=shift\n")?;
    world.write("test/rate_test.exs", TEST)?;
    world.write(RATE, "900")?;
    commit(&world, ".")?;

    world.write(RATE, "90")?;

    check_verdict(&world, 6, NO_BASE)
}
