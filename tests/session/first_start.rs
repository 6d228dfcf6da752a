//! Starts that fill a data directory: with a first token, or with a backup.

use crate::session::bad_node::{check, node, on_read_only};
use crate::session::harness::World;
use aiex_tests::{CommandLine, Node, read_lines, run_to_end, terminate, wait_for_exit};
use anyhow::{Context, Result, ensure};
use std::fs::{File, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::time::Duration;

/// Longest that a node may take to start or to stop.
const SOON: Duration = Duration::from_secs(60);

#[test]
fn a_first_token_that_cannot_be_written_is_not_lost() -> Result<()> {
    let home = tempfile::tempdir()?;
    let data_dir = home.path().join("node");
    let folder = home.path().join("folder");
    std::fs::create_dir(&folder)?;
    std::fs::write(home.path().join("plain"), "")?;
    for (file, reason) in [
        (folder.join("token"), "Read-only file system"),
        (folder.join("absent/token"), "Read-only file system"),
        (home.path().join("plain/token"), "Not a directory"),
        (folder.clone(), "it is a folder"),
    ] {
        let mut command = node(&data_dir)?;
        command.arg("--bootstrap-token-file").arg(&file);
        let ran = run_to_end(&mut on_read_only(&folder, command))?;
        let file = file.display();
        let says =
            format!("aiex-node: the first admin token cannot be written to {file}: {reason}");
        check(reason, &ran, 1, &says)?;
        ensure!(
            ran.stderr
                .contains("hint: name a writable file with --bootstrap-token-file"),
            "{}",
            ran.transcript()
        );
    }
    // The same directory, and a file that can be written: the token opens the cluster.
    let started = Node::start(home.path(), None)?;
    ensure!(started.data_dir() == data_dir);
    let user = CommandLine::new(home.path(), home.path(), Some(&started))?;
    let tokens = user.run(["list", "tokens"])?;
    let first = tokens.expect(0)?.matches("first token").count();
    ensure!(first == 1, "one token was to be made: {}", tokens.stdout);
    Ok(())
}

#[test]
fn a_missing_folder_of_the_first_token_is_made() -> Result<()> {
    let home = tempfile::tempdir()?;
    let file = home.path().join("not/there/yet/token");
    let mut command = node(&home.path().join("node"))?;
    command.arg("--bootstrap-token-file").arg(&file);
    serve_once(command, &home.path().join("log"))?;
    let text = std::fs::read_to_string(&file)?;
    ensure!(text.starts_with("aiex_"), "no token in {}", file.display());
    Ok(())
}

#[test]
fn a_restore_over_a_cluster_changes_nothing() -> Result<()> {
    let mut world = World::shop()?;
    world.run(&["ask", "Shop.Price"])?.expect(0)?;
    let backup = world.home.path().join("all.backup");
    let path = backup.to_str().context("a path")?;
    world.run(&["create", "backup", path])?.expect(0)?;
    world.run(&["ask", "Shop.Order"])?.expect(0)?;
    let later = world.last_session()?;
    let events = world.events(&later)?;
    world.node.stop()?;
    let data_dir = world.node.data_dir().to_owned();

    let other_key = world.home.path().join("other.key");
    let mut private = OpenOptions::new();
    let mut file = private
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&other_key)?;
    file.write_all(&[7; 32])?;
    let restoring = |key: &Path| {
        let mut command = node(&data_dir)?;
        command
            .arg("--restore")
            .arg(&backup)
            .arg("--restore-key")
            .arg(key);
        anyhow::Ok(command)
    };
    let ran = run_to_end(&mut restoring(&other_key)?)?;
    let says = "the data directory contains a cluster with another master key; use that key, or give --data-dir an empty directory";
    check("another key", &ran, 1, says)?;
    // With the key of this cluster it is the command line that once restored it, and starts it again.
    let log = world.home.path().join("again.log");
    serve_once(restoring(&data_dir.join("keys/master.key"))?, &log)?;
    let said = std::fs::read_to_string(&log)?;
    ensure!(
        said.contains("the data directory already contains a cluster, so --restore is ignored"),
        "{said}"
    );
    world.node.restart()?;
    ensure!(
        world.events(&later)? == events,
        "what came after the backup changed"
    );
    world.check_whole(&later)
}

/// Starts a node, waits until it serves, and stops it.
fn serve_once(mut command: std::process::Command, log: &Path) -> Result<()> {
    let mut child = command
        .stdout(std::process::Stdio::piped())
        .stderr(File::create(log)?)
        .spawn()?;
    let addresses = read_lines(&mut child)?.recv_timeout(SOON);
    terminate(child.id())?;
    let code = wait_for_exit(&mut child, SOON)?;
    let said = std::fs::read_to_string(log)?;
    ensure!(
        addresses.is_ok() && code == Some(0),
        "exit {code:?}: {said}"
    );
    Ok(())
}
