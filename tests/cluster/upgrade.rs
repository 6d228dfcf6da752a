//! The promise to the earlier release: a cluster goes on under the next one, and so do its data, its files and its programs.

mod checkout;
mod files;
mod hook;
mod programs;
mod team_data;

use crate::cluster::harness::World;
use aiex_tests::{binary, run_to_end, wait_until};
use anyhow::{Context, Result, ensure};
use std::path::PathBuf;
use std::time::Duration;

/// Longest that the nodes may take to hear of each other's release.
const USED_WITHIN: Duration = Duration::from_secs(30);

/// A program of the earlier release, which `make upgrade` builds.
fn earlier(program: &str) -> Result<PathBuf> {
    let folder = std::env::var_os("AIEX_EARLIER").map(PathBuf::from);
    let folder = folder.context("AIEX_EARLIER is not set; run `make upgrade`")?;
    Ok(folder.join(program))
}

/// The 2 of 0.2.0.
fn earlier_minor() -> Result<u32> {
    let mut version = std::process::Command::new(earlier("aiex")?);
    let said = run_to_end(version.arg("--version"))?.stdout;
    Ok(said.split('.').nth(1).context("no version")?.parse()?)
}

#[test]
#[ignore = "needs the program of an earlier release, which `make upgrade` builds"]
fn a_cluster_is_upgraded_and_rolled_back_node_by_node_while_it_is_used() -> Result<()> {
    let mut world = World::settled_as(&earlier("aiex-node")?)?;
    world.run(0, &["ask", "Shop.Price"])?.expect(0)?;
    let shown = world.document(0, &["show", "session"])?;
    let id = shown["session"]["session_id"].as_str().context("no id")?;
    let again = ["ask", "--session", id, "Shop.Price"];
    let mut turns = 1;
    let programs = [
        binary("aiex-node")?,
        earlier("aiex-node")?,
        binary("aiex-node")?,
    ];
    for (program, upgraded) in programs
        .iter()
        .flat_map(|program| [0, 1, 2].map(|node| (program, node)))
    {
        let node = &mut world.cluster.nodes[upgraded];
        ensure!(
            node.stop()? == Some(0),
            "the node did not stop in good order"
        );
        let others = (0..3).filter(|node| *node != upgraded);
        for other in others {
            world.run(other, &again)?.expect(0)?;
            turns += 1;
        }
        let node = &mut world.cluster.nodes[upgraded];
        node.program.clone_from(program);
        node.restart()?;
        world.wait_until_shared()?;
        // it accepts only neighbouring releases
        if earlier_minor()? + 1 == env!("CARGO_PKG_VERSION_MINOR").parse::<u32>()? {
            world.run(0, &["version", "--check"])?.expect(0)?;
        }
        for node in 0..3 {
            world.run(node, &again)?.expect(0)?;
            turns += 1;
        }
    }
    let shown = world.document(0, &["show", "session", id])?;
    ensure!(shown["session"]["turns"] == turns, "{turns} turns: {shown}");
    // What came with the new release can be used once every node has said that it knows it.
    let budget = ["create", "budget", "requests", "1000", "--per", "day"];
    wait_until("the new release is in use", USED_WITHIN, || {
        Ok(world.run(0, &budget)?.code == Some(0))
    })?;
    finish_the_upgrade(&mut world, id)
}

#[test]
#[ignore = "needs the program of an earlier release, which `make upgrade` builds"]
fn a_new_node_of_this_release_joins_earlier_ones() -> Result<()> {
    let mut world = World::started_as(&earlier("aiex-node")?, 2)?;
    world.add_node()?;
    world.wait_until_shared()?;
    world.run(2, &["ask", "Shop.Price"])?.expect(0).map(drop)
}

#[test]
#[ignore = "needs the program of an earlier release, which `make upgrade` builds"]
fn a_budget_keeps_its_policy_on_an_earlier_node() -> Result<()> {
    let world = World::started_as(&earlier("aiex-node")?, 1)?;
    let create = ["create", "budget", "requests", "900", "--per", "hour"];
    world.document(0, &[&create[..], &["--policy", "strict"]].concat())?;
    let reported = world.document(0, &create)?;
    ensure!(reported["policy"] == "strict", "{reported}");
    let listed = world.document(0, &["list", "budgets"])?.to_string();
    ensure!(listed.contains("strict"), "{listed}");
    Ok(())
}

/// Raises the feature level: what was written before stays readable, and the audit log begins.
fn finish_the_upgrade(world: &mut World, session: &str) -> Result<()> {
    let note = |world: &World, node, text| {
        world
            .run(node, &["create", "note", text, "--session", session])?
            .expect(0)
            .map(drop)
    };
    let head = |world: &World| {
        world.document(0, &["show", "session", session])?["session"]["head_seq"]
            .as_u64()
            .context("no head")
    };
    let before = head(world)?;
    note(world, 0, "one")?;
    note(world, 1, "two")?;
    world
        .run(0, &["set", "cluster", "--feature-level", "6"])?
        .expect(0)?;
    for node in 0..3 {
        note(world, node, "more")?;
    }
    ensure!(head(world)? == before + 5, "a note was lost or doubled");
    for node in 0..3 {
        world.cluster.nodes[node].kill()?;
        world.cluster.nodes[node].restart()?;
        world.wait_until_shared()?;
        world
            .run(node, &["ask", "--session", session, "Shop.Price"])?
            .expect(0)?;
    }
    let made = world.document(0, &["create", "token", "--role", "auditor"])?;
    let auditor = world.user(0)?.with_token(made["token"].as_str());
    let listed = auditor.run(["list", "audit", "--session", session])?;
    ensure!(
        listed.expect(0)?.contains("event.turn_finished"),
        "{}",
        listed.transcript()
    );
    Ok(())
}
