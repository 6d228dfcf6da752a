//! Nodes with the same settings, as pods have them: one cluster comes of them, whichever disk is lost.

use aiex_tests::{CommandLine, http_get, node_command, wait_until};
use anyhow::{Result, ensure};
use serde_json::Value;
use std::fs::File;
use std::path::Path;
use std::process::Child;
use std::time::Duration;

pub(crate) const PATIENCE: Duration = Duration::from_secs(180);

/// Nodes must know each other's addresses before they start, so each has a loopback address of this process alone.
pub(crate) fn address(node: usize, port: u16) -> String {
    let [_, high, middle, low] = ((std::process::id() << 2) + node as u32).to_be_bytes();
    format!("127.{high}.{middle}.{low}:{}", 20_000 + port)
}

fn token() -> String {
    format!("aiex_{}_{}", "a".repeat(16), "b".repeat(64))
}

/// A node that is killed when it is dropped.
pub(crate) struct Pod(pub(crate) Child);

impl Drop for Pod {
    fn drop(&mut self) {
        let _may_have_ended = self.0.kill().and_then(|()| self.0.wait());
    }
}

fn start(home: &Path, node: usize, disk: &str) -> Result<Pod> {
    let mut command = node_command()?;
    for (name, port) in ["client", "peer", "gossip", "operations"]
        .iter()
        .zip(7400..)
    {
        command.arg(format!("--{name}-address={}", address(node, port)));
    }
    command
        .env("AIEX__NODE__DATA_DIR", home.join(disk))
        .env(
            "AIEX__CLUSTER__JOIN",
            [0, 1, 2].map(|node| address(node, 7401)).join(","),
        )
        .env("AIEX__CLUSTER__FOUNDER", address(0, 7401))
        .envs([
            ("AIEX__CLUSTER__SECRET", "env:KEY"),
            ("AIEX__CLUSTER__MASTER_KEY", "env:KEY"),
            ("AIEX__CLUSTER__FIRST_TOKEN", "env:TOKEN"),
        ])
        .envs([("KEY", "0123456789abcdef".repeat(4)), ("TOKEN", token())]);
    Ok(Pod(command
        .stderr(File::create(home.join(disk).with_extension("log"))?)
        .spawn()?))
}

/// Waits until the founder has logged `words` in place of founding.
fn founder_waits(home: &Path, disk: &str, words: &str) -> Result<()> {
    let log = home.join(disk).with_extension("log");
    wait_until(words, PATIENCE, || {
        Ok(std::fs::read_to_string(&log)?.contains(words))
    })?;
    ensure!(http_get(&address(0, 7403), "/livez")?.0 == 200);
    ensure!(http_get(&address(0, 7403), "/readyz")?.0 == 503);
    Ok(())
}

fn cluster_when_ready(home: &Path) -> Result<Value> {
    let is_ready = |node| matches!(http_get(&address(node, 7403), "/readyz"), Ok((200, _)));
    wait_until("all are ready", PATIENCE, || Ok((0..3).all(is_ready)))?;
    let aiex = CommandLine::new(home, home, None)?
        .with_endpoint(Some(&address(0, 7400)))
        .with_token(Some(&token()));
    aiex.run(["show", "cluster", "--json"])?.document()
}

#[test]
fn a_founder_with_a_lost_disk_joins_and_replaces_itself() -> Result<()> {
    let home = tempfile::tempdir()?;
    let home = home.path();
    let two = [start(home, 0, "a")?, start(home, 1, "b")?];
    founder_waits(home, "a", "it has no cluster yet")?;
    let third = start(home, 2, "c")?;
    let before = cluster_when_ready(home)?;
    drop((two, third));

    let _founder = start(home, 0, "empty")?;
    founder_waits(home, "empty", "not admitted to the cluster yet")?;
    let _others = [start(home, 1, "b")?, start(home, 2, "c")?];
    let after = cluster_when_ready(home)?;

    ensure!(
        after["cluster_id"].is_string() && after["cluster_id"] == before["cluster_id"],
        "{after}"
    );
    let last = &after["nodes"][2];
    ensure!(
        last["node_id"] == "n4" && last["shards_total"] == 6,
        "ready without its copies: {after}"
    );
    Ok(())
}
