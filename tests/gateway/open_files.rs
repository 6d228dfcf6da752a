//! A node raises its limit of open files, and names that limit when it reaches it.

use crate::gateway::client::Client;
use crate::gateway::harness::{World, script};
use aiex_tests::{Node, binary, run_to_end};
use anyhow::{Context, Result, ensure};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

const ASKED: &[u8] = br#"{"model":"over-openai","messages":[{"role":"user","content":"Hi"}]}"#;

#[test]
fn the_soft_limit_is_raised_to_the_hard_one() -> Result<()> {
    let home = tempfile::tempdir()?;
    let (limited, node) = (home.path().join("limited"), binary("aiex-node")?);
    let node = node.display();
    std::fs::write(
        &limited,
        format!("#!/bin/sh\nexec prlimit --nofile=256:1000 '{node}' \"$@\"\n"),
    )?;
    std::fs::set_permissions(&limited, std::fs::Permissions::from_mode(0o700))?;
    let node = Node::start_as(&limited, home.path(), None, &[])?;
    let process = node.pid().context("the node has ended")?;
    let limits = std::fs::read_to_string(format!("/proc/{process}/limits"))?;
    let line = limits
        .lines()
        .find_map(|line| line.strip_prefix("Max open files"));
    let words: Vec<_> = line.context("no limit")?.split_whitespace().collect();
    ensure!(words == ["1000", "1000", "files"], "{words:?}");
    Ok(())
}

#[test]
fn a_node_without_descriptors_says_so_and_recovers() -> Result<()> {
    let world = World::start(script(), "")?;
    let process = world.node.pid().context("the node has ended")?.to_string();
    let limit = |soft: &str| {
        let soft = format!("--nofile={soft}:");
        let ran = run_to_end(Command::new("prlimit").args(["--pid", &process, &soft]))?;
        ran.expect(0).map(drop)
    };
    let headers = format!("authorization: Bearer {}\r\n", world.node.token()?);
    let mut client = Client::connect(&world.node.address)?;
    // an answer shows that the connection has its descriptor
    ensure!(client.ask("/v1/chat/completions", &headers, b"{}")?.status == 400);
    limit("3")?;
    let refused = client.ask("/v1/chat/completions", &headers, ASKED)?;
    limit("1000")?;
    let names_cause = ["no file descriptor left", "ulimit -Hn"]
        .iter()
        .all(|words| refused.body.contains(words));
    ensure!(refused.status == 503 && names_cause, "{refused:?}");
    let answered = client.ask("/v1/chat/completions", &headers, ASKED)?;
    ensure!(answered.status == 200, "{answered:?}");
    Ok(())
}
