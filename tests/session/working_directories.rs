//! Where people stand: moved and second working trees, the home directory, and text that is piped in.

use crate::session::harness::World;
use aiex_tests::{CommandLine, Ran, mix_project, run_to_end};
use anyhow::{Context as _, Result, ensure};
use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

fn git(directory: &Path, args: &[&str]) -> Result<()> {
    let mut git = Command::new("git");
    git.args(["-c", "user.name=T", "-c", "user.email=t@example.org"])
        .args(["-c", "protocol.file.allow=always"])
        .args(args)
        .current_dir(directory);
    run_to_end(&mut git)?.expect(0)?;
    Ok(())
}

/// The session that `cli` used last, without looking for one.
fn last_session(cli: &CommandLine) -> Result<String> {
    let shown = cli.run(["show", "session", "--json"])?;
    let shown: serde_json::Value = serde_json::from_str(shown.expect(0)?)?;
    let id = shown["session"]["session_id"].as_str();
    id.map(str::to_owned).context("no session id")
}

fn tells(ran: &Ran, text: &str) -> Result<()> {
    ensure!(
        ran.stderr.contains(text),
        "no {text:?}\n{}",
        ran.transcript()
    );
    Ok(())
}

#[test]
fn a_moved_project_goes_on_with_its_session() -> Result<()> {
    let world = World::shop()?;
    for has_repository in [false, true] {
        let old = world.home.path().join(format!("old-{has_repository}"));
        fs::create_dir(&old)?;
        let old = mix_project(&old, &format!("store_{has_repository}"))?;
        if has_repository {
            git(&old, &["init", "--quiet"])?;
        }
        let before = world.cli_in(&old)?;
        before.run(["ask", "Store"])?.expect(0)?;
        let session = last_session(&before)?;
        let new = world.home.path().join(format!("new-{has_repository}"));
        fs::rename(&old, &new)?;
        let after = world.cli_in(&new)?;
        let listed = after.run(["list", "sessions"])?;
        ensure!(
            listed.expect(0)?.contains(&session),
            "{}",
            listed.transcript()
        );
        for verb in [
            &["resume", "session"][..],
            &["ask", "--continue", "more"],
            &["export", "session"],
        ] {
            let fresh = world.home.path().join("home/.local/state/aiex/projects");
            fs::remove_dir_all(&fresh)?;
            let ran = after.run(verb)?;
            ran.expect(0)?;
            tells(&ran, &session)?;
        }
        let undo = after.run(["undo", "--yes"])?;
        tells(&undo, "no change of this session is left")?;
    }
    Ok(())
}

#[test]
fn each_cluster_has_its_last_session_at_any_address() -> Result<()> {
    let (world, other) = (World::shop()?, World::shop()?);
    let here = world.cli()?;
    let there = CommandLine::new(world.home.path(), &world.project, Some(&other.node))?;
    here.run(["ask", "Shop"])?.expect(0)?;
    let first = last_session(&here)?;
    tells(&there.run(["show", "session"])?, "has no session yet")?;
    there.run(["ask", "Shop"])?.expect(0)?;
    ensure!(last_session(&there)? != first);
    // the project's newest session is now that of another checkout
    let elsewhere = CommandLine::new(other.home.path(), &world.project, Some(&world.node))?;
    elsewhere.run(["ask", "Shop"])?.expect(0)?;
    ensure!(last_session(&here)? == first);
    let without_scheme = here.with_endpoint(Some(&world.node.address));
    ensure!(last_session(&without_scheme)? == first);
    Ok(())
}

