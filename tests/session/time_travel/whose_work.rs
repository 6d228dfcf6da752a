//! Undo and rewind beside a person who works in the same tree, with real commands in the sandbox.

use crate::session::harness::World;
use crate::session::own_machine::{doing, shell};
use crate::session::serve_stdio::Served;
use aiex_scripted_provider::{Script, Step};
use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;

fn world_with(steps: impl IntoIterator<Item = Step>) -> Result<World> {
    let steps = steps.into_iter().chain([Step::text("Done.")]);
    World::scripted_shop(Script::default().with_conversation("work", steps))
}

fn elixir(code: &str) -> Step {
    Step::tool("run_command", json!({"argv": ["elixir", "-e", code]}))
}

fn write(path: &str, content: &str) -> Step {
    Step::tool(
        "write_file",
        json!({"path": path, "content": content, "verify": false}),
    )
}

/// Both outputs of a command that ends with `code`.
fn said(world: &World, line: &str, code: i32) -> Result<String> {
    let ran = world.run(&Vec::from_iter(line.split(' ')))?;
    ran.expect(code)?;
    Ok(format!("{}{}", ran.stdout, ran.stderr))
}

#[test]
fn undo_leaves_what_was_saved_while_a_command_ran() -> Result<()> {
    let world = world_with([elixir(
        r#"File.write!("report", "1"); File.write!("both", "1\n"); File.write!("begun", "")
           File.read!("saved")"#,
    )])?;
    let pipe = world.project.join("saved");
    ensure!(
        std::process::Command::new("mkfifo")
            .arg(&pipe)
            .status()?
            .success()
    );
    let project = world.project.clone();
    let person = std::thread::spawn(move || {
        // opening waits for the command, and closing lets it go on
        let _pipe = fs::File::options().write(true).open(pipe)?;
        fs::write(project.join("both"), "1\nmine\n")?;
        fs::write(project.join("mine"), "mine\n")
    });
    said(&world, "ask --yes --model scripted work", 0)?;
    person.join().ok().context("the person saves")??;
    let told = said(&world, "undo --yes", 0)?;
    for expected in [
        "report will be deleted",
        "both stays",
        "mine stays",
        "aiex undo --turn 1 --also-unknown",
    ] {
        ensure!(told.contains(expected), "{told}");
    }
    ensure!(world.read("report").is_err() && world.read("both")? == "1\nmine\n");
    said(&world, "undo --turn 1 --also-unknown --yes", 0)?;
    ensure!(world.read("both").is_err() && world.read("mine")? == "mine\n");
    Ok(())
}

#[test]
fn undo_puts_back_modes_links_and_binary_files_and_merges_texts() -> Result<()> {
    let world = world_with([
        write("notes", "one\n2\n3\n"),
        write("new/deep/file", ""),
        elixir(r#"File.rm!("setup"); File.rm!("link"); File.write!("blob", <<0, 2>>)"#),
    ])?;
    world.write("setup", "#!/bin/sh\n")?;
    fs::set_permissions(world.project.join("setup"), Permissions::from_mode(0o750))?;
    symlink("setup", world.project.join("link"))?;
    world.write("blob", [0, 1])?;
    world.write("notes", "1\n2\n3\n")?;
    let mut expected = world.files()?;
    said(&world, "ask --yes --model scripted work", 0)?;
    world.write("notes", "one\n2\nmine\n")?;
    said(&world, "undo", 5)?;
    ensure!(world.read("setup").is_err());
    let (_, lines) = world.json(&["undo", "--yes"])?;
    ensure!(
        lines[0]["type"] == "undo_plan" && lines[lines.len() - 1]["exit_code"] == 0,
        "{lines:?}"
    );
    expected.insert("notes".to_owned(), "1\n2\nmine\n".into());
    ensure!(world.files()? == expected && !world.project.join("new").exists());
    ensure!(fs::read_link(world.project.join("link"))? == Path::new("setup"));
    ensure!(world.project.join("setup").metadata()?.permissions().mode() & 0o777 == 0o750);
    world.check_whole(&world.last_session()?)
}

#[test]
fn a_turn_that_changed_no_text_is_undone_once() -> Result<()> {
    let world = world_with([elixir(r#"File.write!("blob", <<0>>)"#)])?;
    said(&world, "ask --yes --model scripted work", 0)?;
    ensure!(said(&world, "undo --dry-run", 0)?.contains("blob will be deleted (binary)"));
    said(&world, "undo --yes", 0)?;
    ensure!(!world.project.join("blob").exists());
    ensure!(said(&world, "undo --yes", 1)?.contains("no change of this session is left"));
    Ok(())
}

#[test]
fn a_rewind_leaves_a_pull_alone_unless_the_whole_tree_is_asked_for() -> Result<()> {
    let world = world_with([write("made", "")])?;
    world.write(".git/HEAD", "1".repeat(40))?;
    said(&world, "ask --yes --model scripted work", 0)?;
    world.write(".git/HEAD", "2".repeat(40))?;
    world.write("pulled", "")?;
    let whole = said(&world, "rewind session --whole-tree --dry-run", 0)?;
    for expected in [
        "Aiex's work:\n  made will be deleted\n",
        "Changed by you or others, wholly or in part:\n  pulled will be deleted\n",
        "HEAD has moved",
    ] {
        ensure!(whole.contains(expected), "{whole}");
    }
    said(&world, "rewind session --yes", 0)?;
    ensure!(world.read("made").is_err() && world.read("pulled").is_ok());
    world.write("later", "")?;
    said(&world, "rewind session --undo --yes", 0)?;
    ensure!(world.read("made").is_ok() && world.read("later").is_ok());
    Ok(())
}

/// A repository without a reflog, in which the model runs this script.
fn without_a_reflog(script: &str) -> Result<World> {
    let world = doing([shell(script)])?;
    world.git(&["config", "core.logAllRefUpdates", "false"])?;
    fs::remove_dir_all(world.project.join(".git/logs"))?;
    Ok(world)
}

#[test]
fn without_a_reflog_undo_keeps_what_a_pull_brought() -> Result<()> {
    let world = without_a_reflog("git pull -q ../theirs main && touch made")?;
    world.git(&["clone", "-q", ".", "../theirs"])?;
    world.write("../theirs/pulled", "1\n")?;
    world.git(&["-C", "../theirs", "add", "pulled"])?;
    world.git(&[
        "-C",
        "../theirs",
        "-c",
        "user.email=ben@example.com",
        "commit",
        "-qm",
        "Pulled",
    ])?;

    Served::answering(&world, "yes")?;
    ensure!(world.read("made").is_ok(), "{:?}", world.last_results()?);
    // A pull runs outside of the sandbox, where the command's own writes are not watched.
    said(&world, "undo --yes --also-unknown", 0)?;
    ensure!(world.read("made").is_err() && world.read("pulled").is_ok());
    Ok(())
}

#[test]
fn without_a_reflog_undo_names_a_commit_that_it_cannot_attribute() -> Result<()> {
    // Its date makes the commit look like one that was written elsewhere.
    let world = without_a_reflog(
        "git commit --allow-empty -qm Old --date=2020-01-01T00:00:00Z && touch made",
    )?;
    Served::answering(&world, "yes")?;
    let results = world.last_results()?;
    ensure!(results[0].1.contains("cannot tell"), "{results:?}");

    let told = world.run(&["undo", "--yes"])?.transcript();
    ensure!(
        told.contains("--also-unknown") && world.read("made").is_ok(),
        "{told}"
    );
    said(&world, "undo --yes --also-unknown", 0)?;
    ensure!(world.read("made").is_err());
    Ok(())
}
