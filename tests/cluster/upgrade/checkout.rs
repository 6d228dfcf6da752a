//! What the earlier `aiex` kept of a checkout, from 0.4.0 on: checkpoints with differences, and the test map.

use super::files::{KEEP, RELEASED};
use super::{earlier, earlier_minor};
use aiex_tests::{CommandLine, Node, copy_tree, mix_project, run_to_end};
use aiex_verify::test_map::TestMap;
use anyhow::{Context, Result, ensure};
use std::fs;
use std::path::Path;

const CHECKPOINTS: &str = "checkpoints";
const TEST_MAPS: &str = "test-maps";
const LARGE_FILE: &str = "rates.csv";
const TAGS: [&str; 2] = ["first", "second"];

#[test]
#[ignore = "needs the programs of an earlier release, which `make upgrade` builds"]
fn its_differences_and_test_map_open_whole() -> Result<()> {
    if earlier_minor()? < 4 {
        return Ok(());
    }
    let home = tempfile::tempdir()?;
    let project = mix_project(home.path(), "shop")?;
    let node = Node::start(home.path(), None)?;
    let new = CommandLine::new(home.path(), &project, Some(&node))?;
    let old = new.clone().with_aiex(&earlier("aiex")?);
    let commit = "git init && git -c user.name=a -c user.email=a@a.test commit --allow-empty -m a";
    run_to_end(&mut old.program("sh", ["-c", commit])?)?.expect(0)?;
    for tag in TAGS {
        fs::write(project.join(LARGE_FILE), large_text(tag))?;
        old.run(["create", "checkpoint", "--tag", tag])?.expect(0)?;
    }
    old.run(["verify", "changes"])?.expect(0)?;
    let state = old.project_state()?;
    let maps = state.join("tools").join(TEST_MAPS);
    if let Some(folder) = std::env::var_os(KEEP) {
        let folder = Path::new(&folder);
        copy_tree(&state.join(CHECKPOINTS), &folder.join(CHECKPOINTS))?;
        copy_tree(&maps, &folder.join(TEST_MAPS))?;
    }

    check_test_map(&maps)?;
    new.run(["verify", "changes"])?.expect(0)?;
    check_checkpoints(&new, &project)
}

#[test]
fn checkpoints_and_test_map_of_0_4_0_open_whole() -> Result<()> {
    read_released("0.4.0")
}

#[test]
fn checkpoints_and_test_map_of_0_5_0_open_whole() -> Result<()> {
    read_released("0.5.0")
}

fn read_released(version: &str) -> Result<()> {
    let released = Path::new(RELEASED).join(version);
    let home = tempfile::tempdir()?;
    let project = mix_project(home.path(), "shop")?;
    let node = Node::start(home.path(), None)?;
    let user = CommandLine::new(home.path(), &project, Some(&node))?;
    let store = user.project_state()?.join(CHECKPOINTS);
    copy_tree(&released.join(CHECKPOINTS), &store)?;
    check_checkpoints(&user, &project)?;
    check_test_map(&released.join(TEST_MAPS))
}

/// Above the 64 KiB from which an edit is stored as a difference.
fn large_text(last_line: &str) -> String {
    "1.19,".repeat(14_000) + "\n" + last_line
}

fn check_checkpoints(user: &CommandLine, project: &Path) -> Result<()> {
    let deltas = user.project_state()?.join(CHECKPOINTS).join("deltas");
    ensure!(fs::read_dir(deltas)?.count() > 0, "no difference is stored");
    for tag in TAGS {
        user.run(["restore", "checkpoint", tag, "--yes"])?
            .expect(0)?;
        let restored = fs::read_to_string(project.join(LARGE_FILE))?;
        ensure!(restored == large_text(tag), "{tag} has another text");
    }
    Ok(())
}

/// A map that cannot be read counts as empty, and would be written without its records.
fn check_test_map(folder: &Path) -> Result<()> {
    let file = fs::read_dir(folder)?.next().context("no test map")??;
    let stored = fs::read(file.path())?;
    ensure!(String::from_utf8_lossy(&stored).contains("test/shop_test.exs"));

    // Each record is kept, although its file has to run once more before it is left out.
    let migrated = TestMap::from_bytes(&TestMap::from_bytes(&stored).to_bytes());
    let used = migrated.to_lines("");
    ensure!(
        used.starts_with("test/shop_test.exs\tShop"),
        "the map was not read whole: {used}"
    );
    Ok(())
}