#[test]
fn a_worktree_is_its_repository_and_a_submodule_is_not() -> Result<()> {
    let world = World::shop()?;
    let home = world.home.path();
    let (ours, theirs) = (home.join("a"), home.join("b"));
    let mut sessions = Vec::new();
    for place in [&ours, &theirs] {
        fs::create_dir(place)?;
        let shop = mix_project(place, "shop")?;
        git(&shop, &["init", "--quiet"])?;
        git(&shop, &["add", "."])?;
        git(&shop, &["commit", "--quiet", "-m", "shop"])?;
        git(&shop, &["worktree", "add", "--quiet", "../fix"])?;
        git(&shop, &["worktree", "add", "--quiet", ".trees/inside"])?;
        let cli = world.cli_in(&shop)?;
        cli.run(["ask", "Shop"])?.expect(0)?;
        sessions.push(last_session(&cli)?);
    }
    git(
        &theirs.join("shop"),
        &[
            "submodule",
            "--quiet",
            "add",
            &ours.join("shop").display().to_string(),
            "money",
        ],
    )?;
    for (place, own, other) in [
        (ours.join("shop"), 0, 1),
        (ours.join("fix"), 0, 1),
        (ours.join("shop/.trees/inside"), 0, 1),
        (theirs.join("fix"), 1, 0),
        (theirs.join("shop/money"), 0, 1),
    ] {
        let listed = world.cli_in(&place)?.run(["list", "sessions"])?;
        let text = listed.expect(0)?;
        let right = text.contains(&sessions[own]) && !text.contains(&sessions[other]);
        ensure!(right, "{}: {sessions:?}\n{text}", place.display());
    }
    let fix = world.cli_in(&ours.join("fix"))?;
    let resumed = fix.run(["resume", "session"])?;
    ensure!(
        resumed.expect(0)?.contains("> Shop"),
        "{}",
        resumed.transcript()
    );
    fix.run(["ask", "--continue", "more"])?.expect(0)?;
    ensure!(last_session(&fix)? == sessions[0]);
    Ok(())
}

#[test]
fn the_home_directory_is_a_place_to_ask() -> Result<()> {
    let world = World::shop()?;
    let home = world.home.path().join("home");
    let cli = world.cli_in(&home)?;
    cli.run(["ask", "what is a GenServer?"])?.expect(0)?;
    let doctor = cli.run(["doctor"])?;
    let report = doctor.expect(0)?;
    ensure!(report.contains("home directory"), "{report}");
    ensure!(!report.contains("hint: aiex doctor"), "{report}");

    // As in a container where HOME is the project.
    mix_project(&home, "app")?;
    for entry in fs::read_dir(home.join("app"))? {
        let entry = entry?;
        fs::rename(entry.path(), home.join(entry.file_name()))?;
    }
    let renamed = cli.run([
        "refactor",
        "code",
        "rename-function",
        "App.hello/0",
        "greet",
        "--yes",
    ])?;
    renamed.expect(0)?;
    let text = fs::read_to_string(home.join("lib/app.ex"))?;
    ensure!(text.contains("def greet"), "{text}");
    cli.run(["undo", "--yes"])?.expect(0)?;
    Ok(())
}

#[test]
fn text_that_is_piped_in_belongs_to_the_question() -> Result<()> {
    let world = World::shop()?;
    let log = world.home.path().join("error.log");
    fs::write(&log, "** (ArithmeticError) bad argument in Shop.Price\n")?;
    let said = |args: &[&str], input: Stdio| -> Result<(Ran, String)> {
        let mut command = world.cli()?.command(args)?;
        let ran = run_to_end(command.stdin(input))?;
        ran.expect(0)?;
        let session = world.run(&["show", "session"])?;
        Ok((ran, session.expect(0)?.to_owned()))
    };
    let (ran, session) = said(&["ask", "what is this?"], File::open(&log)?.into())?;
    ensure!(session.contains("ArithmeticError"), "{session}");
    tells(&ran, "with 1 line from standard input")?;

    let (reader, mut writer) = std::io::pipe()?;
    writer.write_all(b"a half ArgumentError\n")?;
    let (ran, session) = said(&["ask", "what is this?"], reader.into())?;
    ensure!(session.contains("ArgumentError"), "{session}");
    tells(&ran, "no more data")?;
    drop(writer);

    let (reader, writer) = std::io::pipe()?;
    let (ran, _) = said(&["ask", "what is Shop?"], reader.into())?;
    tells(&ran, "continuing without it")?;
    drop(writer);

    let (_, session) = said(&["create", "note", "deployed"], File::open(&log)?.into())?;
    ensure!(session.contains("deployed"), "{session}");
    let events = world.run(&["show", "session", "--events", "--json"])?;
    ensure!(
        events.expect(0)?.contains("ArithmeticError"),
        "{}",
        events.stdout
    );
    Ok(())
}
